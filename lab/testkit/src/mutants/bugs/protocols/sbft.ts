import { type PlantedBug, plant } from "../../planted-bug.ts";

const SBFT_FOLDER = "lab/protocols/src/sbft";
const CHOOSE = `${SBFT_FOLDER}/choose.ts`;
const CHOOSE_TEST = `${SBFT_FOLDER}/choose.test.ts`;
const CHECKS = `${SBFT_FOLDER}/checks.ts`;
const CLAIMS = `${SBFT_FOLDER}/claims.ts`;
const COLLECTING = `${SBFT_FOLDER}/collecting.ts`;
const NORMAL = `${SBFT_FOLDER}/normal-case.ts`;
const VOTING = `${SBFT_FOLDER}/voting.ts`;
const PROPOSALS = "packages/core/src/agreement/shared/untrusted/proposals.ts";
const FAULT_MODEL = "packages/core/src/kernel/fault-model.ts";
const ATTACKS = "lab/testkit/src/agreement/sbft-attacks.test.ts";
const VIEWS = "lab/testkit/src/agreement/sbft-views.test.ts";
const CLUSTER = "lab/testkit/src/sbft-cluster.slow.test.ts";

/** SBFT, alone and under DQBFT. */
export const SBFT_BUGS: readonly PlantedBug[] = plant("single-sbft", 4, {
  "sbft-tie-to-fast": {
    title:
      "prefers votes to a prepare certificate of the same view: with an equivocating primary that was decided",
    source: "sbft.md 10.1, Revisiting Fast Practical BFT",
    file: CHOOSE,
    find: "slow !== null && slow.view >= fast.view",
    replace: "slow !== null && slow.view > fast.view",
    test: [CHOOSE_TEST, "of one view the certificate counts"],
  },
  "sbft-votes-without-views": {
    title:
      "counts votes for a digest and believes the highest of their views, which one liar may have made up",
    source: "sbft.md 7, choose; 10.1",
    file: CHOOSE,
    find: "[witnesses - 1];",
    replace: "[of.length < witnesses ? -1 : 0];",
    test: [CHOOSE_TEST, "a single vote of a high view lifts no others"],
  },
  "sbft-all-view-changes": {
    title: "lets a new view rest on more view changes than can be waited for: two values seem to be decided",
    source: "sbft.md 10.4",
    file: CHOOSE,
    find: "changes.length !== faults.available",
    replace: "changes.length < faults.available",
    test: [CHOOSE_TEST, "a new view rests on exactly n - f view changes"],
  },
  "sbft-witness-less": {
    title: "takes one vote less than it takes for a sign that something was decided fast",
    source: "sbft.md 7, f + c + 1",
    file: FAULT_MODEL,
    find: "this.fastQuorum + this.available - this.n - this.f;",
    replace: "this.fastQuorum + this.available - this.n - this.f - 1;",
    test: ["packages/core/src/kernel/fault-model.test.ts", "with c slow replicas beside f faulty"],
  },
  "sbft-fast-on-a-quorum": {
    title: "decides on the fast path by a quorum's shares, not by those of all",
    source: "sbft.md 1, sigma",
    file: FAULT_MODEL,
    find: "return this.n - this.c;",
    replace: "return this.quorum;",
  },
  "sbft-one-statement-for-two": {
    title: "commit shares sign the same bytes as votes: a prepare certificate proves a decision",
    source: "sbft.md 2, h and h2",
    file: CLAIMS,
    find: "contentOf(Tag.Prepared, subject)",
    replace: "contentOf(Tag.Proposal, subject)",
  },
  "sbft-votes-unsigned": {
    title: "believes the votes that view changes show, without a look at their sender's signature",
    source: "sbft.md 7, validity",
    file: CHECKS,
    find: "[identity(signer, viewChangeClaim(instance, message), signature)];",
    replace: "[];",
    test: [ATTACKS, "2: a view change with a false certificate or an altered vote"],
  },
  "sbft-certificate-unchecked": {
    title: "believes the prepare certificates that view changes show: a false one shadows the true one",
    source: "sbft.md 10.2, concord-bft 50",
    file: CHECKS,
    find: 'found.push({ type: "certificate", claim, aggregate: slow.aggregate });',
    replace: "void claim;",
    test: [ATTACKS, "2: a view change with a false certificate or an altered vote"],
  },
  "sbft-vote-not-durable": {
    title: "forgets in a crash what it has voted for: a fast decision may be forgotten",
    source: "sbft.md 3, persist",
    file: VOTING,
    find: "context.port.persist(slot.seq, vote);",
    test: [ATTACKS, "3: a replica reports its vote also after"],
  },
  "sbft-prepare-not-durable": {
    title: "forgets in a crash its prepare certificates: a slow decision may be forgotten",
    source: "sbft.md 3, persist",
    file: VOTING,
    find: "this.#instance.context.port.persist(slot.seq, prepare);",
    test: [ATTACKS, "3: a replica reports its prepare certificate also"],
  },
  "sbft-waits-for-all": {
    title: "waits for the shares of all for ever: one silent replica stops every slot",
    source: "sbft.md 4, slow timer",
    file: COLLECTING,
    find: "stopwatch.elapsed += this.#tick;",
    replace: "",
    test: [CLUSTER, "a collector gives up on a silent replica's share"],
  },
  "sbft-fixed-wait": {
    title: "waits for the fast path without regard to distances: a healthy cluster runs both paths",
    source: "sbft.md 4",
    file: `${SBFT_FOLDER}/patience.ts`,
    find: "Math.max(quorumTime, FADING * this.quorumTime)",
    replace: "Math.min(quorumTime, this.quorumTime)",
    test: ["lab/testkit/src/sbft-patience.slow.test.ts", "every slot takes the fast path"],
  },
  "sbft-never-fast-again": {
    title:
      "takes the slow path for good once the fast one was missed: it does not return when the replica does",
    source: "sbft.md 4, adaptive rule",
    file: COLLECTING,
    find: "this.#patience.late.delete(from);",
    replace: "return;",
    test: [CLUSTER, "with one replica silent commands commit by the slow path"],
  },
  "sbft-first-collector-only": {
    title: "asks and tells the first collectors alone: with them silent no slot is decided",
    source: "sbft.md 1, the primary as last collector; 8",
    file: NORMAL,
    find: "for (const to of collectors) this.#sendPullAndVote(to, pull, voted);",
    replace: "for (const to of collectors.slice(0, -1)) this.#sendPullAndVote(to, pull, voted);",
    more: [{ file: NORMAL, find: "if (age > 1) {", replace: "if (age > 1_000) {" }],
    test: [ATTACKS, "8: n = 4, c = 0: with the first collectors silent"],
  },
  "sbft-signs-without-body": {
    title: "votes for a proposal of which it has the header alone: the value may be nowhere",
    source: "sbft.md 10.8",
    file: PROPOSALS,
    find: "if (proposal.value === null) return this.#onHeader(from, slot, proposal);",
    replace:
      "if (proposal.value === null) { this.#rules.onAccepted(slot, proposal); return this.#onHeader(from, slot, proposal); }",
    test: [ATTACKS, "8: no replica votes for a value of"],
  },
  "sbft-old-proof-dropped": {
    title: "takes proofs of its own view alone: what was decided before stays unknown",
    source: "sbft.md 10.7",
    file: NORMAL,
    find: "this.#decide(slots.obtain(proof.seq), proof);",
    replace: "if (proof.view >= view) this.#decide(slots.obtain(proof.seq), proof);",
    test: [ATTACKS, "7: a proof of a view that is over decides"],
  },
  "sbft-all-collect-at-once": {
    title: "later collectors do not wait for the first: every slot has c + 1 certificates",
    source: "sbft.md 1, staggered collectors; 11, messages of a slot",
    file: COLLECTING,
    find: "return rank < 1 || rank > context.faults.c || age > rank;",
    replace: "return rank <= context.faults.c || age > rank;",
    test: [VIEWS, "c + 1 shares of each replica for a slot, and one certificate"],
  },
  "sbft-fast-path-of-all": {
    title: "with c > 0 the fast path takes the shares of all all the same",
    source: "sbft.md 1, sigma of 3f + c + 1",
    file: FAULT_MODEL,
    find: "return this.n - this.c;",
    replace: "return this.n;",
    test: [CLUSTER, "no slot leaves the fast path, nor waits for it"],
  },
  "sbft-checkpoint-of-f-plus-one": {
    title: "forgets slots that f + 1 replicas vouch for: one correct replica alone may hold the state",
    source: "sbft.md 6, stability by tau; pbft.md 6",
    file: FAULT_MODEL,
    find: 'return this.kind === "hybrid" ? this.oneCorrect : this.quorum;',
    replace: "return this.oneCorrect;",
    more: [
      {
        file: "packages/core/src/wire/peers/checkpoint-claim.ts",
        find: 'if (kind === "hybrid") return',
        replace: "if (kind.length > 0) return",
      },
    ],
    test: [CLUSTER, "what f + 1 replicas vouch for is not forgotten"],
  },
});

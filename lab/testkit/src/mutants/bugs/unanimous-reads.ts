import { type PlantedBug, plant } from "../planted-bug.ts";

const source = "docs/design.md#reads";
const VERIFY = "packages/client/src/proofs/verify-vouches.ts";
const VERIFY_TESTS = "packages/client/src/proofs/verify-vouches.test.ts";
const SIGNATURES = "packages/client/src/proofs/vouch-signatures.ts";
const READER = "packages/client/src/reads/unanimous/unanimous-reader.ts";
const REPLICA = "packages/core/src/replica/reads";
const VOUCHER_TESTS = `${REPLICA}/unanimous/unanimous-reads.test.ts`;

/** Each bug removes one condition of the argument for reads without a slot. */
export const UNANIMOUS_READ_BUGS: readonly PlantedBug[] = plant("destiny", 3, {
  "unanimous-quorum-suffices": {
    title: "accepts a read with the signatures of a quorum",
    source,
    file: VERIFY,
    find: "!vouches.every(isSigned)",
    replace: "vouches.filter(isSigned).length < cluster.faults.quorum",
    oracle: "S12 linearizability",
  },
  "unanimous-dissent-ignored": {
    title: "accepts a result although one member has signed another",
    source,
    file: VERIFY,
    find: "differing.every(({ digests }) => digests[index] === own[index])",
    replace: "differing.filter(({ digests }) => digests[index] !== own[index]).length <= 1",
  },
  "unanimous-same-nonce": {
    title: "gives all bundles the same nonce",
    source,
    file: "packages/client/src/reads/unanimous/bundle-sender.ts",
    find: "this.#cryptography.randomBytes(NONCE_BYTES)",
    replace: "new Uint8Array(NONCE_BYTES)",
    oracle: "S12 linearizability",
  },
  "unanimous-no-barrier": {
    title: "vouches after a restart without a barrier",
    source,
    file: `${REPLICA}/unanimous/voucher.ts`,
    find: "restart: !this.#runs.check(self, runId),",
    oracle: "S12 linearizability",
  },
  "unanimous-unconfirmed-revision": {
    title: "believes the revision that one member names",
    source,
    file: VERIFY,
    find: "count >= cluster.faults.oneCorrect",
    replace: "count >= 1",
  },
  "unanimous-oldest-revision": {
    title: "gives a result the oldest revision that the members name",
    source,
    file: `${REPLICA}/unanimous/latest-state.ts`,
    find: "isBefore(latest, each)",
    replace: "isBefore(each, latest)",
    oracle: "S12 linearizability",
  },
  "unanimous-changed-keys-ignored": {
    title: "vouches for a result at a later revision although its keys have changed",
    source,
    file: `${REPLICA}/unanimous/bundle-runner.ts`,
    find: "this.#isUntouched(query, changed)",
    replace: "true",
    oracle: "S22 one state",
  },
  "unanimous-passes-earlier-write": {
    title: "sends a read while an earlier write of its connection is under way",
    source,
    file: READER,
    find: 'if (this.#lastOrdered?.isSettled === false) return this.#orderAll("call-order");',
    more: [{ file: READER, find: "this.#queue.hasCallsBesideLive", replace: "false" }],
    oracle: "S19 call order",
  },
  "unanimous-sees-later-write": {
    title: "lets a write pass an earlier read of its connection",
    source,
    file: "packages/client/src/calls/calls.ts",
    find: "this.unanimous?.beforeOrdered(call);",
    oracle: "S19 call order",
  },
  "unanimous-bundles-swapped": {
    title: "accepts a connection's later bundle from an earlier state",
    source,
    file: READER,
    find: "follows(vouched, last)",
    replace: "true",
    oracle: "S19 call order",
  },
  "unanimous-passes-failed-write": {
    title: "reads without a slot while a write that has timed out may still execute",
    source,
    file: "packages/client/src/session/queue/call-queue.ts",
    find: "this.failures += 1",
    replace: "this.failures += 0",
    oracle: "S19 call order",
  },
  "unanimous-after-the-end": {
    title: "vouches after the end of its epoch, and during a state transfer",
    source,
    file: `${REPLICA}/served/served-state.ts`,
    find: "      this.hasReached(START) &&\n",
    oracle: "S12 linearizability",
  },
  "unanimous-other-epoch": {
    title: "vouches for a bundle of another epoch",
    source,
    file: `${REPLICA}/served/served-state.ts`,
    find: "epoch === state.epoch.number &&",
    oracle: "S12 linearizability",
  },
  "unanimous-other-caller": {
    title: "signs a vouch that does not name the caller",
    source,
    file: "packages/core/src/wire/clients/unanimous-reads.ts",
    find: ".digest(caller)",
    // Simulations run at the newest level, where the bundle names its caller too.
    test: [VOUCHER_TESTS, "a vouch is for one caller"],
  },
  "unanimous-before-durable": {
    title: "answers before the collector's log is durable",
    source,
    file: `${REPLICA}/unanimous/vouch-collector.ts`,
    find: 'this.#options.outbox.push({ type: "answer", deliver: () => reply(answer) });',
    replace: "reply(answer);",
    test: [VOUCHER_TESTS, "the answer waits"],
  },
  "unanimous-root-of-another-member": {
    title: "takes a known root for signed, whatever the signature",
    source,
    file: SIGNATURES,
    find: " && sameBytes(known.signature, signature)",
    test: [VERIFY_TESTS, "a known root needs"],
  },
  "unanimous-root-of-another-key": {
    title: "takes a root for signed that the key of another epoch or cluster has signed",
    source,
    file: SIGNATURES,
    find: " && known.signer === signer",
    test: [VERIFY_TESTS, "a known root needs"],
  },
  "unanimous-state-of-another-member": {
    title: "takes a member's root for that of the member before it, although their states differ",
    source,
    file: VERIFY,
    find: " && isSameState(vouch.state, other.state)",
    test: [VERIFY_TESTS, "a known root proves"],
  },
}).map((bug) => ({ ...bug, callers: true }));

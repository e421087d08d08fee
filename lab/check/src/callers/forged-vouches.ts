import type { Digest, ReplicaId } from "@destiny/core/kernel/ids";
import { present } from "@destiny/core/kernel/invariant";
import type { Random } from "@destiny/core/kernel/random";
import { isBefore, START } from "@destiny/core/replica/base/order-position";
import type { ClientRead } from "@destiny/core/replica/base/read-source";
import { latestState } from "@destiny/core/replica/reads/unanimous/latest-state";
import {
  AnswerReader,
  answerOf,
  type MemberAnswer,
} from "@destiny/core/replica/reads/unanimous/shared-messages";
import type { Asked, Voucher } from "@destiny/core/replica/reads/unanimous/voucher";
import { type CertifiedRead, ReadRefusal } from "@destiny/core/wire/clients/client-reads";
import {
  type BundleAnswer,
  bundleSubject,
  decodeBundle,
  encodeBundleAnswer,
  type StateName,
  type Vouch,
  VouchAgain,
  VouchAnswer,
  type VouchLeaf,
  vouchTree,
} from "@destiny/core/wire/clients/unanimous-reads";
import { fromDigest } from "@destiny/core/wire/reader";
import { lastingOf, vouchStatement } from "@destiny/core/wire/statement";
import { digestOf } from "@destiny/crypto/hash/sha256";
import type { Harness } from "../harness/harness.ts";
import { oneOf } from "../plan/plan.ts";
import type { Tally } from "../run/tally.ts";

/** The time for which the forger waits for signatures. */
const SIGNING_MICROS = 10_000;
/** The time by which it may hold back its questions, so that writes or later bundles come first. */
const DELAY_MICROS = 150_000;
const NO_BYTES = new Uint8Array(0);
const PLOTS = [
  "oldest state",
  "late question",
  "later state",
  "false revision",
  "forged signatures",
] as const;

type Plot = (typeof PLOTS)[number];

interface Forgery {
  readonly asked: Asked;
  readonly plot: Plot;
  readonly members: number;
  readonly results: Map<ReplicaId, readonly Uint8Array[]>;
  readonly answers: Map<ReplicaId, MemberAnswer>;
}

/**
 * A faulty collector that has the keys of all faulty members, and reaches the correct ones at once. It offers
 * the oldest results that a correct member has, with the best vouches that it can get for them.
 */
export class VouchForger {
  readonly #harness: Harness;
  readonly #self: ReplicaId;
  readonly #random: Random;
  readonly #tally: Tally;
  readonly #reader = new AnswerReader(digestOf);
  readonly #open = new Map<Digest, Forgery>();
  /** The first answer for each subject. A subject comes again only if a client repeats its nonce. */
  readonly #given = new Map<Digest, CertifiedRead>();

  constructor(harness: Harness, self: ReplicaId, random: Random, tally: Tally) {
    this.#harness = harness;
    this.#self = self;
    this.#random = random;
    this.#tally = tally;
    harness.departures.push((host, effect) => {
      if (effect.type !== "send" || !(effect.message instanceof VouchAnswer)) return;
      for (const part of this.#reader.partsOf(effect.message))
        this.#open.get(part.subject)?.answers.set(host.self, part);
    });
  }

  /** The answer has the vouches of the first `members`. The plot is random unless one is `chosen`. */
  open(
    { client: caller, request, reply }: ClientRead,
    chosen?: Plot,
    members: number = this.#harness.faults.n,
  ): void {
    const subject = bundleSubject(caller, request, digestOf);
    const given = this.#given.get(subject);
    if (given !== undefined) return reply(given);

    const { engine } = this.#harness.world;
    const asked = {
      collector: this.#self,
      subject,
      caller,
      payer: caller,
      bundle: decodeBundle(request),
    };
    const plot = chosen ?? oneOf(PLOTS, this.#random);
    const forgery: Forgery = { asked, plot, members, results: new Map(), answers: new Map() };
    this.#open.set(subject, forgery);
    this.#tally.fault(`vouches: ${plot}`);
    const delay = plot === "late question" || plot === "later state" ? this.#random.below(DELAY_MICROS) : 0;
    engine.after(plot === "late question" ? delay : 0, () => this.#ask(forgery));
    if (plot === "later state") engine.after(delay, () => this.#advance(asked));
    engine.after(delay + SIGNING_MICROS, () => {
      this.#open.delete(subject);
      const answer = this.#assemble(forgery);
      if (answer === null) return reply(ReadRefusal.Unavailable);
      const outcome = { question: NO_BYTES, answer: encodeBundleAnswer(answer), certificate: NO_BYTES };
      if (answer.vouches.length > 0) this.#given.set(subject, outcome);
      reply(outcome);
    });
  }

  #ask({ asked, results }: Forgery): void {
    this.#atCorrectMembers((voucher, member) => {
      for (const subject of neighboursOf(asked, member)) voucher.ask({ ...asked, subject }, START);
      results.set(member, voucher.ask(asked, START) ?? []);
    });
  }

  #advance(asked: Asked): void {
    this.#atCorrectMembers((voucher, member) => {
      const seq = this.#harness.replica(member).reads.executedParts?.slot ?? 0;
      voucher.again(new VouchAgain({ ...asked, seq, entry: 0 }));
    });
  }

  #atCorrectMembers(act: (voucher: Voucher, member: ReplicaId) => void): void {
    const harness = this.#harness;
    for (let member = 0; member < harness.faults.n; member += 1) {
      if (harness.faulty.has(member) || !harness.serves(member)) continue;
      harness.step(member, ({ reads }) => {
        const voucher = reads.unanimous?.voucher;
        if (voucher !== undefined) act(voucher, member);
        voucher?.signReady();
      });
    }
  }

  #assemble({ asked, plot, members, answers, results: found }: Forgery): BundleAnswer | null {
    const newRuns = [...answers.values()].flatMap(({ newRun }) => newRun ?? []);
    if (newRuns.length > 0) return { newRuns, vouches: [], results: [] };
    const real = [...answers].flatMap(([member, { vouch }]) => (vouch === null ? [] : { member, ...vouch }));
    if (real.length === 0) return null;

    const oldest = real.reduce((a, b) => (isBefore(b.state, a.state) ? b : a));
    const results = found.get(oldest.member) ?? [];
    const { state: latest } = latestState(real);
    const named = plot === "late question" || plot === "later state" ? latest : oldest.state;
    const state = plot === "false revision" ? beyond(latest) : named;
    const vouches = Array.from({ length: members }, (_, member): Vouch => {
      if (this.#harness.faulty.has(member)) return this.#sign(member, asked, state, results);
      return (plot !== "forged signatures" && answers.get(member)?.vouch) || oldest;
    });
    return { newRuns, vouches, results };
  }

  #sign(member: ReplicaId, asked: Asked, state: StateName, results: readonly Uint8Array[]): Vouch {
    const { world, allHostKeys } = this.#harness;
    const digests = results.map((result) => digestOf(result));
    const leafOf = (subject: Digest): VouchLeaf => ({ subject, state, digests });
    const leaves: [VouchLeaf, ...VouchLeaf[]] = [
      leafOf(asked.subject),
      ...neighboursOf(asked, member).map(leafOf),
    ];
    const sign = world.trust.clientSigner(allHostKeys[member] ?? "");
    const signature = sign(vouchStatement(lastingOf(world.trust.preamble), vouchTree(leaves, digestOf).root));
    return present(this.#reader.partsOf(answerOf(leaves, signature))[0]?.vouch, "a vouch");
  }
}

/** The subjects of up to three further leaves in a member's tree. Neighbouring members often have the same. */
function neighboursOf({ subject, bundle }: Asked, member: ReplicaId): Digest[] {
  const length = bundle.takesPaths ? subject.charCodeAt(member >> 1) % 4 : 0;
  return Array.from({ length }, (_, index) => digestOf(fromDigest(subject), Uint8Array.of(index)));
}

function beyond({ seq, entry, revisions }: StateName): StateName {
  return { seq: seq + 1, entry, revisions: revisions.map((revision) => revision + 3) };
}

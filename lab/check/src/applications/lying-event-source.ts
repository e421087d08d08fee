import type { Share } from "@destiny/core/effects/effects";
import { type Digest, type Micros, peersOf, type ReplicaId, ROOT } from "@destiny/core/kernel/ids";
import { Random } from "@destiny/core/kernel/random";
import type { ClientRead } from "@destiny/core/replica/base/read-source";
import { ReadTopic } from "@destiny/core/replica/base/read-source";
import {
  decodeEventPage,
  decodeEventQuestion,
  decodeEventRequest,
  encodeEvent,
  encodeEventPage,
  encodeEventQuestion,
  encodeEventRequest,
} from "@destiny/core/replica/state/events/event-questions";
import { type CertifiedRead, ReadRefusal } from "@destiny/core/wire/clients/client-reads";
import { ReadAsk, ReadShare, subjectOf } from "@destiny/core/wire/clients/read-messages";
import { NOTHING } from "@destiny/core/wire/peers/messages";
import { encodeUtf8 } from "@destiny/core/wire/utf8";
import { digestOf } from "@destiny/crypto/hash/sha256";
import type { Harness } from "../harness/harness.ts";
import { oneOf } from "../plan/plan.ts";

/** How long the replica collects shares for a false claim. */
const COLLECTING: Micros = 200_000;

/** A faulty replica's answers to readers of events. Most of the lies carry a genuine certificate. */
export class LyingEventSource {
  readonly #harness: Harness;
  readonly #self: ReplicaId;
  readonly #random: Random;
  /** What faulty replicas had certified before, for any reader and with the keys of any epoch. */
  readonly #earlier: CertifiedRead[];
  /** The peers' shares for false claims, by the claim's subject. */
  readonly #shares = new Map<Digest, Map<ReplicaId, Uint8Array>>();

  constructor(harness: Harness, self: ReplicaId, seed: number, earlier: CertifiedRead[]) {
    this.#earlier = earlier;
    this.#harness = harness;
    this.#self = self;
    this.#random = new Random(seed);
    harness.world.network.watch(({ from, to, content }) => {
      if (to === self && content instanceof ReadShare)
        this.#shares.get(content.subject)?.set(from, content.share);
    });
  }

  open(read: ClientRead): void {
    const random = this.#random;
    const { filter, after } = decodeEventRequest(read.request);
    const position = typeof after === "number" ? after : 0;
    const otherFilter = { ...filter, key: encodeUtf8(oneOf(["k0", "t0", "t1"], random)) };
    const lies = [
      () => undefined,
      () => read.reply(oneOf(Object.values(ReadRefusal), random)),
      () => read.reply(this.#earlier[random.below(this.#earlier.length)] ?? ReadRefusal.Nothing),
      () => this.#ask(read, read.request, (page) => this.#changed(page)),
      () => this.#ask(read, encodeEventRequest({ filter, after: position + 1 + random.below(2) })),
      () => this.#ask(read, encodeEventRequest({ filter, after: random.below(position) })),
      () => this.#ask(read, encodeEventRequest({ filter: otherFilter, after })),
      () => this.#claimExpiry(read, position + 1),
    ];
    oneOf(lies, random)();
  }

  /** Has the replica's own code answer a request, and gives the answer to the reader. */
  #ask(read: ClientRead, request: Uint8Array, change = (page: CertifiedRead): CertifiedRead => page): void {
    const reply: ClientRead["reply"] = (outcome) => {
      if (typeof outcome === "number") return read.reply(outcome);
      this.#earlier.push(outcome);
      read.reply(change(outcome));
    };
    this.#harness.read(this.#self, { ...read, request, reply });
  }

  /** The page without its first event, or with an invented event in the place of that event. */
  #changed(page: CertifiedRead): CertifiedRead {
    const question = decodeEventQuestion(page.question);
    if (question.type !== "page") return page;
    const kept = decodeEventPage(page.answer).slice(1);
    const invented = { number: question.after + 1, type: "put", key: NOTHING, data: NOTHING };
    const events = this.#random.chance(0.5) ? kept : [invented, ...kept];
    return {
      ...page,
      answer: encodeEventPage(new Map(events.map((each) => [each.number, encodeEvent(each)]))),
    };
  }

  /** Asks the peers to sign that the reader's next event has expired, and makes what certificate it can. */
  #claimExpiry(read: ClientRead, last: number): void {
    const { world, faults } = this.#harness;
    const self = this.#self;
    const question = encodeEventQuestion({ type: "expired", last });
    const subject = subjectOf(ReadTopic.Events, question, digestOf);
    const claim = { type: "read", subject, answer: digestOf(NOTHING) } as const;
    const own = world.trust.certify(self, world.host(self).subsystem, claim);
    if (own.type !== "certified") return;
    const collected = new Map([[self, own.share]]);
    this.#shares.set(subject, collected);
    const content = new ReadAsk({ topic: ReadTopic.Events, question });
    for (const to of peersOf(self, faults.n)) world.network.send({ from: self, to, instance: ROOT, content });
    world.engine.after(COLLECTING, () => {
      const shares = [...collected].map(([signer, share]): Share => ({ signer, share }));
      const result = shares.length < faults.oneCorrect ? null : world.trust.combine(claim, shares);
      const aggregate = result?.type === "combined" ? result.aggregate : null;
      read.reply({ question, answer: NOTHING, certificate: aggregate ?? own.share });
    });
  }
}

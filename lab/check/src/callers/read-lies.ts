import type { ReplicaId } from "@destiny/core/kernel/ids";
import { Random } from "@destiny/core/kernel/random";
import type { ClientRead } from "@destiny/core/replica/base/read-source";
import { ReadTopic } from "@destiny/core/replica/base/read-source";
import {
  type ChangeRequest,
  decodeChangeQuestion,
  decodeChangeRequest,
  encodeChangeRequest,
} from "@destiny/core/replica/state/events/change-questions";
import { type CertifiedRead, ReadRefusal } from "@destiny/core/wire/clients/client-reads";
import { LyingEventSource } from "../applications/lying-event-source.ts";
import { lieInPolls } from "../applications/lying-poll-answers.ts";
import { lieInReads } from "../applications/lying-read-signer.ts";
import type { Harness } from "../harness/harness.ts";
import { oneOf } from "../plan/plan.ts";
import type { Tally } from "../run/tally.ts";
import { VouchForger } from "./forged-vouches.ts";
import { HINT_LIES, HintLiar } from "./live/hint-lies.ts";

const LATE_MICROS_MAX = 2_000_000;

interface Liar {
  readonly harness: Harness;
  readonly self: ReplicaId;
  readonly random: Random;
  /** The answers that liars have had certified, for any client and in any epoch. */
  readonly earlier: CertifiedRead[];
  readonly events: LyingEventSource;
}

interface ReadLie {
  readonly name: string;
  /** The lie fits every topic if this is absent. */
  readonly topic?: ReadTopic;
  tell(read: ClientRead, liar: Liar): void;
}

/** What a faulty replica may do with a client's read. */
const READ_LIES: readonly ReadLie[] = [
  { name: "withheld answer", tell: () => undefined },
  {
    name: "false refusal",
    tell: (read, { random }) => read.reply(oneOf(Object.values(ReadRefusal), random)),
  },
  {
    name: "earlier answer",
    tell: (read, { earlier, random }) => read.reply(oneOf([ReadRefusal.Nothing, ...earlier], random)),
  },
  {
    name: "late answer",
    tell: (read, liar) =>
      withTrueAnswer(read, liar, (real) =>
        liar.harness.world.engine.after(liar.random.below(LATE_MICROS_MAX), () => read.reply(real)),
      ),
  },
  {
    name: "changed answer",
    tell: (read, liar) =>
      withTrueAnswer(read, liar, (real) => {
        const place = liar.random.below(real.answer.length + 1);
        read.reply({ ...real, answer: real.answer.map((byte, at) => (at === place ? byte ^ 1 : byte)) });
      }),
  },
  { name: "false page of events", topic: ReadTopic.Events, tell: (read, { events }) => events.open(read) },
  otherChanges("changes after a gap", (_, last) => ({ after: last, wanted: 1 })),
  otherChanges("changes of other keys", ({ filter }) => ({
    filter: { ...filter, isPrefix: false },
    wanted: 1,
  })),
  otherChanges("changes without previous values", () => ({ withValues: false })),
];

/** A true and certified page of the store's history, for another request. */
function otherChanges(
  name: string,
  alter: (asked: ChangeRequest, last: number) => Partial<ChangeRequest>,
): ReadLie {
  const tell: ReadLie["tell"] = (read, liar) => {
    const asked = decodeChangeRequest(read.request);
    withTrueAnswer(read, liar, ({ question }) => {
      const request = encodeChangeRequest({ ...asked, ...alter(asked, decodeChangeQuestion(question).last) });
      liar.harness.world.engine.after(0, () => withTrueAnswer({ ...read, request }, liar, read.reply));
    });
  };
  return { name, topic: ReadTopic.Changes, tell };
}

/** Makes the lying servers of an epoch lie in reads: to clients, and in their shares and answers to peers. */
export function lieToReaders(harness: Harness, earlier: CertifiedRead[], tally: Tally): void {
  for (const decision of harness.plan.decisions) {
    if (decision.kind !== "lying-server") continue;
    const { replica: self, seed } = decision;
    const events = new LyingEventSource(harness, self, seed, earlier);
    const liar = { harness, self, earlier, events, random: new Random(seed).fork(2) };
    lieInReads(harness, self, seed, tally);
    lieInPolls(harness, self, seed, tally);
    const feedRandom = new Random(seed).fork(4);
    const falsifies = feedRandom.chance(0.8) && hintLiesOf(harness, self, feedRandom, tally);
    const forger = new VouchForger(harness, self, new Random(seed).fork(3), tally);
    if (harness.plan.forgesVouches === true) relayTo(forger, harness);
    harness.falseReads.set(self, (read) => {
      if (read.topic === ReadTopic.Unanimous && liar.random.chance(0.9)) return forger.open(read);
      // Some feeds get the lies that fit every read.
      const isOfFeed = read.topic === ReadTopic.Feed && feedRandom.chance(0.8);
      if (isOfFeed && falsifies) return harness.read(self, falsifies(read));
      answerOrLie(read, liar, tally);
    });
  }
}

/** Each feed has a lie of its own. */
function hintLiesOf(harness: Harness, self: ReplicaId, random: Random, tally: Tally) {
  const liar = new HintLiar(random, () => harness.feedKeysOf(self));
  const lies = Object.values(HINT_LIES);
  return (read: ClientRead): ClientRead => {
    const lie = oneOf(lies, random);
    return liar.falsify(read, (real, knowledge) => {
      if (real.length > 0) tally.fault("false push");
      return lie(real, knowledge);
    });
  };
}

/** Has the replica's own code answer the read. A refusal goes to the client. */
function withTrueAnswer(read: ClientRead, liar: Liar, use: (real: CertifiedRead) => void): void {
  const reply: ClientRead["reply"] = (outcome) => {
    if (typeof outcome === "number") return read.reply(outcome);
    liar.earlier.push(outcome);
    use(outcome);
  };
  liar.harness.read(liar.self, { ...read, reply });
}

/** Gives the forger the bundles that callers send to correct replicas. */
function relayTo(forger: VouchForger, harness: Harness): void {
  for (const self of harness.replicas.filter((each) => !harness.faulty.has(each)))
    harness.falseReads.set(self, (read) =>
      read.topic === ReadTopic.Unanimous ? forger.open(read) : harness.read(self, read),
    );
}

function answerOrLie(read: ClientRead, liar: Liar, tally: Tally): void {
  // A client goes on asking a replica only while that replica answers.
  if (liar.random.chance(0.5)) return withTrueAnswer(read, liar, read.reply);
  const fitting = READ_LIES.filter(({ topic = read.topic }) => topic === read.topic);
  const special = fitting.filter(({ topic }) => topic !== undefined);
  const lie = oneOf(special.length > 0 && liar.random.chance(0.5) ? special : fitting, liar.random);
  tally.fault(`read: ${lie.name}`);
  lie.tell(read, liar);
}

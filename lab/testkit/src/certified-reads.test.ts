import { type Digest, type ReplicaId, ROOT } from "@destiny/core/kernel/ids";
import { present } from "@destiny/core/kernel/invariant";
import type { ClientRead } from "@destiny/core/replica/base/read-source";
import { ReadTopic } from "@destiny/core/replica/base/read-source";
import { FOLLOW_LIMITS } from "@destiny/core/replica/reads/certified/followed-read";
import {
  ALL_EVENTS,
  decodeEventPage,
  decodeEventQuestion,
  type EventQuestion,
  encodeEventQuestion,
  encodeEventRequest,
} from "@destiny/core/replica/state/events/event-questions";
import type { Invocation } from "@destiny/core/service/interface/invocation";
import { type CertifiedRead, ReadRefusal } from "@destiny/core/wire/clients/client-reads";
import { ReadAsk, ReadFollow, ReadShare, subjectOf } from "@destiny/core/wire/clients/read-messages";
import { type Message, MessageKind, NOTHING } from "@destiny/core/wire/peers/messages";
import { decodeUtf8 } from "@destiny/core/wire/utf8";
import { digestOf } from "@destiny/crypto/hash/sha256";
import { ALL_PROTOCOLS, loadedProtocol } from "@destiny/protocols/catalogue";
import type { Parcel } from "@destiny/simulator/network/network";
import { expect, test, vi } from "vitest";
import { commandOf, Ledger } from "./cluster.ts";
import { Simulation, type SimulationOptions } from "./simulation.ts";

const MILLI = 1_000;
const SECOND = 1_000_000;

/** Emits each command as an event, also one that then throws. */
class Emitter extends Ledger {
  readonly banned = new Set<Digest>();

  override apply(operation: Uint8Array, invocation?: Invocation): Uint8Array {
    invocation?.emit({ type: "noted", key: NOTHING, data: operation });
    return super.apply(operation);
  }

  mayReadEvents(client: Digest): boolean {
    return !this.banned.has(client);
  }
}

type Outcomes = (CertifiedRead | ReadRefusal)[];
const kindOf = ({ content }: Parcel): number => (content as Message).kind;

class Scene {
  readonly simulation: Simulation<Emitter>;
  readonly world;
  readonly client;
  readonly sent: Parcel[] = [];

  constructor(name = "destiny", options: Partial<SimulationOptions<Emitter>> = {}) {
    const protocol = present(loadedProtocol(name), "a protocol");
    const n = protocol.faults(3).f > 0 ? 3 : 4;
    this.simulation = new Simulation({
      protocol,
      n,
      seed: 1,
      service: () => new Emitter(),
      retryMicros: SECOND,
      ...options,
    });
    this.world = this.simulation.world;
    this.client = this.simulation.addClient(0);
    this.world.network.watch((parcel) => void this.sent.push(parcel));
  }

  emit(...commands: string[]): void {
    const submission = this.client.submit(commands.map(commandOf));
    for (let step = 0; step < 500 && !submission.results; step += 1) this.world.run(20 * MILLI);
    this.world.run(20 * MILLI);
  }

  /** Returns the list to which the reply is added. */
  read(replica: ReplicaId, after: number | null, fields: Partial<ClientRead> = {}): Outcomes {
    const outcomes: Outcomes = [];
    const request = encodeEventRequest({ filter: ALL_EVENTS, after });
    const read = {
      client: this.client.key,
      topic: ReadTopic.Events,
      request,
      reply: outcomes.push.bind(outcomes),
      ...fields,
    };
    this.world.host(replica).act((driven) => driven.reads?.open(read));
    return outcomes;
  }

  readNow(replica: ReplicaId, after: number): unknown {
    const outcomes = this.read(replica, after);
    this.world.run(100 * MILLI);
    return this.told(outcomes);
  }

  /** The data of the events in a certified page, another certified question, or the refusal. */
  told([outcome, second]: Outcomes): unknown {
    expect(second).toBeUndefined();
    if (typeof outcome !== "object") return outcome;
    const { question, answer, certificate: aggregate } = outcome;
    const claim = {
      type: "read",
      subject: subjectOf(ReadTopic.Events, question, digestOf),
      answer: digestOf(answer),
    } as const;
    expect(this.world.trust.holds({ type: "certificate", claim, aggregate })).toBe(true);
    const asked = decodeEventQuestion(question);
    return asked.type === "page" ? decodeEventPage(answer).map(({ data }) => decodeUtf8(data)) : asked;
  }

  inject(from: ReplicaId, to: ReplicaId, message: Message): void {
    this.world.host(to).act((driven) => driven.receive(from, ROOT, message));
  }

  ask(from: ReplicaId, to: ReplicaId, question: EventQuestion): void {
    this.inject(from, to, new ReadAsk({ topic: ReadTopic.Events, question: encodeEventQuestion(question) }));
  }

  count(kind: number): number {
    return this.sent.filter((parcel) => kindOf(parcel) === kind).length;
  }
}

const page = (after: number, last: number): EventQuestion => ({
  type: "page",
  filter: ALL_EVENTS,
  after,
  last,
});
const numbered = (count: number): string[] => Array.from({ length: count }, (_, index) => `${index + 1}`);

test.each(ALL_PROTOCOLS.map(({ name }) => name))(
  "%s certifies events, but none of a failed command",
  (name) => {
    const scene = new Scene(name);
    const waiting = scene.read(1, 0);
    scene.emit("a", "throw", "b");
    scene.world.run(100 * MILLI);
    expect(scene.told(waiting)).toEqual(["a", "b"]);
    expect(scene.readNow(2, 1)).toEqual(["b"]);
    expect(scene.world.reports).toEqual([]);
  },
);

test("reads write no slot and no record, and leave no timer behind", () => {
  const scene = new Scene();
  scene.emit("a");
  scene.world.settle(60 * SECOND);
  const progress = () =>
    scene.world.hosts.map(({ self, disk }) => [
      scene.simulation.replica(self).status().executed,
      disk.durablePosition,
    ]);
  const before = progress();
  expect(scene.count(MessageKind.ReadAsk)).toBe(0);
  const answered = scene.read(0, 0);
  const idle = scene.read(0, 1);
  expect(scene.world.settle(60 * SECOND)).toBe(true);
  expect([scene.told(answered), scene.told(idle)]).toEqual([["a"], ReadRefusal.Nothing]);
  expect(progress()).toEqual(before);
  expect(scene.world.hosts.map((host) => host.timersRunning)).toEqual([0, 0, 0]);
});

test("many readers cost one certificate, whether they wait or come later", () => {
  const scene = new Scene();
  const waiting = Array.from({ length: 100 }, () => scene.read(0, 0));
  scene.emit("a");
  expect(scene.readNow(0, 0)).toEqual(["a"]);
  expect(waiting.map((outcomes) => scene.told(outcomes))).toEqual(waiting.map(() => ["a"]));
  expect(scene.count(MessageKind.ReadAsk)).toBe(2);
});

test("a peer that is behind signs as soon as it has executed, without being asked again", () => {
  const scene = new Scene();
  scene.world.network.drop((parcel) => kindOf(parcel) === MessageKind.ReadAsk);
  scene.ask(2, 1, page(0, 1));
  scene.world.run(100 * MILLI);
  expect(scene.count(MessageKind.ReadShare)).toBe(0);
  scene.emit("a");
  expect(scene.count(MessageKind.ReadShare)).toBe(1);
});

test("a lost question is repeated, and a replica without peers gives up", () => {
  const scene = new Scene();
  scene.emit("a", "b");
  const loss = scene.world.network.drop((parcel) => kindOf(parcel) === MessageKind.ReadAsk);
  const hopeless = scene.read(0, 0);
  scene.world.run(3 * SECOND);
  expect(scene.told(hopeless)).toBe(ReadRefusal.Unavailable);
  const delayed = scene.read(0, 1);
  scene.world.run(100 * MILLI);
  loss.lift();
  scene.world.run(300 * MILLI);
  expect(scene.told(delayed)).toEqual(["b"]);
});

test.each(["bad-share", "wrong-result"])(
  "a peer's %s is counted, and the other peer's share serves",
  (reason) => {
    const scene = new Scene();
    scene.emit("a");
    const held = scene.world.network.hold((parcel) => kindOf(parcel) === MessageKind.ReadShare);
    const outcomes = scene.read(0, 0);
    scene.world.run(50 * MILLI);
    const genuine = scene.sent.find((parcel) => kindOf(parcel) === MessageKind.ReadShare && parcel.from === 1)
      ?.content as ReadShare;
    const forged =
      reason === "bad-share"
        ? { share: genuine.share.map((byte) => byte ^ 1) }
        : { answer: digestOf(NOTHING) };
    scene.inject(1, 0, new ReadShare({ ...genuine, ...forged }));
    scene.world.run(50 * MILLI);
    expect(outcomes).toEqual([]);
    held.lift();
    scene.world.run(50 * MILLI);
    expect(scene.told(outcomes)).toEqual(["a"]);
    expect(scene.world.reports).toEqual([{ by: 0, peer: 1, reason }]);
  },
);

test("a lying replica gets no share for events that do not exist, or for an expiry that has not happened", () => {
  const scene = new Scene("destiny", { parameters: { eventsKept: 8 } });
  scene.emit(...numbered(20));
  for (const question of [page(19, 21), page(0, 20), { type: "expired", last: 13 } as const])
    scene.ask(2, 1, question);
  scene.inject(2, 1, new ReadAsk({ topic: ReadTopic.Events, question: Uint8Array.of(9) }));
  scene.inject(2, 1, new ReadAsk({ topic: 99, question: NOTHING }));
  expect(scene.world.settle(60 * SECOND)).toBe(true);
  expect(scene.count(MessageKind.ReadShare)).toBe(0);
  expect(scene.world.reports).toEqual([{ by: 1, peer: 2, reason: "bad-value" }]);
  expect(scene.readNow(1, 0)).toEqual({ type: "expired", last: 12 });
});

test("a peer that floods gets a bounded number of shares, and other peers are served", () => {
  const scene = new Scene();
  scene.emit(...numbered(50));
  for (let last = 1; last <= 50; last += 1)
    for (let after = 0; after < last; after += 1) scene.ask(2, 1, page(after, last));
  scene.world.network.drop((parcel) => parcel.from === 2);
  expect(scene.readNow(0, 49)).toEqual(["50"]);
  scene.world.run(5 * SECOND);
  expect(
    scene.sent.filter((parcel) => kindOf(parcel) === MessageKind.ReadShare && parcel.to === 2),
  ).toHaveLength(48 + 128);
});

test("a client with many requests waits for its budget while another client is served, and has a limit", () => {
  const scene = new Scene();
  scene.emit(...numbered(60));
  const greedy = Array.from({ length: 60 }, (_, after) => scene.read(0, after));
  const other = scene.read(0, null, { client: digestOf(NOTHING) });
  scene.world.run(40 * MILLI);
  expect(scene.told(other)).toEqual({ type: "facts", last: 60 });
  expect(greedy.flat().length).toBeLessThan(20);
  scene.world.run(2 * SECOND);
  expect(greedy.flat().filter((outcome) => typeof outcome === "object")).toHaveLength(60);
  expect(Array.from({ length: 1_025 }, () => scene.read(0, 60)).flat()).toEqual([ReadRefusal.Busy]);
});

test("a client without a budget does not hold up another client by asking the same first", () => {
  const scene = new Scene();
  scene.emit(...numbered(200));
  for (let after = 0; after < 200; after += 1) scene.read(0, after);
  const other = scene.read(0, 199, { client: digestOf(NOTHING) });
  scene.world.run(150 * MILLI);
  expect(scene.told(other)).toEqual(["200"]);
});

test("questions without an answer use up a peer's budget quickly", () => {
  const scene = new Scene();
  for (let byte = 100; byte < 200; byte += 1)
    scene.inject(2, 1, new ReadAsk({ topic: ReadTopic.Events, question: Uint8Array.of(byte) }));
  scene.world.run(40 * MILLI);
  expect(scene.world.reports).toHaveLength(6);
});

test("only admitted and allowed clients read, also if the permission ends while they wait", () => {
  const listed = new Scene("destiny", { clientPolicy: { type: "list", clients: new Set() } });
  expect(listed.read(0, 0)).toEqual([ReadRefusal.Forbidden]);
  const removed = new Set([listed.client.key]);
  const open = new Scene("destiny", { clientPolicy: { type: "anyone", clientsMax: 10, removed } });
  expect(open.read(0, 0)).toEqual([ReadRefusal.Forbidden]);
  const scene = new Scene();
  const waiting = scene.read(0, 0);
  scene.simulation.service(0).banned.add(scene.client.key);
  expect(scene.read(0, 0)).toEqual([ReadRefusal.Forbidden]);
  scene.emit("a");
  expect(waiting).toEqual([ReadRefusal.Forbidden]);
  expect(scene.read(1, 0, { request: Uint8Array.of(1) })).toEqual([ReadRefusal.Malformed]);
});

test.each(["restart", "state transfer"])("a replica serves and signs the events after a %s", (how) => {
  const scene = new Scene("destiny", {
    parameters: { checkpointPeriod: 4, orderWindow: 16, eventsKept: 24 },
  });
  const commands = numbered(40);
  for (const host of scene.world.hosts) host.disk.retainedSlotsMax = 0;
  for (const command of commands) {
    if (command === "2" && how !== "restart") scene.simulation.crash(2);
    scene.emit(command);
  }
  if (how === "restart") scene.simulation.crash(2);
  scene.simulation.restart(2);
  scene.world.run(10 * SECOND);
  expect(scene.simulation.replica(2).status().transfers > 0).toBe(how !== "restart");
  scene.simulation.crash(1);
  expect(scene.readNow(2, 16)).toEqual(commands.slice(16));
  expect(scene.readNow(2, 0)).toEqual({ type: "expired", last: 16 });
});

test("a peer gets unasked shares only within the limits, and only for a while", () => {
  const scene = new Scene();
  scene.emit("a");
  const follow = (request: Uint8Array): void =>
    scene.inject(2, 1, new ReadFollow({ topic: ReadTopic.Events, request }));
  const followKey = (...key: number[]): void =>
    follow(encodeEventRequest({ filter: { key: Uint8Array.from(key), isPrefix: false }, after: 1 }));
  follow(encodeEventRequest({ filter: ALL_EVENTS, after: 1 }));
  for (let key = 1; key < FOLLOW_LIMITS.readsMax; key += 1) followKey(key);
  followKey();
  follow(Uint8Array.of(9));
  scene.emit("b");
  expect([scene.count(MessageKind.ReadShare), scene.world.reports.length]).toEqual([1, 1]);
  scene.world.run(6 * SECOND);
  scene.emit("c");
  expect(scene.count(MessageKind.ReadShare)).toBe(1);
});

test("each replica signs a page once, although readers wait at all of them", () => {
  const scene = new Scene();
  const certify = vi.spyOn(scene.world.trust, "certify");
  const waiting = [0, 1, 2].map((replica) => scene.read(replica, 0));
  scene.emit("a");
  expect(waiting.map((outcomes) => scene.told(outcomes))).toEqual([["a"], ["a"], ["a"]]);
  expect(certify.mock.calls.filter(([, , claim]) => claim.type === "read")).toHaveLength(3);
});

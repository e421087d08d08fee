import type { Protocol } from "@destiny/core/catalogue";
import type { Micros, ReplicaId } from "@destiny/core/kernel/ids";
import { Misbehaviour } from "@destiny/core/kernel/misbehaviour";
import type { Parameters } from "@destiny/core/parameters";
import { Control } from "@destiny/core/wire/clients/control-operations";
import { Anchor } from "@destiny/core/wire/peers/anchor";
import { type Message, MessageKind } from "@destiny/core/wire/peers/messages";
import { CheckpointSig } from "@destiny/core/wire/peers/progress";
import { FetchNodes, StatePages } from "@destiny/core/wire/peers/state-transfer";
import { ALL_PROTOCOLS } from "@destiny/protocols/catalogue";
import type { Letter } from "@destiny/simulator/cluster/simulated-cluster";
import { expect, test } from "vitest";
import { Cluster, commandOf } from "../cluster.ts";
import { TESTED_PROTOCOLS } from "../test-scope.ts";

const SECOND: Micros = 1_000_000;
const LATENCY: Micros = 10_000;
const PARAMETERS: Partial<Parameters> = {
  checkpointPeriod: 8,
  orderWindow: 32,
  disseminationWindow: 16,
  referencesPerInstanceMax: 4,
  statusPeriod: SECOND,
  pullDelay: SECOND / 5,
};
/** Bytes of a command: a page of the ledger holds 16, so that most pages come in two pieces. */
const COMMAND_BYTES = 40_000;

/** A cluster whose disks keep no history: who missed a stable checkpoint must fetch the state. */
class Scene {
  readonly cluster: Cluster;
  readonly late: ReplicaId;
  #commands = 0;
  /** When the last command is submitted. */
  #loadEnds: Micros = 0;

  constructor(protocol: string, n: number, overrides: Partial<Parameters> = {}) {
    const parameters = { ...PARAMETERS, ...overrides };
    this.cluster = Cluster.of(protocol, { n, seed: 1, parameters, retryMicros: SECOND });
    this.late = n - 1;
    for (const host of this.cluster.world.hosts) host.disk.retainedSlotsMax = 0;
  }

  /** The others, in the order in which the late replica turns to them. */
  get others(): readonly ReplicaId[] {
    return this.cluster.replicas.filter((replica) => replica !== this.late);
  }

  /** The coordinators but the late replica are given something to do, so often, for so long. */
  load(span: Micros, every: Micros = SECOND / 10): void {
    const { engine } = this.cluster.world;
    this.#loadEnds = engine.now + span;
    const isSingle = this.cluster.replica(0).status().instances.length === 1;
    for (let at = 0; at < span; at += every) {
      const coordinator = isSingle ? 0 : (this.others[this.#commands % this.others.length] ?? 0);
      const command = `${this.#commands} `.padEnd(COMMAND_BYTES, "x");
      this.#commands += 1;
      const client = this.cluster.client(coordinator);
      engine.after(at, () => void client.submit([commandOf(command)]));
    }
  }

  /** The late replica goes down, and the others go on beyond what it could still get from their logs. */
  outrun(span: Micros = 5 * SECOND): this {
    this.load(2 * SECOND);
    this.cluster.run(3 * SECOND);
    this.cluster.crash(this.late);
    this.load(span);
    this.cluster.run(span + 2 * SECOND);
    return this;
  }

  /** It comes back, with an empty disk if told so. */
  comeBack(wiped = false): void {
    if (wiped) this.cluster.world.host(this.late).disk.wipe();
    this.cluster.restart(this.late);
  }

  /** Puts something else in the place of messages to the late replica; null for nothing at all. */
  tamper(change: (letter: Letter) => Message | null): void {
    const { network } = this.cluster.world;
    network.drop((parcel) => {
      const { from, to, instance, content } = parcel;
      if (to !== this.late || from >= this.cluster.n) return false;
      const message = content as Message;
      const changed = change({ from, to, instance, message });
      if (changed === message) return false;
      if (changed !== null) network.replay({ ...parcel, content: changed }, LATENCY);
      return true;
    });
  }

  /** Messages of a kind that were sent to the late replica. */
  received<T extends Message>(kind: new (fields: never) => T): T[] {
    return this.cluster.sent
      .filter(({ to, message }) => to === this.late && message instanceof kind)
      .map(({ message }) => message as T);
  }

  /** Of whom the late replica says that they sent it a wrong state. */
  get accused(): readonly ReplicaId[] {
    const { reports } = this.cluster;
    const wrong = reports.filter(({ by, reason }) => by === this.late && reason === Misbehaviour.WrongState);
    return [...new Set(wrong.map(({ peer }) => peer))].sort((a, b) => a - b);
  }

  get isFetching(): boolean {
    return this.cluster.replica(this.late).status().transfer !== null;
  }

  /**
   * Runs until the load has ended and the late replica is where the others are, with a checkpoint that is
   * theirs.
   */
  expectRejoined(span: Micros = 30 * SECOND): void {
    const { engine } = this.cluster.world;
    const end = engine.now + span;
    this.cluster.run(Math.max(0, this.#loadEnds - engine.now) + 2 * SECOND);
    while (!this.#hasRejoined && engine.now < end) this.cluster.run(SECOND);
    const theirs = this.cluster.replica(this.#reference).status();
    const ours = this.cluster.replica(this.late).status();
    expect(ours.transfer).toBeNull();
    expect(ours.executed).toBe(theirs.executed);
    expect(ours.checkpoint).toEqual(theirs.checkpoint);
    expect(this.cluster.executed(this.late)).toEqual(this.cluster.executed(this.#reference));
  }

  get #hasRejoined(): boolean {
    const [ours, theirs] = [this.late, this.#reference].map((each) => this.cluster.replica(each).status());
    return ours?.transfer === null && ours.executed === theirs?.executed;
  }

  /** One of the others that is up. */
  get #reference(): ReplicaId {
    const { hosts } = this.cluster.world;
    return this.others.find((replica) => hosts[replica]?.alive === true) ?? 0;
  }
}

const bytesOf = (answers: readonly StatePages[]): number =>
  answers.reduce((sum, { pieces }) => sum + pieces.reduce((bytes, piece) => bytes + piece.length, 0), 0);

/** The fewest replicas of which one may fail. */
const smallest = ({ faults }: Protocol): number => (faults(4).kind === "hybrid" ? 3 : 4);

test.each(ALL_PROTOCOLS)(
  "$name: a replica that was away beyond all logs fetches the state under load",
  (protocol) => {
    // Chained HotStuff waits for the late replica whenever that leads: it takes longer to get so far.
    const span = protocol.name === "chained-hotstuff" ? 60 * SECOND : 5 * SECOND;
    const scene = new Scene(protocol.name, smallest(protocol)).outrun(span);
    scene.load(5 * SECOND);
    scene.comeBack();
    scene.expectRejoined();
    expect(scene.received(StatePages).length).toBeGreaterThan(0);
    expect(scene.accused).toEqual([]);
  },
);

test.each(TESTED_PROTOCOLS)(
  "$name: a replica whose disk is gone fetches the state, which then survives a crash",
  (protocol) => {
    const scene = new Scene(protocol.name, smallest(protocol)).outrun();
    scene.load(5 * SECOND);
    scene.comeBack(true);
    scene.expectRejoined();
    scene.cluster.crash(scene.late);
    scene.cluster.restart(scene.late);
    const fetched = scene.received(StatePages).length;
    scene.expectRejoined();
    expect(scene.received(StatePages)).toHaveLength(fetched);
  },
);

test("only what differs is fetched, of several peers at once", () => {
  const scene = new Scene("destiny", 5).outrun();
  scene.comeBack();
  scene.expectRejoined();
  const whole = new Scene("destiny", 5).outrun();
  whole.comeBack(true);
  whole.expectRejoined();
  const [differing, all] = [scene, whole].map((each) => bytesOf(each.received(StatePages)));
  expect(differing).toBeLessThan((all ?? 0) - 10 * COMMAND_BYTES);
  const sources = scene.cluster.sent.filter(({ message }) => message instanceof StatePages);
  expect(new Set(sources.map(({ from }) => from)).size).toBeGreaterThan(1);
});

type Lie = readonly [string, (message: Message) => Message | null];

const lies: readonly Lie[] = [
  [
    "wrong pages",
    (message) => {
      if (!(message instanceof StatePages)) return message;
      const [first = new Uint8Array(0), ...others] = message.pieces;
      const wrong = first.slice();
      wrong[wrong.length - 1] = (wrong[wrong.length - 1] ?? 0) ^ 1;
      return new StatePages({ ...message, pieces: [wrong, ...others] });
    },
  ],
  [
    "fewer bytes than were asked for",
    (message) => {
      if (!(message instanceof StatePages)) return message;
      return new StatePages({ ...message, pieces: message.pieces.map((bytes) => bytes.subarray(1)) });
    },
  ],
];

test.each(lies)(
  "f sources that send %s are found out, each for itself, and the state comes from others",
  (_says, lie) => {
    const scene = new Scene("destiny", 5).outrun();
    scene.tamper(({ from, message }) => (from < 2 ? lie(message) : message));
    scene.load(5 * SECOND);
    scene.comeBack(true);
    scene.expectRejoined();
    expect(scene.accused.length).toBeGreaterThan(0);
    for (const peer of scene.accused) expect(peer).toBeLessThan(2);
  },
);

test("an anchor that lies about the number of pages misleads nobody", () => {
  const scene = new Scene("destiny", 5).outrun();
  scene.tamper(({ from, message }) => {
    if (from > 1 || !(message instanceof Anchor)) return message;
    return new Anchor({ ...message, pageCount: message.pageCount + 1 });
  });
  scene.comeBack(true);
  scene.expectRejoined();
  expect(scene.accused).toEqual([]);
});

test("a source that repeats itself without end, or sends what nobody asked for, is not listened to", () => {
  const scene = new Scene("destiny", 5).outrun();
  const { network } = scene.cluster.world;
  scene.tamper(({ from, to, instance, message }) => {
    if (from !== 0 || !(message instanceof StatePages)) return message;
    for (let ticket = 0; ticket < 200; ticket += 1) {
      network.replay({ from, to, instance, content: new StatePages({ ...message, ticket }) }, ticket * 1_000);
    }
    return message;
  });
  scene.comeBack(true);
  scene.expectRejoined();
});

/**
 * With one instance and with many, with trusted counters and without: more protocols would take the same
 * ways.
 */
const DIFFERENT = TESTED_PROTOCOLS.filter(({ name }) => ["destiny", "single-pbft", "rcc"].includes(name));

test.each(DIFFERENT)("$name: a source that vanishes when almost all has come is replaced", (protocol) => {
  const name = protocol.name;
  const n = smallest(protocol);
  const whole = new Scene(name, n).outrun(14 * SECOND);
  whole.comeBack(true);
  whole.expectRejoined();
  const answers = whole.received(StatePages).length;
  const bytes = bytesOf(whole.received(StatePages));
  expect(answers).toBeGreaterThan(8);

  const scene = new Scene(name, n).outrun(14 * SECOND);
  let left = answers - 2;
  scene.tamper(({ message }) => {
    if (!(message instanceof StatePages)) return message;
    left -= 1;
    return left < 0 && left > -6 ? null : message;
  });
  scene.load(5 * SECOND);
  scene.comeBack(true);
  scene.expectRejoined();
  expect(bytesOf(scene.received(StatePages))).toBeLessThan(2.1 * bytes); // Not all over again.
});

test("a transfer completes with f silent sources and only one correct holder", () => {
  const scene = new Scene("destiny", 5).outrun();
  const holder = 2;
  scene.cluster.drop(
    ({ from, to, message }) => message instanceof FetchNodes && from === scene.late && to !== holder,
  );
  scene.load(5 * SECOND);
  scene.comeBack(true);
  scene.expectRejoined(60 * SECOND);
});

test("others that do not have it say so, and are asked again when there is something newer", () => {
  const scene = new Scene("destiny", 5).outrun();
  // Two come back with empty disks: they have nothing for each other.
  scene.cluster.crash(3);
  scene.cluster.world.host(3).disk.wipe();
  scene.cluster.restart(3);
  scene.load(5 * SECOND);
  scene.comeBack(true);
  scene.expectRejoined(40 * SECOND);
  expect(scene.cluster.executed(3)).toEqual(scene.cluster.executed(0));
});

test("a checkpoint that is being fetched is kept, however many newer ones come meanwhile", () => {
  const scene = new Scene("destiny", 5).outrun();
  // A slow line: half a second for a piece.
  const { network, engine } = scene.cluster.world;
  let free = 0;
  network.meddle(({ to, content }) => {
    if (to !== scene.late || !(content instanceof StatePages)) return null;
    free = Math.max(free, engine.now) + SECOND / 2;
    return { delays: [free - engine.now], overtakes: false };
  });
  scene.load(20 * SECOND);
  scene.comeBack(true);
  const installed = new Set<number>();
  const behind: number[] = [];
  for (let step = 0; step < 200; step += 1) {
    scene.cluster.run(SECOND / 10);
    const { checkpoint, transfer } = scene.cluster.replica(scene.late).status();
    installed.add(checkpoint.seq);
    if (transfer !== null) behind.push(scene.cluster.replica(0).status().stable - transfer.seq);
  }
  expect(Math.max(...behind)).toBeGreaterThan(3 * 8);
  const targets = [...new Set(scene.received(StatePages).map(({ seq }) => seq))];
  // Every state that was begun was fetched to its end, but the last one perhaps.
  for (const seq of targets.slice(0, -1)) expect(installed).toContain(seq);
  network.meddle(null);
  scene.expectRejoined();
});

test("a newer state needs only what is new, when nobody has the old one any more", () => {
  const scene = new Scene("destiny", 5).outrun(8 * SECOND);
  scene.comeBack(true);
  const arrived: StatePages[] = [];
  scene.cluster.drop(({ to, message }) => {
    if (to !== scene.late || !(message instanceof StatePages)) return false;
    if (bytesOf(arrived) > 40 * COMMAND_BYTES) return true;
    arrived.push(message);
    return false;
  });
  scene.cluster.run(8 * SECOND);
  expect(scene.isFetching).toBe(true);
  // The sources restart, which ends what they kept, and go on.
  for (const replica of scene.others) {
    scene.cluster.crash(replica);
    scene.cluster.restart(replica);
  }
  scene.load(3 * SECOND);
  scene.cluster.run(5 * SECOND);
  scene.cluster.release();
  const before = scene.received(StatePages).length;
  scene.expectRejoined();
  const later = scene.received(StatePages).slice(before);
  expect(later.length).toBeGreaterThan(0);
  // The state has about 130 commands, of which 40 have arrived before.
  expect(bytesOf(later)).toBeLessThan(100 * COMMAND_BYTES);
  const state = scene.cluster.replica(scene.late).status();
  expect(state.executed).toBeGreaterThan(0);
});

test("a fetched state is saved, so that a restart before the next checkpoint begins with that state", () => {
  const scene = new Scene("destiny", 3).outrun();
  scene.comeBack();
  scene.expectRejoined();
  const { checkpoint, transfers } = scene.cluster.replica(scene.late).status();
  expect(transfers).toBe(1);
  scene.cluster.crash(scene.late);
  scene.cluster.restart(scene.late);
  expect(scene.cluster.replica(scene.late).status().checkpoint).toEqual(checkpoint);
});

test("a crash at any time leaves the old state or the new one, and the next life ends it", () => {
  const scene = new Scene("destiny", 3).outrun();
  const { engine } = scene.cluster.world;
  scene.comeBack();
  const begin = engine.now;
  const steps = 25;
  let before = 0;
  for (let step = 0; step < steps; step += 1) {
    scene.cluster.run(140_000 + step * 1_003);
    const { executed } = scene.cluster.replica(scene.late).status();
    scene.cluster.crash(scene.late);
    scene.cluster.restart(scene.late);
    const again = scene.cluster.replica(scene.late).status().checkpoint.seq;
    expect(again).toBeLessThanOrEqual(executed);
    expect(again).toBeGreaterThanOrEqual(before);
    before = again;
    if (step % 8 === 7) scene.cluster.run(4 * SECOND);
  }
  expect(engine.now).toBeGreaterThan(begin);
  scene.load(3 * SECOND);
  scene.expectRejoined();
});

test("a small lag is made good from the logs", () => {
  const scene = new Scene("destiny", 5);
  for (const host of scene.cluster.world.hosts) {
    host.disk.retainedSlotsMax = Number.POSITIVE_INFINITY;
  }
  scene.load(2 * SECOND);
  scene.cluster.run(3 * SECOND);
  scene.cluster.crash(scene.late);
  scene.load(3 * SECOND);
  scene.cluster.run(4 * SECOND);
  scene.comeBack();
  scene.expectRejoined();
  expect(scene.cluster.count(MessageKind.FetchNodes)).toBe(0);
});

test.each(TESTED_PROTOCOLS)(
  "$name: work makes checkpoints due early, after the same slots at a replica that has fetched the state",
  ({ name }) => {
    const sizes = { checkpointPeriod: 256, orderWindow: 512, disseminationWindow: 512 };
    const scene = new Scene(name, 4, { ...sizes, checkpointBytes: 7 * COMMAND_BYTES }).outrun();
    scene.comeBack();
    scene.cluster.run(10 * SECOND);
    scene.load(2 * SECOND);
    scene.expectRejoined();

    const signed = scene.cluster.sent.flatMap(({ message }) =>
      message instanceof CheckpointSig ? [message.seq] : [],
    );
    // Ninety commands, one in each batch, and a checkpoint after every seventh.
    expect(new Set(signed).size).toBe(12);
    expect(scene.cluster.replica(scene.late).status().transfers).toBeGreaterThan(0);
  },
);

test.each(TESTED_PROTOCOLS)(
  "$name: a request for a checkpoint, a restart and 40 slots give one checkpoint",
  ({ name }) => {
    const sizes = { checkpointPeriod: 256, orderWindow: 512, disseminationWindow: 512 };
    const scene = new Scene(name, 4, sizes);
    scene.cluster.client(0).submit([Uint8Array.of(Control.Checkpoint)]);
    scene.cluster.run(2 * SECOND);
    scene.cluster.crash(scene.late);
    scene.comeBack();
    scene.load(10 * SECOND, SECOND / 4);
    scene.expectRejoined();

    const signed = scene.cluster.sent.flatMap(({ message }) =>
      message instanceof CheckpointSig ? [message.seq] : [],
    );
    expect(new Set(signed).size).toBe(1);
    expect(scene.cluster.replica(scene.late).status()).toMatchObject({
      stable: signed[0],
      transfers: 0,
    });
  },
);

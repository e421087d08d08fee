import type { Protocol } from "@destiny/core/catalogue";
import type { Effect } from "@destiny/core/effects/effects";
import { type Digest, ROOT } from "@destiny/core/kernel/ids";
import { present } from "@destiny/core/kernel/invariant";
import { KeyValue } from "@destiny/core/key-value/key-value";
import { encodePut } from "@destiny/core/key-value/plain-operations";
import { STATUS_TIMER } from "@destiny/core/replica/base/root-timers";
import { holdsState, Learner, type LearnerOptions } from "@destiny/core/replica/machine/learner";
import { encodeOperation, OperationKind } from "@destiny/core/service/interface/operation";
import { FetchAnchor } from "@destiny/core/wire/members/handover";
import { Anchor } from "@destiny/core/wire/peers/anchor";
import type { Message } from "@destiny/core/wire/peers/messages";
import { Milestones } from "@destiny/core/wire/peers/milestones";
import { CheckpointProof, Status } from "@destiny/core/wire/peers/progress";
import { FetchNodes, StateDeclined, StatePages } from "@destiny/core/wire/peers/state-transfer";
import { digestOf } from "@destiny/crypto/hash/sha256";
import { loadedProtocol } from "@destiny/protocols/catalogue";
import { LightDisk } from "@destiny/simulator/disk/light-disk";
import { expect, test } from "vitest";
import { Simulation } from "../simulation.ts";

const N = 3;
const SECOND = 1_000_000;
const ROOT_NODE = [{ depth: 0, path: "" }];

/** Three members, and a learner with the id 3 whose effects the test carries out at once. */
class Stage {
  readonly simulation = new Simulation({
    protocol: present(loadedProtocol("destiny"), "a protocol") as Protocol,
    n: N,
    seed: 1,
    parameters: { checkpointPeriod: 2 },
    service: () => new KeyValue(),
    tap: {
      perform: (host, effect) => {
        if (effect.type !== "send" || effect.to !== N) return [effect];
        this.#inbox.push([host.self, effect.message]);
        return [];
      },
      leave: () => {},
    },
  });
  readonly disk = new LightDisk(this.simulation.world.engine, { delay: 1, durable() {} });
  /** All effects of the learners. */
  readonly effects: Effect[] = [];
  readonly #inbox: [number, Message][] = [];
  readonly #client = this.simulation.addClient(0);
  #performed = 0;

  /** Has the members reach a new stable checkpoint, and returns it. */
  write(): Anchor {
    for (let count = 0; count < 4; count += 1) {
      const value = Uint8Array.of(this.#client.submissions.length);
      this.#client.submit([encodeOperation(OperationKind.Command, encodePut("key", value))]);
    }
    const { world } = this.simulation;
    world.run(SECOND);
    const anchor = [...world.host(0).disk.records()].find(({ message }) => message instanceof Anchor);
    return anchor?.message as Anchor;
  }

  start(options: Pick<LearnerOptions, "role"> & Partial<LearnerOptions>): Learner {
    const { faults, parameters } = this.simulation;
    const outbox = { push: (effect: Effect) => void this.effects.push(effect), nodes: this.disk.nodes };
    const learner = new Learner({
      self: N,
      faults,
      parameters,
      hash: digestOf,
      outbox,
      firstState: null,
      leavers: 0,
      ...options,
    });
    const saved = this.disk.loadCheckpoint();
    if (saved !== null) learner.restore(saved);
    learner.start();
    return learner;
  }

  /** Passes messages between the learner and the members until none is left. */
  exchange(learner: Learner): void {
    do {
      for (const [from, message] of this.#inbox.splice(0)) learner.receive(from, ROOT, message);
      for (const effect of this.effects.slice(this.#performed)) this.#perform(effect);
      this.#performed = this.effects.length;
      this.simulation.world.run(10);
    } while (this.#inbox.length > 0);
  }

  /** What the learner answers to a member's request for the root of a checkpoint. */
  answerOf(learner: Learner, seq: number): Message | undefined {
    learner.receive(0, ROOT, new FetchNodes({ seq, ticket: 1, places: ROOT_NODE }));
    const effect = this.effects.pop();
    return effect?.type === "send" ? effect.message : undefined;
  }

  get news(): string[] {
    return this.effects.flatMap((effect) => (effect.type === "epoch" ? [effect.news.type] : []));
  }

  #perform(effect: Effect): void {
    if (effect.type === "save-checkpoint") this.disk.saveCheckpoint(effect.checkpoint);
    if (effect.type !== "send" && effect.type !== "broadcast") return;
    for (const host of this.simulation.world.hosts)
      if (effect.type === "broadcast" || effect.to === host.self)
        host.act((driven) => driven.receive(N, ROOT, effect.message));
  }
}

/** A stage whose disk has a fetched checkpoint, with the digest of that checkpoint's tree. */
function withFetchedState(): { stage: Stage; anchor: Anchor; tree: Digest } {
  const stage = new Stage();
  const anchor = stage.write();
  stage.exchange(stage.start({ role: "joining" }));
  return { stage, anchor, tree: present(anchor.path[0], "the digest of the tree") };
}

test("a joining machine fetches the newest stable checkpoint, and says so only behind a logged record", () => {
  const { stage, anchor } = withFetchedState();
  expect(stage.disk.loadCheckpoint()?.seq).toBe(anchor.seq);
  const order = stage.effects
    .map(({ type }) => type)
    .filter((type) => ["save-checkpoint", "persist", "epoch"].includes(type));
  expect(order).toEqual(["save-checkpoint", "persist", "epoch"]);
  expect(stage.news).toEqual(["caught-up"]);
});

test("a joining machine that has replaced its saved tree declines a request for that tree", () => {
  const { stage, anchor } = withFetchedState();
  const learner = stage.start({ role: "joining" });
  const newer = stage.write();
  stage.exchange(learner);
  expect(learner.status().held).toBe(newer.seq);
  expect(stage.answerOf(learner, anchor.seq)).toBeInstanceOf(StateDeclined);
});

test("a joining machine keeps exactly the nodes of its newest tree", () => {
  const { stage } = withFetchedState();
  const learner = stage.start({ role: "joining" });
  const fresh = new Stage();
  for (let count = 0; count < 3; count += 1) fresh.write();
  fresh.exchange(fresh.start({ role: "joining" }));
  for (let count = 0; count < 2; count += 1) {
    stage.write();
    learner.announce();
    stage.exchange(learner);
  }
  const stored = ({ disk: { nodes } }: Stage) =>
    Array.from({ length: nodes.end }, (_, id) => nodes.read(id)).filter((bytes) => bytes !== undefined)
      .length;
  expect(stage.disk.nodes.end).toBeGreaterThan(fresh.disk.nodes.end);
  expect(stored(stage)).toBe(stored(fresh));
});

test.each([
  { when: "a newer checkpoint is fetched quickly", writes: true, periods: 0 },
  { when: "no newer checkpoint comes", writes: false, periods: 5 },
])("after a long transfer, a joining machine has caught up when $when", ({ writes, periods }) => {
  const stage = new Stage();
  const anchor = stage.write();
  const learner = stage.start({ role: "joining" });
  const wait = (count: number): void => {
    for (let left = count; left > 0; left -= 1) learner.expire(ROOT, STATUS_TIMER);
  };
  learner.receive(0, ROOT, anchor);
  wait(2);
  stage.exchange(learner);
  expect([learner.status().held, stage.news]).toEqual([anchor.seq, []]);
  if (writes) stage.write();
  wait(periods);
  learner.announce();
  stage.exchange(learner);
  expect(stage.news).toEqual(["caught-up"]);
});

test("a checkpoint that was relabelled counts only if it is the state with which the epoch began", () => {
  const { stage, tree } = withFetchedState();
  const { disk } = stage;
  const holds = (firstState: Digest) =>
    holdsState(disk.loadCheckpoint(), { firstState, hash: digestOf }, disk.nodes);
  const other = digestOf(Uint8Array.of(1));
  expect(holds(other)).toBe(true);
  disk.beginEpoch(1);
  expect([holds(tree), holds(other)]).toEqual([true, false]);
  expect(stage.answerOf(stage.start({ role: "leaving", firstState: tree }), 0)).toBeInstanceOf(StatePages);
  expect(stage.answerOf(stage.start({ role: "leaving", firstState: other }), 0)).toBeInstanceOf(
    StateDeclined,
  );
  disk.wipe();
  expect(holds(tree)).toBe(false);
});

test("a leaver stays until the next epoch has a stable checkpoint", () => {
  const { stage, anchor, tree } = withFetchedState();
  stage.disk.beginEpoch(1);
  stage.effects.length = 0;
  const leaver = stage.start({ role: "leaving", firstState: tree });
  leaver.expire(ROOT, STATUS_TIMER);
  leaver.receive(0, ROOT, new Anchor({ ...anchor, part: Uint8Array.of(9) }));
  expect(stage.news).toEqual([]);
  leaver.receive(0, ROOT, anchor);
  expect(stage.news).toEqual(["leave"]);
});

test("a member that has lost its data logs that before it saves a state", () => {
  const stage = new Stage();
  stage.write();
  stage.exchange(stage.start({ role: "member", memory: { lost: true } }));
  const [first] = stage.effects.filter(({ type }) => type === "persist" || type === "save-checkpoint");
  expect(first).toMatchObject({ type: "persist", record: { message: { asks: true } } });
  expect(stage.news).toEqual(["caught-up"]);
});

test("a learner answers a member's question for milestones, and takes no votes", () => {
  const stage = new Stage();
  const learner = stage.start({ role: "member" });
  learner.receive(1, ROOT, new Milestones({ asks: true, newest: [0, 1, 0] }));
  expect(stage.effects.at(-1)).toMatchObject({
    type: "send",
    to: 1,
    message: { asks: false, newest: [0, 0, 0] },
  });
  expect(learner.admits(1, 0, new FetchAnchor({ stable: 0 }))).toBe(false);
});

test("a learner gives a guest no state and no milestones", () => {
  const { stage, tree } = withFetchedState();
  stage.disk.beginEpoch(1);
  const learner = stage.start({ role: "member", self: 1, firstState: tree, leavers: 1 });
  stage.effects.length = 0;
  learner.receive(N, ROOT, new FetchNodes({ seq: 0, ticket: 1, places: ROOT_NODE }));
  learner.receive(N, ROOT, new Milestones({ asks: true, newest: [0, 0, 0] }));
  expect(stage.effects).toEqual([]);
  expect(stage.answerOf(learner, 0)).toBeInstanceOf(StatePages);
});

test("a member verifies no certificate for a guest", () => {
  const member = new Stage().simulation.replica(0);
  const proof = new CheckpointProof({ seq: 1, root: "r".repeat(32), aggregate: new Uint8Array(96) });
  expect([1, N].map((from) => member.admits(from, ROOT, proof))).toEqual([true, false]);
  expect(member.admits(N, ROOT, new FetchAnchor({ stable: 0 }))).toBe(true);
});

test("a member takes nothing from a guest but requests for the state, and Ready", () => {
  const { simulation } = new Stage();
  const status = new Status({ executed: 9, stable: 0, decided: [], views: [] });
  expect(simulation.replica(0).admits(N, 0, status)).toBe(false);
  simulation.world.host(0).act((driven) => driven.receive(N, ROOT, status));
  expect(simulation.world.reports).toMatchObject([{ by: 0, peer: N }]);
  expect(
    simulation
      .replica(0)
      .status()
      .peers.map(({ peer }) => peer),
  ).not.toContain(N);
});

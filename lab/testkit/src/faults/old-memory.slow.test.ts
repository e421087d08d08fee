import { type ReplicaId, ROOT } from "@destiny/core/kernel/ids";
import { Misbehaviour } from "@destiny/core/kernel/misbehaviour";
import { MessageKind } from "@destiny/core/wire/peers/messages";
import { Milestones } from "@destiny/core/wire/peers/milestones";
import { expect, test } from "vitest";
import { SECOND } from "../attacks/helpers.ts";
import { Cluster } from "../cluster.ts";

const SIGNED: readonly MessageKind[] = [
  ...[MessageKind.Prepare, MessageKind.CommitSig, MessageKind.HybsterCommit, MessageKind.ViewChange],
  ...[MessageKind.ExecSig, MessageKind.CheckpointSig, MessageKind.Complaint],
];

/** A cluster that executes, while a replica's disk is exchanged when the test says so. */
class Scene {
  readonly cluster: Cluster;
  readonly #lost = new Set<ReplicaId>();
  #commands = 0;
  #reported = 0;

  constructor(protocol: string, n: number) {
    const parameters = { checkpointPeriod: 8, statusPeriod: SECOND };
    const memory = (self: ReplicaId): { lost: boolean } => ({ lost: this.#lost.has(self) });
    this.cluster = Cluster.of(protocol, { n, seed: 1, retryMicros: SECOND, parameters, memory });
  }

  work(commands: number): void {
    const submissions = Array.from({ length: commands }, () => {
      this.#commands += 1;
      const submission = this.cluster.submit(0, `command ${this.#commands}`);
      this.cluster.run(SECOND / 4);
      return submission;
    });
    this.cluster.run(4 * SECOND);
    expect(submissions.every(({ answeredAt }) => answeredAt !== null)).toBe(true);
  }

  /** Starts replicas that were down, and lets them hear their peers. */
  comeBack(...replicas: readonly ReplicaId[]): void {
    this.cluster.sent.length = 0;
    this.#reported = this.cluster.reports.length;
    for (const replica of replicas) {
      this.cluster.restart(replica);
      this.#lost.delete(replica);
    }
    this.cluster.run(3 * SECOND);
  }

  loseDisk(replica: ReplicaId): void {
    this.#lost.add(replica);
    this.cluster.world.host(replica).disk.wipe();
  }

  /** From now on these replicas send no milestones. */
  dropMilestonesOf(...replicas: readonly ReplicaId[]): void {
    this.cluster.drop(({ from, message }) => replicas.includes(from) && message instanceof Milestones);
  }

  /** Who has found out that its memory is old since one last came back. */
  get old(): readonly ReplicaId[] {
    return this.cluster.reports
      .slice(this.#reported)
      .filter(({ reason }) => reason === Misbehaviour.OldMemory)
      .map(({ peer }) => peer);
  }

  signedBy(replica: ReplicaId): number {
    return this.cluster.sent.filter(({ from, message }) => from === replica && SIGNED.includes(message.kind))
      .length;
  }
}

test.each([
  ["destiny", 3],
  ["destiny", 5],
  ["dqhybster", 3],
  ["single-pbft", 4],
  ["dqsbft", 4],
] as const)("%s, n = %i: a replica on an older copy of its disk signs nothing", (name, n) => {
  const scene = new Scene(name, n);
  const { disk } = scene.cluster.world.host(2);
  const unused = disk.image();
  scene.work(4);
  const old = disk.image();
  scene.work(4);
  for (const image of [old, unused]) {
    scene.cluster.crash(2);
    const newest = disk.image();
    disk.putBack(image);
    scene.comeBack(2);
    expect(scene.old).toEqual([2]);
    expect(scene.signedBy(2)).toBe(0);
    scene.cluster.crash(2);
    disk.putBack(newest);
    scene.comeBack(2);
    expect(scene.old).toEqual([]);
    scene.work(2);
    expect(scene.signedBy(2)).toBeGreaterThan(0);
  }
});

test("a replica that has crashed or lost its disk takes part again, and so do all when all stop", () => {
  const scene = new Scene("destiny", 3);
  scene.work(4);
  scene.cluster.crash(2);
  scene.work(24);
  scene.comeBack(2);
  expect(scene.signedBy(2)).toBeGreaterThan(0);
  for (const replica of scene.cluster.replicas) scene.cluster.crash(replica);
  for (const replica of scene.cluster.replicas) scene.cluster.restart(replica);
  scene.work(4);
  scene.cluster.crash(2);
  scene.loseDisk(2);
  scene.comeBack(2);
  scene.cluster.crash(2);
  scene.comeBack(2);
  expect(scene.old).toEqual([]);
});

test("a replica that has lost its disk is not refused later, whoever was up when it came back", () => {
  const scene = new Scene("destiny", 3);
  scene.work(24);
  scene.cluster.crash(2);
  scene.loseDisk(2);
  scene.cluster.crash(0);
  scene.cluster.crash(1);
  // It hears nobody, then one peer, then both.
  scene.comeBack(2);
  scene.cluster.crash(2);
  scene.comeBack(0, 2);
  scene.work(1);
  scene.cluster.crash(2);
  scene.comeBack(1, 2);
  expect(scene.old).toEqual([]);
  scene.work(2);
  expect(scene.signedBy(2)).toBeGreaterThan(0);
});

test("one peer that remembers more keeps an old copy from signing while the others are down", () => {
  const scene = new Scene("destiny", 3);
  const { disk } = scene.cluster.world.host(2);
  scene.work(1);
  const old = disk.image();
  scene.work(4);
  scene.cluster.crash(2);
  scene.cluster.crash(1);
  disk.putBack(old);
  scene.comeBack(2);
  expect(scene.signedBy(2)).toBe(0);
  scene.comeBack(1);
  expect(scene.old).toEqual([2]);
});

test("f replicas that never come up do not keep the others from starting", () => {
  const scene = new Scene("destiny", 3);
  scene.work(1);
  for (const replica of scene.cluster.replicas) scene.cluster.crash(replica);
  scene.cluster.restart(0);
  scene.cluster.restart(1);
  scene.work(2);
});

test("peers remember a replica's milestones after a restart of their own", () => {
  const scene = new Scene("destiny", 3);
  const { disk } = scene.cluster.world.host(2);
  scene.work(1);
  const old = disk.image();
  scene.work(4);
  for (const replica of scene.cluster.replicas) scene.cluster.crash(replica);
  disk.putBack(old);
  for (const replica of scene.cluster.replicas) scene.cluster.restart(replica);
  scene.work(2);
  expect(scene.old).toEqual([2]);
});

test("f peers that lie about what a replica has signed are not believed", () => {
  const scene = new Scene("single-pbft", 4);
  const { network } = scene.cluster.world;
  scene.work(1);
  const lie = new Milestones({ asks: false, newest: [1_000, 1_000, 1_000, 1_000] });
  network.send({ from: 1, to: 2, instance: ROOT, content: lie });
  scene.cluster.run(SECOND / 10);
  expect(scene.old).toEqual([]);
  network.send({ from: 3, to: 2, instance: ROOT, content: lie });
  scene.cluster.run(SECOND / 10);
  expect(scene.old).toEqual([2]);
});

test("a replica that hears no milestones signs nothing, and reports no lag", () => {
  const scene = new Scene("destiny", 3);
  scene.work(1);
  scene.dropMilestonesOf(1, 2);
  scene.cluster.crash(0);
  scene.comeBack(0);
  scene.cluster.submit(0, "command");
  scene.cluster.run(3 * SECOND);
  expect(scene.signedBy(0)).toBe(0);
  expect(scene.cluster.replica(0).status().lag).toBeNull();
});

import type { Micros, ReplicaId } from "@destiny/core/kernel/ids";
import { COMPOSITION } from "@destiny/core/ordering/orderer";
import { type Message, MessageKind } from "@destiny/core/wire/peers/messages";
import { digestOf } from "@destiny/crypto/hash/sha256";
import { PrimeKind, PrimePull, PrimeSummary, summaryClaim } from "@destiny/protocols/prime/messages";
import { uniformLatency } from "@destiny/simulator/network/latency";
import { assert, describe, expect, test } from "vitest";
import { expectClientMoves, expectOneOrder, serve } from "./all-coordinators.ts";
import { Cluster, type ClusterOptions, commandOf } from "./cluster.ts";

const SECOND = 1_000_000;
const MILLISECOND = 1000;

function start(n: number, options: Partial<ClusterOptions> = {}): Cluster {
  return Cluster.of("prime", { n, seed: 1, retryMicros: 5 * SECOND, ...options });
}

/** The view of the agreement at a replica. */
function viewOf(cluster: Cluster, replica: ReplicaId): number {
  return cluster.replica(replica).status().instances[0]?.entered ?? 0;
}

/** Proposals of this replica take so much longer. */
function delayProposals(cluster: Cluster, primary: ReplicaId, delay: Micros): void {
  cluster.world.network.meddle(({ from, content }) => {
    const isProposal = from === primary && (content as Message).kind === MessageKind.PrePrepare;
    return isProposal ? { delays: [delay], overtakes: true } : null;
  });
}

/** A command at each replica, again and again; the longest time that an answer took. */
function load(cluster: Cluster, rounds: number, pause: Micros): Micros {
  let longest = 0;
  for (let round = 0; round < rounds; round += 1) {
    const begun = cluster.now;
    const submissions = cluster.replicas.map((replica) => cluster.submit(replica, `${round} ${replica}`));
    cluster.run(pause);
    for (const { answeredAt } of submissions)
      longest = Math.max(longest, (answeredAt ?? cluster.now + SECOND) - begun);
  }
  return longest;
}

describe("prime", () => {
  test.each([4, 5, 7, 19])("n = %i: commands of all replicas execute everywhere in one order", (n) => {
    expectOneOrder(start(n));
  });

  test("without faults a batch takes one message of each kind from each to all, and nothing is repaired or measured", () => {
    const cluster = start(4);
    cluster.submit(1, "a");
    expect(cluster.settle()).toBe(true);
    const perKind = new Map<number, number>();
    for (const { message } of cluster.sent) perKind.set(message.kind, (perKind.get(message.kind) ?? 0) + 1);
    expect(Object.fromEntries(perKind)).toEqual({
      [PrimeKind.Batch]: 3,
      [PrimeKind.Acks]: 9,
      [PrimeKind.Summary]: 12,
      [MessageKind.PrePrepare]: 3,
      [MessageKind.PbftPrepare]: 9,
      [MessageKind.PbftCommit]: 12,
    });
    cluster.sent.length = 0;
    cluster.run(60 * SECOND);
    expect(cluster.sent).toEqual([]);
  });

  test("6: a primary that proposes late, but long before any timer runs out, is replaced", () => {
    const cluster = start(4);
    delayProposals(cluster, 0, 600 * MILLISECOND);
    load(cluster, 4, SECOND);
    for (const replica of cluster.replicas) expect(viewOf(cluster, replica)).toBe(1);
    expect(load(cluster, 4, SECOND)).toBeLessThan(100 * MILLISECOND);
  });

  test.each([4, 7])("6: a silent primary is replaced though a replica has left its view: n = %i", (n) => {
    const cluster = start(n);
    // Replica 0 loses view 0, never learns that view 1 has begun, and goes on to view 2 alone.
    cluster.drop(({ from, message }) => from === 0 && message.kind === MessageKind.PrePrepare);
    cluster.drop(({ to, message }) => to === 0 && message.kind === MessageKind.PbftNewView);
    cluster.submit(2, "one");
    cluster.run(20 * SECOND);
    expect(cluster.replica(0).status().instances[0]).toMatchObject({ view: 2, entered: 0 });
    expect(viewOf(cluster, 2)).toBe(1);
    cluster.release();
    // No connection closes, which would end the view at once.
    cluster.drop(({ from }) => from === 1 || from > n - cluster.faults.f);
    const submission = cluster.addClient(2).submit([commandOf("two")]);
    cluster.run(10 * SECOND);
    expect(submission.answeredAt).not.toBeNull();
    expect(viewOf(cluster, 0)).toBe(2);
  });

  test("6: a primary that is as slow as it may be costs no more than that", () => {
    const cluster = start(4);
    delayProposals(cluster, 0, 200 * MILLISECOND);
    expect(load(cluster, 10, SECOND)).toBeLessThan(300 * MILLISECOND);
    expect(viewOf(cluster, 1)).toBe(0);
  });

  test.each([
    ["a local network", [200, 2 * MILLISECOND]],
    ["several regions, whose delays vary by half", [100 * MILLISECOND, 150 * MILLISECOND]],
    ["a network that is slower than any patience at home", [400 * MILLISECOND, 800 * MILLISECOND]],
  ] as const)("6: a correct primary is never suspected: %s", (_, [min, max]) => {
    const cluster = start(4, { latency: (random) => uniformLatency(min, max, random) });
    load(cluster, 30, 300 * MILLISECOND);
    expect(cluster.count(MessageKind.Complaint)).toBe(0);
    expect(viewOf(cluster, 1)).toBe(0);
  });

  test("6: nor is one that is farther away than the others, by less than the network varies", () => {
    const near = 20 * MILLISECOND;
    const far = 60 * MILLISECOND;
    const micros = (from: number, to: number) => (from % 4 === 0 || to % 4 === 0 ? far : near);
    const cluster = start(4, { latency: () => ({ micros }) });
    load(cluster, 30, 300 * MILLISECOND);
    expect(cluster.count(MessageKind.Complaint)).toBe(0);
  });

  test("5: proposals that reach f + 1 replicas alone reach all", () => {
    const cluster = start(4);
    cluster.drop(
      ({ from, to, message }) => from === 0 && to === 3 && message.kind === MessageKind.PrePrepare,
    );
    serve(cluster, cluster.replicas, "one");
    expect(cluster.executed(3)).toEqual(cluster.executed(0));
  });

  test("7: a batch that its coordinator sends to a quorum alone reaches all, and holds nobody up", () => {
    const cluster = start(4);
    cluster.drop(({ from, to, message }) => from === 2 && to === 3 && message.kind === PrimeKind.Batch);
    const submission = cluster.submit(2, "a");
    cluster.run(100 * MILLISECOND);
    expect(submission.answeredAt).not.toBeNull();
    expect(cluster.executed(3)).toEqual([]);
    cluster.run(SECOND);
    expect(cluster.executed(3)).toEqual(["a"]);
  });

  test.each([4, 7])("7: a batch that one replica has seen certified executes with f down: n = %i", (n) => {
    const cluster = start(n);
    for (const replica of cluster.replicas.slice(-cluster.faults.f)) cluster.crash(replica);
    cluster.drop(({ from, message }) => from === 2 && message.kind === PrimeKind.Acks);
    const submission = cluster.submit(1, "a");
    cluster.run(50 * MILLISECOND);
    expect(submission.answeredAt).toBeNull();
    cluster.release();
    cluster.run(4 * SECOND); // Later its client would move to another replica.
    expect(submission.answeredAt).not.toBeNull();
  });

  test("7: pulls for two coordinators that alternate each ask every peer for the batch", () => {
    const cluster = start(7);
    cluster.drop(({ to, message }) => to === 6 && message.kind !== PrimeKind.Summary);
    for (const coordinator of [1, 2]) {
      cluster.submit(coordinator, `${coordinator}`);
      cluster.run(5 * SECOND);
    }
    cluster.sent.length = 0;
    cluster.run(20 * SECOND);
    const asked = cluster.sent.flatMap(({ to, message }) =>
      message instanceof PrimePull && message.values
        ? message.wanted.map(({ coordinator }) => `${coordinator} from ${to}`)
        : [],
    );
    expect(new Set(asked).size).toBe(2 * 6);
  });

  test("3: a batch that only one replica gets executes nowhere, and the others' do", () => {
    const cluster = start(4);
    cluster.drop(({ from, to, message }) => from === 3 && to !== 0 && message.kind === PrimeKind.Batch);
    cluster.submit(3, "a");
    serve(cluster, [0, 1, 2], "one");
    cluster.release();
    serve(cluster, cluster.replicas, "two");
    for (const replica of cluster.replicas) expect(cluster.executed(replica)).toEqual(cluster.executed(0));
  });

  test("8: a replica that has lost its disk, and what it sent last, is a coordinator again", () => {
    const cluster = start(4, { parameters: { statusPeriod: SECOND } });
    serve(cluster, cluster.replicas, "one");
    // Its last batch reaches one replica, which will never acknowledge another one under that number.
    cluster.drop(({ from, to, message }) => from === 3 && to !== 0 && message.kind === PrimeKind.Batch);
    cluster.submit(3, "lost");
    cluster.run(50 * MILLISECOND);
    cluster.crash(3);
    cluster.release();
    cluster.world.host(3).disk.wipe();
    cluster.restart(3);
    cluster.run(2 * SECOND);
    // Now all others would have to acknowledge the new batch, and one of them never will.
    cluster.crash(1);
    const other = cluster.addClient(3).submit([commandOf("other")]);
    cluster.run(4 * SECOND); // Its client would move to another replica.
    expect(other.answeredAt).not.toBeNull();
    serve(cluster, [0, 2, 3], "two");
    cluster.restart(1);
    serve(cluster, cluster.replicas, "three");
    for (const replica of cluster.replicas) expect(cluster.executed(replica)).toEqual(cluster.executed(0));
  });

  test("8: replicas that restart before any checkpoint is stable still serve their batches", () => {
    const cluster = start(4, { parameters: { checkpointPeriod: 2, orderWindow: 8, statusPeriod: SECOND } });
    cluster.drop(({ to, message }) => to === 3 || message.kind === MessageKind.CheckpointSig);
    for (const command of ["a", "b"]) {
      cluster.submit(0, command);
      cluster.run(SECOND);
    }
    for (const replica of [0, 1, 2]) cluster.crash(replica);
    cluster.release();
    for (const replica of [0, 1]) cluster.restart(replica);
    cluster.run(10 * SECOND);
    expect(cluster.executed(3)).toEqual(["a", "b"]);
  });

  test("8: long after, replicas that were away fetch the state", () => {
    const cluster = start(4, { parameters: { checkpointPeriod: 4, orderWindow: 16, statusPeriod: SECOND } });
    cluster.crash(2);
    for (let i = 0; i < 40; i += 1) {
      cluster.submit(0, `${i}`);
      cluster.run(100 * MILLISECOND);
    }
    cluster.restart(2);
    serve(cluster, cluster.replicas, "then");
    expect(cluster.replica(2).status().transfers).toBe(1);
    expect(cluster.executed(2)).toEqual(cluster.executed(0));
  });

  test("8: a coordinator that has used up its window goes on after the next checkpoint", () => {
    const cluster = start(4, { parameters: { disseminationWindow: 16, checkpointPeriod: 64 } });
    for (let i = 0; i < 40; i += 1) {
      const submission = cluster.submit(1, `${i}`);
      cluster.run(100 * MILLISECOND);
      expect(submission.answeredAt).not.toBeNull();
    }
  });

  test("a client whose replica has crashed moves to another one", () => {
    expectClientMoves(start(4));
  });
});

test("prime 6: a report that its signer takes back causes no complaint", () => {
  const cluster = start(4);
  const { trust, network } = cluster.world;
  cluster.crash(3);
  for (const [index, first] of [1000, 1].entries()) {
    const report = { signer: 3, start: first, reached: [0, 0, 0, index + 1] };
    const result = trust.certify(3, trust.createSubsystem(3), summaryClaim(report, digestOf));
    assert(result.type === "certified");
    const content = new PrimeSummary({ ...report, signature: result.certificate });
    for (const to of [1, 2]) network.send({ from: 3, to, instance: COMPOSITION, content });
    cluster.run(50 * MILLISECOND);
  }
  cluster.run(20 * SECOND);
  expect(cluster.count(MessageKind.Complaint)).toBe(0);
  // Only the search for the batches that the signer claims to have goes on.
  cluster.sent.length = 0;
  cluster.run(60 * SECOND);
  expect(new Set(cluster.sent.map(({ message }) => message.kind))).toEqual(new Set([PrimeKind.Pull]));
});

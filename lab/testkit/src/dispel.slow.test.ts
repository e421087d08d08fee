import { DispelKind, DispelVotes } from "@destiny/protocols/dispel/messages";
import { describe, expect, test } from "vitest";
import { expectClientMoves, serve } from "./all-coordinators.ts";
import { Cluster } from "./cluster.ts";

const SECOND = 1_000_000;

function start(n: number): Cluster {
  return Cluster.of("dispel", { n, seed: 1, retryMicros: SECOND });
}

describe("dispel", () => {
  test("10 (L3): without faults, every batch is included after one round, and no estimate is sent", () => {
    const cluster = start(4);
    for (const replica of cluster.replicas) cluster.submit(replica, `from ${replica}`);
    expect(cluster.settle()).toBe(true);
    const votes = cluster.sent.flatMap(({ message }) =>
      message instanceof DispelVotes ? message.votes : [],
    );
    expect(new Set(votes.map(({ type }) => type))).toEqual(new Set(["echo", "ready", "support"]));
    expect(Math.max(...votes.map((vote) => ("round" in vote ? vote.round : 1)))).toBe(1);
  });

  test("while there is nothing to do nobody proposes", () => {
    const cluster = start(4);
    cluster.submit(1, "a");
    expect(cluster.settle()).toBe(true);
    cluster.sent.length = 0;
    cluster.run(60 * SECOND);
    expect(cluster.sent).toEqual([]);
  });

  test("3: a batch that only one replica gets is delivered everywhere or nowhere, and its commands execute", () => {
    const cluster = start(4);
    cluster.drop(({ from, to, message }) => from === 3 && to !== 0 && message.kind === DispelKind.Batch);
    serve(cluster, [0, 1, 2], "one");
    cluster.release();
    serve(cluster, cluster.replicas, "two");
    for (const replica of cluster.replicas) expect(cluster.executed(replica)).toEqual(cluster.executed(0));
  });

  test("8: a replica that sees no stable checkpoint stops at the end of its window, and goes on when it sees one", () => {
    const parameters = { disseminationWindow: 16, statusPeriod: SECOND };
    const cluster = Cluster.of("dispel", { n: 4, seed: 1, retryMicros: SECOND, parameters });
    const kinds: readonly number[] = Object.values(DispelKind);
    cluster.drop(({ to, message }) => to === 3 && !kinds.includes(message.kind));
    for (let count = 0; count < 24; count += 1) {
      cluster.submit(0, `command ${count}`);
      cluster.run(SECOND);
    }
    expect(cluster.executed(0)).toHaveLength(24);
    expect(cluster.executed(3)).toHaveLength(16);
    cluster.release();
    serve(cluster, cluster.replicas, "after");
    expect(cluster.executed(3)).toEqual(cluster.executed(0));
  });

  test("a client whose replica has crashed moves to another one", () => {
    expectClientMoves(start(4));
  });
});

import { MessageKind } from "@destiny/core/wire/peers/messages";
import { describe, expect, test } from "vitest";
import { expectOneOrder, serve } from "./all-coordinators.ts";
import { Cluster } from "./cluster.ts";

const SECOND = 1_000_000;

function start(n: number, parameters = {}): Cluster {
  return Cluster.of("mirbft", { n, seed: 1, retryMicros: SECOND, parameters });
}

describe("mirbft", () => {
  test.each([4, 5, 7])("n = %i: commands of all replicas execute everywhere in one order", (n) => {
    expectOneOrder(start(n));
  });

  test("while there is nothing to do nobody proposes", () => {
    const cluster = start(4);
    cluster.submit(1, "a");
    expect(cluster.settle()).toBe(true);
    expect(cluster.count(MessageKind.PrePrepare)).toBe(2 * 3);
    cluster.sent.length = 0;
    cluster.run(60 * SECOND);
    expect(cluster.sent).toEqual([]);
  });

  test.each([0, 1, 2, 3])(
    "with replica %i of four crashed commands execute, and it leads again",
    (crashed) => {
      const cluster = start(4, { checkpointPeriod: 4, statusPeriod: SECOND });
      serve(cluster, cluster.replicas, "one");
      cluster.crash(crashed);
      const others = cluster.replicas.filter((replica) => replica !== crashed);
      serve(cluster, cluster.replicas, "two");
      cluster.restart(crashed);
      for (let i = 0; i < 30; i += 1) serve(cluster, others, `three ${i}`);
      serve(cluster, cluster.replicas, "four");
      for (const replica of cluster.replicas)
        expect(cluster.executed(replica)).toEqual(cluster.executed(others[0] ?? 0));
      cluster.sent.length = 0;
      serve(cluster, cluster.replicas, "five");
      const proposers = cluster.sent.filter(({ message }) => message.kind === MessageKind.PrePrepare);
      expect(new Set(proposers.map(({ from }) => from)).size).toBe(4);
    },
  );
});

test.each(["mirbft", "rcc", "single-pbft", "prime"])(
  "%s: nobody signs statements for the slots that a new view proposes again",
  (name) => {
    const cluster = Cluster.of(name, { n: 4, seed: 1, retryMicros: SECOND });
    cluster.submit(0, "before");
    cluster.run(SECOND);
    cluster.crash(0);
    cluster.submit(0, "after");
    cluster.run(15 * SECOND);
    expect(cluster.executed(1)).toEqual(["before", "after"]);
    expect(cluster.count(MessageKind.PbftNewView)).toBeGreaterThan(0);
    expect(cluster.count(MessageKind.CommitStatement)).toBe(0);
  },
);

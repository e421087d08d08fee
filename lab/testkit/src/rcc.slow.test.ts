import { FaultModel } from "@destiny/core/kernel/fault-model";
import type { ReplicaId } from "@destiny/core/kernel/ids";
import { present } from "@destiny/core/kernel/invariant";
import { COMPOSITION } from "@destiny/core/ordering/orderer";
import { defaultParameters } from "@destiny/core/parameters";
import { COMMON_MESSAGES } from "@destiny/core/wire/peers/common-messages";
import { mergeTables } from "@destiny/core/wire/peers/message-table";
import { MessageKind } from "@destiny/core/wire/peers/messages";
import { loadedProtocol } from "@destiny/protocols/catalogue";
import type { Letter } from "@destiny/simulator/cluster/simulated-cluster";
import { describe, expect, test } from "vitest";
import { expectOneOrder, serve } from "./all-coordinators.ts";
import { Cluster, commandOf } from "./cluster.ts";
import type { Submission } from "./simulated-client.ts";

const SECOND = 1_000_000;
const PROTOCOLS = ["rcc", "rcc-sbft"];

function start(name: string, n: number): Cluster {
  return Cluster.of(name, { n, seed: 1, retryMicros: SECOND, parameters: { statusPeriod: SECOND } });
}

describe.each(PROTOCOLS)("%s", (name) => {
  test.each([4, 5, 7])("n = %i: commands of all coordinators execute everywhere in one order", (n) => {
    expectOneOrder(Cluster.of(name, { n, seed: 1 }));
  });

  test("a command costs one slot of every instance, and then nobody proposes", () => {
    const cluster = Cluster.of(name, { n: 4, seed: 1 });
    cluster.submit(2, "a");
    expect(cluster.settle()).toBe(true);
    expect(cluster.count(MessageKind.PrePrepare)).toBe(4 * 3);
    for (const instance of cluster.replicas) expect(cluster.count(MessageKind.PrePrepare, instance)).toBe(3);
    // The coordinators themselves: nobody had to replace one.
    expect(
      cluster
        .replica(0)
        .status()
        .instances.map(({ view }) => view),
    ).toEqual([0, 0, 0, 0]);
  });

  test("rcc.md 3: a coordinator whose commands wait for their batch holds up the last round alone", () => {
    const parameters = { batchDelay: SECOND, batchBytes: 600 };
    const cluster = Cluster.of(name, { n: 4, seed: 1, parameters });
    const ask = (replica: ReplicaId, command: string): Submission =>
      cluster.addClient(replica).submit([commandOf(command)]);
    ask(0, "at once");
    ask(0, "waits");
    cluster.run(SECOND / 10);
    expect(cluster.executed(2)).toEqual(["at once"]);
    const first = "a".repeat(600);
    const second = "b".repeat(600);
    ask(1, first);
    cluster.run(100);
    ask(1, second);
    cluster.run(SECOND / 10);
    expect(cluster.executed(2)).toEqual(["at once", first]);
    expect(cluster.settle()).toBe(true);
    expect([...cluster.executed(2).slice(2)].sort()).toEqual([second, "waits"]);
  });

  test.each([0, 1, 2, 3])(
    "with replica %i of four crashed commands execute, and it gets its instance back",
    (crashed) => {
      const cluster = start(name, 4);
      serve(cluster, cluster.replicas, "one");
      cluster.crash(crashed);
      const others = cluster.replicas.filter((replica) => replica !== crashed);
      serve(cluster, others, "two");
      serve(cluster, others, "three");
      cluster.restart(crashed);
      cluster.run(60 * SECOND);
      serve(cluster, cluster.replicas, "four");
      for (const replica of cluster.replicas) expect(cluster.executed(replica)).toEqual(cluster.executed(0));
      const [instance] = cluster
        .replica(0)
        .status()
        .instances.filter(({ instance }) => instance === crashed);
      expect(instance?.primary).toBe(crashed);
      const { messages } = present(loadedProtocol(name), "a protocol").ordering;
      const declared = mergeTables(COMMON_MESSAGES, messages);
      expect(cluster.sent.filter(({ message }) => declared[message.kind] === undefined)).toEqual([]);
    },
  );

  test.each([4, 7, 19])(
    "dqbft.md 8: of %i replicas f neighbours are down from the start: all others are skipped at once",
    (n) => {
      const { f } = FaultModel.byzantine(n);
      const cluster = start(name, n);
      for (let down = 0; down < f; down += 1) cluster.crash(down);
      const begun = cluster.now;
      const submission = cluster.submit(n - 1, "a");
      cluster.run(30 * SECOND);
      const { suspicionDelay } = defaultParameters(n);
      expect(((submission.answeredAt ?? Number.POSITIVE_INFINITY) - begun) / suspicionDelay).toBeLessThan(3);
    },
  );

  test("rcc.md 7: who gets a client's reassignment request from a replica proposes it, whoever may be at home", () => {
    const cluster = start(name, 4);
    const client = cluster.client(0);
    cluster.crash(2);
    client.reassign(2);
    cluster.run(SECOND / 10);
    const isReassignment = ({ message }: Letter): boolean => message.kind === MessageKind.AssignRequest;
    const { message } = present(
      cluster.sent.find(isReassignment),
      "a reassignment request that is passed on",
    );
    cluster.sent.length = 0;
    cluster.world.network.send({ from: 3, to: 1, instance: COMPOSITION, content: message });
    cluster.run(60 * SECOND);
    expect(cluster.sent.filter((letter) => isReassignment(letter) && letter.from === 1)).toEqual([]);
    for (const replica of [0, 1, 3]) expect(cluster.replica(replica).coordinatorOf(client.key)).toBe(2);
  });
});

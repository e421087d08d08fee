import { LATE_PROOFS_MAX } from "@destiny/core/replica/replies/late-proofs";
import { encodeOperation, OperationKind } from "@destiny/core/service/interface/operation";
import type { Reply } from "@destiny/core/wire/clients/reply";
import { MessageKind } from "@destiny/core/wire/peers/messages";
import { expect, test } from "vitest";
import { Cluster, commandOf } from "./cluster.ts";

const N = 4;

/**
 * A cluster that has executed a call whose reply was lost. From now on its client gets proven
 * replies only.
 */
function afterLostReply(
  name: string,
  operation = encodeOperation(OperationKind.Receipt, commandOf("alpha")),
) {
  const parameters = { replies: "proven", checkpointPeriod: 4 } as const;
  const cluster = Cluster.of(name, { n: N, seed: 1, parameters });
  const { network } = cluster.world;
  const client = cluster.addClient(1);
  const lost = network.drop(({ to }) => to >= N);
  const submission = client.submit([operation]);
  cluster.settle();
  expect(cluster.executed(0)).toEqual(["alpha"]);
  lost.lift();
  network.drop(({ to, content }) => to >= N && (content as Reply).type === "plain");
  return { cluster, client, submission };
}

test.each(["dqpbft", "destiny"])(
  "%s: a receipt is proven again after its first proof is forgotten",
  (name) => {
    const { cluster, client, submission } = afterLostReply(name);
    for (let i = 0; i < 16; i += 1) cluster.submit(2, `command ${i}`);
    cluster.settle();
    cluster.crash(1);
    for (const replica of [0, 2, 3]) client.ask(replica);
    cluster.settle();
    expect(submission.proven).toBe(true);
    expect(cluster.reports).toEqual([]);
  },
);

test("repeated requests for a receipt make a replica send only so many shares in a status period, and leave room for others", () => {
  const { cluster, client } = afterLostReply("dqpbft");
  const other = cluster.addClient(1);
  const lost = cluster.world.network.drop(({ to }) => to >= N);
  other.submit([encodeOperation(OperationKind.Receipt, commandOf("beta"))]);
  cluster.settle();
  lost.lift();
  for (let i = 0; i < 16; i += 1) cluster.submit(2, `command ${i}`);
  cluster.settle();
  const before = cluster.count(MessageKind.ExecSig);
  for (let i = 0; i < LATE_PROOFS_MAX + 10; i += 1) {
    client.ask(0);
    cluster.settle();
  }
  expect(cluster.count(MessageKind.ExecSig) - before).toBe(LATE_PROOFS_MAX * (N - 1));
  other.ask(0);
  cluster.settle();
  expect(cluster.count(MessageKind.ExecSig) - before).toBe((LATE_PROOFS_MAX + 1) * (N - 1));
});

test.each([
  ["is forgotten", 16],
  ["has come from a peer, which may have forged it", 0],
])("a command whose proof %s, repeated twice after %i others, is proven again", (_, others) => {
  const { cluster, client, submission } = afterLostReply("dqpbft", commandOf("alpha"));
  for (let i = 0; i < others; i += 1) cluster.submit(2, `command ${i}`);
  cluster.settle();
  const causesShares = (): boolean => {
    const before = cluster.count(MessageKind.ExecSig);
    for (const replica of [0, 2, 3]) client.ask(replica);
    cluster.settle();
    return cluster.count(MessageKind.ExecSig) > before;
  };
  const lost = cluster.world.network.drop(({ to }) => to >= N);
  expect(causesShares()).toBe(false);
  lost.lift();
  expect([causesShares(), submission.proven]).toEqual([true, true]);
});

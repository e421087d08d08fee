import { MessageKind } from "@destiny/core/wire/peers/messages";
import { expect, test } from "vitest";
import { TracedCluster } from "./traced-cluster.ts";

// With three replicas, Linear Hybster needs no collector, so Figure 6 has five.
test.each([
  { file: "figure-5.txt", protocol: "dqpbft", n: 4, coordinator: 2 },
  { file: "figure-6a.txt", protocol: "single-linear-hybster", n: 5, coordinator: 0 },
  { file: "figure-6b.txt", protocol: "destiny", n: 5, coordinator: 2 },
])("one command in $protocol gives the trace $file", async ({ file, protocol, n, coordinator }) => {
  const cluster = new TracedCluster(protocol, n);
  cluster.submit(coordinator);
  cluster.settle();
  await expect(cluster.trace()).toMatchFileSnapshot(file);
});

test.each([
  { file: "view-change-dqpbft.txt", protocol: "dqpbft", n: 4, lost: "PbftCommit" },
  { file: "view-change-destiny.txt", protocol: "destiny", n: 5, lost: "CommitSig" },
] as const)(
  "a new O-primary of $protocol proposes an undecided slot again, as in $file",
  async ({ file, protocol, n, lost }) => {
    const cluster = new TracedCluster(protocol, n);
    cluster.remark(`every O-${lost} is lost`);
    cluster.drop(({ instance, message }) => instance === n && message.kind === MessageKind[lost]);
    cluster.submit(2);
    cluster.run(55_000);
    cluster.remark("replica 0, the primary of the O-instance, crashes, and no further message is lost");
    cluster.crash(0);
    cluster.release();
    cluster.run(3_000_000);
    for (const replica of cluster.others(0)) {
      expect(cluster.replica(replica).status().instances[n]).toMatchObject({ entered: 1, decided: 1 });
      expect(cluster.service(replica).commands).toEqual(["alpha"]);
    }
    await expect(cluster.trace()).toMatchFileSnapshot(file);
  },
);

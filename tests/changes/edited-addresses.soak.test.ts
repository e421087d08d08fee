import { once } from "node:events";
import { readFileSync, writeFileSync } from "node:fs";
import { type AddressInfo, createConnection, createServer } from "node:net";
import { join } from "node:path";
import { pipeline } from "node:stream";
import { present } from "@destiny/core/kernel/invariant";
import { createClientKey } from "@destiny/node/configuration/key-files";
import type { Genesis, HostPort } from "@destiny/node/genesis/genesis";
import { carryOut } from "@destiny/operator/changes/carry-out";
import { changeCluster } from "@destiny/operator/changes/change-cluster";
import { seedsAtHand } from "@destiny/operator/changes/cluster-folder";
import { draftNext } from "@destiny/operator/changes/draft";
import type { Intent } from "@destiny/operator/changes/intent";
import { propose } from "@destiny/operator/changes/plan";
import { approve } from "@destiny/operator/changes/proposal";
import { surveyCluster } from "@destiny/operator/changes/survey";
import { expect, onTestFinished, test } from "vitest";
import { TestCluster } from "../support/clusters/test-cluster.ts";

/** Opens a port that forwards to `target`, or else closes every connection. */
async function openPort(host: string, target?: HostPort): Promise<HostPort> {
  const server = createServer((socket) =>
    target ? pipeline(socket, createConnection(target), socket, () => undefined) : socket.destroy(),
  );
  onTestFinished(() => void server.close());
  await once(server.listen(0, host), "listening");
  return { host, port: (server.address() as AddressInfo).port };
}

function withMesh(genesis: Genesis, addresses: Record<number, HostPort | undefined>): Genesis {
  return {
    ...genesis,
    replicas: genesis.replicas.map((each) => ({ ...each, mesh: addresses[each.id] ?? each.mesh })),
  };
}

function edit<Content>(path: string, change: (content: Content) => Content): void {
  writeFileSync(path, JSON.stringify(change(JSON.parse(readFileSync(path, "utf8")))));
}

/** Submits a change with other addresses than a draft would have. Resolves when `count` members give the reason for not being ready. */
async function expectUnready(
  directory: string,
  intent: Intent,
  addresses: Record<number, HostPort>,
  { reason, count }: { reason: string; count: number },
): Promise<void> {
  const survey = await surveyCluster(join(directory, "client.json"));
  const proposal = propose(survey, withMesh(draftNext(survey, intent), addresses), { replacePending: true });
  const seen = new AbortController();
  const change = carryOut(survey, approve(proposal, survey.current, seedsAtHand(survey)), {
    signal: seen.signal,
    onProgress(progress) {
      if (progress.type === "ended") seen.abort(new Error("the epoch has ended"));
      if (
        progress.type === "waiting" &&
        progress.obstacles.filter(({ text }) => text.includes(reason)).length === count
      )
        seen.abort(new Error(reason));
    },
  });
  await expect(change).rejects.toThrow(reason);
}

test("with outdated copies of the genesis, a change keeps the addresses in use, and one with unusable addresses begins no epoch", {
  timeout: 120_000,
}, async () => {
  const cluster = await TestCluster.make({ replicas: 3 });
  onTestFinished(() => cluster.close());
  const { local } = cluster;
  const { directory } = local;
  const inUse = local.genesis.replicas.map(({ mesh }) => mesh);
  const old = await Promise.all(inUse.map(({ host }) => openPort(host)));
  for (const id of [0, 1])
    edit<Genesis>(join(local.replicaDirectory(id), "genesis.json"), (own) =>
      withMesh(own, { [id]: old[id] }),
    );
  // Replica 2 listens on one loopback address, and the port that forwards to it will be on another.
  const last = present(inUse[2], "a member");
  const ownEntry = { ...last, host: "localhost" };
  edit<Genesis>(join(local.replicaDirectory(2), "genesis.json"), (own) => withMesh(own, { 2: ownEntry }));
  await local.start();
  edit<Genesis>(join(directory, "genesis.json"), (copy) => withMesh(copy, old));
  const clients = [createClientKey(join(directory, "leaked.key"))];
  const removal: Intent = { type: "clients", change: { type: "remove-clients", clients } };

  await expectUnready(directory, removal, old.slice(0, 2), { reason: "it cannot reach replica", count: 3 });
  if (process.platform === "linux") {
    const forwarded = { 2: await openPort("127.0.0.2", last) };
    await expectUnready(directory, { type: "upgrade" }, forwarded, { reason: "do not reach port", count: 1 });
  }

  const epochs = await changeCluster(directory, removal, { replacePending: true });
  expect(epochs[1]?.replicas.map(({ mesh }) => mesh)).toEqual(inUse);
});

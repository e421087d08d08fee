import { cpSync, existsSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { createServer } from "node:net";
import { join } from "node:path";
import { fetchEpochPage } from "@destiny/client/links/fetch-epochs";
import { CATALOGUE } from "@destiny/core/catalogue";
import { planAddresses } from "@destiny/node/configuration/addresses";
import { readEpochs } from "@destiny/node/configuration/chain-files";
import { createClientKey } from "@destiny/node/configuration/key-files";
import type { HostPort } from "@destiny/node/genesis/genesis";
import { carryOut } from "@destiny/operator/changes/carry-out";
import { approveFully } from "@destiny/operator/changes/change-cluster";
import type { Intent } from "@destiny/operator/changes/intent";
import { proposeCancellation } from "@destiny/operator/changes/plan";
import { surveyCluster } from "@destiny/operator/changes/survey";
import { createMachine, drawNextKeys } from "@destiny/operator/init/create-machine";
import { createLocalMachine } from "@destiny/operator/local/local-machine";
import { LOG_FILE } from "@destiny/operator/local/replica-process";
import { afterEach, expect, test } from "vitest";
import { runUntilItEnds } from "../support/clusters/run-replica.ts";
import { TestCluster, type TestPlan } from "../support/clusters/test-cluster.ts";
import { Load } from "../support/load/load.ts";
import { until } from "../support/until.ts";

let cluster: TestCluster;
let load: Load;

afterEach(async ({ task }) => {
  if (task.result?.state === "fail") process.stderr.write(logs());
  await cluster.close();
});

/** The end of every machine's log. */
function logs(): string {
  const { directory } = cluster.local;
  const paths = readdirSync(directory).map((name) => join(directory, name, LOG_FILE));
  return paths
    .filter((path) => existsSync(path))
    .map((path) => `${path}\n${readFileSync(path, "utf8").slice(-2_500)}`)
    .join("\n");
}

/** The smallest cluster of a protocol that tolerates one fault, under load. */
async function start(protocol: string, plan: TestPlan = {}): Promise<void> {
  const replicas = CATALOGUE.find(({ name }) => name === protocol)?.faults(3, 0).f === 1 ? 3 : 4;
  cluster = await TestCluster.start({ protocol, replicas, ...plan });
  load = await Load.start(cluster, { homes: [0, 1], pipeline: 1 });
  await load.more(20);
}

/** No client has failed, and every acknowledged write can be read. */
async function finish(): Promise<void> {
  await load.more(20, 60_000);
  await load.stop();
  expect(load.failures).toEqual([]);
  await load.verify();
}

function member(id: number) {
  const replica = cluster.local.genesis.replicas[id];
  if (replica === undefined) throw new Error(`there is no replica ${id}`);
  return replica;
}

async function reportAt(address: HostPort) {
  return (await fetchEpochPage(address, { after: 0, signal: AbortSignal.timeout(10_000) })).report;
}

function serves(id: number): Promise<void> {
  return until(`replica ${id} serves the newest epoch`, async () => {
    const { role, epoch } = await reportAt(member(id).client);
    const ready = await fetch(`http://127.0.0.1:${member(id).http?.port}/readyz`);
    return role === "member" && epoch === cluster.local.genesis.epoch && ready.ok;
  });
}

async function writeThroughGateway(id: number): Promise<void> {
  const url = `http://127.0.0.1:${member(id).http?.port}/kv/by-gateway`;
  const value = String(Math.random());
  expect((await fetch(url, { method: "PUT", body: value })).ok).toBe(true);
  expect(await (await fetch(url)).text()).toBe(value);
}

/** A change that keeps the members: one more administrator. */
function anotherAdministrator(): Intent {
  const { directory, genesis } = cluster.local;
  const key = createClientKey(join(directory, `administrator-${genesis.epoch ?? 0}.key`));
  const keys = [...(genesis.administrators?.keys ?? []), key];
  return { type: "admins", administrators: { keys, threshold: 1 } };
}

function copy(from: string, to: string): void {
  rmSync(to, { recursive: true, force: true });
  cpSync(from, to, { recursive: true, filter: (path) => !path.endsWith("socket") });
}

test.each(CATALOGUE.map(({ name }) => name))("%s: a dead member is replaced under load", async (protocol) => {
  await start(protocol);
  await cluster.local.kill(2);
  await cluster.local.replace(2);
  await serves(2);
  // Without replica 1, no decision can be made unless the new replica votes.
  await cluster.local.kill(1);
  await finish();
  await writeThroughGateway(2);
  await writeThroughGateway(0);
});

test("a member is added, and one is removed, which deletes its keys and says so at every start", async () => {
  await start("destiny");
  await cluster.local.add();
  await serves(3);
  const leaver = cluster.local.processes.get(0);
  await cluster.local.remove(0);
  expect(await leaver?.exited).toMatchObject({ code: 0, reason: expect.stringContaining("is removed") });
  const folder = leaver?.directory ?? "";
  expect(
    ["replica.key", "tls.key", "signer/signer.json"].filter((name) => existsSync(join(folder, name))),
  ).toEqual([]);
  const again = await runUntilItEnds(folder, 120_000);
  expect([again.code, again.lines]).toEqual([
    0,
    [expect.stringMatching(/was replica 0 until epoch 1 ended/)],
  ]);
  // The added member has taken position 0, and keeps its number.
  expect(member(0).member).toBe(3);
  await serves(0);
  await cluster.local.kill(1);
  await finish();
  await writeThroughGateway(0);
});

test("a running member rotates its keys, and another one moves to other ports", async () => {
  await start("destiny");
  const { card } = await drawNextKeys(cluster.local.replicaDirectory(1));
  await cluster.local.change({ type: "rotate", member: 1, card });
  await serves(1);
  expect(existsSync(join(cluster.local.replicaDirectory(1), "next"))).toBe(false);
  await writeThroughGateway(1);

  const [planned] = await planAddresses({ hosts: ["127.0.0.1"], http: "loopback" });
  const addresses = planned?.reached ?? member(0);
  const squatter = createServer((socket) => socket.destroy()).listen(addresses.mesh.port, "127.0.0.1");
  const moved = cluster.local.change({ type: "move", member: 0, addresses });
  const before = member(0).client;
  await until("replica 0 names the obstacle", async () =>
    /is in use/.test((await reportAt(before)).unready ?? ""),
  );
  squatter.close();
  await moved;
  await serves(0);
  await cluster.local.kill(0);
  await cluster.local.startReplica(0);
  await cluster.local.kill(2);
  await finish();
  await writeThroughGateway(0);
});

test.each(["destiny", "dqpbft"])(
  "%s: an absent replica follows two epochs, is refused with its earlier folder, and recovers without its data",
  async (protocol) => {
    await start(protocol);
    const folder = cluster.local.replicaDirectory(2);
    const backup = join(cluster.local.directory, "..", "backup");
    await cluster.local.kill(2);
    copy(folder, backup);
    await cluster.local.change(anotherAdministrator(), { without: [2] });
    await cluster.local.change(anotherAdministrator(), { without: [2] });
    await cluster.local.startReplica(2);
    await serves(2);
    expect(readEpochs(folder)).toHaveLength(3);
    await load.more(200);
    await cluster.local.kill(2);

    const newest = `${backup}-newest`;
    copy(folder, newest);
    copy(backup, folder);
    for (const attempt of ["first", "second"]) {
      const { code, lines } = await runUntilItEnds(folder, 120_000);
      expect([attempt, code, lines.join("\n")]).toEqual([
        attempt,
        2,
        expect.stringMatching(/is an older copy/),
      ]);
    }

    copy(newest, folder);
    rmSync(join(folder, "data"), { recursive: true });
    await cluster.local.startReplica(2);
    await serves(2);
    await finish();
    await cluster.converged();
  },
);

test("a start completes a rotation of which a crash has left only the handover", async () => {
  await start("dqpbft");
  const folder = cluster.local.replicaDirectory(2);
  const { card } = await drawNextKeys(folder);
  await cluster.local.kill(2);
  await cluster.local.change({ type: "rotate", member: 2, card }, { without: [2] });
  copy(join(cluster.local.replicaDirectory(0), "epochs"), join(folder, "epochs"));
  await cluster.local.startMachine(folder, 2);
  await serves(2);
  await cluster.local.kill(1);
  await finish();
});

test("a successor takes the addresses of a dead member, and the threshold key gives way to standby keys", async () => {
  await start("destiny", { schemes: { commits: "multisig", replies: "threshold" } });
  const genesis = cluster.local.genesis;
  const folder = join(cluster.local.directory, "replica-0.2");
  const place = { directory: folder, host: "127.0.0.1", basePort: member(0).mesh.port };
  await cluster.local.kill(0);
  const { card } = await createMachine({ ...place, cluster: { genesis, handovers: [] } });
  await cluster.local.startMachine(folder, 0);
  await cluster.local.change({ type: "replace", member: 0, card });
  expect(cluster.local.genesis.schemes.replies.kind).toBe("multisig");
  await serves(0);
  await cluster.local.kill(1);
  await finish();
});

test("a member that has moved while it was down starts, although its former port is taken", async () => {
  await start("dqpbft");
  const former = member(2).mesh.port;
  await cluster.local.kill(2);
  const [planned] = await planAddresses({ hosts: ["127.0.0.1"], http: "loopback" });
  await cluster.local.change(
    { type: "move", member: 2, addresses: planned?.reached ?? member(2) },
    { without: [2] },
  );
  const squatter = createServer((socket) => socket.destroy()).listen(former, "127.0.0.1");
  await cluster.local.startReplica(2).finally(() => squatter.close());
  await serves(2);
  await finish();
});

test("a new machine whose change is cancelled waits again, and later joins under another number", async () => {
  await start("destiny");
  const { folder, card } = await createLocalMachine(cluster.local, 3);
  await cluster.local.startMachine(folder, 3);
  expect((await reportAt(card.client)).role).toBe("waiting");
  await cluster.local.kill(2);
  const abort = new AbortController();
  const stuck = cluster.local.change({ type: "add", card }, { signal: abort.signal }).catch(() => undefined);
  await until("the machine names the dead member", async () =>
    /cannot reach replica 2/.test((await reportAt(card.client)).unready ?? ""),
  );
  abort.abort();
  await stuck;
  const survey = await surveyCluster(join(cluster.local.directory, "client.json"));
  await carryOut(survey, approveFully(survey, proposeCancellation(survey), {}), {});
  await until("the machine waits", async () => (await reportAt(card.client)).role === "waiting");
  await cluster.local.change({ type: "replace", member: 2, card });
  await serves(2);
  await finish();
});

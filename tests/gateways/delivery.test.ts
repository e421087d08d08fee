import { once } from "node:events";
import { chmodSync, existsSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { deliverForAll } from "@destiny/cli/dev/dev-deliveries";
import { present } from "@destiny/core/kernel/invariant";
import { toHex } from "@destiny/core/wire/hex";
import { publicKeyOf } from "@destiny/crypto/signatures/hex-keys";
import { readDeliverySettings } from "@destiny/gateway/delivery/settings";
import { writeClientKey } from "@destiny/node/configuration/key-files";
import { urlOf } from "@destiny/operator/local/fetch-status";
import { LocalCluster } from "@destiny/operator/local/local-cluster";
import { type Connection, connect } from "destiny";
import { Webhook } from "standardwebhooks";
import { afterAll, beforeAll, expect, onTestFinished, test } from "vitest";
import { type GatewayProcess, startGateway } from "../support/clusters/gateway-process.ts";
import { TestCluster } from "../support/clusters/test-cluster.ts";
import { destiny } from "../support/command.ts";
import booking, { BOOKING_FILE } from "../support/services/booking-service.ts";
import { pause, until } from "../support/until.ts";

// `destiny gateway --deliver` with real processes. Replica 0 lies about every amount.

const SECRET = `whsec_${Buffer.alloc(32, 1).toString("base64")}`;
const SEEDS = { alpina: new Uint8Array(32).fill(1), beacon: new Uint8Array(32).fill(2) };
/** The receiver refuses this amount. */
const REFUSED = 13;
const requests: { id: string; amount: number }[] = [];
const gateways: GatewayProcess[] = [];
let cluster: TestCluster;
let db: Connection;

/** Loses its first answer to each message. */
const receiver = createServer(async (request, response) => {
  const headers = request.headers as Record<string, string>;
  const { amount } = new Webhook(SECRET).verify(await text(request), headers) as { amount: number };
  const id = String(headers["idempotency-key"]);
  const isFirst = !requests.some((each) => each.id === id);
  requests.push({ id, amount });
  if (amount === REFUSED) response.writeHead(422).end();
  else if (isFirst) response.destroy();
  else response.end(JSON.stringify({ voucher: `v${amount}` }));
});

const pathOf = (name: string): string => join(cluster.local.directory, name);
const as = (name: string, dir = cluster.local.directory) => ["--dir", dir, "--key", pathOf(`${name}.key`)];
const booked = async (): Promise<string[]> => (await booking(db).all()).booked.toSorted();
const killGateways = () =>
  Promise.all(gateways.splice(0).map(({ command }) => command.child.kill("SIGKILL") && command.end()));

async function deliverFor(name: string, dir?: string): Promise<GatewayProcess> {
  const gateway = await startGateway(
    ...as(name, dir),
    "--deliver",
    pathOf("deliver.json"),
    "--coordinator",
    "0",
  );
  gateways.push(gateway);
  return gateway;
}

async function listed(name: string): Promise<{ id: string }[]> {
  const { stdout, stderr, code } = await destiny("messages", ...as(name), "--deadline", "60");
  expect(code, stderr).toBe(0);
  return stdout.split("\n").flatMap((line) => (line === "" ? [] : JSON.parse(line)));
}

beforeAll(async () => {
  cluster = await TestCluster.start({
    module: BOOKING_FILE,
    service: { name: "booking", version: "1" },
    clientNames: Object.fromEntries(Object.entries(SEEDS).map(([name, seed]) => [publicKeyOf(seed), name])),
    runtimeOptions: ["--import", join(import.meta.dirname, "../support/faults/lying-messages.mjs")],
  });
  for (const [name, seed] of Object.entries(SEEDS)) writeClientKey(pathOf(`${name}.key`), toHex(seed));
  await once(receiver.listen(0, "127.0.0.1"), "listening");
  const url = `http://127.0.0.1:${(receiver.address() as AddressInfo).port}/book`;
  writeFileSync(pathOf("deliver.json"), JSON.stringify({ erp: { url, secret: SECRET } }), { mode: 0o600 });
  db = await connect(cluster.local.directory, { timeoutMillis: 60_000 });
});

afterAll(async () => {
  await killGateways();
  receiver.close().closeAllConnections();
  await db?.close();
  await cluster?.close();
});

test("the settings are a file that only its owner reads", async () => {
  const start = (value: string) => destiny("gateway", ...as("alpina"), "--deliver", value);
  expect((await start("erp=http://127.0.0.1:1/")).stderr).toContain("and no address");
  chmodSync(pathOf("deliver.json"), 0o644);
  onTestFinished(() => chmodSync(pathOf("deliver.json"), 0o600));
  expect(await start(pathOf("deliver.json"))).toMatchObject({
    code: 2,
    stderr: expect.stringContaining("600"),
  });
});

test("two gateways deliver past a refused message, a lying replica and lost answers, and each answer runs once", async () => {
  const [refused] = await booking(db).book({ to: ["alpina"], amount: REFUSED });
  await booking(db).book({ to: ["beacon", "alpina"], amount: 1 });
  const [first] = await Promise.all([deliverFor("alpina"), deliverFor("alpina")]);
  await until("a message has arrived", () => requests.length > 0);
  first.command.child.kill("SIGKILL");
  await booking(db).book({ to: ["alpina"], amount: 2 });
  await expect.poll(booked).toEqual(["alpina 1 v1", "alpina 2 v2"]);
  expect(new Set(requests.map(({ id, amount }) => `${id} ${amount}`)).size).toBe(3);
  expect(existsSync(pathOf("replica-0/lies"))).toBe(true);

  expect(await listed("alpina")).toMatchObject([{ id: refused, body: { amount: REFUSED } }]);
  expect((await destiny("status", "--dir", cluster.local.directory)).stdout).toMatch(/^beacon +erp +1 /m);
  const ofReplica = await fetch(
    `${urlOf(present(cluster.local.genesis.replicas[1]?.http ?? undefined, "a port"))}/metrics`,
  );
  expect(await ofReplica.text()).toContain('destiny_waiting_messages{organisation="beacon",channel="erp"} 1');
  const dismiss = (name: string) =>
    destiny("messages", "dismiss", String(refused), "--answer", '{"voucher":"none"}', ...as(name));
  expect(await dismiss("beacon")).toMatchObject({ code: 1, stderr: expect.stringContaining("no message") });
  expect(await dismiss("alpina")).toMatchObject({ code: 0 });
  await expect.poll(booked).toEqual(["alpina 1 v1", "alpina 13 none", "alpina 2 v2"]);
  const metrics = await (await fetch(`${gateways.find((each) => each !== first)?.url}/metrics`)).text();
  expect(metrics).toContain('destiny_gateway_deliveries_total{channel="erp",outcome="delivered"}');
});

test("an idle gateway adds no slots, and notices the next message", async () => {
  await killGateways();
  const gateway = await deliverFor("alpina");
  await booking(db).write({ to: "alpina", text: "hello" });
  await until("the gateway warns", () => gateway.command.stderr.includes("channel mail wait"));
  await until(
    "no slot follows for three seconds",
    async () => {
      const { executed } = await cluster.status(1);
      await pause(3_000);
      return (await cluster.status(1)).executed === executed;
    },
    30_000,
  );
  await booking(db).book({ to: ["alpina"], amount: 3 });
  await expect.poll(booked).toContain("alpina 3 v3");
});

test("destiny dev delivers with the keys of its organisations", async () => {
  await killGateways();
  await using stack = new AsyncDisposableStack();
  const folder = {
    cluster: cluster.local.directory,
    names: ["alpina"],
    keyOf: (name: string) => pathOf(`${name}.key`),
  };
  await deliverForAll(folder, readDeliverySettings(pathOf("deliver.json")), stack);
  await booking(db).book({ to: ["alpina"], amount: 4 });
  await expect.poll(booked).toContain("alpina 4 v4");
});

test("a restored cluster delivers under the old key, and only after the confirmation", async () => {
  await killGateways();
  const [waiting] = await listed("beacon");
  const origin = cluster.local.directory;
  const dir = join(origin, "../restored");
  expect(await destiny("export", "--dir", origin, "--out", pathOf("backup"))).toMatchObject({ code: 0 });
  const from = ["--from", pathOf("backup"), "--cluster", origin, "--program", BOOKING_FILE];
  expect(await destiny("init", ...from, "--dir", dir)).toMatchObject({ code: 0 });
  await cluster.local.stop();
  const restored = new LocalCluster(dir, { service: BOOKING_FILE });
  onTestFinished(() => restored.stop());
  await restored.start();

  requests.length = 0;
  const gateway = await deliverFor("beacon", dir);
  await until("the gateway warns", () => gateway.command.stderr.includes("destiny messages confirm"));
  expect((await destiny("messages", "confirm", ...as("alpina", dir))).stdout).toContain("from now on");
  expect(requests).toEqual([]);
  await destiny("messages", "confirm", ...as("beacon", dir));
  await expect.poll(() => requests[0]).toEqual({ id: waiting?.id, amount: 1 });
});

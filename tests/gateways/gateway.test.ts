import { readFileSync, rmSync, writeFileSync } from "node:fs";
import { connect as connectTcp } from "node:net";
import { join } from "node:path";
import { pagesOfGateway } from "@destiny/client/epochs/gateway-pages";
import { present } from "@destiny/core/kernel/invariant";
import { createClientKey, readClientKey } from "@destiny/node/configuration/key-files";
import { urlOf } from "@destiny/operator/local/fetch-status";
import { takeEvents } from "@destiny/testkit/gateway/gateway-bed";
import { connect as connectFromNode, verifyProof, verifyReceipt } from "destiny";
import { connect } from "destiny/browser";
import { afterAll, beforeAll, expect, onTestFinished, test } from "vitest";
import { type GatewayProcess, startGateway, untilReady } from "../support/clusters/gateway-process.ts";
import { TestCluster } from "../support/clusters/test-cluster.ts";
import { Command, destiny } from "../support/command.ts";
import notes, { NOTES_FILE } from "../support/services/notes-service.ts";
import { until } from "../support/until.ts";

// `destiny gateway` in front of a service. gateway-reads.test.ts has it in front of the store.

const TOKEN = "a-token-of-some-length";
const AUTHORIZATION = { Authorization: `Bearer ${TOKEN}` };
let cluster: TestCluster;
let gateway: GatewayProcess;
let caller: string;

const pathOf = (name: string): string => join(cluster.local.directory, name);
const flags = (): string[] => ["--connect", pathOf("client.json"), "--key", pathOf("org.key")];
const start = () => startGateway(...flags(), "--token-file", pathOf("token"), "--coordinator", "2");
const replicaUrl = (): string =>
  urlOf(present(cluster.local.genesis.replicas[0]?.http ?? undefined, "an address"));

beforeAll(async () => {
  cluster = await TestCluster.make({
    replicas: 3,
    relayOnly: true,
    module: NOTES_FILE,
    service: { name: "notes", version: "3" },
  });
  caller = createClientKey(pathOf("org.key"));
  writeFileSync(pathOf("token"), `${TOKEN}\r\n`);
  // Replica 1 keeps the settings of a new cluster, and replica 2 has those that version 0.9.0 has written.
  const changes = [{ tokenFile: "../token", relayOnly: undefined }, {}, { format: 1, relayOnly: undefined }];
  for (const [id, change] of changes.entries()) {
    const file = pathOf(`replica-${id}/replica.json`);
    writeFileSync(file, JSON.stringify({ ...JSON.parse(readFileSync(file, "utf8")), ...change }));
  }
  gateway = await start();
});

afterAll(async () => {
  gateway?.command.child.kill("SIGKILL");
  await cluster?.close();
});

async function post(url: string, body?: unknown, headers = {}): Promise<{ status: number; body: unknown }> {
  const init = { method: "POST", body: JSON.stringify(body), headers: { ...AUTHORIZATION, ...headers } };
  const response = await fetch(url, init);
  return { status: response.status, body: await response.json() };
}

const add = (text: string, headers = {}) => post(`${gateway.url}/call/add`, { text, stars: 1 }, headers);
const get = async (path: string): Promise<unknown> => (await fetch(gateway.url + path)).json();

test("the gateway starts while the cluster is down, and then signs with its own key", async () => {
  expect(await add("early")).toMatchObject({ status: 503, body: { error: { code: "starting" } } });
  expect((await fetch(`${gateway.url}/livez`)).status).toBe(200);
  expect(await (await fetch(`${gateway.url}/readyz`)).text()).toContain("no replica is reachable");
  await cluster.local.start();
  await untilReady(gateway);
  expect(await add("first")).toEqual({ status: 200, body: { count: 1, by: caller } });
  expect(await post(`${gateway.url}/call/all?consistency=local`)).toEqual({ status: 200, body: ["first"] });
  const events = await takeEvents(await fetch(`${gateway.url}/events`, { headers: AUTHORIZATION }), 1);
  expect(events).toMatchObject([{ type: "added", data: { text: "first" } }]);
});

test("the gateway describes the service without its program, and shows its own status", async () => {
  expect(await get("/openapi.json")).toMatchObject({
    info: { title: "notes", version: "3" },
    paths: { "/call/add": {}, "/receipts/call/add": {} },
    components: { schemas: { "add.argument": { required: ["text", "stars"] } } },
  });
  expect(await get("/status")).toMatchObject({
    role: "gateway",
    caller,
    epoch: 0,
    service: { name: "notes" },
  });
  expect(await (await fetch(`${gateway.url}/metrics`)).text()).toContain(
    'destiny_http_seconds_count{method="POST"',
  );
});

test("both kinds of gateway demand the token, and give receipts also for refused calls", async () => {
  for (const url of [gateway.url, replicaUrl()]) {
    expect((await post(`${url}/call/all`, undefined, { Authorization: "Bearer other" })).status).toBe(401);
    const args = { text: url, stars: 2 };
    const call = (key: string) => post(`${url}/receipts/call/add`, args, { "Idempotency-Key": key });
    const accepted = await call("one");
    const refused = await call("two");
    const verify = ({ body }: typeof accepted) => verifyReceipt(body, cluster.local.directory);
    expect([await call("one"), await call("two")]).toEqual([accepted, refused]);
    const reused = await post(`${url}/receipts/call/add`, {}, { "Idempotency-Key": "one" });
    expect(reused.body).toMatchObject({ error: { code: "idempotency-key-reused" } });
    expect(await verify(accepted)).toMatchObject({ name: "add", args, outcome: { ok: true } });
    expect((await verify(refused)).outcome).toMatchObject({ ok: false, message: `${url} is there already` });
    expect(await post(`${url}/receipts/call/nothing`)).toMatchObject({
      body: { error: { code: "no-such-call" } },
    });
  }
});

test("both kinds of gateway survive SIGHUP, take a second token, and end its streams when it is removed", async () => {
  const urls = [gateway.url, replicaUrl()];
  const headers = { Authorization: `Bearer second-${TOKEN}` };
  const save = async (text: string, status: number): Promise<void> => {
    writeFileSync(pathOf("token"), text);
    gateway.command.child.kill("SIGHUP");
    process.kill((await cluster.status(0)).pid, "SIGHUP");
    for (const url of urls) {
      await until(
        "the file is read",
        async () => (await post(`${url}/call/all`, undefined, headers)).status === status,
      );
      expect((await post(`${url}/call/all`)).status).toBe(200);
    }
  };
  await save(`TOKEN=${TOKEN}\nTOKEN="second-${TOKEN}"\n`, 200);
  const streams = await Promise.all(urls.map((url) => fetch(`${url}/events`, { headers })));
  await save(TOKEN, 401);
  for (const stream of streams) await expect(stream.text()).rejects.toThrow();
  expect(gateway.command.stderr).toContain("got SIGHUP and keeps running");
});

test("a 64-bit id in JSON is refused by the gateway and by destiny call", async () => {
  const body = '{"text":"id","stars":1234567890123456781}';
  const response = await fetch(`${gateway.url}/receipts/call/add`, {
    method: "POST",
    body,
    headers: AUTHORIZATION,
  });
  expect([response.status, await response.text()]).toEqual([
    400,
    expect.stringContaining("would be rounded"),
  ]);
  const { code, stderr } = await destiny("call", "add", body, "--dir", cluster.local.directory);
  expect([code, stderr]).toEqual([2, expect.stringContaining("would be rounded")]);
});

test.each([
  ["a replica", replicaUrl],
  ["destiny gateway", () => gateway.url],
])("a page uses the relay of %s with the token", async (_, url) => {
  const epochs = await pagesOfGateway(url(), TOKEN)(0, new AbortController().signal);
  expect(epochs).toMatchObject({ epoch: 0, handovers: [] });
  const description = JSON.parse(readFileSync(pathOf("client.json"), "utf8"));
  const db = await connect(description, { gateways: url(), token: `Bearer ${TOKEN}\r\n` });
  onTestFinished(() => db.close());
  for await (const { data } of db.events(null)) return expect(data).toMatchObject({ text: "first" });
  expect.unreachable("the stream has ended");
});

test("without flags, a replica only relays, and a gateway demands a token that pages do not need", async () => {
  const relaying = urlOf(present(cluster.local.genesis.replicas[1]?.http ?? undefined, "an address"));
  expect(await post(`${relaying}/call/all`)).toMatchObject({ body: { error: { code: "relay-only" } } });
  const statuses = await cluster.statuses();
  const open = statuses.filter(({ isHttpOpen }) => isHttpOpen).map(({ replica }) => replica);
  expect(open).toEqual([2]);

  const command = new Command(["gateway", ...flags(), "--listen", "127.0.0.1:0"]);
  onTestFinished(() => void command.child.kill("SIGKILL"));
  await until("the gateway names its token", () => command.stdout.includes(pathOf("org.key.token")));
  const url = /http:\S+/.exec(command.stdout)?.[0] ?? "";
  await untilReady({ command, url });
  const Authorization = `Bearer ${readFileSync(pathOf("org.key.token"), "utf8").trim()}`;
  expect((await fetch(`${url}/call/all`, { method: "POST" })).status).toBe(401);
  expect((await post(`${url}/call/all`, undefined, { Authorization })).status).toBe(200);
  const epochsAt = async (at: string): Promise<number> => (await fetch(`${at}/epochs`)).status;
  expect(await Promise.all([relaying, url, gateway.url].map(epochsAt))).toEqual([200, 200, 401]);
});

test("two gateways with one key file execute simultaneous repeats once", async () => {
  const second = await startGateway(...flags());
  onTestFinished(() => void second.command.child.kill("SIGKILL"));
  await untilReady(second);
  const addAt = ({ url }: GatewayProcess, text: string) =>
    post(`${url}/call/add`, { text, stars: 1 }, { "Idempotency-Key": text });
  const [one, other] = await Promise.all([addAt(gateway, "shared"), addAt(second, "shared")]);
  expect([one.status, other]).toEqual([200, one]);
  expect(await (await fetch(`${replicaUrl()}/metrics`)).text()).toMatch(/^destiny_idempotency_keys [1-9]/m);
});

test("HTTP, Node and the browsers' bundle share the outcomes and receipts of idempotency keys", async () => {
  const bundle = await import(new URL("../../packages/destiny/dist/browser.js", import.meta.url).href);
  const description = JSON.parse(readFileSync(pathOf("client.json"), "utf8"));
  const key = readClientKey(pathOf("org.key"));
  const node = await connectFromNode(description, { key });
  const page: typeof node = await bundle.connect(description, { key, gateways: replicaUrl(), token: TOKEN });
  for (const [name, db] of Object.entries({ node, page })) {
    onTestFinished(() => db.close());
    const call = (text: string) => notes(db, { idempotencyKey: text }).add({ stars: 1, text });
    const one = `${name} 1`;
    const two = `${name} 2`;
    const three = `${name} 3`;
    const { body } = await add(one, { "Idempotency-Key": one });
    const { value, proof } = await call(one).withProof();
    expect([value, await verifyProof(proof, description)]).toEqual([body, true]);
    expect(await call(two)).toEqual((await add(two, { "Idempotency-Key": two })).body);
    await expect(call(two).withReceipt()).rejects.toMatchObject({ code: "IDEMPOTENCY_KEY_REUSED" });

    const facts = await verifyReceipt(await call(three).withReceipt(), description);
    const headers = { "Idempotency-Key": three, "Destiny-Version": "3" };
    const posted = await post(`${gateway.url}/receipts/call/add`, { text: three, stars: 1 }, headers);
    for (const receipt of [posted.body, await call(three).withReceipt()])
      expect(await verifyReceipt(receipt, description)).toEqual(facts);
  }
});

test.runIf(process.platform === "linux")(
  "idle connections at both ports leave a gateway descriptors for new callers and for its token file",
  async () => {
    writeFileSync(pathOf("own-token"), `earlier-${TOKEN}`);
    const own = ["--listen", "127.0.0.1:0", "--etcd", "127.0.0.1:0", "--token-file", pathOf("own-token")];
    const command = new Command(["gateway", ...flags(), ...own], "pipe", [], 400);
    onTestFinished(() => void command.child.kill("SIGKILL"));
    await until("both ports listen", () => command.stdout.includes("etcd"));
    const [http, etcd] = [...command.stdout.matchAll(/:(\d+)$/gm)].map(([, port]) => Number(port));
    const dial = (port = 0): Promise<unknown> =>
      new Promise((resolve, reject) => {
        const socket = connectTcp(port, "127.0.0.1")
          .on("data", resolve)
          .on("error", reject)
          .on("close", reject);
        socket.write("GET /livez HTTP/1.1\r\nHost: 127.0.0.1\r\n\r\n");
      });
    for (let i = 0; i < 400; i += 1)
      expect(String(await Promise.all([http, etcd].map(dial)))).toMatch(/200 OK.*200 OK/s);
    writeFileSync(pathOf("own-token"), TOKEN);
    await until(
      "the new token applies",
      async () => (await post(`http://127.0.0.1:${http}/call/all`)).status === 200,
    );
    expect(command.stderr).toMatch(/limit of 84 connections.*limit of 168 connections/s);
  },
);

test("an answer to an idempotency key survives a kill of the gateway and a new signing key, and calls go on when the coordinator dies", async () => {
  const first = await add("once", { "Idempotency-Key": "three" });
  gateway.command.child.kill("SIGKILL");
  await gateway.command.end();
  rmSync(pathOf("org.key"));
  createClientKey(pathOf("org.key"));
  gateway = await start();
  await untilReady(gateway);
  expect([first.status, await add("once", { "Idempotency-Key": "three" })]).toEqual([200, first]);
  await cluster.local.kill(((await get("/status")) as { coordinator: number }).coordinator);
  const fresh = await fetch(`${gateway.url}/events?after=now`, { headers: AUTHORIZATION });
  expect((await add("after the failure")).status).toBe(200);
  expect(await takeEvents(fresh, 1)).toMatchObject([{ data: { text: "after the failure" } }]);
});

test("a stop ends the open streams, and the process ends with status 0", async () => {
  const stream = await fetch(`${gateway.url}/events`, { headers: AUTHORIZATION });
  let text = "";
  let stopped: Promise<unknown> | undefined;
  for await (const chunk of stream.body ?? []) {
    text += Buffer.from(chunk).toString();
    if (text.includes("first")) stopped ??= gateway.command.interrupt();
  }
  expect(await stopped).toMatchObject({ code: 0 });
});

test("the gateway serves other machines only with TLS, or if it is told to", async () => {
  const { code, stderr } = await destiny("gateway", ...flags(), "--listen", "0.0.0.0:0");
  expect([code, stderr]).toEqual([2, expect.stringContaining("--key-file, or --without-tls")]);
});

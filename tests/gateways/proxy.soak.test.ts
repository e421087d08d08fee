import { once } from "node:events";
import { readFileSync, writeFileSync } from "node:fs";
import type { IncomingMessage } from "node:http";
import { type RequestOptions, request } from "node:https";
import { join } from "node:path";
import { clusterDescriptionToJson } from "@destiny/client/cluster-description";
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from "vitest";
import { openBrowser } from "../support/browsers/browser.ts";
import { CREDENTIALS, type Nginx, startNginx } from "../support/browsers/nginx.ts";
import { KeyValueClient } from "../support/clients/key-value-client.ts";
import { TestCluster } from "../support/clusters/test-cluster.ts";
import { destiny } from "../support/command.ts";
import { until } from "../support/until.ts";

const MANUAL = readFileSync(new URL("../../docs/deployment.md", import.meta.url), "utf8");
const TOKEN = "0123456789abcdef".repeat(4);
const SETTINGS = MANUAL.split("```json\n")[1]?.split("```")[0] ?? "";
const NGINX = readFileSync(new URL("../../deploy/nginx/destiny.conf", import.meta.url), "utf8");
const MODULE = new URL("../../packages/destiny/dist/browser.js", import.meta.url);
/** Chromium resolves every name under localhost to this machine. */
const NAME = "replica-0.localhost";
const AS_USER = {
  ignoreHTTPSErrors: true,
  bypassCSP: true,
  extraHTTPHeaders: { Authorization: `Basic ${btoa(CREDENTIALS)}` },
};
let cluster: TestCluster;
let nginx: Nginx;

/** An example of a configuration, with the values that a reader would change. */
function adapted(text: string, changes: Readonly<Record<string, string>> = {}): string {
  let block = text;
  for (const [example, value] of Object.entries({ "replica-0.example.org": NAME, ...changes })) {
    if (!block.includes(example)) throw new Error(`the configuration has no ${example}`);
    block = block.replaceAll(example, value);
  }
  return block;
}

function startProxy(trustedNetwork: string, changes = {}): Promise<Nginx> {
  return startNginx(NAME, (port, folder) => {
    writeFileSync(join(folder, "replica.token"), `~^/destiny/ "Bearer ${TOKEN}";\n`);
    return adapted(NGINX, {
      "127.0.0.1:7102": `127.0.0.1:${cluster.local.genesis.replicas[0]?.http?.port}`,
      "listen 443": `listen 127.0.0.1:${port}`,
      "/etc/nginx/destiny": folder,
      "10.0.0.0/8": trustedNetwork,
      ...changes,
    });
  });
}

async function ask(path: string, options: RequestOptions = {}, body = "", proxy = nginx) {
  const { port, certificate } = proxy;
  const headers = { host: `${NAME}:${port}`, ...options.headers };
  const tls = { ca: readFileSync(certificate), servername: NAME };
  const sent = request({
    host: "127.0.0.1",
    port,
    path,
    agent: false,
    auth: CREDENTIALS,
    ...tls,
    ...options,
    headers,
  });
  const [response] = (await once(sent.end(body), "response")) as [IncomingMessage];
  return { status: response.statusCode, text: Buffer.concat(await response.toArray()).toString() };
}

beforeAll(async () => {
  cluster = await TestCluster.make({ protocol: "destiny", replicas: 3 });
  const file = join(cluster.local.replicaDirectory(0), "replica.json");
  const settings = { ...JSON.parse(readFileSync(file, "utf8")), ...JSON.parse(adapted(SETTINGS)) };
  writeFileSync(join(cluster.local.replicaDirectory(0), "token"), TOKEN);
  writeFileSync(file, JSON.stringify({ ...settings, relayOnly: undefined, tokenFile: "token" }));
  await cluster.local.start();
  nginx = await startProxy("127.0.0.1");
});
afterAll(async () => {
  vi.unstubAllEnvs();
  await nginx?.stop();
  await cluster?.close();
});

test("keys pass the manual's nginx unchanged, under its prefix", async () => {
  const store = new KeyValueClient(await cluster.client());
  for (const key of ["a/b", "a//b", "a/../b", "ü ?#%2F+"]) {
    const path = `/destiny/kv/${encodeURIComponent(key)}`;
    expect((await ask(path, { method: "PUT" }, key)).status).toBe(201);
    expect(new TextDecoder().decode((await store.get(key)).value)).toBe(key);
    expect(await ask(path)).toEqual({ status: 200, text: key });
  }
});

test("conditions, foreign pages and rebound names are refused behind nginx", async () => {
  const put = async (headers: Record<string, string>): Promise<number | undefined> =>
    (await ask("/destiny/kv/refused", { method: "PUT", headers }, "1")).status;
  expect(await put({ "If-Match": "*" })).toBe(412);
  expect(await put({ origin: "https://other.example" })).toBe(403);
  expect(await put({ host: "other.example", origin: "https://other.example" })).toBe(421);
  expect((await ask("/destiny/kv/refused")).status).toBe(404);
});

test("server-sent events pass nginx as they come", async () => {
  const { port, certificate } = nginx;
  const tls = { ca: readFileSync(certificate), servername: NAME };
  const sent = request({
    host: "127.0.0.1",
    port,
    path: "/destiny/watch?key=watched",
    agent: false,
    auth: CREDENTIALS,
    ...tls,
  });
  const [response] = (await once(sent.end(), "response")) as [IncomingMessage];
  await ask("/destiny/kv/watched", { method: "PUT" }, "the change");
  let text = "";
  for await (const chunk of response) {
    text += String(chunk);
    if (text.includes("the change")) break;
  }
  expect(text).toMatch(/\nid: \d+\ndata: \{"type":"put","key":"watched"/);
});

test("without a password, the trusted network gets only the routes of pages", async () => {
  const statusOf = async (method: string, path: string) => (await ask(path, { method, auth: null })).status;
  expect(await statusOf("GET", "/destiny/epochs?after=0")).toBe(200);
  expect(await statusOf("PUT", "/destiny/kv/keyless")).toBe(401);
  expect(await statusOf("PUT", "/destiny/kv/../relay")).toBe(404);
});

test("outside the trusted network, nginx asks for a password", async () => {
  const proxy = await startProxy("10.0.0.0/8");
  try {
    expect((await ask("/destiny/epochs?after=0", { auth: null }, "", proxy)).status).toBe(401);
    expect((await ask("/destiny/epochs?after=0", {}, "", proxy)).status).toBe(200);
  } finally {
    await proxy.stop();
  }
});

test("get --from keeps the prefix", async () => {
  await ask("/destiny/kv/proven", { method: "PUT" }, "the value");
  await until("a checkpoint has the key", async () => {
    await ask("/destiny/kv/other", { method: "PUT" });
    return (await ask("/destiny/proof/proven")).text.includes("the value");
  });
  const proxy = await startProxy("127.0.0.1", { 'auth_basic "Destiny"': "auth_basic off" });
  onTestFinished(() => proxy.stop());
  vi.stubEnv("NODE_EXTRA_CA_CERTS", proxy.certificate);
  const from = `https://127.0.0.1:${proxy.port}/destiny`;
  const { stdout } = await destiny(
    "get",
    "proven",
    "--from",
    from,
    "--dir",
    cluster.local.directory,
    "--json",
  );
  expect(JSON.parse(stdout)).toMatchObject({ found: true, value: "the value" });
});

test("the live page and destiny/browser work under the prefix", async () => {
  const browser = await openBrowser();
  try {
    const page = await browser.newPage(AS_USER);
    const failed: string[] = [];
    page.on("response", (response) => response.status() >= 400 && failed.push(response.url()));
    const frames: unknown[] = [];
    page.on("websocket", (socket) => socket.on("framesent", (frame) => frames.push(frame)));
    const live = page.waitForResponse(/\/destiny\/live$/);
    await page.goto(`https://${NAME}:${nginx.port}/destiny`);
    await live;
    const length = await page.evaluate(`(async () => {
      const source = new Blob([${JSON.stringify(readFileSync(MODULE, "utf8"))}], { type: "text/javascript" });
      const { connect } = await import(URL.createObjectURL(source));
      const cluster = ${JSON.stringify(clusterDescriptionToJson(cluster.local.description))};
      const db = await connect(cluster, { gateways: "/destiny" });
      await db.put("from a page", "x".repeat(200_000));
      return (await (await fetch("kv/from a page")).text()).length;
    })()`);
    expect([length, failed]).toEqual([200_000, []]);
    expect(frames).not.toEqual([]);
  } finally {
    await browser.close();
  }
});

test("a watch of destiny/browser and an EventSource resume after the gateway was away", async () => {
  const browser = await openBrowser();
  try {
    const page = await browser.newPage(AS_USER);
    await page.goto(`https://${NAME}:${nginx.port}/destiny/status`);
    await page.setExtraHTTPHeaders({ Authorization: "" });
    const plain = await browser.newPage(AS_USER);
    await plain.goto(page.url());
    await plain.evaluate(`new Promise((resolve) => {
      globalThis.seen = [];
      const source = new EventSource("/destiny/watch?prefix=resumed/");
      source.onmessage = ({ data }) => seen.push(JSON.parse(data).key);
      source.onopen = () => resolve();
    })`);
    await page.evaluate(`(async () => {
      const source = new Blob([${JSON.stringify(readFileSync(MODULE, "utf8"))}], { type: "text/javascript" });
      const { connect } = await import(URL.createObjectURL(source));
      const cluster = ${JSON.stringify(clusterDescriptionToJson(cluster.local.description))};
      const db = await connect(cluster, { gateways: "/destiny" });
      const { revision } = await db.range({ prefix: "resumed/" });
      globalThis.seen = [];
      (async () => { for await (const { key } of db.watch({ prefix: "resumed/", after: revision })) seen.push(key); })();
      await db.put("resumed/before", "1");
    })()`);
    for (const each of [page, plain]) await each.waitForFunction("seen.length === 1");
    const refused = page.waitForResponse((response) => response.status() === 502);
    const retried = plain.waitForResponse(/\/watch\?/);
    await cluster.local.kill(0);
    await Promise.all([refused, retried]);
    await cluster.local.startReplica(0);
    await new KeyValueClient(await cluster.client()).put("resumed/after", new Uint8Array(1));
    for (const each of [page, plain]) {
      await each.waitForFunction("seen.length === 2", undefined, { timeout: 60_000 });
      expect(await each.evaluate("seen")).toEqual(["resumed/before", "resumed/after"]);
    }
  } finally {
    await browser.close();
  }
});

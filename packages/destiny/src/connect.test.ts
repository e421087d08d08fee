import { once } from "node:events";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { type AddressInfo, createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { clusterDescriptionToJson } from "@destiny/client/cluster-description";
import { FakeReplica } from "@destiny/testkit/client/fake-replica";
import { ScriptedCluster } from "@destiny/testkit/client/scripted-cluster";
import { afterAll, afterEach, beforeEach, expect, test, vi } from "vitest";
import { describeCluster } from "./cluster.ts";
import { connect } from "./connect.ts";

/** A port at which no replica answers. */
const closing = createServer((socket) => socket.destroy()).listen(0, "127.0.0.1");
await once(closing, "listening");
afterAll(() => void closing.close());
const { port } = closing.address() as AddressInfo;

const scripted = new ScriptedCluster(3);
const address = { clientHost: "127.0.0.1", fingerprint: "00".repeat(32) };
const description = scripted.description(
  [0, 1, 2].map((id) => ({ id, clientPort: port, ...address })),
  true,
);
const json = clusterDescriptionToJson(description);
let folder: string;
let file: string;

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), "destiny-connect-"));
  file = join(folder, "client.json");
  writeFileSync(file, `\uFEFF${JSON.stringify(json)}`);
});
afterEach(() => {
  vi.unstubAllEnvs();
  vi.unstubAllGlobals();
  rmSync(folder, { recursive: true });
});

test("a cluster is found by path, folder, URL, content and environment", async () => {
  const sources = [file, folder, pathToFileURL(file), pathToFileURL(file).href, json, description];
  for (const source of sources) expect(await describeCluster(source)).toEqual(description);
  // As some editors and shells save it.
  writeFileSync(file, Buffer.from(`\uFEFF${JSON.stringify(json, null, 2).replaceAll("\n", "\r\n")}`));
  vi.stubEnv("DESTINY_CONNECT", file);
  expect(await describeCluster()).toEqual(description);
});

test("connect refuses an invalid description of a cluster with its name and with advice", async () => {
  vi.stubEnv("DESTINY_CONNECT", "");
  vi.stubEnv("DESTINY_DIR", "");
  await expect(connect()).rejects.toMatchObject({ code: "NO_CLUSTER" });
  await expect(connect(join(folder, "none.json"))).rejects.toThrow(
    /none\.json is missing: name the client\.json/,
  );
  await expect(connect(`localhost:${port}`)).rejects.toThrow("an address is not enough");
  await expect(connect({ replicas: [] })).rejects.toThrow(
    /the object does not describe a cluster: "replicas"/,
  );
  writeFileSync(file, "{");
  await expect(connect(file)).rejects.toMatchObject({ code: "BAD_CONFIGURATION" });
  await expect(connect(folder)).rejects.toThrow(/client\.json is not JSON: line 1/);
  rmSync(file);
  await expect(connect(folder)).rejects.toThrow(/client\.json is missing/);
  vi.stubGlobal("fetch", vi.fn());
  await expect(connect("http://cluster.invalid/client.json")).rejects.toThrow("use https");
  expect(fetch).not.toHaveBeenCalled();
});

test("options that are none, and a cluster that is not there", async () => {
  await expect(connect(json, { timeoutMillis: -1 })).rejects.toMatchObject({ code: "BAD_CONFIGURATION" });
  await expect(connect(json, { onWarning: true as never })).rejects.toThrow("onWarning must be a function");
  await expect(connect(json, { ordered: "no" as never })).rejects.toThrow("ordered must be true or false");
  await expect(connect(json, { key: new Uint8Array(5) })).rejects.toThrow("a key has 32 bytes, not 5");
  await expect(connect(json, { key: join(folder, "none.key") })).rejects.toMatchObject({
    code: "BAD_CONFIGURATION",
  });
  await expect(connect(json, { connectTimeoutMillis: 100 })).rejects.toMatchObject({ code: "UNREACHABLE" });
});

test("a connection ends with its block, and names itself in text", async () => {
  const fakes = await Promise.all([0, 1, 2].map((id) => FakeReplica.listen(id)));
  for (const fake of fakes) {
    fake.script = (message, send) => {
      if (message.type === "hello") send({ type: "welcome", replica: fake.id, coordinator: 0 });
    };
  }
  const cluster = scripted.description(
    fakes.map((fake) => fake.address),
    true,
  );
  const db = await connect(cluster, { key: new Uint8Array(32) });
  const open = db.get("a");
  await db[Symbol.asyncDispose]();
  await expect(open).rejects.toMatchObject({ code: "CLOSED" });
  expect(db.id).toMatch(/^[0-9a-f]{64}$/);
  await Promise.all(fakes.map((fake) => fake.close()));
});

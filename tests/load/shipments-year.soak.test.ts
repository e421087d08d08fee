// Takes examples/shipments through a year in production. The tests are its steps, and share one cluster.
// DESTINY_SHIPMENTS sets the number of entries at the upgrade.
import { writeFileSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { type Connection, connect, type DestinyError, indexBuilding } from "destiny";
import { afterAll, beforeAll, beforeEach, expect, test, vi } from "vitest";
import v1 from "../../examples/shipments/v1.ts";
import v2 from "../../examples/shipments/v2.ts";
import { type GatewayProcess, startGateway, untilReady } from "../support/clusters/gateway-process.ts";
import { OperatedCluster, succeeds } from "../support/clusters/operated-cluster.ts";
import { Command, destiny } from "../support/command.ts";
import { PythonClient } from "../support/manual/python-client.ts";
import { pause, until } from "../support/until.ts";

const ENTRIES = Number(process.env["DESTINY_SHIPMENTS"] ?? 100_000);
const HANG_MILLIS = 900_000;
vi.setConfig({ testTimeout: HANG_MILLIS, hookTimeout: HANG_MILLIS });
const V1 = fileURLToPath(new URL("../../examples/shipments/v1.ts", import.meta.url));
const V2 = fileURLToPath(new URL("../../examples/shipments/v2.ts", import.meta.url));
const REPLICAS = [0, 1, 2, 3].map((id) => `cluster/replica-${id}`);
const NEXT_YEAR = Date.now() + 365 * 86_400_000;

/** A program for version 1. It registers a shipment twice with one idempotency key, and prints the answers to two further calls. */
const PYTHON_CALLER = `
import json, sys
from destiny_client import *
url, id, carrier = sys.argv[1:]
shipments = DefaultApi(ApiClient(Configuration(host=url)))
for attempt in (1, 2):
    shipments.register("1", RegisterArgument(id=id, carrier=carrier, due=${NEXT_YEAR}, kilograms=7), idempotency_key=id)
try:
    shipments.deliver("1", DeliverArgument(id=id))
except ApiException as refused:
    refusal = json.loads(refused.body)["error"]["refusal"]
    print(refusal["code"], refusal["data"]["carrier"])
try:
    shipments.pending("1", PendingArgument(carrier=carrier, limit=1))
    print("served")
except ApiException as refused:
    print(json.loads(refused.body)["error"]["code"])
`;

const cluster = new OperatedCluster();
const keyOf = (name: string): string => cluster.path(`${name}.key`);
const ids = { alder: "", birch: "", cedar: "", dogwood: "", leaked: "", auditor: "" };
/** The grams of each acknowledged shipment. Birch carries all of them. */
const acknowledged = new Map<string, number>();
const delivered = new Set<string>();
const connections: Connection[] = [];
let alder: Connection;
let birch: Connection;
let cedar: Connection;
let python: PythonClient;
let gateway: GatewayProcess;
let follower: Command;
let hasFailed = false;

async function connectAs(name: keyof typeof ids): Promise<Connection> {
  const db = await connect(cluster.directory, { key: keyOf(name), timeoutMillis: HANG_MILLIS });
  connections.push(db);
  return db;
}

async function registerKilograms(
  db: Connection,
  id: string,
  kilograms: number,
  due = NEXT_YEAR,
): Promise<void> {
  await v1(db).register({ id, carrier: ids.birch, due, kilograms });
  acknowledged.set(id, kilograms * 1000);
}

async function deliver(id: string): Promise<void> {
  expect(await v1(birch).deliver({ id })).toEqual({ onTime: true });
  delivered.add(id);
}

async function callFromPython(id: string): Promise<string> {
  const printed = await python.run("-c", PYTHON_CALLER, gateway.url, id, ids.birch);
  acknowledged.set(id, 7000);
  expect(await v1(alder).shipment({ id })).toMatchObject({ shipper: ids.dogwood, kilograms: 7 });
  return printed;
}

/** Runs `action` while clients of version 1 register, read back and deliver shipments. No call may fail. */
async function underLoad(name: string, action: () => Promise<void>): Promise<void> {
  let isLoaded = true;
  const load = async (db: Connection, lane: number): Promise<void> => {
    for (let round = 0; isLoaded; round += 1) {
      const id = `${name}-${lane}-${round}`;
      const kilograms = 1 + (round % 90);
      await registerKilograms(db, id, kilograms);
      expect(await v1(db).shipment({ id })).toMatchObject({ kilograms });
      if (round % 2 === 0) await deliver(id);
      await pause(200);
    }
  };
  const acted = action().finally(() => {
    isLoaded = false;
  });
  await Promise.all([acted, ...[alder, alder, cedar, cedar].map(load)]);
}

/** The back office of version 1, which notes weights until its stream fails. */
async function readAsVersion1(db: Connection) {
  const grams = new Map<string, number>();
  let after: string | null = null;
  try {
    for await (const event of db.events(v1)) {
      if (event.type === "registered") grams.set(event.data.id, event.data.kilograms * 1000);
      after = event.cursor;
    }
  } catch (error) {
    return { grams, after, error: error as DestinyError };
  }
  return { grams, after, error: null };
}
let oldReader: ReturnType<typeof readAsVersion1>;

/** The ids whose weight is wrong, missing or surplus. A diff of two large maps would take minutes. */
function differences(found: ReadonlyMap<string, number>, expected: ReadonlyMap<string, number>): string[] {
  const all = new Set([...found.keys(), ...expected.keys()]);
  return [...all].filter((id) => found.get(id) !== expected.get(id)).slice(0, 10);
}

beforeAll(async () => {
  const installing = PythonClient.install();
  const draw = async (name: string) => [name, (await succeeds("key", "new", keyOf(name))).trim()];
  Object.assign(ids, Object.fromEntries(await Promise.all(Object.keys(ids).map(draw))));
  const clients = cluster.path("clients.txt");
  writeFileSync(clients, [ids.alder, ids.birch, ids.cedar, ids.leaked, ids.auditor].join("\n"));
  await cluster.run("init", "-n", "4", "-p", "dqpbft", "--program", V1, "--clients", clients);
  await Promise.all(REPLICAS.map((folder) => cluster.start(folder, V1)));
  follower = new Command([
    "follow",
    "--dir",
    cluster.directory,
    "--key",
    keyOf("auditor"),
    "--out",
    cluster.path("history"),
  ]);
  [alder, birch, cedar] = await Promise.all([connectAs("alder"), connectAs("birch"), connectAs("cedar")]);
  oldReader = readAsVersion1(cedar);
  python = await installing;
});

beforeEach(({ skip, onTestFailed }) => {
  skip(hasFailed, "an earlier step has failed");
  onTestFailed(() => {
    hasFailed = true;
  });
});

afterAll(async () => {
  await Promise.all([
    follower?.interrupt(),
    gateway?.command.interrupt(),
    ...connections.map((db) => db.close()),
  ]);
  python?.close();
  await cluster.close();
});

test("one deadline is cancelled, and one is missed", async () => {
  const due = Date.now() + 3000;
  await Promise.all([registerKilograms(birch, "in time", 1, due), deliver("in time")]);
  await registerKilograms(alder, "late", 2, due + 1);
  await until("late is overdue", async () => (await v1(alder).shipment({ id: "late" })).status === "overdue");
  expect(await v1(alder).shipment({ id: "in time" })).toMatchObject({ status: "delivered" });
});

test("a revoked key loses its stream of events and its calls", async () => {
  const leaked = await connectAs("leaked");
  await registerKilograms(leaked, "before the revocation", 3);
  // No event follows, and the stream waits for the same page as the back office's in this process.
  const stream = leaked.events(v1)[Symbol.asyncIterator]();
  await stream.next();
  const ended = expect(async () => {
    while (!(await stream.next()).done);
  }).rejects.toMatchObject({ code: "ACCESS_DENIED" });
  await Promise.all([ended, cluster.run("clients", "remove", ids.leaked)]);
  await expect(registerKilograms(leaked, "after the revocation", 3)).rejects.toMatchObject({
    code: "NOT_ADMITTED",
  });
});

test("an admitted organisation calls from Python under its own key", async () => {
  const refused = await destiny(
    "call",
    "shipment",
    '{"id":"late"}',
    "--dir",
    cluster.directory,
    "--key",
    keyOf("dogwood"),
  );
  expect(refused.stderr).toContain("does not admit this key");
  await cluster.run("clients", "add", ids.dogwood);
  gateway = await startGateway("--connect", `${cluster.directory}/client.json`, "--key", keyOf("dogwood"));
  await untilReady(gateway);
  await python.generate(gateway.url);
  expect(await callFromPython("from Python")).toBe(`NOT_CARRIER ${ids.birch}\nserved\n`);
});

test(`the registry grows to ${ENTRIES} shipments`, async () => {
  let next = 0;
  const fill = async (db: Connection): Promise<void> => {
    while (next < ENTRIES) {
      const numbers = Array.from({ length: Math.min(500, ENTRIES - next) }, () => next++);
      await Promise.all(numbers.map((at) => registerKilograms(db, `bulk-${at}`, 1 + (at % 900))));
    }
  };
  await Promise.all([alder, birch, cedar].map(fill));
});

test("version 2 comes into force under the load of old clients", async ({ annotate }) => {
  await underLoad("upgrade", async () => {
    for (const folder of REPLICAS) {
      await cluster.stop(folder, "SIGTERM");
      await cluster.start(folder, V2);
    }
    await cluster.run("upgrade", "--program", V2);
    const upgradedAt = performance.now();
    await v2(alder).register({ id: "letter", carrier: ids.birch, due: NEXT_YEAR, grams: 250 });
    acknowledged.set("letter", 250);
    expect(await v1(alder).shipment({ id: "letter" })).toMatchObject({ kilograms: 0.25 });
    expect(await v2(alder).shipment({ id: `bulk-${ENTRIES - 1}` })).toMatchObject({
      grams: acknowledged.get(`bulk-${ENTRIES - 1}`),
    });
    await deliver("bulk-0");
    const lookUp = () => v2(birch).pending({ carrier: ids.birch, limit: 1 });
    const isBuilding = (error: unknown) => indexBuilding.is(error) || Promise.reject(error);
    while (await lookUp().then(() => false, isBuilding)) await pause(200);
    await annotate(`the index served after ${Math.round(performance.now() - upgradedAt)} ms`);
  });
});

test("old programs are served or told of the other version", async () => {
  const otherVersion = { code: "OTHER_VERSION" };
  await expect(v1(birch).pending({ carrier: ids.birch })).rejects.toMatchObject(otherVersion);
  expect((await oldReader).error).toMatchObject(otherVersion);
  expect(await callFromPython("from old Python")).toBe(`NOT_CARRIER ${ids.birch}\nother-version\n`);
});

test("a dead machine is replaced under load", async () => {
  await underLoad("replacement", async () => {
    await cluster.stop("cluster/replica-2", "SIGKILL");
    const machine = ["--dir", cluster.path("new"), "--host", "127.0.0.1", "--program", V2];
    await succeeds("keys", ...machine, "--cluster", `${cluster.directory}/client.json`);
    await cluster.start("new", V2, { joins: true });
    await cluster.run("replace", "2", cluster.path("new/member.json"));
    // The command ends without a member that is still fetching the epoch's state.
    await cluster.untilReady("new");
  });
  // From here on, every quorum needs the new machine.
  await cluster.stop("cluster/replica-3", "SIGTERM");
  await callFromPython("last");
  await cluster.run("status");
});

test("the index and the events have every acknowledged shipment with its weight", async () => {
  const listed = new Map<string, number>();
  let after: string | undefined;
  do {
    const page = await v2(birch).pending({ carrier: ids.birch, after, limit: 1000 });
    for (const [id, { grams }] of page.entries) listed.set(id, listed.has(id) ? Number.NaN : grams);
    after = page.next;
  } while (after !== undefined);
  expect(differences(listed, new Map([...acknowledged].filter(([id]) => !delivered.has(id))))).toEqual([]);

  // The back office resumes with version 2 where version 1 has stopped.
  const { grams, after: cursor } = await oldReader;
  expect(grams.size).toBeGreaterThan(ENTRIES);
  for await (const { type, data } of cedar.events(v2, { after: cursor })) {
    if (type === "registered") grams.set(data.id, grams.has(data.id) ? Number.NaN : data.grams);
    if (data.id === "last") break;
  }
  expect(differences(grams, acknowledged)).toEqual([]);
  for await (const { data } of cedar.events(v2)) {
    expect(data).toEqual({ id: "in time", grams: 1000 });
    break;
  }
});

test("an audit of the whole history holds, and names both versions", async () => {
  const history = cluster.path("history");
  expect(follower.child.exitCode, follower.stderr).toBeNull();
  await follower.interrupt();
  await cluster.run("follow", "--key", keyOf("auditor"), "--out", history, "--once");
  const report = await cluster.run("audit", history, "--program", V2);
  expect(report).toMatch(/version 1, slots 1 to \d+\n.*version 2, from slot \d+\n/);
});

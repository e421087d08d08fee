import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { type ClusterDescription, clusterDescriptionToJson } from "@destiny/client/cluster-description";
import { fetchEntry, verifyEntry } from "@destiny/client/verify-entry";
import { type Connection, connect, verifyProof, verifyReceipt } from "destiny";
import { expect, onTestFinished, test } from "vitest";
import { openBrowser } from "../support/browsers/browser.ts";
import { serveSite } from "../support/browsers/site.ts";
import { TestCluster } from "../support/clusters/test-cluster.ts";
import { destiny } from "../support/command.ts";
import { until } from "../support/until.ts";

/** Counts a key up until it is told to stop, and watches the key. A write that executes twice is seen twice. Also runs in a page. */
const COUNTER = `(db, key) => {
  const state = { written: 0, seen: [], isStopped: false };
  const watched = (async () => {
    await db.put(key, "0");
    const watch = db.watch({ key, after: (await db.range({ prefix: key })).revision });
    const counted = (async () => {
      while (!state.isStopped) {
        const existed = await db.put(key, String(state.written + 1));
        if (!existed) throw new Error("the key was lost");
        state.written += 1;
        await new Promise((resolve) => setTimeout(resolve, 20));
      }
      await db.put(key, "end");
    })();
    const read = async () => {
      for await (const { value } of watch) {
        if (value === "end") break;
        state.seen.push(Number(value));
      }
    };
    await Promise.all([counted, read()]);
  })();
  watched.catch(() => undefined);
  return { state, stop: async () => { state.isStopped = true; await watched; return state; } };
}`;

interface Counted {
  readonly written: number;
  readonly seen: readonly number[];
}

interface Counter {
  written(): Promise<number>;
  stop(): Promise<Counted>;
}

function countInNode(db: Connection): Counter {
  const { state, stop } = new Function(`return ${COUNTER}`)()(db, "node");
  return { written: async () => state.written, stop };
}

async function countInPage(description: ClusterDescription, gateways: readonly string[]): Promise<Counter> {
  const [browser, { url, server }] = await Promise.all([openBrowser(), serveSite(description)]);
  onTestFinished(async () => {
    await browser.close();
    server.close().closeAllConnections();
  });
  const page = await browser.newPage();
  await page.goto(url);
  await page.evaluate(`(async () => {
    const { connect } = await import("/destiny.js");
    globalThis.counter = (${COUNTER})(await connect("/client.json", { gateways: ${JSON.stringify(gateways)} }), "page");
  })()`);
  return {
    written: () => page.evaluate("counter.state.written"),
    stop: () => page.evaluate("counter.stop()"),
  };
}

async function goOn(counters: readonly Counter[]): Promise<void> {
  for (const counter of counters) {
    const before = await counter.written();
    await until("a client writes", async () => (await counter.written()) >= before + 5);
  }
}

/** Every saved receipt and proof verifies against every `client.json`, and the command line updates an old one. */
async function checkSaved(cluster: TestCluster, first: object, receipts: readonly unknown[]): Promise<void> {
  const { directory, description } = cluster.local;
  const newest = clusterDescriptionToJson(description);
  const late = await connect(newest);
  const [lateReceipt, { proof }] = await Promise.all([
    late.put("late", "1").withReceipt(),
    late.get("late").withProof(),
  ]);
  await late.close();
  for (const source of [first, newest]) {
    for (const receipt of [...receipts, lateReceipt])
      expect((await verifyReceipt(JSON.parse(JSON.stringify(receipt)), source)).name).toBe("put");
    expect(await verifyProof(JSON.parse(JSON.stringify(proof)), source)).toBe(true);
  }
  const file = join(directory, "first.json");
  const saved = join(directory, "receipt.json");
  writeFileSync(file, JSON.stringify(first));
  writeFileSync(saved, JSON.stringify(lateReceipt));
  expect((await destiny("verify", saved, "--connect", file)).stdout).toContain("The receipt is valid");
  const { code, stderr } = await destiny("get", "late", "--proof", "--connect", file);
  expect([code, stderr]).toEqual([0, expect.stringContaining("first.json is updated")]);
  expect(JSON.parse(readFileSync(file, "utf8"))).toEqual(newest);
}

/** A checkpoint of the newest epoch, and a saved one of the first, prove entries with slots from the genesis. */
async function checkEntries(
  { local }: TestCluster,
  first: ClusterDescription,
  gateway: string,
  old: Uint8Array,
): Promise<void> {
  await until("a checkpoint is proven", async () => (await fetch(`${gateway}/proof/old`)).ok);
  const { seq, value } = await fetchEntry(gateway, "old", first);
  expect(value).toEqual(Uint8Array.of(49));
  expect(seq).toBeGreaterThan(local.description.slotsBefore ?? Number.NaN);
  expect(await verifyEntry("old", old, local.description)).toEqual({ seq: expect.any(Number), value });
}

test.each([
  ["destiny", 3],
  ["dqpbft", 4],
])(
  "%s: a Node client, a page and their watches go on through two replacements, and saved proofs hold",
  async (protocol, replicas) => {
    const cluster = await TestCluster.start({ protocol, replicas, origins: ["*"] });
    onTestFinished(() => cluster.close());
    const { description, genesis } = cluster.local;
    const [leaving = "", staying = ""] = genesis.replicas.map(
      ({ http }) => `http://${http?.host}:${http?.port}`,
    );
    const {
      epoch: _e,
      slotsBefore: _s,
      administrators: _a,
      ...first
    } = clusterDescriptionToJson(description);
    const epochs: unknown[] = [];
    const db = await connect(first, { onEpoch: (json) => epochs.push(json["epoch"]) });
    onTestFinished(() => db.close());
    const old = await db.put("old", "1").withReceipt();
    const lock = await db.lock("held", { ttlMillis: 30_000 });
    const counters = [countInNode(db), await countInPage(description, [leaving, staying])];
    await goOn(counters);
    await until(
      "a checkpoint has the key",
      async () => (await fetchEntry(staying, "old", description)).value !== undefined,
    );
    const oldEntry = new Uint8Array(await (await fetch(`${staying}/proof/old`)).arrayBuffer());

    for (const member of [0, 2]) {
      await cluster.local.replace(member);
      await goOn(counters);
    }

    for (const counter of counters) {
      const { written, seen } = await counter.stop();
      expect(seen).toEqual(Array.from({ length: written }, (_, i) => i + 1));
    }
    expect(epochs).toEqual([1, 2]);
    expect(lock.signal.aborted).toBe(false);
    await lock.release();
    await checkSaved(cluster, first, [old, await db.put("new", "1").withReceipt()]);
    await checkEntries(cluster, description, staying, oldEntry);
  },
);

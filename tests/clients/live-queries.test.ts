import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { parseClusterDescription } from "@destiny/client/cluster-description";
import { readClientKey } from "@destiny/node/configuration/key-files";
import type { StatusReport } from "@destiny/node/observability/status-report";
import { type Connection, connect, type LiveQuery } from "destiny";
import { startCluster, type TestCluster } from "destiny/testing";
import { afterAll, beforeAll, expect, onTestFinished, test } from "vitest";
import { openBrowser } from "../support/browsers/browser.ts";
import { serveSite } from "../support/browsers/site.ts";
import { startGateway, untilReady } from "../support/clusters/gateway-process.ts";
import { destiny } from "../support/command.ts";
import { LAST_RELEASE, releasedBuild } from "../support/releases/released-builds.ts";
import scores from "../support/services/scores-service.ts";

const BROWSER = new URL("../../packages/destiny/dist/browser.js", import.meta.url).href;
const PATIENCE = { timeout: 20_000 };

let cluster: TestCluster;

beforeAll(async () => {
  cluster = await startCluster({
    relayOnly: false,
    program: new URL("../support/services/scores-service.ts", import.meta.url),
    anyone: true,
  });
});
afterAll(() => cluster?.stop());

const score = (team: string) => scores(cluster.db).score(team);

async function inBrowser(name = "page"): Promise<Connection> {
  const description = JSON.parse(readFileSync(join(cluster.directory, "client.json"), "utf8"));
  const options = { gateways: cluster.gateways, key: readClientKey(cluster.keyFile(name)) };
  return (await import(BROWSER)).connect(description, options);
}

test.each([
  { team: "node", open: () => connect(cluster.directory) },
  { team: "browser", open: () => inBrowser() },
])(
  "$team: a store and a loop follow a query through a failure, until the connection closes",
  async ({ team, open }) => {
    const db = await open();
    onTestFinished(() => db.close());
    const query: LiveQuery<{ points: number }> = db.live(scores).live(team);
    expect(db.live(scores).live(team)).toBe(query);
    const { subscribe, getSnapshot } = query;
    expect(getSnapshot()).toEqual({ status: "loading" });
    const seen: unknown[] = [];
    subscribe(({ value, error }) => seen.push(value?.points ?? error?.code));
    await expect(query.values().next()).rejects.toThrow("no such team");
    await score(team);
    // Polling would need five seconds for each result.
    for await (const { points } of query.values({ signal: AbortSignal.timeout(15_000) }))
      await (points < 6 ? score(team) : db.close());
    expect(seen).toEqual(["SERVICE_FAILED", 1, 2, 3, 4, 5, 6, "CLOSED"]);
    expect(getSnapshot()).toBe(getSnapshot());
  },
);

/** The reads that clients have tried without a slot at any replica. */
async function countReads(): Promise<number> {
  const texts = await Promise.all(
    cluster.gateways.map(async (url) => (await fetch(`${url}/metrics`)).text()),
  );
  const counts = [...texts.join("").matchAll(/^destiny_client_reads_total\S* (\d+)$/gm)];
  return counts.reduce((sum, [, count]) => sum + Number(count), 0);
}

/** What the replicas at which a query has watchers report about it. */
async function reportsOf(query: string) {
  const statuses = cluster.gateways.map(async (url) => (await fetch(`${url}/status`)).json());
  return ((await Promise.all(statuses)) as StatusReport[]).flatMap(
    ({ liveQueries }) => liveQueries?.find(({ name }) => name === query) ?? [],
  );
}

test.each([
  { team: "Node", open: (name: string) => connect(cluster.directory, { key: cluster.keyFile(name) }) },
  { team: "bundle", open: inBrowser },
])(
  "$team: many watchers need no read, an update takes one run, and operators see that",
  async ({ team, open }) => {
    // Each of five clients watches at two of at most four replicas, so some replica has three watchers.
    const connections = await Promise.all([1, 2, 3, 4, 5].map((number) => open(`watcher-${number}`)));
    const close = () => Promise.all(connections.map((db) => db.close()));
    onTestFinished(async () => void (await close()));
    const shown: number[] = [];
    const readsAtStart = await countReads();
    for (const [at, db] of connections.entries()) {
      const live = db.live(scores);
      live.points(team).subscribe(({ value = -1 }) => shown.splice(at, 1, value));
      const own = live.own("nobody");
      own.subscribe(() => undefined);
      await expect.poll(() => [shown[at], own.getSnapshot().value?.points], PATIENCE).toEqual([0, 0]);
    }
    const watchersOf = async (query: string) =>
      (await reportsOf(query)).reduce((sum, { watchers }) => sum + watchers, 0);
    await expect.poll(() => Promise.all(["points", "own"].map(watchersOf)), PATIENCE).toEqual([10, 10]);
    let points = 0;
    const update = async () => {
      await score(team);
      points += 1;
      await expect.poll(() => shown, { ...PATIENCE, interval: 5 }).toEqual(connections.map(() => points));
    };
    await update();

    const before = await reportsOf("points");
    for (let count = 0; count < 3; count += 1) await update();
    expect(await countReads()).toBe(readsAtStart);
    // A read with a slot would be a run at every replica.
    expect(await reportsOf("points")).toEqual(
      before.map(({ watchers, runs }) => ({
        name: "points",
        watchers,
        results: 1,
        runs: runs + 3,
        personalBy: [],
      })),
    );

    const { stdout } = await destiny("status", "--dir", cluster.directory);
    expect(stdout).toMatch(/^points +\d +[3-5] +1 +\d+ +nothing$/m);
    expect(stdout).toMatch(/^own +\d +([3-5]) +\1 +\d+ +caller or user$/m);
    const [, replica] = /^own +(\d)/m.exec(stdout) ?? [];
    const functions = await destiny(
      "data",
      "functions",
      "--dir",
      join(cluster.directory, `replica-${replica}`),
    );
    expect(functions.stdout).toMatch(/^own +([3-5]) +\1 +\d+ +caller or user$/m);
    await close();
    await expect.poll(() => Promise.all(["points", "own"].map(reportsOf)), PATIENCE).toEqual([[], []]);
  },
);

test.each([
  { team: "caught up in Node", open: () => connect(cluster.directory) },
  { team: "caught up in a page", open: () => inBrowser() },
])("$team: a live query shows each of 30 commands", async ({ team, open }) => {
  const db = await open();
  onTestFinished(() => db.close());
  const { subscribe, getSnapshot } = db.live(scores).points(team);
  subscribe(() => undefined);
  await db.catchUp();
  for (let points = 0; points < 30; points += 1) {
    expect(getSnapshot().value).toBe(points);
    await scores(db).score(team);
    await db.catchUp();
  }
  await expect(db.catchUp({ signal: AbortSignal.abort("given up") })).rejects.toBe("given up");
  await expect(db.catchUp({ timeoutMillis: -1 })).rejects.toMatchObject({ code: "BAD_ARGUMENT" });
  const waiting = expect(db.catchUp()).rejects.toMatchObject({ code: "CLOSED" });
  await db.close();
  await waiting;
});

test("the library of the last release gets pushes, and reads only its first result", {
  timeout: 900_000,
}, async () => {
  const library = await import(
    join(await releasedBuild(LAST_RELEASE.commit), "packages/destiny/dist/index.js")
  );
  const db = await library.connect(cluster.directory);
  onTestFinished(() => db.close());
  const service = library.defineService({
    name: scores.name,
    initial: () => ({}),
    commands: { score() {} },
    queries: { points() {} },
  });
  const { subscribe, getSnapshot } = db.live(service).points("released");
  const readsAtStart = await countReads();
  subscribe(() => undefined);
  let reads = 0;
  // So many pushes need an acknowledgement.
  for (let points = 0; points < 140; points += 1) {
    await expect.poll(getSnapshot, { ...PATIENCE, interval: 2 }).toEqual({ status: "ready", value: points });
    if (points === 10) reads = await countReads();
    await score("released");
  }
  expect(reads).toBeGreaterThan(readsAtStart);
  expect(await countReads()).toBe(reads);
});

test("a command and a long argument are refused", async () => {
  const live = cluster.db.live(scores);
  // @ts-expect-error: a command cannot be live.
  expect(() => live.score("a")).toThrow("live is for queries");
  await expect(live.live("a".repeat(4_000)).values().next()).rejects.toMatchObject({
    code: "LIMIT_EXCEEDED",
  });
  const paths = ["score", "other", "live?argument=a", "live?arg=1", `live?argument="${"a".repeat(4_000)}"`];
  const answers = await Promise.all(paths.map((path) => fetch(`${cluster.gateways[0]}/subscribe/${path}`)));
  expect(answers.map(({ status }) => status)).toEqual([404, 404, 400, 400, 422]);
});

test("events continue from a query's cursor without a gap", async () => {
  const { db } = cluster;
  const [, { value, cursor }] = await Promise.all([score("c"), db.withCursor(scores).live("c"), score("c")]);
  const answer = await fetch(`${cluster.gateways[0]}/call/live?cursor`, { method: "POST", body: '"c"' });
  expect([value.points, await answer.json()]).toEqual([1, { points: 2 }]);
  for await (const event of db.events(scores, { after: cursor })) {
    expect(event).toMatchObject({ data: 2, cursor: answer.headers.get("Destiny-Cursor") });
    break;
  }
});

test("a query takes no slot", async () => {
  const slotsOfReads = async (): Promise<number> => {
    const { seq } = await score("d").withSlot();
    for (let read = 0; read < 10; read += 1) await scores(cluster.db).live("d");
    return (await score("d").withSlot()).seq - seq;
  };
  await expect.poll(slotsOfReads, PATIENCE).toBeLessThan(10);
});

test("ten tabs in Chromium follow a query through one gateway, and say when it may be out of date", async () => {
  const description = parseClusterDescription(
    JSON.parse(readFileSync(join(cluster.directory, "client.json"), "utf8")),
  );
  const site = await serveSite(description);
  onTestFinished(() => site.server.close().closeAllConnections());
  const token = "a+token/of-some-length";
  const tokenFile = join(cluster.directory, "token");
  writeFileSync(tokenFile, token);
  const [browser, gateway] = await Promise.all([
    openBrowser(),
    startGateway(
      ...["--dir", cluster.directory, "--key", cluster.keyFile("gateway")],
      ...["--origin", site.url, "--token-file", tokenFile],
    ),
  ]);
  onTestFinished(() => void gateway.command.child.kill("SIGKILL"));
  onTestFinished(() => browser.close());
  // The tabs of one context share its six connections.
  const context = await browser.newContext();
  for (let count = 0; count < 10; count += 1) {
    const tab = await context.newPage();
    await tab.goto(site.url);
    await tab.evaluate(`(async () => {
      const { connect, defineService } = await import("/destiny.js");
      const scores = defineService({ name: "${scores.name}", initial: () => ({}), commands: { score() {} }, queries: { live() {} } });
      const db = await connect("/client.json", { gateways: "${gateway.url}", token: "${token}" });
      db.live(scores).live("tabs").subscribe(({ value, isStale }) => {
        globalThis.shown = [document.visibilityState, value?.points, isStale];
      });
      await scores(db).score("tabs");
    })()`);
  }
  const shown = () => Promise.all(context.pages().map((tab) => tab.evaluate("globalThis.shown")));
  const allShow = (points: number, isStale?: true) =>
    expect.poll(shown, { ...PATIENCE, interval: 250 }).toEqual(Array(10).fill(["visible", points, isStale]));
  await allShow(10);
  writeFileSync(tokenFile, `another-${token}`);
  await allShow(10, true);
  await score("tabs");
  writeFileSync(tokenFile, token);
  await allShow(11);
});

test("a live query fails while its key is removed, and goes on when the key is admitted again", async () => {
  const key = cluster.keyFile("returning");
  const db = await connect(cluster.directory, { key });
  onTestFinished(() => db.close());
  const { subscribe, getSnapshot } = db.live(scores).points("returning");
  subscribe(() => undefined);
  await db.catchUp();
  expect(await destiny("clients", "remove", key, "--dir", cluster.directory)).toMatchObject({ code: 0 });
  await expect.poll(() => getSnapshot().error?.code, PATIENCE).toBe("NOT_ADMITTED");
  expect(await destiny("clients", "add", key, "--dir", cluster.directory)).toMatchObject({ code: 0 });
  await expect.poll(getSnapshot, { timeout: 40_000 }).toEqual({ status: "ready", value: 0 });
});

test("both kinds of gateway stream results, also after a replica has stopped", async () => {
  const gateway = await startGateway("--dir", cluster.directory, "--key", cluster.keyFile("gateway"));
  onTestFinished(() => void gateway.command.child.kill("SIGKILL"));
  await untilReady(gateway);
  const texts = ["", ""];
  const read = async (url: string | undefined, index: number): Promise<void> => {
    for await (const chunk of (await fetch(`${url}/subscribe/live?argument="http"&after=live`)).body ?? []) {
      texts[index] += Buffer.from(chunk).toString();
      if (texts[index]?.includes('"points":2')) break;
    }
  };
  const ended = Promise.all([cluster.gateways[0], gateway.url].map(read));
  const bothGet = (data: string) =>
    expect.poll(() => texts, PATIENCE).toEqual(texts.map(() => expect.stringContaining(`data: ${data}\n\n`)));
  await bothGet('{"error":{"code":"call-failed","message":"no such team"}}');
  await score("http");
  await bothGet('{"value":{"points":1},"version":"1"}');
  await cluster.kill(1);
  await score("http");
  await bothGet('{"value":{"points":2},"version":"1"}');
  await ended;
});

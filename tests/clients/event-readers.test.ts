import { copyFileSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { readEventPage } from "@destiny/client/events/read-log";
import { CertifiedReader } from "@destiny/client/reads/certified-reader";
import { ReadTopic } from "@destiny/core/replica/base/read-source";
import { ALL_EVENTS } from "@destiny/core/replica/state/events/event-questions";
import { ReadRefusal } from "@destiny/core/wire/clients/client-reads";
import { readClientKey } from "@destiny/node/configuration/key-files";
import { encodeRequest } from "@destiny/node/host/history/questions";
import { LocalCluster } from "@destiny/operator/local/local-cluster";
import { type Connection, connect, defineService } from "destiny";
import { startCluster, type TestCluster, testId } from "destiny/testing";
import { afterAll, beforeAll, expect, onTestFinished, test } from "vitest";
import { startGateway, untilReady } from "../support/clusters/gateway-process.ts";
import { destiny } from "../support/command.ts";
import { until } from "../support/until.ts";

const LIBRARY = new URL("../../packages/destiny/dist/index.js", import.meta.url).href;
const BROWSER = new URL("../../packages/destiny/dist/browser.js", import.meta.url).href;
const SOURCE = `import { defineService } from "${LIBRARY}";
export default defineService({
  name: "post",
  initial: () => ({}),
  commands: { send: (_, { type, readers }, { emit }) => emit(type, null, readers && { readers }) },
});`;
const post = defineService({
  name: "post",
  initial: () => ({}),
  commands: { send: (_, _args: { type: string; readers?: string[] }) => undefined },
});
const FORBIDDEN = { code: ReadRefusal.Forbidden };

const folder = mkdtempSync(join(tmpdir(), "destiny-readers-"));
let cluster: TestCluster;

beforeAll(async () => {
  const program = join(folder, "service.mjs");
  writeFileSync(program, SOURCE);
  cluster = await startCluster({
    program,
    relayOnly: false,
    names: { bank: ["old"] },
    clients: ["alice", "old", "other", "new"],
  });
  const { send } = post(cluster.db);
  await send({ type: "first" });
  await send({ type: "alice", readers: [testId("alice")] });
  await send({ type: "bank", readers: ["bank"] });
  await send({ type: "last" });
});
afterAll(async () => {
  await cluster?.stop();
  rmSync(folder, { recursive: true });
});

/** The types of a client's events up to the event `last`. */
async function typesFor(db: Connection, after?: string): Promise<string> {
  const types: string[] = [];
  for await (const { type } of db.events(null, { after })) {
    types.push(type);
    if (type === "last") break;
  }
  return types.join(" ");
}

async function typesAt(gateway: string | undefined): Promise<string> {
  let text = "";
  for await (const chunk of (await fetch(`${gateway}/events`)).body ?? []) {
    text += Buffer.from(chunk).toString();
    if (text.includes('"last"')) break;
  }
  return [...text.matchAll(/"type":"(\w+)"/g)].map(([, type]) => type).join(" ");
}

async function inBrowser(name: string): Promise<Connection> {
  const description = JSON.parse(readFileSync(join(cluster.directory, "client.json"), "utf8"));
  const options = { gateways: cluster.gateways, key: readClientKey(cluster.keyFile(name)) };
  const db: Connection = await (await import(BROWSER)).connect(description, options);
  onTestFinished(() => db.close());
  return db;
}

function readerWith(keyFile: string): CertifiedReader {
  const { description } = new LocalCluster(cluster.directory);
  const reader = new CertifiedReader({ cluster: description, seed: readClientKey(keyFile) });
  onTestFinished(() => reader.close());
  return reader;
}

test("three keys, in one process and through relays, each get the public events and their own", async () => {
  for (const open of [(name: string) => cluster.client(name), inBrowser]) {
    const clients = await Promise.all(["alice", "old", "other"].map(open));
    expect(await Promise.all(clients.map((db) => typesFor(db)))).toEqual([
      "first alice last",
      "first bank last",
      "first last",
    ]);
  }
});

test("a replica's gateway and destiny gateway serve the events of their own keys", async () => {
  const gateway = await startGateway("--dir", cluster.directory, "--key", cluster.keyFile("alice"));
  onTestFinished(() => void gateway.command.child.kill("SIGKILL"));
  await untilReady(gateway);
  expect(await Promise.all([cluster.gateways[0], gateway.url].map(typesAt))).toEqual([
    "first last",
    "first alice last",
  ]);
});

test("a request that names no audience gets public events, and one for another key is refused", async () => {
  const reader = readerWith(cluster.keyFile("other"));
  const request = { filter: ALL_EVENTS, after: 1 };
  expect((await readEventPage(reader, request, {})).events?.map(({ type }) => type)).toEqual(["last"]);
  const audience = { key: readerWith(cluster.keyFile("alice")).key, epoch: 0 };
  await expect(readEventPage(reader, { ...request, audience }, {})).rejects.toMatchObject(FORBIDDEN);
});

test("only an administrator gets the history, and nobody a proof of an entry", async () => {
  const history = (keyFile: string) =>
    readerWith(keyFile).read(ReadTopic.History, encodeRequest({ slot: 1, offset: 0 }), {
      accepts: () => true,
    });
  expect((await history(join(cluster.directory, "admin.key"))).answer.length).toBeGreaterThan(0);
  await expect(history(cluster.keyFile("other"))).rejects.toMatchObject(FORBIDDEN);
  const proof = await fetch(`${cluster.gateways[0]}/proof/a`);
  expect([proof.status, await proof.text()]).toEqual([403, expect.stringContaining("history is closed")]);

  const follow = ["follow", "--once", "--dir", cluster.directory, "--out", join(folder, "history")];
  const { stderr } = await destiny(...follow, "--key", cluster.keyFile("other"));
  expect(stderr).toContain(`history --add-auditor ${testId("other")} --dir ${cluster.directory}\n`);
  expect(await destiny(...follow)).toMatchObject({ code: 0 });
});

test("a connection takes client.key, and another key is told the command that admits it", async () => {
  await using own = await connect(cluster.directory);
  expect(own.id).toBe(cluster.db.id);
  const copy = join(folder, "client.json");
  copyFileSync(join(cluster.directory, "client.json"), copy);
  await expect(connect(copy)).rejects.toThrow(`can read no client.key beside ${copy}`);

  const key = cluster.keyFile("late");
  const admission = `destiny clients add ${testId("late")}`;
  await expect(inBrowser("late")).rejects.toThrow(`${admission} --connect client.json`);
  const { stderr } = await destiny("call", "send", "{}", "--dir", cluster.directory, "--key", key);
  expect(stderr).toContain(`clients add ${testId("late")} --dir ${cluster.directory}\n`);
  const { code, message } = await connect(cluster.directory, { key }).catch((error) => error);
  expect([code, message]).toEqual(["NOT_ADMITTED", expect.stringContaining(admission)]);
  expect(await destiny(...message.split("npx destiny ")[1].split(" "))).toMatchObject({ code: 0 });
  await until("the key is admitted", async () => {
    await using late = await connect(cluster.directory, { key });
    return (await typesFor(late)) === "first last";
  });
});

test("a name's new key resumes at the old key's cursor with the name's events, and the removed key is refused", async () => {
  const old = await cluster.client("old");
  const stream = old.events(null);
  const { cursor } = (await stream.next()).value;
  await stream.return?.();
  const page = await inBrowser("new");
  expect(await typesFor(page, cursor)).toBe("last");
  const change = ["add", testId("new"), "--as", "bank", "--only", "--dir", cluster.directory];
  expect(await destiny("clients", ...change, "--client-key", cluster.keyFile("new"))).toMatchObject({
    code: 0,
  });
  // A replica may still serve the previous epoch for a moment.
  for (const db of [page, await cluster.client("new")])
    await until("the new key reads as bank", async () => (await typesFor(db, cursor)) === "bank last");
  await until(
    "the old key is refused",
    async () => (await typesFor(old).catch(({ code }) => code)) === "ACCESS_DENIED",
  );
});

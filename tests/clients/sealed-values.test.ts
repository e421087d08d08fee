import { copyFileSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { sealingKeysOf } from "@destiny/client/cluster-description";
import { readClusterFile } from "@destiny/client/cluster-file";
import { sealValue } from "@destiny/client/sealed/values";
import { readClientKey } from "@destiny/node/configuration/key-files";
import { createSealingFile } from "@destiny/node/configuration/sealing-file";
import {
  type Connection,
  connect,
  defineService,
  type Receipt,
  type Sealed,
  verifyDisclosure,
} from "destiny";
import { startCluster, type TestCluster, testService } from "destiny/testing";
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from "vitest";
import { startGateway, untilReady } from "../support/clusters/gateway-process.ts";
import { destiny } from "../support/command.ts";
import bids, { Price } from "../support/services/sealed-bids-service.ts";

const BROWSER = new URL("../../packages/destiny/dist/browser.js", import.meta.url).href;
const PRICE = 918_273_645_546;
const entry = "tender-seven";
const readers = [{ organisation: "acme", role: "buyer" }];
const OUTDATED = { status: "unavailable", message: expect.stringContaining("the sealing key is outdated") };
let cluster: TestCluster;
let acme: Connection;
let globex: Connection;
let price: Sealed<number>;
let receipt: Receipt;

beforeAll(async () => {
  const program = new URL("../support/services/sealed-bids-service.ts", import.meta.url);
  cluster = await startCluster({ program, names: { acme: ["acme"], globex: ["globex"] } });
  const open = (name: string) =>
    connect(cluster.directory, {
      key: cluster.keyFile(name),
      sealingKey: join(cluster.directory, "sealing", `${name}.key`),
    });
  [acme, globex] = await Promise.all([open("acme"), open("globex")]);
  price = await globex.seal(Price, PRICE, { entry, readers });
  receipt = await bids(globex).bid({ id: entry, price }).withReceipt();
});

afterAll(async () => {
  await Promise.all([acme?.close(), globex?.close()]);
  await cluster?.stop();
});

function saved(name: string, content: unknown): string {
  writeFileSync(join(cluster.directory, name), JSON.stringify(content));
  return join(cluster.directory, name);
}

/** A file of acme that lacks the approved key. */
async function outdatedFile(name: string): Promise<string> {
  const path = join(cluster.directory, `outdated-${name}.key`);
  await createSealingFile(path, "acme");
  return path;
}

test("a program opens with its organisation's key, and adds a reader", async () => {
  expect(await acme.open(Price, await bids(acme).price(entry), { entry, writer: "globex" })).toBe(PRICE);
  await expect(globex.open(Price, price, { entry })).rejects.toMatchObject({ code: "FORBIDDEN" });
  await expect(bids(acme).bid({ id: entry, price })).rejects.toThrow("names the writer globex");
  await expect(acme.seal(Price, 1, { entry, readers: [{ organisation: "acne" }] })).rejects.toThrow(
    "acne has no sealing key",
  );
  await bids(acme).share(await acme.grant(Price, price, { entry, readers: [{ organisation: "globex" }] }));
  expect(await globex.open(Price, await bids(globex).price(entry), { entry })).toBe(PRICE);
});

test("a call that lists the readers of one value many times ends at its limit, and the cluster goes on", async () => {
  const id = "widely-shared";
  const rolesFrom = (first: number) =>
    Array.from({ length: 32 }, (_, at) => ({ organisation: "acme", role: `r${first + at}` }));
  const value = await acme.seal(Price, 1, { entry: id, readers: [{ organisation: "acme" }] });
  await bids(acme).bid({ id, price: value });
  const share = async (first: number) =>
    bids(acme).share(await acme.grant(Price, value, { entry: id, readers: rolesFrom(first) }));
  await Promise.all(Array.from({ length: 16 }, (_, at) => share(at)));

  await expect(bids(acme).countReaders(Array(20_000).fill(id))).rejects.toThrow("units of work");
  expect(await bids(globex).countReaders(Array(100).fill(id))).toBe(100 * (1 + 16 * 32));
});

test("a program seals with a client.json from which an earlier release has dropped the keys", async () => {
  const description = JSON.parse(readFileSync(join(cluster.directory, "client.json"), "utf8"));
  const file = saved("earlier.json", { ...description, sealingKeys: undefined });
  const db = await connect(file, { key: cluster.keyFile("globex") });
  const value = await db.seal(Price, 5, { entry, readers }).finally(() => db.close());
  expect(await acme.open(Price, value, { entry })).toBe(5);
});

test("the module for pages seals under its key's name, and opens nothing without a sign-in", async () => {
  const page = await import(BROWSER);
  const description = JSON.parse(readFileSync(join(cluster.directory, "client.json"), "utf8"));
  const db: Connection = await page.connect(description, {
    gateways: cluster.gateways,
    key: readClientKey(cluster.keyFile("globex")),
  });
  try {
    // WebKit for Linux refuses some valid keys.
    const refusal = new DOMException("refused", "DataError");
    const importKey = vi.spyOn(crypto.subtle, "importKey").mockRejectedValue(refusal);
    const value = await db.seal(Price, 5, { entry, readers }).finally(() => importKey.mockRestore());
    expect(await acme.open(Price, value, { entry, writer: "globex" })).toBe(5);
    expect(await db.tryOpen(Price, value, { entry })).toMatchObject({ status: "unavailable" });
    expect(await page.verifyDisclosure(await acme.disclose(price, receipt), description)).toMatchObject({
      content: PRICE,
    });
  } finally {
    await db.close();
  }
});

test("a disclosure proves the content, and a false one is refused", async () => {
  const { directory } = cluster;
  const disclosure = await acme.disclose(price, await bids(acme).price(entry).withReceipt());
  const { stdout } = await destiny("verify", saved("shown.json", disclosure), "--dir", directory);
  expect(stdout).toMatch(new RegExp(`The disclosure is valid.*${PRICE}.*${entry}.*globex`, "s"));
  expect(stdout).toContain("does not prove that the named readers could open");

  // A reader makes up a value in the bidder's name, and puts it into a member that the schema drops.
  const keys = sealingKeysOf(readClusterFile(join(directory, "client.json"), ""));
  const forged = await sealValue(1, price, keys);
  const argument = { id: "other", price: await acme.seal(Price, 2, { entry: "other", readers }), forged };
  const unchecked = defineService({
    name: "sealed-bids",
    initial: () => ({}),
    commands: { bid: (_, _bid: typeof argument) => undefined },
  });
  const own = await acme.disclose(forged, await unchecked(acme).bid(argument).withReceipt());
  expect(await verifyDisclosure(own, directory)).toMatchObject({ content: 1, writer: acme.id });
  const refused = await bids(acme).bid({ id: entry, price: forged }).withReceipt();
  await expect(acme.disclose(forged, refused)).rejects.toThrow("a successful call");
  const path = ["args", "price"];
  for (const wrong of [
    { ...disclosure, fileKey: own.fileKey },
    { ...disclosure, content: 1 },
    { ...disclosure, path },
    { ...own, path, receipt: refused },
    { ...own, path, receipt: { ...receipt, args: { id: entry, price: forged } } },
  ])
    await expect(verifyDisclosure(wrong, directory)).rejects.toMatchObject({ code: "BAD_RECEIPT" });
});

test("a gateway with a listed key opens only for those who may use that key", async () => {
  const { directory } = cluster;
  const sealingKey = join(directory, "gateway.sealing");
  copyFileSync(join(directory, "sealing/acme.key"), sealingKey);
  const keys = ["--key", cluster.keyFile("acme"), "--sealing-key", sealingKey];
  const flags = ["--dir", directory, ...keys, "--origin", "https://app.example.org"];
  const token = "t".repeat(32);
  writeFileSync(join(directory, "token"), token, { mode: 0o600 });
  const gateway = await startGateway(...flags, "--token-file", join(directory, "token"));
  onTestFinished(async () => void (await gateway.command.interrupt()));
  await untilReady(gateway);
  const body = JSON.stringify([{ name: "price", entry, value: price }]);
  const open = (headers = {}) => fetch(`${gateway.url}/sealed/open`, { method: "POST", body, headers });
  expect((await open()).status).toBe(401);
  expect(await (await open({ Authorization: `Bearer ${token}` })).json()).toMatchObject([{ content: PRICE }]);

  copyFileSync(await outdatedFile("gateway"), sealingKey);
  expect(await (await open({ Authorization: `Bearer ${token}` })).json()).toEqual([OUTDATED]);
});

test("a program with an outdated sealing key says so", async () => {
  const sealingKey = await outdatedFile("program");
  const db = await connect(cluster.directory, { key: cluster.keyFile("acme"), sealingKey });
  onTestFinished(() => db.close());
  expect(await db.tryOpen(Price, price, { entry })).toEqual(OUTDATED);
  await expect(db.open(Price, price, { entry })).rejects.toMatchObject({ code: "NO_SEALING_KEY" });
});

test("no plain price reaches a replica's files", async () => {
  const plain = { id: entry, price: PRICE };
  const flags = ["--dir", cluster.directory, "--key", cluster.keyFile("globex")];
  await expect(bids(globex).bid(plain as never)).rejects.toThrow("Nothing was sent");
  const untyped = defineService({
    name: "sealed-bids",
    initial: () => ({}),
    commands: { bid: (_, _bid: unknown) => undefined },
  });
  await expect(untyped(globex).bid(plain)).rejects.toThrow("Nothing was sent");
  for (const [words, message] of [
    [["call", "bid", JSON.stringify(plain)], "price must be a sealed price"],
    [["call", "bid", JSON.stringify({ id: entry, price, prise: PRICE })], "unknown member prise"],
    [["call", "bit", JSON.stringify(plain)], 'no command or query "bit"'],
    [["import", saved("rows.jsonl", plain), "--command", "bid", "--types-only"], "Nothing was sent"],
  ] as const) {
    const ended = await destiny(...words, ...flags);
    expect(ended).toMatchObject({ code: 2, stderr: expect.stringContaining(message) });
  }
  expect(await destiny("call", "bid", JSON.stringify({ id: entry, price }), ...flags)).toMatchObject({
    code: 0,
  });
  await cluster.kill(0);
  const files = readdirSync(join(cluster.directory, "replica-0"), { recursive: true, withFileTypes: true })
    .filter((file) => file.isFile())
    .map((file) => readFileSync(join(file.parentPath, file.name)));
  expect([entry, `${PRICE}`].map((text) => files.some((file) => file.includes(text)))).toEqual([true, false]);
});

test("testService checks the writer in a realm", async () => {
  const tested = testService(bids, { realm: true });
  await tested.user("gus", { organisation: "globex" }).bid({ id: entry, price });
  await expect(tested.user("ann").bid({ id: entry, price })).rejects.toThrow("names the writer globex");
});

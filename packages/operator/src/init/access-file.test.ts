import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { mayReadAll } from "@destiny/node/genesis/access-rules";
import { clusterOf } from "@destiny/node/genesis/genesis";
import { afterAll, expect, test } from "vitest";
import { hasAccessRules, readAccessFile } from "./access-file.ts";
import { initCluster } from "./init-cluster.ts";

const folder = mkdtempSync(join(tmpdir(), "destiny-access-"));
afterAll(() => rmSync(folder, { recursive: true, force: true }));

function read(rules: unknown, note?: (line: string) => void): ReturnType<typeof readAccessFile> {
  const path = join(folder, "access.json");
  writeFileSync(path, Buffer.from(`\ufeff${JSON.stringify({ rules })}\r\n`));
  return readAccessFile(path, note);
}

test.each([
  [[], "must have a rule"],
  [[{ clients: ["anyone"] }], '"rules[0]": grants nothing'],
  [[{ clients: ["anyone"], read: "a/" }], '"rules[0].read": must be a list of prefixes'],
  [[{ clients: ["anyone"], raed: ["a/"] }], 'did you mean "read"?'],
  [[{ clients: ["gateway"], read: [""] }], '"rules[0].clients[0]": must be a public key'],
  [[{ clients: [], read: [""] }], "must name a client"],
])("the rules %j are refused: %s", (rules, text) => {
  expect(() => read(rules)).toThrow(text);
});

test("the genesis names the gateways and the default client by their keys, and the rules are part of its identity", async () => {
  const access = read([
    { clients: ["Gateways"], read: ["public/"] },
    { clients: ["client.key"], write: [""] },
  ]);
  const { genesis, directory } = await initCluster(
    { protocol: "destiny", replicas: 3, directory: join(folder, "a"), access },
    () => undefined,
  );
  const [gateways = [], [own = ""] = []] = genesis.access?.map(({ clients }) => clients) ?? [];
  expect(gateways).toEqual(genesis.replicas.map(({ gatewayKey }) => gatewayKey));
  expect([own, gateways[0] ?? ""].map((client) => mayReadAll(genesis, client))).toEqual([true, false]);
  expect([access, access.slice(1)].map((rules) => hasAccessRules(directory, genesis, rules))).toEqual([
    true,
    false,
  ]);
  expect(clusterOf({ ...genesis, access: genesis.access?.slice(1) })).not.toBe(clusterOf(genesis));
});

test.each([
  [{ service: { name: "ledger", version: "1" } }, "only for the built-in key-value store"],
  [{ access: [{ clients: ["00".repeat(32)], read: [""], write: [] }] }, "no Ed25519 public key"],
])("a cluster with access rules and %j is refused", async (plan, text) => {
  const access = read([{ clients: ["anyone"], read: [""] }]);
  const made = initCluster(
    { protocol: "destiny", replicas: 3, directory: join(folder, "b"), access, ...plan },
    () => undefined,
  );
  await expect(made).rejects.toThrow(text);
});

test("a prefix that looks like a pattern gets a warning", () => {
  const notes: string[] = [];
  read([{ clients: ["anyone"], read: ["a/", "b/*"] }], (line) => notes.push(line));
  expect(notes).toEqual([expect.stringContaining('warning: "b/*"')]);
});

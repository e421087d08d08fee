import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { connect, sealed } from "destiny";
import { startCluster } from "destiny/testing";
import pg from "pg";
import { expect, onTestFinished, test } from "vitest";
import { z } from "zod";
import { PostgresCluster } from "../../lab/benchmarks/applications/postgres-cluster.ts";
import { Command, destiny } from "../support/command.ts";
import bids, { Price } from "../support/services/sealed-bids-service.ts";

const program = fileURLToPath(new URL("../support/services/sealed-bids-service.ts", import.meta.url));
const PATIENT = { timeout: 120_000, interval: 500 };
const Anything = sealed("price", z.any());

async function run(...args: string[]): Promise<string> {
  const { code, stdout, stderr } = await destiny(...args);
  expect(code, stderr).toBe(0);
  return stdout;
}

function background(...args: string[]): Command {
  const command = new Command(args);
  onTestFinished(async () => void (await command.interrupt()));
  return command;
}

test("values of two keys open in a running mirror in PostgreSQL, and in a restored cluster", {
  timeout: 600_000,
}, async () => {
  const cluster = await startCluster({ program, names: { acme: ["acme"] } });
  onTestFinished(() => cluster.stop());
  const postgres = await PostgresCluster.start([]);
  onTestFinished(() => postgres.stop());
  const reports = new pg.Pool({ connectionString: postgres.url });
  onTestFinished(() => reports.end());
  const at = (name: string): string => join(cluster.directory, "..", name);
  const keys = { key: cluster.keyFile("acme"), sealingKey: join(cluster.directory, "sealing/acme.key") };
  const dir = ["--dir", cluster.directory];
  const bid = async (id: string, content: unknown, directory = cluster.directory) => {
    await using db = await connect(directory, keys);
    const price = await db.seal(Anything, content, { entry: id, readers: [{ organisation: "acme" }] });
    await bids(db).bid({ id, price });
  };
  const text = `select _key, (price->>'content')::numeric from bids
    where jsonb_typeof(price->'content') = 'number' and price->>'entry' = _key order by _key`;
  const mirrored = () =>
    expect.poll(async () => (await reports.query({ text, rowMode: "array" })).rows.join(" "), PATIENT);

  const target = ["--to", postgres.url, "--state", at("mirror"), "--sealing-key", keys.sealingKey];
  background("mirror", ...dir, "--program", program, ...target);
  await bid("rubbish", { "\u0000": "cheap\u0000" });
  await bid("a", 1);
  await mirrored().toBe("a,1");
  await run("sealing-keys", "add", await run("sealing-keys", "rotate", keys.sealingKey), ...dir);
  await bid("b", 2);
  await mirrored().toBe("a,1 b,2");

  await run("export", "--out", at("export"), ...dir);
  const restored = ["--dir", at("restored"), "--program", program];
  await run("init", "--cluster", cluster.directory, "--from", at("export"), ...restored);
  const up = background("up", ...restored);
  await expect.poll(() => up.stdout + up.stderr, PATIENT).toContain("Ctrl");
  await bid("c", 3, at("restored"));
  await using db = await connect(at("restored"), keys);
  for (const [entry, price] of Object.entries({ a: 1, b: 2, c: 3 }))
    expect(await db.open(Price, await bids(db).price(entry), { entry, writer: "acme" })).toBe(price);

  await run("sealing-keys", "remove", "acme", "--dir", at("restored"));
  await expect(bid("d", 4, at("restored"))).rejects.toThrow("acme has no sealing key");
});

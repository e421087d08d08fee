import { readFileSync } from "node:fs";
import { join } from "node:path";
import { type Connection, connect, verifyProof } from "destiny";
import { expect, test } from "vitest";
import { LOAD_KEYS, samplesOf, withCluster } from "../support/releases/released-samples.ts";
import { run } from "../support/shell.ts";

// Clusters that versions 0.1.0 and 0.2.0 wrote are opened by this version.

/** Checks the named keys, and that the store takes a write. Returns the values of the keys of the load. */
async function readStore(
  directory: string,
  expected: Record<string, string | undefined>,
): Promise<(Uint8Array | undefined)[]> {
  let values: (Uint8Array | undefined)[] = [];
  await withCluster(directory, undefined, async () => {
    const db: Connection = await connect(directory);
    try {
      for (const [key, value] of Object.entries(expected)) expect(await db.get(key), key).toBe(value);
      values = await Promise.all(LOAD_KEYS.map((key) => db.getBytes(key)));
      expect(await db.put("alpha", "third")).toBe(true);
    } finally {
      await db.close();
    }
  });
  return values;
}

const IN_BOTH = { alpha: "second", empty: "", "schlüssel mit ä": "value of schlüssel mit ä" };

test.for(["destiny-3", "dqpbft-4"])("the store %s of version 0.1.0 opens whole", async (name) => {
  const directory = join(await samplesOf("0.1.0"), name);
  const values = await readStore(directory, { ...IN_BOTH, "a/b c%d": "value of a/b c%d" });
  expect(values.map((value) => value?.length)).toEqual(LOAD_KEYS.map(() => 64));
});

test("the store of version 0.2.0 opens whole, and its proof holds", async () => {
  const samples = await samplesOf("0.2.0");
  const directory = join(samples, "kv-destiny-3");
  const values = await readStore(directory, { ...IN_BOTH, counter: "209", gone: undefined });
  const texts = values.map((value) => new TextDecoder().decode(value));
  expect(texts.map((text) => [text.length, text.replaceAll(".", "")])).toEqual(
    LOAD_KEYS.map((_, i) => [64, `${i}`]),
  );
  expect(await verifyProof(JSON.parse(readFileSync(join(samples, "proof.json"), "utf8")), directory)).toBe(
    true,
  );
});

test.for([
  {
    name: "tally-destiny-3",
    program: "plain.mjs",
    query: "all",
    expected: { counts: { even: 11_130, odd: 11_025 }, notes: ["größer"] },
  },
  {
    name: "shelves-dqpbft-4",
    program: "shelves.mjs",
    query: "summary",
    expected: { pages: 477_556, size: 791 },
  },
])("the service $name of version 0.2.0 opens whole", async ({ name, program, query, expected }) => {
  const samples = await samplesOf("0.2.0");
  const client = `
    const [{ connect }, { default: service }] = await Promise.all([import("destiny"), import("./${program}")]);
    const db = await connect("${name}");
    console.log(JSON.stringify(await service(db).${query}()));
    await db.close();`;
  await withCluster(join(samples, name), join(samples, program), async () => {
    const printed = await run(samples, process.execPath, "--eval", `(async () => {${client}})()`);
    expect(JSON.parse(printed)).toEqual(expected);
  });
});

// This version opens what 0.6.0 wrote: a service in its realm, proofs without a slot, retentions and a closed history.
import { createHash } from "node:crypto";
import { pathToFileURL } from "node:url";
import { verifyProof, verifyReceipt } from "destiny";
import { expect, test } from "vitest";
import { done, programOf, releaseOf, withCluster } from "../support/releases/released-samples.ts";

const STORE = "kv-dqpbft-4";
const LOTS = "lots-destiny-3";
const { at, read, connectAs, contents } = await releaseOf("0.6.0");

/** What `contents.json` lists of a cluster or of its export. */
interface Expected {
  readonly entries: { readonly count: number; readonly digest: string };
  readonly notes?: object;
}

const sha256 = (value: unknown): string => createHash("sha256").update(JSON.stringify(value)).digest("hex");

async function checkStore(directory: string, { entries }: Expected): Promise<void> {
  const db = await connectAs(directory, "org.key");
  const found: unknown[] = [];
  // The leased key depends on the day on which the test runs.
  for await (const { key, value } of db.entries())
    if (key !== contents[STORE].lease.key) found.push([key, value]);
  expect({ count: found.length, digest: sha256(found) }).toEqual(entries);
  expect(await db.put("alpha", "third")).toBe(true);
  if (directory !== at(STORE)) return;
  expect(JSON.parse(await done("quota", "--dir", directory, "--json"))).toMatchObject(contents[STORE].quota);
}

async function checkLots(directory: string, { entries, notes }: Expected): Promise<void> {
  const lots = (await import(pathToFileURL(at("lots.mjs")).href)).default;
  const db = await connectAs(directory, "alice.key");
  const calls = lots(db);
  const found: [string, unknown][] = [];
  for (let page = { more: true, next: undefined, entries: [] }; page.more; found.push(...page.entries))
    page = await calls.page({ limit: 1_000, after: page.next });
  // A scheduled command changes the lot "soon" after the start.
  expect({ count: found.length, digest: sha256(found.filter(([id]) => id !== "soon")) }).toEqual(entries);
  // The notes hold the values of a module's variable, and the last of them come from the replay of the log.
  expect(await calls.notes()).toEqual(notes);
  await expect(calls.offer([["half", 0.5]])).rejects.toThrow("does not fit its schema");
  await calls.offer([["new", 1_000_000]]);
  expect(await calls.dearest(1)).toEqual(["new"]);
  if (directory !== at(LOTS)) return;
  const events: unknown[] = [];
  for await (const event of db.events(lots)) if (events.push(event) === contents[LOTS].events.length) break;
  expect(events).toMatchObject(contents[LOTS].events);
}

const SAMPLES = [
  { name: LOTS, check: checkLots, service: at("lots.mjs") },
  { name: STORE, check: checkStore, service: undefined },
];

test.for(SAMPLES)(
  "the receipts and proofs of $name hold for the first and the newest client.json",
  async ({ name }) => {
    const { receipts, proofs, first } = contents[name];
    for (const cluster of [at(first), at(name)]) {
      for (const [file, expected] of Object.entries<object>(receipts))
        expect(await verifyReceipt(read(file), cluster)).toMatchObject(expected);
      for (const [file, { value }] of Object.entries<{ value: unknown }>(proofs)) {
        expect(await verifyProof({ ...read(file), value }, cluster), file).toBe(true);
        expect(await verifyProof({ ...read(file), value: "changed" }, cluster), file).toBe(false);
      }
    }
  },
);

test.for(SAMPLES)("$name opens whole, and its history continues", async ({ name, check, service }) => {
  const { history, first } = contents[name];
  const out = at(history.folder);
  await withCluster(at(name), service, async () => {
    await check(at(name), contents[name]);
    await done(
      "follow",
      "--dir",
      at(name),
      "--key",
      at(history.key),
      "--out",
      out,
      "--once",
      "--deadline=120",
    );
  });
  const audit = JSON.parse(await done("audit", out, "--connect", at(first), ...programOf(service), "--json"));
  expect(audit.holdsThrough).toBeGreaterThan(history.holdsThrough);
});

test.for(SAMPLES)(
  "the export of $name is restored whole",
  { tags: ["soak"] },
  async ({ name, check, service }) => {
    const exported = contents[name].export;
    const restored = at(`restored-${name}`);
    const origin = ["--from", at(exported.file), "--cluster", at(`${name}/client.json`)];
    await done("init", ...origin, ...programOf(service), "-n", "3", "--dir", restored);
    await withCluster(restored, service, () => check(restored, exported));
  },
);

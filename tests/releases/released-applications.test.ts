import { readFileSync } from "node:fs";
import { join } from "node:path";
import { type Connection, connect, verifyReceipt } from "destiny";
import { expect, test } from "vitest";
import { destiny } from "../support/command.ts";
import { samplesOf, withCluster } from "../support/releases/released-samples.ts";
import { run } from "../support/shell.ts";

// The clusters, receipts, histories and exports that version 0.3.0 wrote are opened by this version.

const samples = await samplesOf("0.3.0");
const at = (name: string): string => join(samples, name);
const read = (name: string) => JSON.parse(readFileSync(at(name), "utf8"));
const contents = read("contents.json");

/** Runs a command that must succeed, and returns its standard output. */
async function done(...args: string[]): Promise<string> {
  const ran = await destiny(...args);
  expect(ran).toMatchObject({ code: 0 });
  return ran.stdout;
}

/** Entries and changes of leased keys depend on the day on which the test runs. */
const isUnleased = ({ key }: { key: string }): boolean => !key.startsWith("workers/");

async function checkStore(directory: string, expected: { entries: { key: string }[] }): Promise<void> {
  const db: Connection = await connect(directory);
  try {
    const entries = [];
    for await (const entry of db.entries({ limit: 1_000 })) entries.push(entry);
    const isLoad = ({ key }: { key: string }): boolean => key.startsWith("load-");
    expect(entries.filter((each) => isUnleased(each) && !isLoad(each))).toMatchObject(
      expected.entries.filter(isUnleased),
    );
    expect(Object.fromEntries(entries.filter(isLoad).map(({ key, value }) => [key, value]))).toEqual(
      Object.fromEntries(Array.from({ length: 500 }, (_, i) => [`load-${i}`, `${i}`.padEnd(64, ".")])),
    );
    expect(await db.put("alpha", "third")).toBe(true);
    if (!("events" in expected && Array.isArray(expected.events))) return;
    const changes = [];
    for await (const change of db.watch({ after: 1 }))
      if (changes.push(change) === expected.events.length) break;
    expect(changes).toMatchObject(expected.events);
  } finally {
    await db.close();
  }
}

/** The sample's program imports `destiny`, so its client runs in the sample's folder. */
const REMINDERS_CLIENT = `(async () => {
  const [{ connect }, { default: service }] = await Promise.all([import("destiny"), import("./reminders.mjs")]);
  const [directory, count] = process.argv.slice(1);
  const db = await connect(directory);
  const reminders = service(db);
  while ((await reminders.totals()).rung < 2) await new Promise((resolve) => setTimeout(resolve, 50));
  const found = { totals: await reminders.totals(), reminders: await reminders.reminders(), events: [] };
  for await (const event of db.events(service)) if (found.events.push(event) === Number(count)) break;
  console.log(JSON.stringify({ ...found, sumAfter: await reminders.add(5) }));
  await db.close();
})()`;

interface Reminders {
  readonly totals: { readonly sum: number };
  readonly reminders: Record<string, object>;
  /** The number of events in an export. */
  readonly told?: number;
}

/** The reminder "in a minute" fell due after the sample was written, so it rings once after the start. */
async function checkReminders(directory: string, { totals, reminders, told }: Reminders): Promise<void> {
  const all: { type: string; data: unknown }[] = contents["reminders-destiny-3"].events;
  // A restored cluster gives its events new cursors.
  const events = told === undefined ? all : all.slice(0, told).map(({ type, data }) => ({ type, data }));
  const printed = await run(
    samples,
    process.execPath,
    "--eval",
    REMINDERS_CLIENT,
    directory,
    `${events.length}`,
  );
  expect(JSON.parse(printed)).toMatchObject({
    totals: { ...totals, rung: 2 },
    reminders: { ...reminders, "in a minute": { ...reminders["in a minute"], rang: 1 } },
    events,
    sumAfter: totals.sum + 5,
  });
}

const SAMPLES = [
  { name: "kv-dqpbft-4", check: checkStore, service: undefined },
  { name: "reminders-destiny-3", check: checkReminders, service: at("reminders.mjs") },
].map((each) => ({ ...each, program: each.service === undefined ? [] : ["--program", each.service] }));

test.for(SAMPLES)("the receipts of $name hold for the first and the newest client.json", async ({ name }) => {
  const { receipts, first } = contents[name];
  for (const [file, expected] of Object.entries<object>(receipts))
    for (const cluster of [first, name])
      expect(await verifyReceipt(read(file), at(cluster))).toMatchObject(expected);
});

test.for(SAMPLES)(
  "$name opens whole, and its history continues",
  async ({ name, check, service, program }) => {
    const { history, first } = contents[name];
    await withCluster(at(name), service, async () => {
      await check(at(name), contents[name]);
      await done("follow", "--dir", at(name), "--out", at(history.folder), "--once", "--deadline", "120");
    });
    const audit = JSON.parse(
      await done("audit", at(history.folder), "--connect", at(first), ...program, "--json"),
    );
    expect(audit.holds).toBe(true);
    expect(audit.holdsThrough).toBeGreaterThan(history.holdsThrough);
  },
);

test.for(SAMPLES)("the export of $name is restored whole", async ({ name, check, service, program }) => {
  const { export: exported, first } = contents[name];
  const restored = at(`restored-${name}`);
  await done(
    "init",
    "--from",
    at(exported.file),
    "--cluster",
    at(first),
    ...program,
    "-n",
    "3",
    "--dir",
    restored,
  );
  await withCluster(restored, service, () => check(restored, exported));
});

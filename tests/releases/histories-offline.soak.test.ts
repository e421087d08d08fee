// The histories and exports of all samples, as their releases left them.
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { openBridge } from "@destiny/operator/bridge/bridge";
import { describe, expect, test } from "vitest";
import { destiny } from "../support/command.ts";
import { bridgeFlags, CARRIED, listed, select, summaryOfCalls } from "../support/releases/histories.ts";
import { bridgeBuild } from "../support/releases/released-builds.ts";
import { done, openSamples, PATIENCE_MILLIS, type Samples } from "../support/releases/samples.ts";

/** The last two columns say whether the history and the export need the bridge. */
// biome-ignore format: a table
const CASES = [
  ["0.3.0", "kv-dqpbft-4", "store", true, false],
  ["0.3.0", "reminders-destiny-3", "program", true, true],
  ["0.4.0", "kv-dqpbft-4", "store", true, false],
  ["0.4.0", "tasks-destiny-3", "program", true, true],
  ["0.5.0", "kv-dqpbft-4", "store", true, false],
  ["0.5.0", "orders-destiny-3", "program", true, true],
  ["0.6.0", "kv-dqpbft-4", "store", true, false],
  ["0.6.0", "lots-destiny-3", "program", true, true],
  ["0.7.0", "books-destiny-3", "carried", true, false],
  ["0.8.0", "tenders-dqpbft-4", "carried", true, false],
  ["0.8.0", "depot-destiny-3", "carried", true, false],
  ["0.9.0", "market-dqpbft-4", "carried", false, false],
  ["0.9.0", "kv-destiny-5", "store", false, false],
  ["0.9.0", "poll-dqpbft-4", "program", false, false],
  ["0.9.0", "shelf-destiny-3", "shelf", true, true],
  ["0.9.0", "tally-destiny-3", "program", true, true],
] as const;

/** The code that this sample carries is not approved, and differs from shelf.mjs. */
const SHELF_DIGEST = "4c74298785f7133772a9f6ed94bf2c83fd0bc6463193b66b95e55e5f34502d86";

function flagsOf({ at, contents }: Samples, cluster: string, code: (typeof CASES)[number][2]): string[] {
  const flags = {
    store: [],
    carried: CARRIED,
    shelf: ["--allow-code", SHELF_DIGEST],
    program: ["--program", at(`${nameOf(cluster)}.mjs`)],
  };
  return ["--connect", at(contents[cluster].first), ...flags[code]];
}

function nameOf(cluster: string): string {
  return cluster.replace(/-.*/, "");
}

describe.each(CASES)(
  "%s, %s",
  { timeout: 2 * PATIENCE_MILLIS },
  (version, cluster, code, isOlder, isOlderExport) => {
    test("the history holds", async () => {
      const samples = await openSamples(version, { withMigrated: false });
      const { calls, holdsThrough, commands } = samples.contents[cluster].history ?? {};
      const args = [samples.at(`${nameOf(cluster)}-history`), ...flagsOf(samples, cluster, code)];
      const alone = await destiny("audit", ...args, "--json");
      expect(alone.code, alone.stderr).toBe(isOlder ? 2 : 0);
      const bridge = isOlder ? await bridgeFlags() : [];
      const report = JSON.parse(isOlder ? await done("audit", ...args, ...bridge, "--json") : alone.stdout);
      expect(report).toMatchObject({ holds: true, ...(commands && { holdsThrough, commands }) });
      if (isOlder)
        expect(JSON.parse(alone.stdout)).toMatchObject({
          holds: false,
          finding: null,
          certificates: report.certificates,
          unexecuted: { first: 1, last: report.holdsThrough },
        });
      if (calls) expect(summaryOfCalls(await listed("calls", ...args, ...bridge))).toEqual(calls);
    });

    test("the export has the rows that the bridge reads", async () => {
      const samples = await openSamples(version, { withMigrated: false });
      const flags = flagsOf(samples, cluster, code);
      const file = samples.at(`${nameOf(cluster)}.destiny`);
      if (isOlderExport) {
        const refusal = { code: 2, stdout: "", stderr: expect.stringContaining("needs the bridge") };
        expect(await destiny("rows", file, ...flags)).toMatchObject(refusal);
        return expect(await listed("rows", file, ...flags, ...(await bridgeFlags()))).not.toEqual([]);
      }
      const bridge = await openBridge({ bridge: await bridgeBuild(), log: () => undefined });
      const top = await listed("rows", file, ...flags);
      for (const path of [[], ...top.flatMap(({ collection }) => (collection ? [[`${collection}`]] : []))]) {
        const args = ["rows", file, ...path, ...flags, "--json"];
        expect(await done(...args)).toBe((await bridge.run(args)).stdout);
      }
    });
  },
);

test("a mirror of an export has the same rows and events with and without the bridge", {
  timeout: PATIENCE_MILLIS,
}, async () => {
  const samples = await openSamples("0.7.0", { withMigrated: false });
  const { at, contents } = samples;
  const args = ["mirror", at("books.destiny"), ...flagsOf(samples, "books-destiny-3", "carried")];
  const bridge = await openBridge({ bridge: await bridgeBuild(), log: () => undefined });
  await done(...args, "--to", at("own.db"));
  await bridge.run([...args, "--to", at("bridged.db")]);
  for (const table of ["invoices", "notes", "destiny_events", "destiny_mirror"])
    expect(select(at("own.db"), `select * from ${table}`)).toEqual(
      select(at("bridged.db"), `select * from ${table}`),
    );

  // This export is from the middle of a move of hashed collections.
  const stock = [
    "mirror",
    at("stock.destiny"),
    "--dir",
    at("stock-dqpbft-4"),
    "--program",
    at("stock-2.mjs"),
    "--to",
    at("stock.db"),
  ];
  expect(await destiny(...stock)).toMatchObject({
    code: 2,
    stderr: expect.stringContaining("needs the bridge"),
  });
  await done(...stock, ...(await bridgeFlags()));
  // contents.json counts the shifts that were answered before the export began.
  const [[shifts] = []] = select(at("stock.db"), "select count(*) from shifts");
  expect(shifts).toBeGreaterThanOrEqual(contents["stock-dqpbft-4"].export.shifts);
});

test("a changed page of an old history is a finding, with and without the bridge", {
  timeout: PATIENCE_MILLIS,
}, async () => {
  const samples = await openSamples("0.5.0", { withMigrated: false });
  const history = samples.at("kv-history");
  const bytes = readFileSync(join(history, "000001.pages"));
  writeFileSync(join(history, "000001.pages"), bytes.with(-9, ~bytes.readUInt8(bytes.length - 9)));
  for (const bridge of [[], await bridgeFlags()])
    for (const command of ["audit", "calls"]) {
      const { code, stdout, stderr } = await destiny(
        command,
        history,
        ...flagsOf(samples, "kv-dqpbft-4", "store"),
        ...bridge,
      );
      expect([code, stdout + stderr]).toEqual([1, expect.stringContaining("does not match its checksum")]);
    }
});

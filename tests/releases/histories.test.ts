// A history and a mirror of 0.7.0 go on through the bridge's raise and this version's.
import { expect, test } from "vitest";
import { destiny } from "../support/command.ts";
import {
  bridgeFlags,
  CARRIED,
  listed,
  select,
  summaryOfCalls,
  summaryOfKept,
} from "../support/releases/histories.ts";
import { KEEP_OPEN } from "../support/releases/keep-open.ts";
import { done, openSamples, PATIENCE_MILLIS, withCluster } from "../support/releases/samples.ts";

test("the bridge executes the old epochs of a history and a mirror, and this version the rest", {
  timeout: 2 * PATIENCE_MILLIS,
}, async () => {
  const bridge = await bridgeFlags();
  const { at, read, contents } = await openSamples("0.7.0");
  const sample = contents["books-destiny-3"];
  const [dir, history, database] = [at("migrated/books-destiny-3"), at("books-history"), at("mirror.db")];
  const reader = ["--dir", dir, "--key", at("auditor.key"), "--once", "--deadline", "300"];
  let lastSlot = 0;
  await withCluster(dir, at("versions/books-2.json"), async () => {
    // The sample has kept the times of its first version's calls, which had no limit.
    const accepted = ["page", "pay"].flatMap((name) => ["--accept-over-limit", name]);
    await done("upgrade", ...KEEP_OPEN, ...accepted, "--dir", dir);
    await destiny("call", "note", '{"text":"raised"}', "--dir", dir, "--deadline", "300");
    lastSlot = JSON.parse(await done("follow", ...reader, "--out", history, "--json")).slot;
    await done("mirror", ...reader, ...CARRIED, ...bridge, "--to", database);
  });

  expect(summaryOfKept(database, "organisation, user_name, command", sample.mirror.slot)).toEqual(
    sample.mirror.history,
  );
  const facts =
    "slot, (select count(*) from destiny_gaps), (select count(*) from destiny_events) - (select count(*) from notes)";
  const [[mirrored, ...missing] = []] = select(database, `select ${facts} from destiny_mirror`);
  expect(mirrored).toBeGreaterThanOrEqual(lastSlot);
  expect(missing).toEqual([0, 0]);

  const audited = [history, "--connect", at(sample.first), ...CARRIED];
  expect(await destiny("audit", ...audited)).toMatchObject({
    code: 2,
    stdout: expect.stringContaining(`certified and complete up to slot ${lastSlot}`),
    stderr: expect.stringContaining(`slots 1 to ${lastSlot} were not executed`),
  });
  const calls = await listed("calls", ...audited, ...bridge, "--report", at("report.json"));
  expect(summaryOfCalls(calls.slice(0, sample.history.calls.count))).toEqual(sample.history.calls);
  const report = read("report.json");
  expect(report).toMatchObject({ finding: null, unexecuted: null, after: 0, holdsThrough: lastSlot });
  expect(report.changes.at(-1).after).toBe(report.bridgedThrough);
  expect(report.changes.filter(({ isExecuted }: { isExecuted: boolean }) => !isExecuted)).toEqual([]);
  const later = calls.filter(({ slot }) => Number(slot) > report.bridgedThrough);
  expect(later).toContainEqual(expect.objectContaining({ command: "note", argument: { text: "raised" } }));
});

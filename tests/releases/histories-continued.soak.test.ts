// Histories and mirrors of migrated samples go on through the raise to the newest level.
import { expect, test } from "vitest";
import { Command, destiny } from "../support/command.ts";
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
import { until } from "../support/until.ts";
import { clusterNamed, keyOptionsOf } from "./clusters.ts";

const TIMEOUT = { timeout: 3 * PATIENCE_MILLIS };
const ONCE = ["--once", "--deadline", "300"];

/** Audits a history that has been followed into the newest level, and expects that every slot was executed. */
async function expectWholeAudit(lastSlot: number, ...args: string[]): Promise<void> {
  const report = JSON.parse(await done("audit", ...args, "--json"));
  expect(report).toMatchObject({ holds: true, after: 0, holdsThrough: lastSlot });
  expect(report.changes.at(-1)).toMatchObject({ after: report.bridgedThrough, isExecuted: true });
  expect(lastSlot).toBeGreaterThan(report.bridgedThrough);
}

test("a running mirror of 0.8.0 passes from the bridge to this version at the raise", TIMEOUT, async () => {
  const bridge = await bridgeFlags();
  const samples = await openSamples("0.8.0");
  const { at, contents } = samples;
  const sample = contents["tenders-dqpbft-4"];
  const [dir, history, database] = [at("migrated/tenders-dqpbft-4"), at("tenders-history"), at("mirror.db")];
  const reader = ["--dir", dir, "--key", at("auditor.key")];
  const mirroring = [
    "mirror",
    ...reader,
    ...CARRIED,
    "--to",
    database,
    "--sealing-key",
    at("keys/acme/sealing.key"),
  ];
  const mirrored = (): number => Number(select(database, "select slot from destiny_mirror")[0]?.[0]);
  let lastSlot = 0;
  await withCluster(dir, at("versions/tenders-3.json"), async () => {
    const refusal = { code: 2, stderr: expect.stringContaining("needs the bridge: it has feature level 8") };
    expect(await destiny(...mirroring, ...ONCE)).toMatchObject(refusal);
    expect(mirrored()).toBe(sample.mirror.slot);

    const mirror = new Command([...mirroring, ...bridge]);
    try {
      await until("the bridge has continued the mirror", () => mirrored() > sample.executed, PATIENCE_MILLIS);
      await done(
        "upgrade",
        ...KEEP_OPEN,
        "--dir",
        dir,
        ...keyOptionsOf(samples, clusterNamed("0.8.0", "tenders-dqpbft-4")),
      );
      lastSlot = JSON.parse(await done("follow", ...reader, ...ONCE, "--out", history, "--json")).slot;
      await until("this version has continued the mirror", () => mirrored() >= lastSlot, PATIENCE_MILLIS);
    } finally {
      expect
        .soft(await mirror.interrupt())
        .toMatchObject({ code: 0, stderr: expect.not.stringContaining("newer") });
    }
  });

  expect(summaryOfKept(database, "organisation, command", sample.mirror.slot)).toEqual(sample.mirror.history);
  const counts = ["destiny_gaps", "destiny_events", "bids"].map((table) => `(select count(*) from ${table})`);
  expect(select(database, `select ${counts}`)).toEqual([[0, sample.bids.count, sample.bids.count]]);
  // The state that the bridge hands over lists attachments.
  const audited = [history, "--connect", at(sample.first), ...CARRIED, ...bridge];
  await expectWholeAudit(lastSlot, ...audited);
  const calls = await listed("calls", ...audited);
  expect(summaryOfCalls(calls.slice(0, sample.history.calls.count))).toEqual(sample.history.calls);
});

test("a history of 0.3.0 holds through its old program, the migration and the raise", TIMEOUT, async () => {
  const bridge = await bridgeFlags();
  const { at, contents } = await openSamples("0.3.0");
  const [dir, history] = [at("migrated/reminders-destiny-3"), at("reminders-history")];
  let lastSlot = 0;
  await withCluster(dir, at("migrated/reminders-destiny-3/versions/reminders-3.json"), async () => {
    await done("upgrade", ...KEEP_OPEN, "--dir", dir);
    lastSlot = JSON.parse(await done("follow", "--dir", dir, ...ONCE, "--out", history, "--json")).slot;
  });
  const code = [...CARRIED, "--program", at("reminders.mjs")];
  await expectWholeAudit(
    lastSlot,
    history,
    "--connect",
    at(contents["reminders-destiny-3"].first),
    ...code,
    ...bridge,
  );
});

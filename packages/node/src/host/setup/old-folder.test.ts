import { mkdirSync, rmSync } from "node:fs";
import { join } from "node:path";
import { makeCluster } from "@destiny/testkit/node/cluster-files";
import { beforeAll, expect, test } from "vitest";
import {
  loadReplicaConfiguration,
  type ReplicaConfiguration,
} from "../../configuration/replica-configuration.ts";
import { pastOfSigner } from "../signer/embedded-folder.ts";
import { confirmSigner, originOf } from "./old-folder.ts";

const FIRST = 0;
const LATER = 1;

let configuration: ReplicaConfiguration;

beforeAll(async () => {
  const { directory } = await makeCluster();
  configuration = loadReplicaConfiguration(join(directory, "replica-0"));
});

/** A store with so many records, and no checkpoint. */
function storeOf(liveRecords: number): Parameters<typeof originOf>[1] {
  const nothing = {
    historyBytes: 0,
    pendingBytes: 0,
    fileBytes: 0,
    logBytes: 0,
    reusableBytes: 0,
    groups: 0,
  };
  return { statistics: () => ({ ...nothing, liveRecords }), loadCheckpoint: () => undefined };
}

test("a signer that was never started is distinguished from a missing one", () => {
  expect(pastOfSigner(configuration.signerDirectory)).toBe("never-started");
  rmSync(join(configuration.signerDirectory, "journal"));
  expect(pastOfSigner(configuration.signerDirectory)).toBe("missing");
});

test.each([
  ["whose data is there", "started", FIRST, 9, false],
  ["as it was made, or a copy of that", "never-started", FIRST, 0, false],
  ["whose data was lost", "started", FIRST, 0, true],
  ["with a new signer", "missing", LATER, 9, true],
  ["with a new signer that a crash kept from starting", "never-started", LATER, 9, true],
  ["that lost everything", "missing", LATER, 0, true],
] as const)(
  "a folder %s: signer %s, identity +%i, %i records: lost is %s",
  (_, past, later, records, lost) => {
    const first = configuration.genesis.replicas[0]?.signer.bootEpoch ?? 0;
    expect(originOf(configuration, storeOf(records), { past, bootEpoch: first + later })).toEqual({ lost });
  },
);

test("a new signer counts as new after a crash in its first start, until the replica's log says so durably", async () => {
  const own = { ...configuration, dataDirectory: join(configuration.directory, "other-data") };
  mkdirSync(own.dataDirectory);
  const isLost = (bootEpoch: number) => originOf(own, storeOf(9), { past: "started", bootEpoch }).lost;
  const working = { barrier: () => 1, whenDurable: () => Promise.resolve() };
  const crashing = { barrier: () => 1, whenDurable: () => Promise.reject(new Error("crash")) };
  await confirmSigner(own, working, 7);
  expect([isLost(7), isLost(8)]).toEqual([false, true]);
  await expect(confirmSigner(own, crashing, 8)).rejects.toThrow("crash");
  expect(isLost(8)).toBe(true);
  await confirmSigner(own, working, 8);
  expect(isLost(8)).toBe(false);
});

test.each([
  ["that has served before, and whose log is empty", "served", "started", FIRST, false, false],
  ["with rotated keys", "served", "never-started", FIRST, true, false],
  ["of a new machine, or a copy of that", "new", "never-started", FIRST, true, false],
  ["whose data was deleted", "new", "started", FIRST, false, true],
  ["with a new signer", "served", "missing", LATER, false, true],
] as const)("in a later epoch, a folder %s", async (...row) => {
  const [name, data, past, later, advances, lost] = row;
  const { genesis, directory, self } = configuration;
  const own = { ...configuration, genesis: { ...genesis, epoch: 1 }, dataDirectory: join(directory, name) };
  mkdirSync(own.dataDirectory);
  const bootEpoch = self.signer.bootEpoch + later;
  const working = { barrier: () => 1, whenDurable: () => Promise.resolve() };
  if (data === "served") await confirmSigner(own, working, past === "started" ? bootEpoch : 7);
  expect(originOf(own, storeOf(0), { past, bootEpoch, advances })).toEqual({ lost });
});

import { UNSTABLE_MAX } from "@destiny/core/replica/checkpoints/transfer/snapshots";
import { checkpointBytesOn, RETENTION_LIMITS } from "@destiny/core/replica/state/retention/retention";
import { expect, test } from "vitest";
import {
  attachmentRoomOf,
  configuredLogLimits,
  fittedLogLimits,
  leastRoomOf,
  reserveOf,
  roomOf,
} from "./disk-space.ts";

const MIB = 1_048_576;

test.each([
  ["a large disk keeps 256 MiB", { total: 9_000, free: 1_000 }, 744],
  ["a small disk keeps half", { total: 256, free: 200 }, 72],
  ["logs give room, and pending writes take it", { total: 9_000, free: 1_000, logs: 800, pending: 4 }, 1_540],
  ["the live log has a quarter of the reserve", { total: 256, free: 150, live: 50 }, 54],
  ["deleted state gives room", { total: 9_000, free: 200, reusable: 500 }, 444],
  ["deleted state gives none below half of the reserve", { total: 9_000, free: 100, reusable: 500 }, -156],
])("room on a disk: %s", (_, given: Partial<Record<string, number>>, room) => {
  const bytes = (name: string): number => (given[name] ?? 0) * MIB;
  const demand = {
    logs: { log: bytes("logs"), audit: 0 },
    liveBytes: bytes("live"),
    pendingBytes: bytes("pending"),
    reusableBytes: bytes("reusable"),
  };
  expect(roomOf({ totalBytes: bytes("total"), freeBytes: bytes("free") }, demand)).toBe(room * MIB);
});

const IDLE = { logs: { log: 0, audit: 0 }, liveBytes: 0, pendingBytes: 0, reusableBytes: 0 };

test("few inodes end the room, shorten the logs, and at last stop the uploads under way", () => {
  const disk = (free: number) => ({
    totalBytes: 1_024 * MIB,
    freeBytes: 756 * MIB,
    inodes: { total: 65_536, free },
  });
  expect([60_000, 4_100, 3_000].map((free) => leastRoomOf(disk(free), IDLE))).toEqual([
    { roomBytes: 500 * MIB },
    { roomBytes: 16 * MIB, freeInodes: 4_100 },
    { roomBytes: -4 * MIB, freeInodes: 3_000 },
  ]);
  const limits = { log: 512 * MIB, audit: 512 * MIB };
  expect(fittedLogLimits(limits, disk(4_000), IDLE)).toEqual({ log: 8 * MIB, audit: 8 * MIB });
  expect([3_000, 2_000].map((free) => attachmentRoomOf(disk(free), IDLE) > 0)).toEqual([true, false]);
});

test("accepted uploads get half of the reserve, and none of the store's free blocks", () => {
  const disk = { totalBytes: 9_000 * MIB, freeBytes: 200 * MIB };
  expect(attachmentRoomOf(disk, { ...IDLE, reusableBytes: 500 * MIB })).toBe(72 * MIB);
});

test.each([
  ["an ample disk", 9_000, {}, [512, 1_024]],
  ["the cluster's retentions", 9_000, { log: 600 * MIB, audit: 0 }, [512, 0]],
  ["little free space", 456, {}, [75, 75]],
  ["little free space and no audit log", 456, { audit: 0 }, [150, 0]],
  ["a full disk", 0, {}, [8, 8]],
])("limits of the logs with %s", (_, free, retention, expected) => {
  const limits = { historyBytesMax: 512 * MIB, auditBytesMax: 1_024 * MIB };
  const { log, audit } = fittedLogLimits(
    configuredLogLimits({ limits, genesis: { parameters: { retention } } }),
    { totalBytes: 10_000 * MIB, freeBytes: free * MIB },
    { logs: { log: 100 * MIB, audit: 0 }, liveBytes: 0, pendingBytes: 0, reusableBytes: 0 },
  );
  expect([log / MIB, audit / MIB]).toEqual(expected);
});

test.each([256, 512, 1_024, 1_000_000])(
  "the reserve of a full disk of %i MiB holds the batches and the states of all unstable checkpoints",
  (mebibytes) => {
    const disk = { totalBytes: mebibytes * MIB, freeBytes: 0 };
    const reserve = reserveOf(disk);
    const batches = checkpointBytesOn(disk.totalBytes - reserve);
    const demand = { logs: { log: 0, audit: 0 }, liveBytes: 0, pendingBytes: 0, reusableBytes: 0 };
    const { log, audit } = fittedLogLimits({ log: 512 * MIB, audit: 512 * MIB }, disk, demand);
    // Events, history, replies and idempotency records each keep their minimum.
    const retentions = 4 * RETENTION_LIMITS.bytesMin;
    // Each batch is in the live log, and once more in the pages of its checkpoint.
    expect(UNSTABLE_MAX * 2 * batches + log + audit + retentions).toBeLessThanOrEqual(reserve);
  },
);

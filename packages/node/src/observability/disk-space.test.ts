import { expect, test } from "vitest";
import { roomOf } from "./disk-space.ts";

const MIB = 1_048_576;

test.each([
  ["a large disk keeps 256 MiB", { total: 9_000, free: 1_000 }, 744],
  ["a small disk keeps half", { total: 256, free: 200 }, 72],
  ["logs and pending writes take room", { total: 9_000, free: 1_000, logs: 800, pending: 4 }, -60],
  ["deleted state gives room", { total: 9_000, free: 200, reusable: 500 }, 444],
  ["deleted state gives none below half of the reserve", { total: 9_000, free: 100, reusable: 500 }, -156],
])("room on a disk: %s", (_, given: Partial<Record<string, number>>, room) => {
  const bytes = (name: string): number => (given[name] ?? 0) * MIB;
  const demand = {
    logGrowthBytes: bytes("logs"),
    pendingBytes: bytes("pending"),
    reusableBytes: bytes("reusable"),
  };
  expect(roomOf({ totalBytes: bytes("total"), freeBytes: bytes("free") }, demand)).toBe(room * MIB);
});

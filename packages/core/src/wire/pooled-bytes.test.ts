import { expect, test } from "vitest";
import { pooledBytes } from "./pooled-bytes.ts";

test("every array has its length, begins with zeroes, and shares no byte with another", () => {
  const arrays = Array.from({ length: 250 }, (_, i) => {
    const bytes = pooledBytes(i * 23);
    expect([bytes.length, bytes.every((byte) => byte === 0)]).toEqual([i * 23, true]);
    return bytes.fill(i + 1);
  });
  for (const [i, bytes] of arrays.entries()) expect(bytes.every((byte) => byte === i + 1)).toBe(true);
});

test("a short array keeps at most 16 KiB in memory, and a long one only itself", () => {
  expect(pooledBytes(1).buffer.byteLength).toBeLessThanOrEqual(16_384);
  expect(pooledBytes(5_000).buffer.byteLength).toBe(5_000);
});

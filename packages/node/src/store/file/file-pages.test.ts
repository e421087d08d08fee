import { existsSync } from "node:fs";
import { createRequire } from "node:module";
import { expect, onTestFinished, test, vi } from "vitest";
import { discardMemory, releaseAfterUse, releaseFilePages } from "./file-pages.ts";

const addon = new URL("../../../../crypto/native/build/Release/destiny_bls.node", import.meta.url).pathname;

test("a file that is not mapped has no pages to release", () => {
  expect(releaseFilePages("/no/such/file")).toBe(0);
});

// The addon's own library is mapped, but for its code privately: only shared, read-only mappings are touched.
test.skipIf(!existsSync(addon))("a private mapping is left alone", () => {
  createRequire(import.meta.url)(addon);
  expect(releaseFilePages(addon)).toBe(0);
});

test.skipIf(!existsSync(addon) || process.platform !== "linux")(
  "discarding takes the whole pages of an array, and no byte beside it",
  () => {
    const bytes = new Uint8Array(2 ** 20).fill(1);

    expect(discardMemory(bytes.subarray(100_001, 900_001))).toBe(true);

    expect(bytes.indexOf(0)).toBeGreaterThanOrEqual(100_001);
    expect(bytes.lastIndexOf(0)).toBeLessThan(900_001);
    expect(bytes.subarray(200_000, 800_000).includes(1)).toBe(false);
  },
);

test("pages are released only after 8 MiB of the mapping have been touched", () => {
  vi.useFakeTimers();
  const mapping = { touchedBytes: 0 };
  const release = vi.fn();
  onTestFinished(releaseAfterUse(mapping, release));
  onTestFinished(() => void vi.useRealTimers());
  const releasesAfter = (bytes: number): number => {
    mapping.touchedBytes += bytes;
    vi.advanceTimersByTime(10_000);
    return release.mock.calls.length;
  };
  expect([0, 2 ** 22, 2 ** 22, 0, 2 ** 22, 2 ** 30].map(releasesAfter)).toEqual([0, 0, 1, 1, 1, 2]);
});

import { FIRST_SLOT } from "@destiny/node/host/history/questions";
import { expect, test } from "vitest";
import type { Fetcher } from "./follow.ts";
import { keepingFree } from "./keep-free.ts";

const asked = { obstacle: null, page: () => Promise.reject(new Error("asked")) } as unknown as Fetcher;

test.each([
  [100, 1_000, "asked"],
  [99, 1_000, "aborted"],
  [50, 200, "asked"],
  [49, 200, "aborted"],
  [0, 0, "asked"],
])("a follower that is to leave 100 blocks, with %i of %i free, is %s", async (bavail, blocks, outcome) => {
  const fetcher = keepingFree(asked, "history", 100 * 4_096, () => ({ bavail, blocks, bsize: 4_096 }));
  await expect(fetcher.page(FIRST_SLOT, AbortSignal.abort())).rejects.toThrow(outcome);
  expect(fetcher.obstacle === null).toBe(outcome === "asked");
});

import { TransferError, type TransferFault } from "@destiny/client/attachments/transfers";
import type { FaultModel } from "@destiny/core/kernel/fault-model";
import { toDigest } from "@destiny/core/wire/reader";
import { expect, test } from "vitest";
import { AbsentAttachment, writeAttachments } from "./exported-attachments.ts";
import { AttachmentFetcher, UnreachedAttachment } from "./fetch-attachments.ts";

/** Each of three replicas gives the next piece, and then fails as listed. */
async function fetched(...faults: (TransferFault | "lags")[]): Promise<number[]> {
  const fetcher = new AttachmentFetcher({
    first: 0,
    signal: new AbortController().signal,
    rounds: [{ bytesPerSecond: 1, lagMillis: 60_000 }],
    faults: { n: 3, oneCorrect: 2, available: 2 } as FaultModel,
    transfers: {
      async *get(replica, _, options) {
        yield Uint8Array.of(options?.from ?? 0);
        const fault = faults[replica];
        if (fault === "lags")
          throw Object.assign(new TransferError(replica, "unknown"), { position: { seq: 7, entry: 0 } });
        if (fault !== undefined) throw new TransferError(replica, fault);
      },
    },
  });
  const pieces: number[] = [];
  for await (const piece of fetcher.piecesOf({ id: toDigest(new Uint8Array(32)), size: 1 }))
    pieces.push(...piece);
  return pieces;
}

test("the next replica continues where one has lied", async () => {
  expect(await fetched("unknown", "false")).toEqual([0, 1, 2]);
});

test("an export does without an attachment that is erased meanwhile, or that n − f replicas lack", async () => {
  await expect(fetched("unknown", "silent", "unknown")).rejects.toThrow("it was erased");
  await expect(fetched("missing", "silent", "missing")).rejects.toThrow(AbsentAttachment);
});

test("one replica's denial keeps no attachment out of an export", async () => {
  await expect(fetched("unknown", "silent", "silent")).rejects.toThrow(UnreachedAttachment);
  await expect(fetched("unknown", "lags", "silent")).rejects.toThrow(UnreachedAttachment);
});

test.each([
  ["unknown", 0],
  ["missing", 1],
] as const)("an attachment that is %s at two replicas counts as %i lost", async (fault, lost) => {
  async function* piecesOf(): AsyncGenerator<Uint8Array> {
    yield Uint8Array.from(await fetched(fault, "silent", fault));
  }
  const out = { length: 0, append: async () => undefined, truncate: async () => undefined };
  const names = [{ id: toDigest(new Uint8Array(32)), size: 1 }];
  expect(await writeAttachments(names, { piecesOf }, out)).toMatchObject({
    attachments: { absent: 1 },
    lost,
  });
});

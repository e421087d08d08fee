import type { Client } from "@destiny/client/calls/client";
import { OperationKind } from "@destiny/core/service/operation";
import { LIMITS } from "@destiny/core/wire/limits";
import { type Outcome, OutcomeCode } from "@destiny/core/wire/reply";
import { expect, test } from "vitest";
import { VerifiedReads } from "./verified-reads.ts";

/** Reads from a cluster whose results have this size. Gives the outcomes, and the number of operations in each request. */
async function read(
  count: number,
  resultBytes: number,
): Promise<{ outcomes: Outcome[]; requests: number[] }> {
  const requests: number[] = [];
  const result = new Uint8Array(resultBytes);
  const submit: Client["submit"] = async ({ length }) => {
    requests.push(length);
    const fits = (index: number): boolean =>
      resultBytes <= LIMITS.resultBytesMax && (index + 1) * resultBytes <= LIMITS.requestResultsBytesMax;
    const outcomes = Array.from({ length }, (_, index): Outcome => {
      return fits(index) ? { ok: true, result } : { ok: false, code: OutcomeCode.ResultTooLarge };
    });
    return { client: "", timestamp: 1, seq: 1, entry: 0, outcomes, proof: null };
  };
  const reads = new VerifiedReads({ submit }, "c".repeat(32), {});
  const replies = Array.from({ length: count }, () => reads.read(Uint8Array.of(OperationKind.Query), 10_000));
  return { outcomes: (await Promise.all(replies)).map(({ outcome }) => outcome), requests };
}

test("hundreds of reads with small results share one request", async () => {
  expect((await read(500, 512)).requests).toEqual([500]);
});

test("a read whose result did not fit into the shared reply is repeated", async () => {
  const { outcomes, requests } = await read(40, 200_000);
  expect(outcomes.filter(({ ok }) => ok)).toHaveLength(40);
  expect(requests).toEqual([40, 11, 11, 3]);
});

test("a result above the limit is reported after one repeat", async () => {
  const { outcomes, requests } = await read(1, LIMITS.resultBytesMax + 1);
  expect([outcomes, requests]).toEqual([[{ ok: false, code: OutcomeCode.ResultTooLarge }], [1, 1]]);
});

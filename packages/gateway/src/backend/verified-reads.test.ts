import type { Client } from "@destiny/client/calls/client";
import { SupersededError } from "@destiny/client/client-errors";
import { OperationKind } from "@destiny/core/service/interface/operation";
import { type Outcome, OutcomeCode } from "@destiny/core/wire/clients/reply";
import { LIMITS } from "@destiny/core/wire/limits";
import { Bundler } from "@destiny/testkit/client/bundler";
import { expect, test } from "vitest";
import { VerifiedReads } from "./verified-reads.ts";

/**
 * Reads from a cluster whose results have this size. Gives the outcomes, and the number of operations in each
 * request.
 */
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
  const reads = new VerifiedReads(new Bundler({ submit }), "c".repeat(32), {
    isStore: () => false,
  });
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

/** A store that answers each query with its body, once `answer` has resolved. */
function echoing(answer: (count: number) => unknown = () => undefined) {
  const requests: string[] = [];
  const submit: Client["submit"] = async (given) => {
    const operations = [given].flat();
    await answer(requests.push(operations.join(" ")));
    const outcomes = operations.map((each): Outcome => ({ ok: true, result: each.subarray(1) }));
    return { client: "", timestamp: 1, seq: 1, entry: 0, outcomes, proof: null };
  };
  const reads = new VerifiedReads(new Bundler({ submit }), "c".repeat(32), { isStore: () => true });
  const by =
    (method: "read" | "readLarge") =>
    async (body: number): Promise<unknown> => {
      const { outcome } = await reads[method](Uint8Array.of(OperationKind.Query, body), 60_000);
      return outcome.ok && outcome.result[0];
    };
  return { requests, ask: by("read"), askLarge: by("readLarge") };
}

test("equal reads that wait together are sent once, with the kind whose results are not kept", async () => {
  const { requests, ask } = echoing();
  const kind = OperationKind.Read;
  expect(await Promise.all([3, 4, 3, 3, 4].map(ask))).toEqual([3, 4, 3, 3, 4]);
  expect(requests).toEqual([`${kind},3 ${kind},4`]);
});

test("a read does not take the result of an equal read that was sent before it arrived", async () => {
  const later: Promise<unknown>[] = [];
  const store: ReturnType<typeof echoing> = echoing((count) => count === 1 && later.push(store.ask(3)));
  await store.ask(3);
  await later[0];
  expect(store.requests).toHaveLength(2);
});

test.each(["ask", "askLarge"] as const)(
  "a read whose reply was lost is repeated as a query whose result replicas keep: %s",
  async (method) => {
    const { requests, [method]: ask } = echoing(
      (count) => count === 1 && Promise.reject(new SupersededError("lost")),
    );
    expect(await ask(3)).toBe(3);
    expect(requests).toEqual([`${OperationKind.Read},3`, `${OperationKind.Query},3`]);
  },
);

test("large reads have requests of their own, two at a time, and a short read passes the waiting ones", async () => {
  const held: ((value: unknown) => void)[] = [];
  const { requests, ask, askLarge } = echoing((count) => count <= 2 && new Promise((go) => held.push(go)));
  const large = Promise.all([1, 2, 3, 4].map(askLarge));
  await expect.poll(() => held.length).toBe(2);
  expect(await ask(5)).toBe(5);
  expect(requests).toEqual([1, 2, 5].map((body) => `${OperationKind.Read},${body}`));
  for (const go of held) go(null);
  expect(await large).toEqual([1, 2, 3, 4]);
});

import { AssignRequest, type Message } from "@destiny/core/wire/peers/messages";
import { Value } from "@destiny/core/wire/value";
import { bytes, digest, hash, pinFrames } from "@destiny/testkit/wire/vectors";
import { expect, test } from "vitest";
import {
  PRIME_MESSAGES,
  PrimeAcks,
  PrimeBatch,
  PrimePace,
  PrimeProbe,
  PrimePull,
  PrimeSummary,
  summaryClaim,
  UNKNOWN,
} from "./messages.ts";

const number = 0x0a0b_0c0d_0e0f;
const assignment = new AssignRequest({
  client: digest("client"),
  coordinator: 2,
  nonce: 7,
  signature: bytes(64, 1),
});
const batch = PrimeBatch.of(
  { coordinator: 3, number, value: Value.of(bytes(9, 0x10), hash), assignments: [assignment] },
  hash,
);
const summary = new PrimeSummary({ signer: 2, start: 1, reached: [5, number, 0], signature: bytes(4, 1) });

const samples: Record<string, Message> = {
  batch,
  acks: new PrimeAcks([
    { coordinator: 1, number, digest: digest("first"), isCertified: false },
    { coordinator: 2, number: 1, digest: digest("second"), isCertified: true },
  ]),
  summary,
  pull: new PrimePull({ wanted: [{ coordinator: 1, number }], values: true }),
  ping: new PrimeProbe({ step: "ping", ticks: 7 }),
  result: new PrimeProbe({ step: "result", ticks: 9 }),
  pace: new PrimePace({ view: 3, turnaround: 12, bound: UNKNOWN }),
};

pinFrames(new URL("vectors.json", import.meta.url), samples);

test("every kind of Prime message has a test vector", () => {
  const kinds = new Set(Object.values(samples).map(({ kind }) => kind));
  expect([...kinds].sort()).toEqual(Object.keys(PRIME_MESSAGES).map(Number).sort());
});

test("a batch's digest depends on its owner and its number", () => {
  expect(PrimeBatch.of({ ...batch, number: 1 }, hash).digest).not.toBe(batch.digest);
  expect(PrimeBatch.of({ ...batch, coordinator: 1 }, hash).digest).not.toBe(batch.digest);
  expect(PrimeBatch.of({ ...batch, assignments: [] }, hash).digest).not.toBe(batch.digest);
});

test("the signature of a summary covers all that it says", () => {
  const signed = summaryClaim(summary, hash);
  for (const change of [{ signer: 1 }, { start: 2 }, { reached: [5, number, 1] }]) {
    expect(summaryClaim({ ...summary, ...change }, hash)).not.toEqual(signed);
  }
});

import { AssignRequest, type Message } from "@destiny/core/wire/peers/messages";
import { Value } from "@destiny/core/wire/value";
import { bytes, digest, hash, pinFrames } from "@destiny/testkit/wire/vectors";
import { expect, test } from "vitest";
import {
  BOTH,
  DISPEL_MESSAGES,
  DispelBatch,
  DispelDecided,
  DispelPull,
  DispelVotes,
  ONE,
  ZERO,
} from "./messages.ts";

const epoch = 0x0a0b_0c0d_0e0f;
const assignment = new AssignRequest({
  client: digest("client"),
  coordinator: 2,
  nonce: 7,
  signature: bytes(64, 1),
});
const batch = DispelBatch.of(
  { epoch, proposer: 3, value: Value.of(bytes(9, 0x10), hash), assignments: [assignment] },
  hash,
);

const samples: Record<string, Message> = {
  batch,
  empty: DispelBatch.of({ epoch: 1, proposer: 0, value: Value.of(bytes(0, 0), hash), assignments: [] }, hash),
  votes: new DispelVotes({
    epoch,
    decided: 5,
    again: true,
    votes: [
      { type: "echo", proposer: 0, digest: digest("first") },
      { type: "ready", proposer: 1, digest: digest("second") },
      { type: "estimate", proposer: 2, round: 1, values: ZERO },
      { type: "suggestion", proposer: 2, round: 2, values: ONE },
      { type: "support", proposer: 2, round: 3, values: BOTH },
    ],
  }),
  decided: new DispelDecided({ epoch, batches: [digest("first"), null] }),
  pull: new DispelPull({ epoch, digests: [digest("first")] }),
};

pinFrames(new URL("vectors.json", import.meta.url), samples);

test("every kind of Dispel message has a test vector", () => {
  const kinds = new Set(Object.values(samples).map(({ kind }) => kind));
  expect([...kinds].sort()).toEqual(Object.keys(DISPEL_MESSAGES).map(Number).sort());
});

test("a batch's digest depends on its epoch and its proposer", () => {
  expect(DispelBatch.of({ ...batch, epoch: 1 }, hash).digest).not.toBe(batch.digest);
  expect(DispelBatch.of({ ...batch, proposer: 1 }, hash).digest).not.toBe(batch.digest);
});

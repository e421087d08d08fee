import { OutcomeCode } from "@destiny/core/wire/clients/reply";
import { expect, test } from "vitest";
import { replyFromJson, replyToJson } from "./reply-json.ts";

const DIGEST = "d".repeat(32);
const proof = { root: DIGEST, aggregate: new Uint8Array(48), index: 0, count: 1, path: [] };
const reply = { client: DIGEST, timestamp: 1, seq: 2, entry: 0, proof };

test("a failure with a text of a megabyte is written and read", () => {
  const outcomes = [{ ok: false, code: OutcomeCode.Malformed, text: "a".repeat(1_000_000) }] as const;
  expect(replyFromJson(replyToJson({ ...reply, outcomes }))).toEqual({ ...reply, outcomes });
});

import { StoreInMemory } from "@destiny/testkit/state/store-in-memory";
import { expect, test } from "vitest";
import { encodeUtf8 } from "../wire/utf8.ts";
import { describeOperation, describeResult } from "./describe.ts";
import { encodeGet, encodePut } from "./plain-operations.ts";
import { encodeRequest } from "./requests.ts";

test("operations and results are described as plain data, with bytes that are no text in hexadecimal", () => {
  const store = new StoreInMemory();
  const put = encodePut("a", Uint8Array.of(0xff));
  expect(describeOperation(put)).toEqual({ name: "put", args: { key: "a", value: { hex: "ff" } } });
  expect(describeResult(put, store.apply(put))).toBe(false);
  expect(describeResult(encodeGet("a"), store.query(encodeGet("a")))).toEqual({ hex: "ff" });
  expect(describeOperation(encodeRequest({ type: "revoke", lease: 7 }))).toEqual({
    name: "revoke",
    args: { lease: 7 },
  });

  const compare = [{ key: "a", target: "version", operator: ">", operand: 0 }] as const;
  const success = [
    { type: "put", key: "a", value: encodeUtf8("é"), lease: 0 },
    { type: "get", key: "a" },
  ] as const;
  const swap = encodeRequest({ type: "transaction", withRevisions: true, compare, success, failure: [] });
  expect(describeOperation(swap)).toEqual({
    name: "transaction",
    args: {
      compare,
      success: [{ put: { key: "a", value: "é", lease: 0 } }, { get: { key: "a" } }],
      failure: [],
    },
  });
  const entry = { value: "é", createRevision: 1, modRevision: 2, version: 2, lease: 0 };
  const results = [
    { type: "put", existed: true },
    { type: "get", entry },
  ];
  expect(describeResult(swap, store.apply(swap))).toEqual({
    type: "transaction",
    succeeded: true,
    revision: 2,
    results,
  });
});

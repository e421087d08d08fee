import { expect, test } from "vitest";
import { Writer } from "../wire/writer.ts";
import { decodeHead, encodeHead } from "./log-index.ts";

test("a segment's head is read as it was written", () => {
  const watermarks = [1, 2].map((instance) => ({ instance, seq: 2 ** 40 }));
  const head = { replayFrom: 1, epoch: 2, epochStart: 3, watermarks, spans: new Map() };
  expect(decodeHead(encodeHead(head))).toEqual(head);
});

test("a head with more watermarks than bytes is refused before a list is allocated", () => {
  const head = new Writer()
    .u48(1)
    .u48(2)
    .u48(3)
    .u32(2 ** 24)
    .finish();
  expect(() => decodeHead(head)).toThrow("more items than allowed");
});

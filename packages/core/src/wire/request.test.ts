import { hash } from "node:crypto";
import { expect, test } from "vitest";
import { DecodeError, Reader } from "./reader.ts";
import { PREDECESSOR_DISTANCE_MAX, Request } from "./request.ts";
import { Writer } from "./writer.ts";

const digestOf = (bytes: Uint8Array): string => hash("sha256", bytes, "binary");
const TIMESTAMP = 1_000_000;

function create(predecessor: number): Request {
  const fields = {
    client: "a".repeat(32),
    timestamp: TIMESTAMP,
    predecessor,
    operations: [Uint8Array.of(1)],
  };
  return Request.create(fields, digestOf, () => new Uint8Array(64));
}

const read = (bytes: Uint8Array): Request =>
  Request.read(new Reader(new Writer(256).bytes(bytes).finish()), digestOf);

test.each([TIMESTAMP - 1, TIMESTAMP - PREDECESSOR_DISTANCE_MAX])(
  "the predecessor %i is signed, and takes no room",
  (predecessor) => {
    const { bytes, digest } = create(predecessor);
    expect(read(bytes)).toMatchObject({ predecessor, digest, operations: [Uint8Array.of(1)] });
    expect(digest).not.toBe(create(0).digest);
    expect(bytes).toHaveLength(create(0).bytes.length);
  },
);

test("a predecessor below the first timestamp is malformed", () => {
  const { bytes } = create(TIMESTAMP - 5);
  bytes.set(new Writer(6).u48(5).finish(), 32);
  expect(() => read(bytes)).toThrow(DecodeError);
});

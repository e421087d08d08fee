import { expect, test } from "vitest";
import { DecodeError } from "../reader.ts";
import { decodeReplicaMessage, encodeReplicaMessage } from "./client-protocol.ts";
import { decodeReadReply, encodeReadReply } from "./client-reads.ts";
import { type ReplyTimes, timingOf } from "./reply-times.ts";

const BYTES = Uint8Array.of(1);
const TIMES: ReplyTimes = {
  admission: undefined,
  order: 12.3,
  execution: 80,
  run: 0.1,
  longRuns: new Map([
    ["0000000a", 70.5],
    ["0000000b", 9],
  ]),
};
const HEAD = { client: "c".repeat(32), timestamp: 1, seq: 1, entry: 0, results: [BYTES] };
const PLAIN = { type: "plain", ...HEAD } as const;
const PROVEN = { type: "proven", ...HEAD, index: 0, count: 1, path: [], aggregate: BYTES } as const;

test.each([PLAIN, PROVEN])("a $type reply has its times only for a recipient that takes them", (reply) => {
  const timed = { ...reply, times: TIMES };
  expect(decodeReplicaMessage(encodeReplicaMessage(timed))).toEqual(timed);
  expect(encodeReplicaMessage(timed, false)).toEqual(encodeReplicaMessage(reply));
});

test("so has the answer to a read", () => {
  const read = {
    client: HEAD.client,
    id: 1,
    outcome: { question: BYTES, answer: BYTES, certificate: BYTES },
  };
  const timed = { ...read, outcome: { ...read.outcome, times: TIMES } };
  expect(decodeReadReply(encodeReadReply(timed))).toEqual(timed);
  expect(encodeReadReply(timed, false)).toEqual(encodeReadReply(read));
});

test("times that are cut or list a call twice are malformed", () => {
  const frame = encodeReplicaMessage({ ...PLAIN, times: TIMES });
  expect(() => decodeReplicaMessage(frame.subarray(0, -1))).toThrow(DecodeError);
  expect(() => decodeReplicaMessage(frame.slice().copyWithin(-8, -16, -8))).toThrow(DecodeError);
});

test("a replica that says that a call has run longer than its request gives no negative time", () => {
  expect(timingOf({ ...TIMES, execution: 1 }, "0000000a")).toEqual({
    orderMillis: 12.3,
    turnMillis: 0,
    runMillis: 70.5,
  });
});

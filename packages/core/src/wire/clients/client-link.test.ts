import { expect, test } from "vitest";
import { DecodeError } from "../reader.ts";
import { decodeNotice, encodeNotice, HEARTBEAT, isHeartbeat } from "./client-link.ts";
import {
  decodeClientMessage,
  decodeReplicaMessage,
  encodeClientMessage,
  encodeReplicaMessage,
} from "./client-protocol.ts";

const notice = { client: "c".repeat(32), latest: 2 ** 47, assigns: true };

test("a notice is read as it was written, in one spelling", () => {
  const frame = encodeNotice(notice);
  expect(decodeNotice(frame)).toEqual(notice);
  expect(Buffer.from(frame).toString("hex")).toBe(`0109${"63".repeat(32)}0000000000800100`);
  expect(() => decodeNotice(frame.subarray(0, -1))).toThrow(DecodeError);
  expect(() => decodeNotice(Uint8Array.of(...frame.subarray(0, -1), 2))).toThrow(DecodeError);
  expect(() => decodeNotice(Uint8Array.of(...frame, 0))).toThrow(DecodeError);
});

test("nothing else is taken for a notice or a heartbeat, nor they for anything else", () => {
  const welcome = encodeReplicaMessage({ type: "welcome", replica: 1, coordinator: 2 });
  expect([decodeNotice(welcome), isHeartbeat(welcome)]).toEqual([null, false]);
  expect([decodeNotice(HEARTBEAT), isHeartbeat(HEARTBEAT)]).toEqual([null, true]);
  expect(() => decodeReplicaMessage(encodeNotice(notice))).toThrow(DecodeError);
  expect(() => decodeReplicaMessage(HEARTBEAT)).toThrow(DecodeError);
});

test("a notice has its optional members only for a client that takes them", () => {
  const queue = { wait: 5, batchBytes: 6, isProgressing: true };
  const full = { ...notice, queue, moveTo: 0, lacks: ["l".repeat(32)], passed: ["p".repeat(32)] };
  expect(decodeNotice(encodeNotice(full))).toEqual(full);
});

test("an inquiry with a repeated timestamp, or with more than 64 requests, is malformed", () => {
  const recode = (timestamps: number[]) => {
    const requests = timestamps.map((timestamp) => ({ timestamp, digest: "d".repeat(32) }));
    const message = {
      type: "inquire",
      inquiry: { client: notice.client, isOverdue: true, requests },
    } as const;
    expect(decodeClientMessage(encodeClientMessage(message), () => "")).toEqual(message);
  };
  recode([1, 2]);
  expect(() => recode([1, 1])).toThrow(DecodeError);
  expect(() => recode([...Array(65).keys()])).toThrow(DecodeError);
});

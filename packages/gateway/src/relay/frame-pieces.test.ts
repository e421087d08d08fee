import { encodeFrame } from "@destiny/core/wire/frame-parser";
import { expect, onTestFinished, test, vi } from "vitest";
import { AddressQuotas } from "../http/address-quotas.ts";
import { FramePieces } from "./frame-pieces.ts";

test("an unfinished frame counts for its address until it is whole or closed, and has a deadline", () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const room = new AddressQuotas(60_000);
  const frame = encodeFrame(new Uint8Array(40_000));
  const begin = (address = "192.0.2.1") => {
    const receiver = { take: vi.fn(), end: vi.fn() };
    const pieces = new FramePieces(room, address, receiver);
    pieces.push(frame.subarray(0, 100));
    return { pieces, ...receiver };
  };
  const first = begin();
  expect(begin().end).toHaveBeenCalledWith(expect.stringContaining("its share"));
  const other = begin("192.0.2.2");
  first.pieces.push(frame.subarray(100));
  expect(first.take.mock.calls.map(([whole]) => whole.length)).toEqual([40_000]);
  begin().pieces.close();
  const last = begin();
  vi.advanceTimersByTime(30_000);
  expect(first.end).not.toHaveBeenCalled();
  for (const { end } of [other, last]) expect(end.mock.calls).toEqual([[expect.stringContaining("in time")]]);
});

test.each([
  [8_000, true],
  [2_000, false],
])("a long frame that arrives at %i bytes/s is taken: %s", (rate, isTaken) => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const frame = encodeFrame(new Uint8Array(500_000));
  const receiver = { take: vi.fn(), end: vi.fn(() => pieces.close()) };
  const pieces: FramePieces = new FramePieces(new AddressQuotas(600_000), "192.0.2.1", receiver);
  for (let at = 0; at < frame.length; at += rate) {
    pieces.push(frame.subarray(at, at + rate));
    vi.advanceTimersByTime(1_000);
  }
  expect([receiver.take.mock.calls.length, receiver.end.mock.calls.length]).toEqual(
    isTaken ? [1, 0] : [0, 1],
  );
});

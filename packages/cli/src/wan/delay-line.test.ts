import { PassThrough, Writable } from "node:stream";
import { setImmediate } from "node:timers/promises";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { delayStream, HELD_BYTES_MAX } from "./delay-line.ts";

beforeEach(() => void vi.useFakeTimers({ toFake: ["setTimeout", "performance"] }));
afterEach(() => void vi.useRealTimers());

/** A delayed stream, with a list of its output and the millisecond at which each chunk came out. */
function line(millis: number): { source: PassThrough; sink: Writable; out: [string, number][] } {
  const begun = performance.now();
  const out: [string, number][] = [];
  const sink = new Writable({
    write(chunk: Buffer, _, done) {
      out.push([chunk.toString("latin1", 0, 8), performance.now() - begun]);
      done();
    },
  });
  const source = new PassThrough();
  delayStream(source, sink, millis);
  return { source, sink, out };
}

async function pass(millis: number): Promise<void> {
  await setImmediate();
  vi.advanceTimersByTime(millis);
  await setImmediate();
}

test("each chunk leaves in its order, the delay after its own arrival", async () => {
  const { source, out } = line(40);
  for (const [text, pause] of [
    ["a", 0],
    ["b", 3],
    ["c", 100],
    ["d", 100],
  ] as const) {
    source.write(text);
    await pass(pause);
  }
  expect(out).toEqual([
    ["a", 40],
    ["b", 40],
    ["c", 43],
    ["d", 143],
  ]);
});

test.each([
  [0.05, 0],
  [10.4, 10],
  [10.9, 10],
])("a delay of %s ms ends in its last millisecond, at %s", async (millis, at) => {
  const { source, out } = line(millis);
  source.write("a");
  await pass(20);
  expect(out).toEqual([["a", at]]);
});

test("bytes that are under way arrive although their sender has died, and then the connection closes", async () => {
  const { source, sink, out } = line(40);
  source.write("last");
  await pass(10);
  source.destroy();
  await pass(39);
  expect([out, sink.destroyed]).toEqual([[["last", 40]], false]);
  await pass(1);
  expect(sink.destroyed).toBe(true);
});

test("a sender waits while the limit is held, and loses nothing", async () => {
  const { source, out } = line(40);
  for (let i = 0; i < 12; i += 1) source.write(Buffer.alloc(HELD_BYTES_MAX / 8));
  await pass(40);
  expect(out).toHaveLength(8);
  await pass(40);
  expect(out.slice(8).map(([, at]) => at)).toEqual([80, 80, 80, 80]);
});

test("a receiver that does not read stops the sender", async () => {
  const source = new PassThrough();
  const sink = new Writable({ write: () => undefined });
  delayStream(source, sink, 1);
  for (let i = 0; i < 12; i += 1) {
    source.write(Buffer.alloc(HELD_BYTES_MAX / 8));
    await pass(5);
  }
  expect(sink.writableLength).toBe(HELD_BYTES_MAX);
});

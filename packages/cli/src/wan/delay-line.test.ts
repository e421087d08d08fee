import { PassThrough, Writable } from "node:stream";
import { setImmediate } from "node:timers/promises";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { delayStream, HELD_BYTES_MAX } from "./delay-line.ts";
import { LinkRate } from "./link-rate.ts";

beforeEach(() => void vi.useFakeTimers({ toFake: ["setTimeout", "performance"] }));
afterEach(() => void vi.useRealTimers());

/** A delayed stream, with a list of its output and the millisecond at which each chunk came out. */
function line(
  millis: number,
  links: LinkRate[] = [],
): { source: PassThrough; sink: Writable; out: [string, number][] } {
  const begun = performance.now();
  const out: [string, number][] = [];
  const sink = new Writable({
    write(chunk: Buffer, _, done) {
      out.push([chunk.toString("latin1", 0, 8), performance.now() - begun]);
      done();
    },
  });
  const source = new PassThrough();
  delayStream(source, sink, millis, links);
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

/** 1,000 bytes in a millisecond. */
const MBIT = 8;

test("100 kB take 100 ms and the delay on a link of 8 Mbit/s, and the sender waits meanwhile", async () => {
  const { source, out } = line(40, [new LinkRate(MBIT), new LinkRate(MBIT)]);
  source.write(Buffer.alloc(100_000));
  await pass(50);
  expect(source.isPaused()).toBe(true);
  await pass(200);
  expect([source.isPaused(), out.at(-1)?.[1]]).toEqual([false, 140]);
});

test("connections share a link's rate, and a short message on a third waits for the short queue only", async () => {
  const shared = new LinkRate(MBIT);
  const long = [line(0, [shared, new LinkRate(MBIT)]), line(0, [new LinkRate(MBIT), shared])];
  for (const { source } of long) source.write(Buffer.alloc(500_000));
  await pass(100);
  const short = line(0, [shared]);
  short.source.write("vote");
  await pass(2_000);
  expect(short.out[0]?.[1]).toBeLessThan(30);
  const ends = long.map(({ out }) => out.at(-1)?.[1] ?? 0);
  expect(Math.min(...ends)).toBeGreaterThan(950);
  expect(Math.max(...ends)).toBe(1_000);
});

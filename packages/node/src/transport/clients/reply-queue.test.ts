import { Writable } from "node:stream";
import { FrameParser } from "@destiny/core/wire/frame-parser";
import { expect, test, vi } from "vitest";
import { ReplyQueue } from "./reply-queue.ts";

test("a short reply overtakes the waiting long replies of another client, and not those of its own", async () => {
  const written: unknown[] = [];
  const parser = new FrameParser(1_000_000, ([mark]) => void written.push(mark));
  const socket = new Writable({
    write(chunk, _, done) {
      parser.push(chunk);
      setImmediate(done);
    },
  });
  const queue = new ReplyQueue(socket, () => undefined);
  for (const mark of [1, 2, 3]) queue.push(new Uint8Array(300_000).fill(mark), "alice");
  queue.flush();
  queue.push(Uint8Array.of(4), "alice");
  queue.push(Uint8Array.of(5), "bob");
  await vi.waitFor(() => expect(queue.bytes).toBe(0), 60_000);
  expect(written).toEqual([1, 5, 2, 3, 4]);
});

test("a long reply begins with a short write, and its reader stalls only below the least rate", () => {
  const socket = new Writable({ write: () => undefined });
  const write = vi.spyOn(socket, "write");
  const queue = new ReplyQueue(socket, () => undefined);
  queue.push(new Uint8Array(1_000_000));
  queue.flush();
  expect(write.mock.calls.map(([chunk]) => chunk.length)).toEqual([4_096, 995_908]);
  expect(queue.stalledMillis(1_000, 70_000)).toBe(0);
  expect(queue.stalledMillis(61_000, 70_000 + 60 * 8_000)).toBe(0);
  expect(queue.stalledMillis(81_000, 70_000 + 61 * 8_000)).toBe(19_000);
});

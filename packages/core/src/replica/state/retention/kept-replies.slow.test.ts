import { expect, test } from "vitest";
import { ClientTable } from "../clients/client-table.ts";
import type { KeptReply } from "./kept-replies.ts";
import { KEPT_BYTES_MAX, KeptReplies, queued } from "./kept-replies.ts";

const client = (number: number): string => String.fromCharCode(number % 256, number >>> 8) + "c".repeat(30);

function reply(timestamp: number, seq: number, bytes = 1_000): KeptReply {
  const place = { seq, entry: 1, index: 0, count: 1, path: [] };
  return { timestamp, request: "r".repeat(32), ...place, results: [new Uint8Array(bytes)] };
}

const recordsOf = (table: ClientTable): Uint8Array[] =>
  table
    .takeRecords(true)
    .flatMap(([, record]) => record?.slice() ?? [])
    .sort(Buffer.compare);

/** Room for about ten replies of all clients together. */
const ROOM = 13_200;
const open = (): ClientTable => new ClientTable(5, 16, new KeptReplies(ROOM));
const kept = (table: ClientTable, count: number): number[] =>
  Array.from({ length: count }, (_, i) => i + 1).filter((i) => table.reply(client(i % 7), i) !== undefined);

test("the oldest replies of all clients are forgotten first, and their requests never count as new", () => {
  const table = open();
  for (let seq = 1; seq <= 30; seq += 1) table.record(client(seq % 7), reply(seq, seq));
  expect(kept(table, 30)).toEqual([21, 22, 23, 24, 25, 26, 27, 28, 29, 30]);
  for (let seq = 31; seq <= 40; seq += 1) table.record(client(200), reply(seq, seq));
  expect(kept(table, 30)).toEqual([]);
  expect(table.hasForgotten(client(2), 30)).toBe(true);
  expect(table.hasForgotten(client(2), 31)).toBe(false);
  expect(table.last(client(2))).toBe(30);
});

test("a replica that got the state goes on forgetting the same ones as those that executed it", () => {
  const one = open();
  for (let seq = 1; seq <= 25; seq += 1) one.record(client((seq * 5) % 7), reply(seq, seq, 100 * seq));
  const other = open();
  other.loadRecords(recordsOf(one));
  for (let seq = 26; seq <= 60; seq += 1) {
    for (const table of [one, other])
      table.record(client((seq * 3) % 7), reply(seq, seq, (seq * 977) % 3_000));
    expect(recordsOf(other)).toEqual(recordsOf(one));
  }
});

test("a record from which a reply was forgotten is saved anew", () => {
  const table = open();
  for (let seq = 1; seq <= 10; seq += 1) table.record(client(seq), reply(1, seq));
  table.takeRecords(false);
  table.record(client(11), reply(1, 11));
  expect(table.takeRecords(false).map(([each]) => each)).toEqual([client(11), client(1)]);
});

test("the kept replies have one bound for any number of clients", () => {
  const replies = new KeptReplies();
  for (let number = 0; number < (3 * KEPT_BYTES_MAX) / 1_000_000; number += 1) {
    replies.add(queued(client(number), reply(1, number, 1_000_000)));
    for (let excess = replies.excess(); excess; excess = replies.excess()) replies.forget(excess);
    expect(replies.bytes).toBeLessThanOrEqual(KEPT_BYTES_MAX);
  }
});

test("the other replies keep their order when the oldest, the newest or one between them is forgotten", () => {
  const replies = new KeptReplies(0);
  const entries = Array.from({ length: 7 }, (_, seq) => queued(client(seq), reply(1, seq)));
  for (const entry of entries.slice(0, 6)) replies.add(entry);
  for (const entry of entries) if ([0, 3, 5].includes(entry.reply.seq)) replies.forget(entry);
  for (const entry of entries.slice(6)) replies.add(entry);
  const evicted: number[] = [];
  for (let excess = replies.excess(); excess; excess = replies.excess()) {
    evicted.push(excess.reply.seq);
    replies.forget(excess);
  }
  expect(evicted).toEqual([1, 2, 4]);
});

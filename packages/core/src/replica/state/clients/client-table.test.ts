import { expect, test } from "vitest";
import { DecodeError } from "../../../wire/reader.ts";
import type { KeptReply } from "../retention/kept-replies.ts";
import { ClientTable, defaultCoordinatorOf } from "./client-table.ts";

const client = (first: number, coordinator = 0): string =>
  `${String.fromCharCode(first)}${"c".repeat(28)}${String.fromCharCode(0, coordinator)}c`;

function reply(timestamp: number, bytes = 10): KeptReply {
  const place = { seq: 3, entry: 1, index: 0, count: 1, path: ["p".repeat(32)] };
  return { timestamp, request: "r".repeat(32), ...place, results: [new Uint8Array(bytes).fill(timestamp)] };
}

const recordsOf = (table: ClientTable): Uint8Array[] =>
  table
    .takeRecords(true)
    .flatMap(([, record]) => record?.slice() ?? [])
    .sort(Buffer.compare);

test("a client that was never seen has executed nothing and belongs to the replica that its key says", () => {
  const table = new ClientTable(5, 4);
  expect(table.has(client(1))).toBe(false);
  expect(table.last(client(1))).toBe(0);
  expect(table.coordinator(client(1, 3))).toBe(3);
  expect(defaultCoordinatorOf(client(1, 8), 5)).toBe(3);
});

test("the last executed timestamp and the newest replies are remembered, older ones forgotten", () => {
  const table = new ClientTable(5, 2);
  for (const timestamp of [1, 5, 9]) table.record(client(1), reply(timestamp));
  expect(table.last(client(1))).toBe(9);
  expect(table.reply(client(1), 1)).toBeUndefined();
  expect(table.reply(client(1), 5)?.timestamp).toBe(5);
  expect(table.reply(client(1), 9)?.results).toEqual([new Uint8Array(10).fill(9)]);
});

test("large replies are forgotten sooner, but never the newest", () => {
  const table = new ClientTable(5, 16);
  table.record(client(1), reply(1, 600_000));
  table.record(client(1), reply(2, 600_000));
  expect(table.reply(client(1), 1)).toBeUndefined();
  table.record(client(1), reply(3, 2_000_000));
  expect(table.reply(client(1), 3)).toBeDefined();
});

test("an assignment needs a higher nonce than the last one", () => {
  const table = new ClientTable(5, 4);
  expect(table.assign(client(1, 2), 4, 7)).toBe(true);
  expect(table.assign(client(1, 2), 3, 7)).toBe(false);
  expect(table.assign(client(1, 2), 3, 6)).toBe(false);
  expect(table.coordinator(client(1, 2))).toBe(4);
  expect(table.assign(client(1, 2), 3, 8)).toBe(true);
  expect(table.coordinator(client(1, 2))).toBe(3);
});

test("records say everything, and depend on the state alone", () => {
  const one = new ClientTable(5, 4);
  one.record(client(1), reply(4));
  one.record(client(65), reply(2));
  one.assign(client(2), 3, 9);
  const other = new ClientTable(5, 4);
  other.assign(client(2), 3, 9);
  other.record(client(65), reply(2));
  other.record(client(1), reply(4));
  expect(recordsOf(other)).toEqual(recordsOf(one));

  const loaded = new ClientTable(5, 4);
  loaded.loadRecords(recordsOf(one));
  expect(recordsOf(loaded)).toEqual(recordsOf(one));
  expect(loaded.size).toBe(3);
  expect(loaded.reply(client(1), 4)).toEqual(reply(4));
  expect(loaded.coordinator(client(2))).toBe(3);
});

test("only the records that have changed since the last checkpoint are taken", () => {
  const table = new ClientTable(5, 4);
  table.record(client(1), reply(4));
  expect(table.takeRecords(false).map(([each]) => each)).toEqual([client(1)]);
  table.assign(client(3), 3, 9);
  expect(table.takeRecords(false).map(([each]) => each)).toEqual([client(3)]);
  table.loadRecords(recordsOf(table));
  expect(table.takeRecords(false)).toEqual([]);
});

test("a record of another shape is refused", () => {
  expect(() => new ClientTable(5, 4).loadRecords([Uint8Array.of(1, 0, 0, 0)])).toThrow(DecodeError);
});

const sessionOf = (identity: number, number: number): string => client(identity) + `${number}`.padStart(16);

test("an identity with too many sessions loses the oldest under its own floor, also in a loaded copy", () => {
  const [table, copy] = [0, 1].map(() => new ClientTable(5, 4, undefined, 32)) as [ClientTable, ClientTable];
  table.record(sessionOf(2, 1), reply(5));
  for (const number of [1, 2, 3]) table.record(sessionOf(1, number), reply(10 * number));
  table.sessions.evict();
  copy.loadRecords(table.takeRecords(true).flatMap(([, record]) => record?.slice() ?? []));

  for (const each of [table, copy]) {
    expect([1, 2, 3].map((number) => each.has(sessionOf(1, number)))).toEqual([false, true, true]);
    expect(each.hasExpired(sessionOf(1, 1), 10)).toBe(true);
    expect(each.assign(sessionOf(1, 1), 0, 10)).toBe(false);
    // An assignment brings the session back, but not its used timestamps.
    expect(each.assign(sessionOf(1, 1), 0, 11)).toBe(true);
    expect([sessionOf(1, 1), sessionOf(2, 1), sessionOf(2, 2)].map((id) => each.last(id))).toEqual([
      10, 5, 0,
    ]);
  }
});

test("the large replies of one identity's sessions do not displace the reply of another identity", () => {
  const table = new ClientTable(5, 4);
  table.record(sessionOf(2, 1), reply(1));
  const large = reply(1, 1_000_000);
  for (let seq = 4; seq < 304; seq += 1) table.record(sessionOf(1, seq), { ...large, seq });
  const isKept = (id: string): boolean => table.reply(id, 1) !== undefined;
  expect([sessionOf(2, 1), sessionOf(1, 4), sessionOf(1, 303)].map(isKept)).toEqual([true, false, true]);
});

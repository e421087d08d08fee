import { encodeKeyedCommand } from "@destiny/core/replica/state/idempotency/keyed-command";
import { Request } from "@destiny/core/wire/clients/request";
import { digestOf } from "@destiny/crypto/hash/sha256";
import { expect, test } from "vitest";
import { diaryCommands } from "./diary.ts";
import { readingFor, request, Stage, timed } from "./stage.ts";

const call = (timestamp: number, ...texts: string[]): Request =>
  request("a", timestamp, diaryCommands(...texts));
const NOW = call(1, "now a");

test("a batch gets the lowest of f + 1 readings, and never an earlier time than the batch before", () => {
  const stage = new Stage();
  expect(stage.run(NOW, readingFor([NOW], "host 0", 6_000), readingFor([NOW], "host 2", 5_000))).toEqual([
    ["5000"],
  ]);
  expect(new Stage({}, { after: stage }).run(...timed(1_000, call(2, "now b")))).toEqual([["5000"]]);
});

test.each<[string, Request]>([
  ["of the same host", readingFor([NOW], "host 0", 5_001)],
  ["of no member", readingFor([NOW], "stranger", 5_000)],
  ["with a false signature", Object.assign(readingFor([NOW], "host 1", 5_000), { valid: false })],
  ["beyond the tolerance", readingFor([NOW], "host 1", 3_999)],
  ["for other requests", readingFor([call(1, "now b")], "host 1", 5_000)],
  [
    "from before the client has signed",
    readingFor([Request.create(NOW, digestOf, () => new Uint8Array(64).fill(1))], "host 1", 5_000),
  ],
  ["of another epoch", readingFor([NOW], "host 1", 5_000, { epoch: 1 })],
  ["that reports a step", readingFor([NOW], "host 1", 5_000, { elapsed: 3_999 })],
])("a second reading %s gives no time, and a round does", (_, second) => {
  const stage = new Stage();
  expect(stage.run(NOW, readingFor([NOW], "host 0", 5_000), second)).toEqual([]);
  expect(stage.agree(9_000)).toEqual([["9000"]]);
});

test("a late call cannot join a batch that has its readings", () => {
  expect(new Stage().run(request("late", 1, diaryCommands("now bid")), ...timed(5_000, NOW))).toEqual([]);
});

test("a request that waits for a round takes no time from a batch, and those behind it need no further round", () => {
  const stage = new Stage();
  stage.run(NOW);
  expect(stage.run(...timed(5_000, call(2, "now b")))).toEqual([]);
  expect(stage.agree(9_000)).toEqual([["9000"], ["9000"]]);
});

test("a due command runs before the batch's requests, and a round follows", () => {
  const stage = new Stage();
  stage.run(call(1, "at 5000 now due"));
  stage.run(...timed(5_000, call(2, "now b")));
  expect(stage.diary.lines).toEqual(["now due 5000", "now b 5000"]);
  expect(new Stage({}, { after: stage }).state.executor.rounds.isAwaited).toBe(true);
  stage.agree(5_000);
  expect(stage.state.executor.rounds.isAwaited).toBe(false);
});

test("batches share one round's work for scheduled commands, and then the time and its readers wait", () => {
  const stage = new Stage();
  stage.run(...timed(1, call(1, ...new Array<string>(100).fill("again"))));
  let clock = 2;
  while (clock < 1_000 && stage.run(...timed(clock, call(clock, "now a"))).length > 0) clock += 1;
  expect(clock).toBeGreaterThan(2);
  stage.run(...timed(5_000));
  expect(stage.agree(5_000)).toEqual([[String(clock)]]);
});

test("batches do not put off the round that dates idempotency keys", () => {
  const stage = new Stage();
  const key = new Uint8Array(16);
  const keyed = {
    key,
    fingerprint: key,
    former: [],
    keepSeconds: 60,
    notAfter: 99_000,
    body: Uint8Array.of(65),
  };
  stage.run(...timed(5_000, request("a", 1, [encodeKeyedCommand(keyed)])));
  stage.run(...timed(7_000));
  expect(stage.state.executor.rounds.wants({ clock: 6_500, offset: 0 })).toBe(true);
});

test("a function counts as reading the time from its first use of it until it has long made none", () => {
  const { readers } = new Stage().state.time;
  const reads = (text: string): boolean => readers.areAmong([call(1, "plain", text)]);
  readers.note(Buffer.from('["pay",1]'), true);
  expect(['["pay",2]', '["pay"] ', '["payee",1]'].map(reads)).toEqual([true, true, false]);
  for (let count = 0; count < 8; count += 1) readers.note(Buffer.from('["pay",3]'), false);
  expect(reads('["pay",2]')).toBe(false);
});

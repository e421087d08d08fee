import type { EventPage } from "@destiny/client/events/read-log";
import { ALL_EVENTS, type NumberedEvent } from "@destiny/core/replica/state/events/event-questions";
import { encodeOutcome, type Reply } from "@destiny/core/wire/clients/reply";
import { NOTHING } from "@destiny/core/wire/peers/messages";
import { digestOf } from "@destiny/crypto/hash/sha256";
import { expect, test } from "vitest";
import type { LeaseCommand } from "../harness/watched-store.ts";
import { checkStream } from "./event-streams.ts";
import { ScheduledCommands } from "./scheduled-commands.ts";
import { TimeBounds } from "./time-bounds.ts";
import { checkRealTime } from "./transactions.ts";

const CLIENT = digestOf(NOTHING);
const FAULTY = 2;

function receipt(seq: number, time: number): Reply {
  const results = [encodeOutcome({ ok: true, result: NOTHING, stamp: { operation: CLIENT, time } })];
  return { type: "plain", client: CLIENT, timestamp: seq, seq, entry: 0, results };
}

test("S15: only what correct clocks showed since the call bounds the time, and the time follows the order", () => {
  let now = 0;
  const bounds = new TimeBounds({ faulty: new Set([FAULTY]), now: () => now, submittedAt: () => 10 });
  bounds.readClock(0, 1_000);
  expect(() => bounds.replied(0, receipt(1, 1_000))).toThrow("no correct clock was read since the call");
  now = 10;
  for (const [replica, millis] of [5_000, 5_300, 9_000].entries()) bounds.readClock(replica, millis);
  expect(() => bounds.replied(0, receipt(1, 3_999))).toThrow("1001 ms behind");
  expect(() => bounds.replied(0, receipt(1, 5_301))).toThrow("1 ms ahead");
  bounds.replied(0, receipt(3, 5_300));
  bounds.replied(0, receipt(1, 4_000));
  expect(() => bounds.replied(0, receipt(4, 5_299))).toThrow("goes back");
});

test("S16: a lease lasts from its last renewal, and a scheduled command runs again only in a replay", () => {
  const schedule = new ScheduledCommands(new Set([FAULTY]));
  const result = { type: "lease", lease: 1, ttlMillis: 1_000, remainingMillis: 1_000, keys: [] } as const;
  const expiry = (time: number, id: string, seed = id): LeaseCommand => ({
    request: { type: "expire", lease: 1 },
    result: { type: "revoked", revision: 1, deleted: 0 },
    time,
    scheduled: { id, seed },
  });
  schedule.ranLeaseCommand(0, {
    request: { type: "keepAlive", lease: 1 },
    result,
    time: 500,
    scheduled: null,
  });
  expect(() => schedule.ranLeaseCommand(0, expiry(1_499, "a"))).toThrow("1 ms early");
  schedule.ranLeaseCommand(0, expiry(1_500, "b"));
  expect(() => schedule.ranLeaseCommand(0, expiry(1_500, "b"))).toThrow("a second time");
  schedule.started(0);
  schedule.ranLeaseCommand(0, expiry(1_500, "b"));
  expect(() => schedule.ranLeaseCommand(1, expiry(1_500, "b", "elsewhere"))).toThrow("another place");
  expect(() => schedule.checkCount(3)).toThrow("2 scheduled commands have run");
});

test("S17: a gap, a repetition, an invention and a false expiry are violations", () => {
  const event = (number: number): NumberedEvent => ({
    number,
    type: "put",
    key: NOTHING,
    data: Uint8Array.of(number),
  });
  const page = (last: number, events: NumberedEvent[] | null): EventPage => ({
    after: 0,
    last,
    events,
    bytes: 0,
  });
  const check =
    (...pages: EventPage[]) =>
    () =>
      checkStream({ filter: ALL_EVENTS, pages }, [1, 2, 3].map(event), 2);
  expect(check(page(1, null), page(3, [event(2), event(3)]))).not.toThrow();
  expect(check(page(2, [event(2)]))).toThrow("[2] instead of [1, 2]");
  expect(check(page(1, [event(1)]), page(2, [event(1), event(2)]))).toThrow("[1, 2] instead of [2]");
  expect(check(page(1, [{ ...event(1), data: NOTHING }]))).toThrow("no command has emitted");
  expect(check(page(4, [1, 2, 3, 4].map(event)))).toThrow("to 4 of 3");
  expect(check(page(2, null))).toThrow("has expired");
});

test("S18: no operation runs before one of a call that was answered before its own call was made", () => {
  const calls = [1, 2].map((timestamp) => ({
    operations: [],
    connection: 0,
    requests: [{ client: CLIENT, timestamp, digest: CLIENT }],
    submittedAt: 10 * timestamp,
    answer: { at: 10 * timestamp + 5, position: { seq: timestamp, entry: 0 }, results: [] },
    failure: null,
  }));
  const check =
    (...places: number[][]) =>
    () =>
      checkRealTime([{ calls }], {
        answer: (_, timestamp) => ({
          digest: CLIENT,
          position: 0,
          seq: 0,
          entry: 0,
          operations: [],
          results: [],
          places: places[timestamp - 1] ?? [],
        }),
      });
  expect(check([0, 1], [2])).not.toThrow();
  expect(check([0, 2], [1])).toThrow("call 0 of client 0 was answered before call 1");
});

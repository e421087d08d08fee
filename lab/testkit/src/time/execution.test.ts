import { TIME_LIMITS } from "@destiny/core/replica/execution/time/limits";
import type { Request } from "@destiny/core/wire/clients/request";
import { LIMITS } from "@destiny/core/wire/limits";
import { describe, expect, test } from "vitest";
import { diaryCommands } from "./diary.ts";
import { keyOf, request, Stage, timed } from "./stage.ts";

const TOO_MANY = "error: too many requests wait for the agreed time; try again later";

const of = (name: string, timestamp: number, ...commands: string[]): Request =>
  request(name, timestamp, diaryCommands(...commands));

describe("readings", () => {
  test("the time is the lowest of f + 1 readings within the tolerance", () => {
    const stage = new Stage({ clockTolerance: 500_000 });
    expect(stage.run(of("a", 1, "now x"))).toEqual([]);
    expect(stage.run(stage.reading("host 0", 9_000), stage.reading("host 1", 8_499))).toEqual([]);
    expect(stage.run(stage.reading("host 2", 9_500))).toEqual([["9000"]]);
  });

  test("no reading counts of a client, with a false signature, twice of one replica, of another round, or replayed", () => {
    const stage = new Stage();
    stage.run(of("a", 1, "now x"));
    const { round } = stage.state.time;
    const old = stage.reading("host 0", 1_000);
    const forged = stage.reading("host 1", 5_000);
    forged.valid = false;
    expect(stage.run(old, stage.reading("host 0", 5_000), stage.reading("host 0", 5_000), forged)).toEqual(
      [],
    );
    expect(stage.run(stage.reading("b", 5_000))).toEqual([["error: undefined"]]);
    expect(
      stage.run(
        stage.reading("host 1", 5_000, { round: round - 1 }),
        stage.reading("host 2", 5_000, { round: round + 1 }),
      ),
    ).toEqual([]);
    expect(stage.run(old, stage.reading("host 1", 5_000))).toEqual([["5000"]]);
  });

  test("a request gets no time from readings that may be older than the request", () => {
    const stage = new Stage();
    stage.run(of("a", 1, "at 1000 due"));
    const early = stage.reading("host 1", 1_000);
    stage.run(stage.reading("host 0", 1_000));
    expect(stage.run(of("a", 2, "now x"), of("b", 1, "now y"), early)).toEqual([]);
    stage.run(of("c", 1, "now z"));
    expect(stage.agree(5_000)).toEqual([["5000"], ["5000"]]);
    expect(stage.agree(6_000)).toEqual([["6000"]]);
    expect(stage.diary.names).toEqual(["due", "x", "y", "z"]);
  });
});

describe("deferred requests", () => {
  test("a client's bundled and pipelined commands keep their order, and each runs once", () => {
    const stage = new Stage();
    const first = of("a", 1, "one", "now two", "three");
    stage.run(first, of("b", 1, "other"));
    stage.run(first, of("a", 2, "four"), of("a", 3, "five", "now six"), of("a", 4, "seven"));
    expect(stage.run(stage.reading("host 0", 7), stage.reading("host 1", 7), first)).toEqual([
      ["", "7", ""],
      [""],
    ]);
    expect(stage.agree(8)).toEqual([["", "8"], [""]]);
    expect(stage.run(first)).toEqual([]);
    expect(stage.diary.names).toEqual(["one", "other", "two", "three", "four", "five", "six", "seven"]);
  });

  test("a request runs once although its client is evicted while it waits", () => {
    const stage = new Stage({}, { clientsMax: 2 });
    const waiting = of("a", 2, "one", "now two");
    stage.run(of("a", 1, "first"), waiting);
    for (const name of ["b", "c", "d"]) stage.run(of(name, 10, "fail"));
    expect(stage.state.clients.has(keyOf("a"))).toBe(false);
    stage.run(waiting);
    expect(stage.agree(7)).toEqual([["", "7"]]);
    stage.run(waiting);
    expect(stage.diary.names).toEqual(["first", "one", "two"]);
  });

  test("beyond a client's limit, its commands that need the time fail and the others run in order", () => {
    const stage = new Stage({ pipeline: 2 });
    stage.run(of("a", 1, "now x", "one"), of("a", 2, "two"), of("b", 1, "now y"));
    expect(stage.run(of("a", 3, "three", "now z"))).toEqual([[TOO_MANY, ""], [""], ["", TOO_MANY]]);
    expect(stage.agree(7)).toEqual([["7"]]);
    expect(stage.diary.names).toEqual(["one", "two", "three", "y"]);
  });

  test("beyond the limit on bytes a command fails, and a checkpoint holds the waiting requests", () => {
    const stage = new Stage();
    const large = `now ${"x".repeat(500_000)}`;
    // All clients together have twice the room of one.
    const fitting = Math.floor((2 * TIME_LIMITS.deferredBytesMax) / 500_200) - 1;
    for (let index = 0; index < fitting; index += 1) expect(stage.run(of(`c${index}`, 1, large))).toEqual([]);
    expect(stage.run(of("last", 1, large))).toEqual([[TOO_MANY]]);
    expect(new Stage({}, { after: stage }).state.time.deferred.size).toBe(fitting);
  });
});

describe("scheduled commands", () => {
  test("run in the order of their times, before a request that sees that time, and a failure is reported", () => {
    const stage = new Stage();
    const times = [50, 30, 90, 30, 10, 70, 20, 60, 40];
    stage.run(...timed(1, of("a", 1, ...times.map((at, index) => `at ${at} ${at}/${index}`), "at 15 fail")));
    stage.run(of("a", 2, "now x"));
    stage.agree(60);
    expect(stage.diary.names).toEqual(["10/4", "20/6", "30/1", "30/3", "40/8", "50/0", "60/7", "x"]);
    expect(stage.failures).toEqual(["as asked"]);
  });

  test("a reading before the first due time ends no round", () => {
    const stage = new Stage();
    stage.run(...timed(1, of("a", 1, "at 5000 due")));
    stage.run(stage.reading("host 0", 4_999), stage.reading("host 1", 5_000));
    expect(stage.state.time.now).toBe(1);
  });

  test("more than fit into an entry run in later rounds, in which the time stands still", () => {
    const stage = new Stage();
    const count = TIME_LIMITS.scheduledPerEntryMax + 1;
    stage.run(...timed(1, of("a", 1, ...Array.from({ length: count }, () => "at 10 again"))));
    stage.run(of("a", 2, "now x"));
    expect(stage.agree(10)).toEqual([]);
    expect(stage.agree(20)[0]?.at(-1)).toBe("10");
    expect(stage.state.time.scheduled).toBe(count);
  });
});

describe("no client holds up the others", () => {
  test("bursts of requests before the readings do not stop the time, also across a restart", () => {
    let stage = new Stage({ pipeline: 2 });
    stage.run(of("a", 1, "at 1000 due"));
    let timestamp = 0;
    const burst = (): Request[] => Array.from({ length: 3 }, () => of("b", ++timestamp, "now x"));
    for (let second = 1; second <= 2; second += 1) {
      const readings = stage.readings(second * 1_000);
      stage = new Stage({ pipeline: 2 }, { after: stage });
      stage.run(...burst(), ...readings);
    }
    expect(stage.diary.names).toContain("due");
  });

  test("a request behind a burst gets no time from readings that may be older than the request", () => {
    const stage = new Stage({ pipeline: 1 });
    stage.run(of("a", 1, "at 1000 due"), of("b", 1, "now x"), of("b", 2, "now x"));
    const old = stage.readings(1_000);
    stage.run(of("a", 2, "now y"));
    expect(stage.run(...old)).toEqual([]);
    expect(stage.agree(9_000)).toEqual([["9000"]]);
  });

  test("large results before the readings do not stop the time", () => {
    const stage = new Stage();
    stage.run(of("a", 1, "now x"));
    const count = Math.ceil(LIMITS.entryResultsBytesMax / 250_000);
    // The bytes of a request pay for the work of its result.
    const command = "bytes 250000 ".padEnd(10_000);
    const large = Array.from({ length: count }, (_, index) => of(`b${index}`, 1, command));
    expect(stage.execute(...large, ...stage.readings(1_000)).length).toBeGreaterThanOrEqual(count);
    expect(stage.state.time.now).toBe(1_000);
  });

  test("one client cannot use up the room for deferred requests", () => {
    const stage = new Stage({ pipeline: 64 });
    const large = `now ${"x".repeat(500_000)}`;
    const fitting = Math.floor(TIME_LIMITS.deferredBytesMax / 500_200);
    for (let index = 1; index <= fitting; index += 1) expect(stage.run(of("a", index, large))).toEqual([]);
    expect(stage.run(of("b", 1, large))).toEqual([]);
    expect(stage.run(of("a", fitting + 1, large)).at(-1)).toEqual([TOO_MANY]);
  });

  test("one client cannot use up the scheduled commands, and its repeating command goes on", () => {
    const stage = new Stage();
    const large = `at 9000 ${"x".repeat(65_536)}`;
    const call = (sent: Request): string[] => {
      let [reply] = stage.run(...timed(1, sent));
      while (reply === undefined) [reply] = stage.agree(1);
      return reply;
    };
    call(of("a", 1, "again"));
    let timestamp = 1;
    let refusal = "";
    while (refusal === "") refusal = call(of("a", ++timestamp, large))[0] ?? "";
    expect(timestamp - 1).toBe(TIME_LIMITS.scheduledBytesMax / 65_536);
    expect(refusal).toContain("this client has used up its share");
    expect(call(of("b", 1, large, large, large))[2]).toBe("");
    stage.agree(10);
    expect([stage.state.time.now, stage.failures]).toEqual([10, []]);
  });
});

test("a restored cluster forgets a time that is ahead, and a new epoch keeps it", () => {
  for (const restoredAt of [1_800_000_000_000, undefined]) {
    const number = restoredAt === undefined ? 1 : 0;
    const old = new Stage();
    old.run(of("a", 1, "now x"));
    old.agree(90_000);
    const stage = new Stage({}, { after: old, epoch: { number, slotsBefore: 2, restoredAt } });
    stage.run(of("a", 2, "now y"));
    expect(stage.agree(5_000)).toEqual([[number === 0 ? "5000" : "90000"]]);
  }
});

import { FaultModel } from "@destiny/core/kernel/fault-model";
import { defaultParameters, type Parameters } from "@destiny/core/parameters";
import { createExecutionState, type ExecutionState } from "@destiny/core/replica/execution-state";
import { TIME_LIMITS } from "@destiny/core/replica/time/limits";
import { TreeForm } from "@destiny/core/replica/tree-form";
import { HotNodes } from "@destiny/core/state-tree/hot-nodes";
import { MemoryNodes } from "@destiny/core/state-tree/node-store";
import { encodeBatch } from "@destiny/core/wire/batch";
import { encodeReading } from "@destiny/core/wire/clock-reading";
import { Request } from "@destiny/core/wire/request";
import { digestOf } from "@destiny/crypto/hash/sha256";
import { describe, expect, test } from "vitest";
import { Diary, diaryCommands, textsOf } from "./diary.ts";

const keyOf = (name: string): string => name.padEnd(32, ".");
const HOSTS = ["host 0", "host 1", "host 2"];
const TOO_MANY = "error: too many requests wait for the agreed time; try again later";

function request(name: string, timestamp: number, operations: readonly Uint8Array[]): Request {
  const made = Request.create(
    { client: keyOf(name), timestamp, operations },
    digestOf,
    () => new Uint8Array(64),
  );
  made.valid = true;
  return made;
}

const of = (name: string, timestamp: number, ...commands: string[]): Request =>
  request(name, timestamp, diaryCommands(...commands));

/** The execution state of a cluster of three, without replicas. */
class Stage {
  readonly diary = new Diary();
  readonly failures: string[] = [];
  readonly state: ExecutionState;
  readonly form: TreeForm;
  #seq = 0;
  #timestamp = 0;

  constructor(parameters: Partial<Parameters> = {}, clientsMax = 100_000) {
    this.state = createExecutionState({
      ...{ self: 0, replies: "plain", hash: digestOf, service: this.diary, explainsFailures: true },
      faults: FaultModel.hybrid(3),
      parameters: defaultParameters(3, parameters),
      clientPolicy: { type: "anyone", clientsMax },
      hostKeys: HOSTS.map(keyOf),
      isPartitioned: () => false,
      push: () => undefined,
      onScheduledFailure: (_, outcome) => void this.failures.push(outcome.ok ? "" : (outcome.text ?? "")),
    });
    this.form = new TreeForm(new HotNodes(digestOf, new MemoryNodes()), this.state);
  }

  /** Executes an entry, and returns the texts of the replies in it. */
  run(...requests: Request[]): string[][] {
    this.#seq += 1;
    const delivery = { seq: this.#seq, entry: 0, coordinator: 0, value: encodeBatch(requests, digestOf) };
    return (this.state.executor.execute(delivery)?.answered ?? []).map(({ reply }) =>
      textsOf(reply?.results),
    );
  }

  reading(name: string, clock: number, round = this.state.time.round): Request {
    this.#timestamp += 1;
    return request(name, this.#timestamp, [encodeReading({ round, clock })]);
  }

  /** Ends the round with two readings. */
  agree(clock: number): string[][] {
    return this.run(this.reading("host 0", clock), this.reading("host 1", clock));
  }
}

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
      stage.run(stage.reading("host 1", 5_000, round - 1), stage.reading("host 2", 5_000, round + 1)),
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

  test("below level 3 a reading is a malformed command, and a service gets no invocation", () => {
    const stage = new Stage({ featureLevel: 2 });
    expect(stage.run(of("a", 1, "now x"), stage.reading("host 0", 1))).toEqual([
      ["undefined"],
      ["error: undefined"],
    ]);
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
    const stage = new Stage({}, 2);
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
    const fitting = Math.floor(TIME_LIMITS.deferredBytesMax / 500_200);
    for (let index = 0; index < fitting; index += 1) expect(stage.run(of(`c${index}`, 1, large))).toEqual([]);
    expect(stage.run(of("last", 1, large))).toEqual([[TOO_MANY]]);
    const saved = stage.form.take(new Uint8Array(0)).advance(Number.POSITIVE_INFINITY)?.saved.pages ?? [];
    stage.form.restore(saved.map(({ bytes }) => bytes));
    expect(stage.state.time.deferred.size).toBe(fitting);
  });
});

describe("scheduled commands", () => {
  test("run in the order of their times, before a request that sees that time, and a failure is reported", () => {
    const stage = new Stage();
    const times = [50, 30, 90, 30, 10, 70, 20, 60, 40];
    stage.run(of("a", 1, ...times.map((at, index) => `at ${at} ${at}/${index}`), "at 15 fail", "now x"));
    stage.agree(60);
    expect(stage.diary.names).toEqual(["10/4", "20/6", "30/1", "30/3", "40/8", "50/0", "60/7", "x"]);
    expect(stage.failures).toEqual(["as asked"]);
  });

  test("a reading before the first due time ends no round", () => {
    const stage = new Stage();
    stage.run(of("a", 1, "at 5000 due"));
    stage.run(stage.reading("host 0", 4_999), stage.reading("host 1", 5_000));
    expect(stage.state.time.now).toBe(0);
  });

  test("more than fit into an entry run in later rounds, in which the time stands still", () => {
    const stage = new Stage();
    const count = TIME_LIMITS.scheduledPerEntryMax + 1;
    stage.run(of("a", 1, ...Array.from({ length: count }, () => "at 5 again"), "now x"));
    expect(stage.agree(10)).toEqual([]);
    expect(stage.agree(20)[0]?.at(-1)).toBe("10");
    expect(stage.state.time.scheduled).toBe(count);
  });
});

import { JOB_WORK } from "@destiny/core/replica/execution/time/work-limits";
import { backgroundStatusOf } from "@destiny/core/replica/wiring/background-status";
import { collection } from "@destiny/core/service/collections/collection";
import { JOB_LIMITS } from "@destiny/core/service/interface/job-work";
import { flawAtLevel } from "@destiny/core/service/versions/needed-rules";
import { expect, test, vi } from "vitest";
import { ReadingReplica } from "../shared-results/reading-replica.ts";
import { timed } from "../time/stage.ts";
import { JobStage } from "./job-stage.ts";
import { ledgerWith, type Task } from "./ledger.ts";

const ledger = ledgerWith();

function open(rows: number, parameters = {}) {
  const bed = new JobStage(ledger, parameters);
  bed.call("fill", rows, "filler");
  const start = (task: Task = {}, client?: string): string => bed.call("start", task, client);
  const status = () => backgroundStatusOf(bed.stage.state).jobs;
  /** Lets each entry cost so many units, and returns the sizes of the job's commands from now on. */
  const weigh = (units: number): number[] => {
    const sizes: number[] = [];
    bed.extraUnits = ([name, call]) => {
      const count = name === "job:count" ? Object(call).count : 0;
      if (count > 0) sizes.push(count);
      return units * (count ?? 0);
    };
    return sizes;
  };
  return { bed, start, status, weigh };
}

test("a job visits each entry, runs done once, and then asks for no round", () => {
  const { bed, start, status } = open(1_500);
  const id = start();
  expect(bed.progress(id)).toEqual({
    id,
    name: "count",
    status: "running",
    total: 1_500,
    visited: 0,
    failed: 0,
  });
  bed.round();
  const { visited } = bed.progress(id);
  expect([visited > 0, visited < 1_500]).toEqual([true, true]);
  expect(status()).toEqual([{ ...bed.progress(id), waitsFor: null }]);
  bed.settle();
  expect(bed.progress(id)).toMatchObject({ status: "done", visited: 1_500 });
  expect([bed.call("visits"), bed.call("notes"), status()]).toEqual([1_500, { ends: 1, failed: 0 }, []]);
  expect(bed.stage.state.executor.rounds.isAwaited).toBe(false);
});

test("a command that throws starts no job", () => {
  const { bed } = open(3);
  expect(() => bed.call("startAndFail", {})).toThrow("job-1");
  expect([bed.settle(), bed.progress("job-1"), bed.call("visits")]).toEqual([0, null, 0]);
});

test("a client cannot call a job's command", () => {
  const { bed, start } = open(3);
  start();
  expect(() => bed.call("job:count", { job: 1, count: 3 })).toThrow();
  expect(bed.call("visits")).toBe(0);
});

test.each(["throws", "unfit"] as const)("an entry that %s is undone alone, and can be repeated", (flaw) => {
  const { bed, start } = open(200);
  const keys = [0, 77, 78, 199];
  bed.call(
    "spoil",
    keys.map((key) => [key, flaw]),
  );
  const id = start({ emits: true, schedules: 1 });
  bed.settle();
  const effects = () => [bed.call("visits"), bed.stage.state.events.count, bed.stage.state.time.scheduled];
  expect([effects(), bed.call("notes")]).toEqual([[196, 196, 196], { ends: 1, failed: 4 }]);
  const errorOf = (key: number) =>
    expect.stringMatching(flaw === "throws" ? `row ${key} is bad` : `entry ${key} of rows`);
  expect(bed.failures).toMatchObject(keys.map((key) => ({ source: id, key, error: errorOf(key) })));

  bed.forAllFailures("repeat");
  bed.settle();
  expect([bed.failures.length, bed.progress(id).failed]).toEqual([4, 4]);
  bed.call("mend");
  bed.forAllFailures("repeat");
  bed.settle();
  expect([effects(), bed.failures]).toEqual([[200, 200, 200], []]);
  expect(bed.progress(id)).toMatchObject({ status: "done", visited: 200, failed: 0 });
});

test("entries that exceed a command's limit only together do not fail, and few commands are wasted", () => {
  const { bed, start, weigh } = open(400);
  const sizes = weigh(0);
  start({ schedules: 30 });
  bed.settle();
  expect([bed.call("visits"), bed.failures]).toEqual([400, []]);
  // Eight entries fit into the limit of 256 scheduled commands.
  expect(sizes.filter((size) => size > 8).length).toBeLessThan(sizes.length / 6);
});

test.each([
  [0, 200, 500],
  [500, 17, 20],
  [9_000, 1, 1],
])("entries of %i further units get commands of %i to %i", (units, least, most) => {
  const { bed, start, weigh } = open(600);
  const sizes = weigh(units);
  start();
  for (let round = 0; round < 3; round += 1) bed.round();
  expect(sizes[5]).toBeGreaterThanOrEqual(least);
  expect(sizes[5]).toBeLessThanOrEqual(most);
});

test.each([
  ["the starter", "anna", 500],
  ["another client", "bert", 500],
  ["the starter, beside entries that take several rounds", "anna", 90_000],
])("the calls of %s keep half of the work", (_, client, units) => {
  const { bed, start } = open(3_000);
  for (const starter of ["anna", "anna", "carl"]) start({}, starter);
  const work = { job: 0, calls: 0 };
  bed.extraUnits = ([name, call]) => {
    const extra =
      name === "work" ? 1_000 : units * Math.min(Object(call).count ?? 0, units > 500 ? 1 : 1_000);
    work[name === "work" ? "calls" : "job"] += extra;
    return extra;
  };
  bed.stage.execute(...timed(bed.clock, bed.request(client, "work", undefined, 4_000)));
  Object.assign(work, { calls: 0 });
  for (let round = 0; round < 30; round += 1) bed.round();
  expect(work.job).toBeGreaterThan(20 * JOB_WORK.perRound);
  expect(work.job).toBeLessThan(30 * JOB_WORK.perRound + 2 * Math.max(units, 16 * 500));
  expect(work.calls).toBeGreaterThan(work.job);
  expect(bed.stage.state.executor.rounds.leavesHalf).toBe(true);
});

test("jobs do more in a round only while nobody calls", () => {
  const { bed, start, status, weigh } = open(600);
  weigh(1_000);
  start();
  const visitsInRound = (): number => {
    const before = status()[0]?.visited ?? 0;
    bed.round();
    return (status()[0]?.visited ?? 0) - before;
  };
  visitsInRound();
  expect(visitsInRound()).toBeGreaterThan(90);
  bed.call("work", undefined, "bert");
  expect(visitsInRound()).toBeLessThan(30);
});

test("jobs take turns", () => {
  const { bed, start, weigh } = open(300);
  weigh(1_000);
  const ids = [start(), start()];
  for (let round = 0; round < 2; round += 1) bed.round();
  for (const id of ids) expect(bed.progress(id).visited).toBeGreaterThan(30);
});

test("a cancelled job visits no further entry, does not run done, and leaves only its progress", () => {
  const { bed, start, weigh } = open(100);
  const bytes = () => bed.stage.state.quota.sizes.serviceBytes;
  weigh(600);
  const id = start({ moves: true });
  bed.round();
  const visits = bed.call("visits");
  const withMarks = bytes();
  expect([bed.call("cancel", id), bed.call("cancel", id)]).toEqual([true, false]);
  expect(bed.progress(id)).toMatchObject({ status: "cancelled", visited: visits });
  bed.settle();
  expect([bed.call("visits"), bed.call("notes"), bed.progress(id).status]).toEqual([visits, {}, "cancelled"]);
  expect(bed.keysWith("##marks#")).toEqual([]);
  expect(bytes()).toBeLessThan(withMarks);
});

test("an id in a client's argument cancels only that client's job, unless the service says anyCaller", () => {
  const { bed, start } = open(1);
  const id = start();
  expect(() => bed.call("cancel", id, "bert")).toThrow(`names ${id}, which another caller has started`);
  expect(bed.call("cancelAny", id, "bert")).toBe(true);
});

test("a failure of done stops the job until it is repeated, and dismissing it cancels the job", () => {
  const { bed, start, status } = open(5);
  const ids = [start({ failsAtEnd: true }), start({ failsAtEnd: true })];
  bed.settle();
  expect(bed.failures).toMatchObject(ids.map((source) => ({ source, key: undefined, error: "no end" })));
  expect(status().map((job) => job.status)).toEqual(["stopped", "stopped"]);
  bed.stage.state.time.commands.failures.dismiss(bed.failures[0]?.number as number);
  bed.call("mend");
  bed.forAllFailures("repeat");
  bed.settle();
  expect(ids.map((id) => bed.progress(id).status)).toEqual(["cancelled", "done"]);
  expect([bed.call("visits"), bed.call("notes"), bed.failures]).toEqual([
    10,
    { mended: 1, ends: 1, failed: 0 },
    [],
  ]);
});

test("a job waits at the quota, takes nothing of the room for scheduled commands, and goes on when there is room", () => {
  const quotaBytes = 100_000;
  const { bed, start, status } = open(150, { quotaBytes });
  const id = start({ note: "x".repeat(1_000) });
  bed.settle();
  expect([status()[0]?.waitsFor, bed.failures]).toEqual(["quota", []]);
  expect(bed.stage.state.quota.status.bytes).toBeLessThan(quotaBytes + 100);
  for (let tries = 0; tries < 5; tries += 1) {
    bed.call("shorten");
    bed.round(10_000);
    bed.settle();
  }
  expect([bed.progress(id).status, bed.call("visits")]).toEqual(["done", 150]);
});

test("a job waits while its starter has no room for failures", () => {
  const { bed, start, status } = open(5);
  const hasRoom = vi.spyOn(bed.stage.state.time.commands.failures, "hasRoom").mockReturnValue(false);
  start();
  bed.settle();
  expect([status()[0]?.waitsFor, bed.call("visits")]).toEqual(["failures", 0]);
  hasRoom.mockRestore();
  expect(bed.stage.state.executor.rounds.wants({ clock: bed.clock + 10_000, offset: 0 })).toBe(true);
  bed.round(10_000);
  expect(bed.call("visits")).toBe(5);
});

test("one caller gets half of the unfinished jobs, and the progress of the last finished ones stays", () => {
  const { bed, start } = open(0);
  const startMany = (count: number) =>
    bed.stage.execute(...timed(bed.clock, bed.request("anna", "start", {}, count)));
  const most = JOB_LIMITS.unfinishedMax / 2;
  startMany(most);
  expect(() => start()).toThrow(
    `too many jobs are unfinished, of which this caller's organisation or key has ${most}`,
  );
  let last = Number(start({}, "bert").slice("job-".length));
  for (bed.settle(); last <= JOB_LIMITS.finishedMax; last += most) {
    startMany(most);
    bed.settle();
  }
  const oldest = last - JOB_LIMITS.finishedMax + 1;
  expect([bed.progress(`job-${oldest - 1}`), bed.progress(`job-${oldest}`).status]).toEqual([null, "done"]);
});

test("an argument has at most 4 KiB", () => {
  expect(() => open(0).start({ note: "x".repeat(4_096) })).toThrow(
    "startJob count: the argument has 4107 bytes, and may have 4096",
  );
});

test("a replica that restarts in every round has the state of one that does not", () => {
  const [steady, restarted] = [open(120), open(120)].map(({ bed, start, weigh }) => {
    bed.call("spoil", [
      [30, "throws"],
      [90, "unfit"],
    ]);
    weigh(900);
    for (const task of [{ moves: true }, { failsAtEnd: true }]) start(task);
    return bed;
  }) as [JobStage, JobStage];
  for (let round = 0; round < 25; round += 1) {
    restarted.restart();
    for (const bed of [steady, restarted]) bed.round();
    expect(restarted.stage.checkpoint().root).toBe(steady.stage.checkpoint().root);
  }
  expect(steady.failures).toHaveLength(5);
});

test("an entry whose conversion fails is a failed entry, and the index that the job has walked is deleted afterwards", () => {
  const { bed, start } = open(40);
  const id = start();
  const convert = (row: object, key: number) => {
    if (key === 20) throw new Error("no way");
    return row;
  };
  const each = (_: unknown, [, row]: [number, { visits: number }]) => {
    row.visits += 1;
  };
  const jobs = { count: { argument: ledger.jobs?.get("count")?.argument, over: "rows", each } };
  bed.upgrade(ledgerWith({ version: 2, previous: ledger, convertEach: { rows: convert }, jobs }));
  bed.settle();
  expect(bed.progress(id)).toMatchObject({ status: "done", visited: 39, failed: 1 });
  expect(bed.failures).toMatchObject([{ key: 20, error: expect.stringContaining("no way") }]);
  expect([bed.keysWith("##1#"), bed.keysWith("##marks#")]).toEqual([[], []]);
});

test("the rows of an index that a version drops stay until the job has passed them", () => {
  const { bed, start } = open(40);
  const id = start();
  const collections = { rows: collection().withKey("number").withSums("visits"), notes: collection() };
  const jobs = { count: { argument: ledger.jobs?.get("count")?.argument, over: "rows", each() {} } };
  bed.upgrade(ledgerWith({ version: 2, previous: ledger, collections, jobs }));
  bed.settle();
  expect([bed.progress(id).visited, bed.keysWith("##1#")]).toEqual([40, []]);
});

test("a version that declares a job over another collection stops it", () => {
  const { bed, start } = open(3);
  start();
  const jobs = { count: { argument: ledger.jobs?.get("count")?.argument, over: "notes", each() {} } };
  bed.upgrade(ledgerWith({ version: 2, previous: ledger, jobs }));
  bed.settle();
  expect(bed.failures).toMatchObject([
    { error: "the job count began over rows, and is now declared over notes" },
  ]);
});

test("a restored cluster gives out no id that the exported one may have given out", () => {
  const { bed, start } = open(1);
  start();
  bed.enterEpoch(bed.clock);
  expect(start()).toBe(`job-${bed.stage.state.events.restoreMark + 1}`);
  expect(bed.stage.state.events.restoreMark).toBeGreaterThan(1e9);
});

test("feature level 9 refuses a version with jobs", () => {
  expect(flawAtLevel([ledger], { featureLevel: 9 })).toMatch(/has jobs, which feature level 9 lacks/);
  expect(flawAtLevel([ledger], { featureLevel: 10 })).toBeNull();
});

test("a live query follows a job's progress", () => {
  const replica = new ReadingReplica(ledger.create());
  const shown = replica.watch("ann", [["progress", "job-1"]]);
  const after = (change: () => unknown): unknown => {
    change();
    replica.settle();
    return JSON.parse(shown[0] ?? "");
  };
  expect(after(() => replica.command(["fill", 3]))).toBeNull();
  expect(after(() => replica.command(["start", {}]))).toMatchObject({ status: "running", visited: 0 });
  expect(after(() => replica.step())).toMatchObject({ status: "done", visited: 3 });
});

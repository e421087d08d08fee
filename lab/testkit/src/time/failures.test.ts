import { TIME_LIMITS } from "@destiny/core/replica/execution/time/limits";
import { backgroundStatusOf } from "@destiny/core/replica/wiring/background-status";
import { FAILURE_LIMITS, type FailurePage } from "@destiny/core/service/interface/failures";
import { encodeJson } from "@destiny/core/service/values/canonical-json";
import { expect, test } from "vitest";
import { lower, Office } from "./office.ts";
import { keyOf } from "./stage.ts";

/** An office in which one scheduled command of each client has failed: failure-1, failure-2 and so on. */
function failedFor(...clients: string[]): Office {
  const office = new Office();
  for (const client of clients) office.run(client, ({ now, schedule }) => schedule(now + 5, "work", client));
  office.isBroken = true;
  office.pass(10);
  office.isBroken = false;
  return office;
}

function failEntries(office: Office, count: number, source = "job-1"): void {
  for (let entry = 0; entry < count; entry += 1) {
    const command = encodeJson(["work", `entry ${entry}`]);
    office.commands.fail(
      { kind: "job", name: "interest", source, caller: keyOf("ann"), at: 1, command },
      "no rate",
    );
  }
}

const idsIn = (page: unknown): string[] => (page as FailurePage).failures.map(({ id }) => id);
const allIn = (office: Office): string[] =>
  idsIn(office.run("cy", ({ failures }) => failures({ anyCaller: true })));

test("a failure stays until a repetition succeeds, which runs once and with the first caller", () => {
  const office = failedFor("ann");
  const first = { id: "failure-1", kind: "scheduled", name: "work", source: "scheduled-1", argument: "ann" };
  const due = { at: office.now - 5, failedAt: office.now, error: "out of order", callerName: "acme" };
  expect(office.run("ann", ({ failures }) => failures())).toMatchObject({
    failures: [{ ...first, ...due, attempts: 1, isRepeating: false, user: null }],
    next: null,
  });

  office.isBroken = true;
  office.run("amy", ({ repeatFailure }) => repeatFailure("failure-1"));
  expect(office.run("ann", ({ failures }) => failures().failures)).toMatchObject([{ isRepeating: true }]);
  office.pass(10);
  expect(office.run("ann", ({ failures }) => failures().failures)).toMatchObject([
    { ...first, at: due.at, failedAt: office.now, attempts: 2, isRepeating: false },
  ]);

  office.isBroken = false;
  for (const client of ["bob", "cy"])
    office.run(client, ({ repeatFailure }) => repeatFailure({ id: "failure-1", anyCaller: true }));
  expect(office.run("ann", ({ cancel }) => cancel("scheduled-1"))).toBe(false);
  office.pass(10);
  expect([office.done, allIn(office)]).toEqual([["ann for acme"], []]);
  expect(office.run("ann", ({ repeatFailure }) => repeatFailure("failure-1"))).toBe(false);
});

test("a dismissal ends a waiting repetition, and a command that throws settles nothing", () => {
  const office = failedFor("ann", "amy");
  office.run("ann", ({ repeatFailure, dismissFailure }) => {
    repeatFailure("failure-1");
    dismissFailure("failure-2");
    throw new Error("undone");
  });
  office.pass(10);
  expect(allIn(office)).toEqual(["failure-1", "failure-2"]);
  office.run("ann", ({ repeatFailure }) => repeatFailure("failure-1"));
  expect(
    office.run("ann", ({ dismissFailure: dismiss }) => [dismiss("failure-1"), dismiss("failure-1")]),
  ).toEqual([true, false]);
  office.pass(10);
  expect([office.done, allIn(office), office.stage.state.time.scheduled]).toEqual([[], ["failure-2"], 0]);
});

test("by default, a service neither shows nor settles the failures of another organisation", () => {
  const office = failedFor("ann", "bob", "amy");
  expect(idsIn(office.run("amy", ({ failures }) => failures()))).toEqual(["failure-1", "failure-3"]);
  expect(idsIn(office.run("bob", ({ failures }) => failures({ source: "scheduled-1" })))).toEqual([]);
  expect(idsIn(office.run("bob", ({ failures }) => failures({ source: "scheduled-2" })))).toEqual([
    "failure-2",
  ]);
  for (const member of ["repeatFailure", "dismissFailure"] as const)
    expect(office.run("bob", (context) => context[member]("failure-1"))).toContain(
      "no failure of the caller's organisation",
    );
  failEntries(office, 1);
  expect(idsIn(office.run("bob", ({ failures }) => failures({ source: "job-1" })))).toEqual([]);
  expect(allIn(office)).toHaveLength(4);
});

test("an administrator settles its own organisation's failures, and cannot reach those of another one that has an administrator", () => {
  const office = failedFor("ann", "bob");
  expect(idsIn(office.ask("admin of acme", { action: "list" }))).toEqual(["failure-1"]);
  expect(idsIn(office.ask("admin of acme", { action: "list", id: "failure-2" }))).toEqual([]);
  expect(office.ask("admin of acme", { action: "dismiss", id: "failure-2" })).toMatchObject({
    done: 0,
    waiting: 0,
  });
  expect(office.ask("admin of acme", { action: "dismiss" })).toMatchObject({ done: 1, next: null });
  expect(office.ask("bob", { action: "dismiss" })).toContain("only an administrator");
  expect(office.ask("admin of bolt", { action: "repeat", name: "work" })).toMatchObject({ done: 1 });
  office.pass(10);
  expect([office.done, allIn(office)]).toEqual([["bob for bolt"], []]);
  expect(office.run("admin of acme", () => "it is no client")).toBeUndefined();
});

test("the failures of an organisation without an administrator need as many as a change", () => {
  const before = failedFor("cy");
  for (const action of ["repeat", "dismiss", "dismiss"] as const)
    expect(before.ask("admin of acme", { action })).toMatchObject({ done: 0, waiting: 1, threshold: 2 });
  const office = new Office({ after: before });
  expect(office.ask("admin of bolt", { action: "repeat" })).toMatchObject({ done: 0, waiting: 1 });
  expect(office.ask("admin of bolt", { action: "dismiss" })).toMatchObject({ done: 1, waiting: 0 });
  expect(allIn(office)).toEqual([]);
});

test("failures and repetitions survive a restart and a restore, and count as stored bytes", () => {
  const office = failedFor("ann", "bob");
  const bytesOf = ({ stage }: Office): number => stage.state.quota.account.status.other.bytes;
  const before = bytesOf(office);
  failEntries(office, 3);
  expect(bytesOf(office) - before).toBeGreaterThan(3 * 90);
  office.run("ann", ({ repeatFailure }) => repeatFailure("failure-1"));

  const restarted = new Office({ after: office });
  expect(backgroundStatusOf(restarted.stage.state)).toMatchObject({
    failureCount: 5,
    failures: [
      { kind: "job", name: "interest", count: 3 },
      { kind: "scheduled", name: "work", count: 2 },
    ],
  });
  expect(bytesOf(restarted)).toBe(bytesOf(office));
  expect(restarted.commands.failures.roomToRepeat(keyOf("ann"))).toBe(FAILURE_LIMITS.repeatingMax - 1);
  const restored = new Office({ after: restarted, epoch: { number: 1, restoredAt: office.now } });
  restored.pass(10);
  expect([restored.done, allIn(restored).length]).toEqual([["ann for acme"], 4]);
});

test("a failed command keeps its room in the schedule, so that its caller is refused and nothing is dropped", () => {
  lower(TIME_LIMITS, { scheduledMax: 4 });
  const office = failedFor("ann", "ann", "ann", "ann");
  const scheduleFor = (client: string) =>
    office.run(client, ({ schedule }) => schedule(2e12, "work", client));
  expect(scheduleFor("ann")).toContain(
    "with 0 that have not run, and 4 that have failed: see destiny failures",
  );
  expect(scheduleFor("bob")).toBe("scheduled-5");
  office.ask("admin of acme", { action: "repeat" });
  office.pass(10);
  expect(scheduleFor("ann")).toBe("scheduled-6");
});

test.each([{ countMax: 10 }, { bytesMax: 180 }])(
  "with %o, a job is held back while others have room",
  (limits) => {
    lower(FAILURE_LIMITS, limits);
    const office = new Office();
    const { failures } = office.commands;
    failEntries(office, 9);
    expect(failures.hasRoom("job", keyOf("ann"))).toBe(true);
    failEntries(office, 1);
    expect(failures.hasRoom("job", keyOf("ann"))).toBe(false);
    expect([failures.hasRoom("job", keyOf("bob")), failures.hasRoom("recurring", keyOf("ann"))]).toEqual([
      true,
      true,
    ]);
  },
);

test("pages list each failure of a job once, and repetitions wait for room", () => {
  lower(FAILURE_LIMITS, { repeatingMax: 100 });
  const office = new Office();
  failEntries(office, 2, "job-2");
  failEntries(office, 260);
  const pages = office.run("ann", ({ failures }) => {
    const all = [failures({ source: "job-1" })];
    for (let after = all[0]?.next; after; after = all.at(-1)?.next)
      all.push(failures({ source: "job-1", after }));
    return all.map(idsIn);
  });
  expect(pages.flat()).toEqual(Array.from({ length: 260 }, (_, index) => `failure-${index + 3}`));

  const request = { action: "repeat", source: "job-1" } as const;
  expect(office.ask("admin of acme", request)).toMatchObject({
    done: 100,
    isBusy: true,
    next: "failure-102",
  });
  expect(office.run("ann", ({ repeatFailure }) => repeatFailure("failure-1"))).toContain("try again later");
  for (const after of ["failure-102", "failure-202"]) {
    office.pass(10);
    office.ask("admin of acme", { ...request, after });
  }
  office.pass(10);
  expect([new Set(office.done).size, office.done.length, allIn(office).length]).toEqual([260, 260, 2]);
});

test("a page ends before its arguments outgrow a reply", () => {
  const office = new Office();
  office.run("ann", ({ schedule }) =>
    Array.from({ length: 9 }, () => schedule(0, "work", "a".repeat(60_000))),
  );
  office.isBroken = true;
  office.pass(10);
  expect(office.ask("admin of acme", { action: "list" })).toMatchObject({ next: "failure-5" });
});

test("at feature level 9, a failure is only logged, and a context lists no further members", () => {
  const office = new Office({ parameters: { featureLevel: 9 } });
  office.run("ann", ({ schedule }) => schedule(0, "work", "a"));
  office.isBroken = true;
  office.pass(10);
  expect([office.stage.failures, office.commands.failures.size]).toEqual([["out of order"], 0]);
  expect(office.run("ann", (context) => ["failures" in context, Object.keys(context).length])).toEqual([
    false,
    12,
  ]);
  expect(office.run("ann", ({ failures }) => failures())).toContain("only from feature level 10 on");
  expect(office.ask("admin of acme", { action: "list" })).toBeUndefined();
});

import assert from "node:assert/strict";
import { fileURLToPath } from "node:url";
import { NEWEST_FEATURE_LEVEL } from "@destiny/core/kernel/rules";
import { OperationRunner } from "@destiny/core/replica/execution/operation-runner";
import { encodeOperation, OperationKind } from "@destiny/core/service/interface/operation";
import { pagesOf } from "@destiny/core/service/versions/convertible";
import { digestOf } from "@destiny/crypto/hash/sha256";
import { reportDependences } from "@destiny/runtime/execution/dependence/report-dependences";
import { traceProgram } from "@destiny/runtime/loading/program-trace";
import { RealmProgram } from "@destiny/runtime/realm/realm-program";
import { RealmService } from "@destiny/runtime/realm/realm-service";
import { expect, onTestFinished, test, vi } from "vitest";
import { keeping, keepingPlain } from "../../../../tests/support/services/keeping-service.ts";
import {
  current,
  custom,
  defineLater,
  plain,
  plainNext,
  seen,
} from "../../../../tests/support/services/variables-service.ts";
import { testService } from "../testing.ts";

test.each([
  ["returns", "has another result: 1 instead of 2"],
  ["stores", "stores other data"],
  ["emits", "emits other events"],
  ["schedules", "schedules other commands"],
  ["throws", 'has another result: null instead of the error "again"'],
] as const)("testService names a command that %s by a module's counter", async (name, difference) => {
  const call: (argument: null) => PromiseLike<unknown> = testService(current).client("alice")[name];
  await call(null);
  await expect(call(null)).rejects.toThrow(
    `the command ${name} depends on a module's variable. With newly loaded modules, the call ${difference}.`,
  );
});

test("a query, a scheduled command and a kept time are named", async () => {
  const tested = testService(current, { now: 5 });
  const alice = tested.client("alice");
  await alice.began();
  await alice.schedules(null);
  await expect(alice.reads()).rejects.toThrow("the query reads depends");
  expect(() => tested.advance(1)).toThrow("the command returns depends");
  await expect(alice.began()).rejects.toThrow("6 instead of 5");
});

test("testService names a query that keeps data of the state, although commands clear its cache", async () => {
  const alice = testService(keeping).client("alice");
  await alice.add(3);
  await expect(alice.total()).rejects.toThrow(
    /query total .* skips when it is repeated. A query must keep no data/,
  );
  await expect(testService(keepingPlain).client("alice").first()).rejects.toThrow("the query first depends");
  expect(await alice.size()).toBe(1);
  await alice.add(4);
  await expect(alice.size()).rejects.toThrow(/query size .* 2 instead of 1/);
  for (const root of [3, 3]) {
    expect((await alice.harmless({ root }))[0]).toBe(9);
    await alice.add(root);
  }
});

test("destiny up names a query that keeps data at its first read, also beyond the time for checks", () => {
  const file = fileURLToPath(
    new URL("../../../../tests/support/services/keeping-service.ts", import.meta.url),
  );
  const program = new RealmProgram(traceProgram(file, { mode: "read" }), keeping);
  const inner = new RealmService({ program, place: 0, rules: { allowsEnvironment: false } });
  inner.state.setFeatureLevel?.(NEWEST_FEATURE_LEVEL);
  const reported: unknown[] = [];
  let now = 0;
  const service = reportDependences(
    inner,
    inner,
    ({ name }) => reported.push(name),
    () => (now += 1_000),
  );
  const runner = new OperationRunner({
    service,
    hash: digestOf,
    parameters: { featureLevel: NEWEST_FEATURE_LEVEL },
  });
  for (const question of [keeping.query("harmless", { root: 1 }), keeping.query("total")])
    runner.runBorrowed(encodeOperation(OperationKind.Query, question), digestOf(new Uint8Array(0)));
  expect(reported).toEqual(["total"]);
});

test("a harmless cache passes, and the further runs leave no data, event or output", async () => {
  const log = vi.spyOn(console, "log").mockReturnValue();
  onTestFinished(() => log.mockRestore());
  const tested = testService(current);
  const alice = tested.client("alice");
  for (const root of [3, 3, 3]) await alice.cached(root);
  await alice.prints();
  assert.deepEqual(tested.state.items.get("1"), { value: 9 });
  expect([tested.events.length, log.mock.calls, tested.advance(10)]).toEqual([3, [["printed"]], []]);
});

test("a service shares the test's variables if the test defines it, or on request", async () => {
  const counted = async (service: typeof current, realm?: boolean): Promise<number> => {
    seen.calls = 0;
    await testService(service, { realm }).client("alice").cached(2);
    return seen.calls;
  };
  expect([await counted(defineLater()), await counted(current, false), await counted(current)]).toEqual([
    1, 1, 0,
  ]);
  expect(() => testService(defineLater(), { realm: true })).toThrow(
    "not defined at the top level of a module",
  );
});

test("a plain state is checked after an upgrade, and a custom state has the test's classes", async () => {
  const before = testService(plain);
  await before.client("alice").push();
  const after = before.upgrade(plainNext);
  await after.client("alice").add();
  assert.deepEqual(after.state, { sum: 3 });
  await expect(after.client("alice").add()).rejects.toThrow("stores other data");
  const tested = testService(custom);
  await tested.client("alice").add(7);
  assert.deepEqual(tested.state, new Set([7]));
});

test("the check of destiny up changes no outcome, work or data, reports once, and keeps to its time", () => {
  const file = fileURLToPath(
    new URL("../../../../tests/support/services/variables-service.ts", import.meta.url),
  );
  const program = new RealmProgram(traceProgram(file, { mode: "read" }), current);
  const reported: unknown[] = [];
  let now = 0;
  const runAll = (isChecked: boolean): unknown => {
    const inner = new RealmService({ program, place: 0, rules: { allowsEnvironment: false } });
    inner.state.setFeatureLevel?.(NEWEST_FEATURE_LEVEL);
    const service = isChecked
      ? reportDependences(
          inner,
          inner,
          ({ name }) => reported.push(name),
          () => (now += 100),
        )
      : inner;
    const runner = new OperationRunner({
      service,
      hash: digestOf,
      parameters: { featureLevel: NEWEST_FEATURE_LEVEL },
    });
    const caller = digestOf(new Uint8Array(0));
    const occasion = { caller, origin: caller, isScheduled: false, seq: 1, entry: 0, time: 1 };
    const run = (name: "stores" | "returns" | "throws") =>
      runner.runOne(encodeOperation(OperationKind.Command, current.command(name)), occasion, 0);
    const outcomes = [...Array.from({ length: 6 }, () => run("stores")), run("throws")];
    now += 2_000;
    return [outcomes, run("returns"), runner.work, pagesOf(inner.state)];
  };
  expect(runAll(true)).toEqual(runAll(false));
  expect(reported).toEqual(["stores", "returns"]);
});

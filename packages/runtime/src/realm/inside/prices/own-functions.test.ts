// What a later release adds to a collection or to the context is counted, without an entry in any list.
import { plainContext } from "@destiny/core/service/calling/plain-context";
import { collectionHandle } from "@destiny/core/service/collections/handles";
import { callLimitsOf } from "@destiny/core/service/interface/call-limits";
import { PLAIN_PROTOTYPES } from "@destiny/core/service/values/data-errors";
import { FUNCTION_GUARD } from "@destiny/core/service/values/function-guard";
import { afterAll, expect, test, vi } from "vitest";
import { runCall } from "../../metering/budgets.ts";
import { meter, resetMeter } from "../../metering/meter.ts";
import { OWN_GUARD } from "./own-functions.ts";
import { priced } from "./priced-functions.ts";

const installed: unknown = Reflect.get(Reflect, FUNCTION_GUARD);
const guard = { priceMembers: vi.fn(), countMember: vi.fn() };
Reflect.set(Reflect, FUNCTION_GUARD, guard);
PLAIN_PROTOTYPES.add(Object.prototype);
afterAll(() => {
  Reflect.set(Reflect, FUNCTION_GUARD, installed);
  resetMeter(false);
});

function stepsOf(code: () => unknown): number {
  resetMeter(true);
  return runCall(callLimitsOf({}), undefined, () => {
    code();
    return meter.ownSteps;
  });
}

const call = (own: unknown, ...args: unknown[]): unknown => Reflect.apply(priced(own) as never, null, args);
const listOf = (length: number): number[] => Array(length).fill(1);

test("a new method of a collection is charged by its result, and so is a function that it returns", () => {
  const handle = { take: (length: number) => listOf(length), later: () => ({ listOf }) };
  OWN_GUARD.priceMembers?.("a collection", handle);

  expect(stepsOf(() => call(handle.take, 1_000))).toBe(12_220);
  expect(stepsOf(() => call(Object(call(handle.later)).listOf, 1_000))).toBe(24_220 + 12_220);
});

test("a new method of an iterator is charged too", () => {
  const iterator = { next: () => listOf(1_000), rest: () => listOf(1_000) };
  OWN_GUARD.priceMembers?.("an iterator", iterator);
  expect([stepsOf(() => call(iterator.next)), stepsOf(() => call(iterator.rest))]).toEqual([0, 12_220]);
});

test("a new member of the context is charged by its value, and a listed one counts itself", () => {
  expect(stepsOf(() => OWN_GUARD.countMember?.("a context", "groups", listOf(1_000)))).toBe(12_220);
  expect(stepsOf(() => OWN_GUARD.countMember?.("a context", "roles", listOf(1_000)))).toBe(0);
});

test("the guard sees each collection, index and iterator, and each member of the context", () => {
  const stored = { index: () => stored, keys: () => [].values() };
  Object(collectionHandle("rows", { stored } as never, { running: 1 }))
    .index("a")
    .keys();
  const origins = guard.priceMembers.mock.calls.map(([origin]) => origin);
  expect(origins).toEqual(["a collection", "an index", "an iterator"]);

  const context = () => Object(plainContext({ now: 5 } as never, false));
  expect([context().now, { ...context() }]).toEqual([5, { now: 5 }]);
  expect(guard.countMember.mock.calls).toEqual(Array(2).fill(["a context", "now", 5]));
});

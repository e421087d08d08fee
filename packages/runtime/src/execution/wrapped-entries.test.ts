import type { PagedState } from "@destiny/core/service/interface/service";
import type { Entries } from "@destiny/core/state-tree/entries";
import type { Position, SortedEntries } from "@destiny/core/state-tree/sorted-entries";
import { expect, test } from "vitest";
import { currentScope, inScope } from "../program/command-scope.ts";
import { lastingState } from "./lasting-state.ts";
import { unguardedEntries } from "./unguarded-entries.ts";

const KEY = Uint8Array.of(15, 1);
const AT: Position = { isFound: false, bytes: KEY, keyStart: 0, valueStart: 2, end: 2 };

/** Notes each call with its scope and its arguments. */
function noting(calls: unknown[][]): SortedEntries {
  const method =
    (name: string) =>
    (...given: unknown[]) =>
      calls.push([name, currentScope(), ...given]) as never;
  return {
    find: method("find"),
    step: method("step"),
    put: method("put"),
    delete: method("delete"),
    total: method("total"),
  };
}

test("a service reaches the sorted entries outside the guard, from the moment at which its data has moved", () => {
  const calls: unknown[][] = [];
  let target: SortedEntries | undefined;
  const entries = unguardedEntries({ sorted: () => target } as Entries);
  expect(entries.sorted?.()).toBeUndefined();
  target = noting(calls);
  const sorted = entries.sorted?.() as SortedEntries;
  inScope("guarded service", () => {
    sorted.find(KEY, 0, 2);
    sorted.step(AT, true);
    sorted.put(AT, AT);
    sorted.delete(AT, AT);
    sorted.total(KEY, KEY, true);
  });
  expect(calls).toEqual([
    ["find", "replica", KEY, 0, 2],
    ["step", "replica", AT, true],
    ["put", "replica", AT, AT],
    ["delete", "replica", AT, AT],
    ["total", "replica", KEY, KEY, true],
  ]);
  target = undefined;
  expect(entries.sorted?.()).toBeUndefined();
});

test("a state that outlasts its epoch gets the sorted entries of the present epoch", () => {
  const given: Entries[] = [];
  const state = lastingState({ moveInto: (entries) => void given.push(entries) } as PagedState);
  state.moveInto?.({} as Entries);
  expect(given[0]?.sorted?.()).toBeUndefined();
  const target = noting([]);
  state.moveInto?.({ sorted: () => target } as Entries);
  expect(given[0]?.sorted?.()).toBe(target);
});

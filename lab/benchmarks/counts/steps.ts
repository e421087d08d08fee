// The steps of a service's command, as counted by the calls of the functions that take them.
import { numberText, sumOf } from "../cluster/statistics.ts";
import type { Table } from "../peers/record.ts";
import type { FunctionCalls } from "./function-calls.ts";

/** Each pattern is for a function's file, a space, and its name. */
const FUNCTIONS = {
  runs: / run(Payment|NewOrder|Delivery)$/,
  treeAccesses: /\/tree-path\.ts (pageOf|tallyBelow)$/,
  hashes: /\/sha256\.ts (digestOf|sha256)$/,
};

/** What one replica does for one command. */
export type Steps = Readonly<Record<keyof typeof FUNCTIONS | "slots", number>>;

export function stepsOf(functions: readonly FunctionCalls[], slots: number): Steps {
  const count = (pattern: RegExp): number =>
    sumOf(functions.filter(({ file, name }) => pattern.test(`${file} ${name}`)).map(({ calls }) => calls));
  const { runs, treeAccesses, hashes } = FUNCTIONS;
  return {
    slots,
    runs: count(runs),
    treeAccesses: count(treeAccesses),
    hashes: count(hashes),
  };
}

/** The steps of the loads that have a service. */
export function stepsTable(loads: readonly { readonly load: string; readonly steps?: Steps }[]): Table {
  const rows = loads.flatMap(({ load, steps }) =>
    steps ? [[load, ...[steps.slots, steps.runs, steps.treeAccesses, steps.hashes].map(numberText)]] : [],
  );
  return [["Load", "Slots", "Runs of the command", "Tree accesses", "Hashes"], rows];
}

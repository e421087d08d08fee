// Some options of Node change the language itself, also in a realm. Each operator chooses the options of one replica.
import { runInNewContext } from "node:vm";

/** For each option, an expression that is true in a new context unless the process has the option. */
const PROBES = {
  "--disable-proto": "({}).__proto__ === Object.prototype",
  "--use-strict": "(function () { return this; })() !== undefined",
  "--enable-experimental-regexp-engine": '!("linear" in RegExp.prototype)',
  // A realm is made without `gc`, and deletes the other globals that it does not list.
  "--expose-… for a global other than gc": `Object.entries(Object.getOwnPropertyDescriptors(globalThis))
    .every(([name, { configurable }]) => configurable || ["gc", "NaN", "Infinity", "undefined"].includes(name))`,
};

/** This option leaves new contexts as they are, and a program may freeze the process's built-ins itself. */
const FROZEN_INTRINSICS = /(^|\s)--frozen[-_]intrinsics\b/.test(
  [...process.execArgv, process.env["NODE_OPTIONS"]].join(" "),
);

let found: readonly string[] | undefined;

/** The options of this process with which a service may compute other results than at other replicas. */
export function languageOptions(): readonly string[] {
  found ??= [...failedProbes(), ...(FROZEN_INTRINSICS ? ["--frozen-intrinsics"] : [])];
  return found;
}

function failedProbes(): string[] {
  const tries = Object.values(PROBES).map((probe) => `(() => { try { return ${probe}; } catch {} })()`);
  const results: unknown[] = runInNewContext(`[${tries}]`);
  return Object.keys(PROBES).filter((_, index) => results[index] !== true);
}

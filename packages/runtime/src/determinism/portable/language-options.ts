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

/**
 * Whether the process has `--frozen-intrinsics`, with which the guard cannot be installed. That option leaves new
 * contexts as they are, so no probe shows it.
 */
export const HAS_FROZEN_INTRINSICS: boolean = /(^|[\s"])--frozen[-_]intrinsics\b/.test(
  [...process.execArgv, process.env["NODE_OPTIONS"]].join(" "),
);

let found: readonly string[] | undefined;

/** The options of this process with which a service may compute other results than at other replicas. */
export function languageOptions(): readonly string[] {
  found ??= [...failedProbes(), ...(HAS_FROZEN_INTRINSICS ? ["--frozen-intrinsics"] : [])];
  return found;
}

function failedProbes(): string[] {
  const tries = Object.values(PROBES).map((probe) => `(() => { try { return ${probe}; } catch {} })()`);
  const results: unknown[] = runInNewContext(`[${tries}]`);
  return Object.keys(PROBES).filter((_, index) => results[index] !== true);
}

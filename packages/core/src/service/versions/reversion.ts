import type { LayoutRules, Reversion } from "../storage/collection-rules.ts";
import { rulesIn } from "./conversion.ts";
import { lineOf, type ServiceVersion } from "./versions.ts";

/** The members of a definition that `revertTo` has made. */
interface Reverting {
  readonly version?: string | number;
  readonly previous?: ServiceVersion | undefined;
  readonly convert?: unknown;
}

/**
 * Adds to the rules of a version that goes back to version `earlier` which conversions of each collection
 * that version takes back.
 */
export function withReversions(rules: LayoutRules, definition: Reverting, earlier: string): LayoutRules {
  const line = definition.previous === undefined ? [] : lineOf(definition.previous);
  const place = line.findIndex(({ version }) => version === earlier);
  const form = line[place]?.succession?.form;
  if (form === undefined) return rules;
  const later = line.slice(place + 1);
  const reversionOf = (name: string): Reversion | undefined => {
    const first = later.find(({ version }) => rules.get(name)?.conversions.get(version)?.convert);
    if (first === undefined || !rulesIn(form).has(name)) return undefined;
    // A `convert` before the first conversion may have rewritten entries, and the reverting one may expect converted entries.
    const converts = [...later.slice(0, later.indexOf(first)).map((each) => each.succession), definition];
    const isExact = converts.every((each) => each?.convert === undefined);
    return { version: String(definition.version), undoes: isExact ? first.version : null };
  };
  return new Map([...rules].map(([name, each]) => [name, { ...each, reversion: reversionOf(name) }]));
}

import type { StateRules } from "../storage/held-state.ts";
import { type Callee, functionGuard, type SourcePlace } from "../values/function-guard.ts";
import { INHERITED_NAMES, type InheritedMembers } from "../values/inherited-members.ts";
import { GuessedMembers, isTestForField } from "./guessed-members.ts";

/** `object.name`, `object?.name`, `{ name } = object` and `object["name"]`. */
const READ = /^(?:\??\.\s*)?(?:([\w$]+)|\[\s*["'`](\w+)["'`]\s*\])/;
/** What precedes the place in `"name" in object`, and in `{ name: alias } = object`. */
const BEFORE_IN = /["'`](\w+)["'`]\s*$/;
const BEFORE_ALIAS = /[{,]\s*(\w+)\s*:\s*$/;
const END_OF_KEY = /(?:[^[\];]|\[[^[\];]*\])*\][\s)]*/.source;
const UPDATE = /(?:\+\+|--|(?:[-+*/%&|^?]+|<<|>>+)=)/.source;
/**
 * The reads in `table[key] += 1` and `{ [key]: value } = table` have no place of their own. V8 reports the place
 * before, which spells a name in `table[id.toString()] += 1` and in `cars.constructor[key] += 1`.
 */
const BEFORE_COMPUTED_READ = new RegExp(
  `^(?!\\??\\.\\w)(?:(?:[\\s()]*\\[)?${END_OF_KEY}${UPDATE}|${END_OF_KEY}:)`,
);

/** What a plain state inherits during a call. */
export function releasedMembers(rules: StateRules, call: Uint8Array): InheritedMembers | undefined {
  // Replicas and `testService` have a guard. A bare `create()` has none, and keeps its released behaviour.
  const locate = rules.spelledMembers ? functionGuard().locateCaller : undefined;
  if (locate !== undefined) return new SpelledMembers(locate, rules.noGuesses ? undefined : isTestForField);
  return rules.ordinaryObjects ? new GuessedMembers(call) : undefined;
}

/** Gives an inherited member to code that spells its name, and never to a computed key. */
class SpelledMembers implements InheritedMembers {
  readonly #locate: (callee: Callee) => SourcePlace | undefined;
  readonly #isHidden: ((place: SourcePlace) => boolean) | undefined;

  constructor(
    locate: (callee: Callee) => SourcePlace | undefined,
    isHidden?: (place: SourcePlace) => boolean,
  ) {
    this.#locate = locate;
    this.#isHidden = isHidden;
  }

  has(name: string, trap: Callee): boolean {
    const place = INHERITED_NAMES.has(name) ? this.#locate(trap) : undefined;
    return place !== undefined && spells(place, name) && this.#isHidden?.(place) !== true;
  }
}

function spells({ before, after }: SourcePlace, name: string): boolean {
  const [read = "", word, quoted] = READ.exec(after) ?? [];
  const rest = after.slice(read.length);
  if (BEFORE_COMPUTED_READ.test(rest)) return false;
  if ((word ?? quoted) === name) return true;
  if (word === "in") return BEFORE_IN.exec(before)?.[1] === name;
  return /^\s*[,}]/.test(rest) && BEFORE_ALIAS.exec(before)?.[1] === name;
}

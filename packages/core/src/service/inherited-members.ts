import type { Callee, SourcePlace } from "./function-guard.ts";

/** The standard members of `Object.prototype`. A list, because a program may add others. */
export const INHERITED_NAMES: ReadonlySet<string> = new Set([
  ...["constructor", "hasOwnProperty", "isPrototypeOf", "propertyIsEnumerable"],
  ...["toLocaleString", "toString", "valueOf"],
]);

/**
 * Decides what the objects of a plain state inherit during one call. Libraries need `constructor`, but
 * `balances[name]` must stay undefined if a client passes that name (docs/adr/libraries.md).
 */
export interface InheritedMembers {
  /** Notes a text that the call has read from the state. */
  noteText?(text: string): void;
  /** `trap` is the running function of the proxy's handler. */
  has(name: string, trap: Callee): boolean;
}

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

/** Gives an inherited member to code that spells its name, and never to a computed key. */
export class SpelledMembers implements InheritedMembers {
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

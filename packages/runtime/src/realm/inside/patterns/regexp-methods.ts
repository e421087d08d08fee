// The methods of `RegExp.prototype`, with counted searches (ECMAScript, section 22.2.6). Most let V8's own method work
// on a stand-in, whose `exec` counts.
import { countSizeSteps } from "../../metering/counting.ts";
import { STEPS } from "../prices/sizes.ts";
import { compiled, isRegExp, patternOf } from "./compiled-patterns.ts";
import { unseen } from "./last-match.ts";
import type { Pattern } from "./pattern.ts";
import { limitOf, PIECE_STEPS, Replacement, textOf } from "./text-prices.ts";

type Found = RegExpExecArray | null;

/** The memory of a match that stays alive, without its groups. */
const MATCH_STEPS = 30;
const STAND_IN_STEPS = 15;
const CONSTRUCTION_STEPS = 40;
const { prototype } = RegExp;
const { exec: nativeExec } = prototype;
const { apply } = Reflect;

export function isObject(value: unknown): value is Record<PropertyKey, unknown> {
  return (typeof value === "object" && value !== null) || typeof value === "function";
}

/** Charges for making a regular expression, and returns the source that V8 must get. */
export function chargeConstruction(source: string, flags: string): string {
  const { carrier } = compiled(source, flags, true);
  countSizeSteps(CONSTRUCTION_STEPS + 2 * source.length);
  return carrier;
}

function builtInExec(regExp: RegExp, text: string): Found {
  const lastIndex = Math.max(0, Math.trunc(regExp.lastIndex) || 0);
  const pattern = patternOf(regExp);
  if (!pattern.usesLastIndex) return pattern.find(text, 0);
  const found = pattern.find(text, lastIndex);
  regExp.lastIndex = found === null ? 0 : found.index + found[0].length;
  return found;
}

/** Uses the `exec` of a subclass, if there is one. */
function execute(regExp: RegExp, text: string): Found {
  const own: unknown = regExp.exec;
  if (own === nativeExec || typeof own !== "function")
    return isRegExp(regExp) ? builtInExec(regExp, text) : nativeExec.call(regExp, text);
  const found = apply(own, regExp, [text]);
  // V8 words the error for a result of the wrong type.
  prototype.test.call({ exec: () => found }, "");
  countSizeSteps(STAND_IN_STEPS + (found?.length ?? 0) * PIECE_STEPS);
  return found;
}

/** Versions of V8 read the flags in different ways, which a service does not see through this object. */
class StandIn {
  readonly flags: string;
  readonly global: boolean;
  readonly unicode: boolean;
  hasMatched = false;
  readonly #regExp: RegExp;
  readonly #replacement: Replacement | undefined;

  constructor(regExp: RegExp, flags: string, replacement?: Replacement) {
    this.#regExp = regExp;
    this.#replacement = replacement;
    this.global = flags.includes("g");
    this.unicode = flags.includes("u") || flags.includes("v");
    this.flags = (this.global ? "g" : "") + (this.unicode ? "u" : "");
  }

  get lastIndex(): number {
    return this.#regExp.lastIndex;
  }

  set lastIndex(value: number) {
    this.#regExp.lastIndex = value;
  }

  exec(text: string): Found {
    const found = execute(this.#regExp, text);
    this.hasMatched ||= found !== null;
    countSizeSteps(
      STAND_IN_STEPS +
        (found === null ? 0 : MATCH_STEPS + (this.#replacement?.steps(text, longestOf(found)) ?? 0)),
    );
    return found;
  }
}

function longestOf(found: RegExpExecArray): number {
  let longest = 0;
  for (let at = 0; at < found.length; at += 1) longest = Math.max(longest, found[at]?.length ?? 0);
  return longest;
}

/** The flags that decide how `match` and `replace` go on after a match. */
function loopFlags(regExp: RegExp): string {
  if (!regExp.global) return "";
  return regExp.unicode || Reflect.get(regExp, "unicodeSets") ? "gu" : "g";
}

/** The pattern of a regular expression whose searches no code of a service can observe. */
function plainPattern(regExp: RegExp): Pattern | undefined {
  if (!isRegExp(regExp) || Object.getPrototypeOf(regExp) !== prototype) return undefined;
  const { length } = Reflect.ownKeys(regExp);
  countSizeSteps(40 + 20 * length);
  return length === 1 ? patternOf(regExp) : undefined;
}

function advance(pattern: Pattern, text: string, at: number): number {
  return at + (pattern.splitsCharacter(text, at + 1) ? 2 : 1);
}

function eachMatch(pattern: Pattern, text: string, visit: (found: RegExpExecArray) => void): void {
  for (let found = pattern.find(text, 0); found !== null;) {
    visit(found);
    found = pattern.find(
      text,
      found[0] === "" ? advance(pattern, text, found.index) : found.index + found[0].length,
    );
  }
}

/** Copies a regular expression as `split` and `matchAll` do. Returns a receiver for which V8 uses that copy. */
function withCopy(regExp: RegExp, addedFlag: string): { lastIndex?: number } {
  const type: unknown = regExp.constructor;
  if (type !== undefined && !isObject(type)) return { constructor: type } as object;
  const Species = (type?.[Symbol.species] ?? RegExp) as RegExpConstructor;
  const given = textOf(regExp.flags);
  const flags = given.includes(addedFlag) ? given : given + addedFlag;
  const source = isRegExp(regExp) ? patternOf(regExp).source : textOf(Object(regExp).source);
  // Another constructor may take any flags, and its result is compiled at its first search.
  if (Species === RegExp) compiled(source, flags, false);
  countSizeSteps(12 * CONSTRUCTION_STEPS + 2 * source.length);
  const standIn = new StandIn(new Species(regExp, flags), flags);
  function species(): StandIn {
    return standIn;
  }
  return { flags: standIn.flags, constructor: { [Symbol.species]: species } } as object;
}

export function exec(regExp: RegExp, given: unknown): Found {
  if (!isRegExp(regExp)) return nativeExec.call(regExp, "");
  const found = builtInExec(regExp, textOf(given));
  if (found !== null) countSizeSteps(MATCH_STEPS);
  return found;
}

export function test(regExp: RegExp, given: unknown): boolean {
  return execute(regExp, textOf(given)) !== null;
}

export function search(regExp: RegExp, given: unknown): number {
  return prototype[Symbol.search].call(new StandIn(regExp, ""), textOf(given));
}

export function match(regExp: RegExp, given: unknown): unknown {
  const text = textOf(given);
  const standIn = new StandIn(regExp, loopFlags(regExp));
  if (!standIn.global) return standIn.exec(text);
  const pattern = plainPattern(regExp);
  if (pattern === undefined) return prototype[Symbol.match].call(standIn, text);
  regExp.lastIndex = 0;
  const matches: string[] = [];
  eachMatch(pattern, text, (found) => matches.push(found[0]));
  return matches.length === 0 ? null : matches;
}

export function matchAll(regExp: RegExp, given: unknown): unknown {
  const text = textOf(given);
  const receiver = withCopy(regExp, "");
  receiver.lastIndex = regExp.lastIndex;
  return prototype[Symbol.matchAll].call(receiver, text);
}

export function replace(regExp: RegExp, given: unknown, replacer: unknown): string {
  const text = textOf(given);
  const replacement = new Replacement(replacer);
  const { value } = replacement;
  const flags = loopFlags(regExp);
  // Without a match, the result is no copy.
  const copySteps = text.length * STEPS.character;
  const pattern =
    flags !== "" && typeof value === "string" && !value.includes("$") ? plainPattern(regExp) : undefined;
  if (pattern === undefined) {
    const standIn = new StandIn(regExp, flags, replacement);
    const result = apply(prototype[Symbol.replace], standIn, [text, value]);
    if (standIn.hasMatched) countSizeSteps(copySteps);
    return result;
  }
  regExp.lastIndex = 0;
  const pieces: string[] = [];
  let end = 0;
  eachMatch(pattern, text, (found) => {
    pieces.push(text.slice(end, found.index));
    end = found.index + found[0].length;
  });
  if (pieces.length === 0) return text;
  countSizeSteps(copySteps);
  countSizeSteps(pieces.length * replacement.steps(text, 0));
  pieces.push(text.slice(end));
  return pieces.join(value as string);
}

export function split(regExp: RegExp, given: unknown, limit: unknown): unknown[] {
  const text = textOf(given);
  const pattern = plainPattern(regExp);
  if (pattern === undefined || regExp.sticky)
    return apply(prototype[Symbol.split], withCopy(regExp, "y"), [text, limit]);
  countSizeSteps(3 * MATCH_STEPS);
  const countMax = limitOf(limit);
  if (text === "") return countMax > 0 && pattern.find(text, 0) === null ? [text] : [];
  if (!pattern.mayBeEmpty) return piecesOf(pattern, text, countMax).pieces;
  countSizeSteps(20 * PIECE_STEPS);
  // An empty match at the end of the text is no separator, and must not become the last match.
  const { pieces, lastMatchAt } = unseen(() => piecesOf(pattern, text, countMax));
  if (lastMatchAt >= 0) pattern.find(text, lastMatchAt);
  return pieces;
}

/** Searches for each separator, where the specification tries each position. */
function piecesOf(pattern: Pattern, text: string, countMax: number) {
  let lastMatchAt = -1;
  const pieces: unknown[] = [];
  let end = 0;
  for (let at = 0; at < text.length && pieces.length < countMax;) {
    const found = pattern.find(text, at);
    if (found === null || found.index === text.length) break;
    at = found.index + found[0].length;
    const isInPair = pattern.splitsCharacter(text, at);
    if (!isInPair) lastMatchAt = found.index;
    if (at === end || isInPair) {
      at = advance(pattern, text, at);
      continue;
    }
    found[0] = text.slice(end, found.index);
    for (const piece of found) pieces.push(piece);
    end = at;
  }
  pieces.push(text.slice(end));
  pieces.length = Math.min(pieces.length, countMax);
  return { pieces, lastMatchAt };
}

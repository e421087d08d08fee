// The rules that count the built-ins which take a pattern (docs/design.md#regular-expressions).
import { calling, reading } from "../prices/priced-functions.ts";
import { characterItemSteps, chargeSize, fixed, STEPS } from "../prices/sizes.ts";
import { installCarriedSource } from "./carried-source.ts";
import { isRegExp, patternOf } from "./compiled-patterns.ts";
import { installLastMatch } from "./last-match.ts";
import {
  chargeConstruction,
  exec,
  isObject,
  match,
  matchAll,
  replace,
  search,
  split,
  test,
} from "./regexp-methods.ts";
import { chargeOccurrences, limitOf, PIECE_STEPS, Replacement, textOf } from "./text-prices.ts";

type BuiltIn = (this: unknown, ...args: unknown[]) => unknown;
type Rule = (builtIn: BuiltIn, self: unknown, args: unknown[]) => unknown;
type Method = (regExp: RegExp, text: unknown, further: unknown) => unknown;
/** A method of texts whose first argument is no regular expression. */
type PlainRule = (builtIn: BuiltIn, text: string, args: unknown[]) => unknown;

const METHOD_STEPS = 20;
const { apply } = Reflect;
const METHODS = new Map<unknown, Method>([
  [RegExp.prototype.exec, exec],
  [RegExp.prototype.test, test],
  [RegExp.prototype[Symbol.match], match],
  [RegExp.prototype[Symbol.matchAll], matchAll],
  [RegExp.prototype[Symbol.replace], replace],
  [RegExp.prototype[Symbol.search], search],
  [RegExp.prototype[Symbol.split], split],
]);

/** Each built-in with its rule. To be called once, before the built-ins are frozen. */
export function patternPrices(): [builtIn: unknown, rule: Rule][] {
  installLastMatch();
  installCarriedSource();
  const texts = String.prototype;
  const rules: [unknown, Rule][] = [
    [RegExp, construct],
    [RegExp.prototype.compile, compile],
    [texts.match, ofText(Symbol.match, converting(match, ""))],
    [texts.matchAll, onlyGlobal(ofText(Symbol.matchAll, converting(matchAll, "g")))],
    [texts.search, ofText(Symbol.search, converting(search, ""))],
    [texts.replace, ofText(Symbol.replace, replacing(1))],
    [texts.replaceAll, onlyGlobal(ofText(Symbol.replace, replacing(Number.POSITIVE_INFINITY)))],
    [texts.split, ofText(Symbol.split, splitText)],
  ];
  for (const [native, method] of METHODS)
    rules.push([
      native,
      (builtIn, self, args) =>
        isObject(self) ? method(self as never, args[0], args[1]) : apply(builtIn, self, args),
    ]);
  return rules.map(([native, rule]) => [native, reading(calling(1, fixed(METHOD_STEPS, rule)))]);
}

function optionalText(value: unknown): string {
  return value === undefined ? "" : textOf(value);
}

function copy(builtIn: BuiltIn, self: unknown, given: RegExp, givenFlags: unknown): unknown {
  const { source, program } = patternOf(given);
  const flags = givenFlags === undefined ? undefined : textOf(givenFlags);
  const carrier = chargeConstruction(source, flags ?? program.flags);
  // With other flags, V8 may refuse the source that it has.
  return builtIn.call(self, carrier === source || flags === undefined ? given : carrier, flags);
}

function construct(builtIn: BuiltIn, self: unknown, [given, givenFlags]: unknown[]): unknown {
  if (isRegExp(given)) return copy(builtIn, self, given, givenFlags);
  const isImitation = isObject(given) && Boolean(given[Symbol.match]);
  const keepsFlags = isImitation && givenFlags === undefined;
  if (keepsFlags && builtIn === RegExp && given.constructor === RegExp) return given;
  const source = optionalText(isImitation ? given["source"] : given);
  const flags = optionalText(keepsFlags ? given["flags"] : givenFlags);
  return builtIn.call(self, chargeConstruction(source, flags), flags);
}

function compile(builtIn: BuiltIn, self: unknown, [given, flags]: unknown[]): unknown {
  const isCopy = isRegExp(given);
  if (!isRegExp(self) || (isCopy && flags !== undefined)) return builtIn.call(self, given, flags);
  return construct(builtIn, self, [isCopy ? given : optionalText(given), flags]);
}

/** A method of texts leaves its work to the first argument if that has the method `symbol`. */
function ofText(symbol: symbol, plain: PlainRule): Rule {
  const count = symbol === Symbol.replace || symbol === Symbol.split ? 2 : 1;
  return (builtIn, self, args) => {
    if (self === undefined || self === null) return apply(builtIn, self, args);
    const [pattern, further] = args;
    const method = isObject(pattern) ? pattern[symbol] : undefined;
    if (method === undefined || method === null) return plain(builtIn, textOf(self), args);
    const counted = METHODS.get(method);
    if (counted !== undefined) return counted(pattern as RegExp, self, further);
    if (typeof method !== "function") return builtIn.call(self, { [symbol]: method });
    return apply(method, pattern, [self, further].slice(0, count));
  };
}

/** Lets V8 throw its error for a regular expression without the flag `g`. */
function onlyGlobal(rule: Rule): Rule {
  return (builtIn, self, args) => {
    const [pattern] = args;
    const isRefused =
      isObject(pattern) &&
      (pattern[Symbol.match] ?? isRegExp(pattern)) &&
      !textOf(pattern["flags"]).includes("g");
    return isRefused ? builtIn.call(self, /^/) : rule(builtIn, self, args);
  };
}

function converting(method: Method, flags: string): PlainRule {
  return (_, text, [given]) => {
    const carrier = chargeConstruction(optionalText(given), flags);
    return method(new RegExp(carrier, flags), text, undefined);
  };
}

function replacing(countMax: number): PlainRule {
  return (builtIn, text, [given, replacer]) => {
    const sought = textOf(given);
    const replacement = new Replacement(replacer);
    // V8 links the pieces before and in place of each occurrence, and copies them when the result is read.
    const spared = chargeOccurrences(
      text,
      sought,
      countMax,
      2 * PIECE_STEPS + replacement.steps(text, sought.length),
    );
    chargeSize(Math.min(spared, STEPS.character * text.length));
    return builtIn.call(text, sought, replacement.value);
  };
}

function splitText(builtIn: BuiltIn, text: string, [given, limit]: unknown[]): unknown {
  const countMax = limitOf(limit);
  const separator = given === undefined ? undefined : textOf(given);
  if (separator !== undefined)
    chargeOccurrences(
      text,
      separator,
      countMax,
      separator === "" && countMax >= text.length ? characterItemSteps(text) : PIECE_STEPS,
    );
  return builtIn.call(text, separator, countMax);
}

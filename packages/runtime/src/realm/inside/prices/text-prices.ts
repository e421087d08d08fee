import { convertAsUnicode14 } from "../../../determinism/portable/portable-text.ts";
import { countSteps } from "../../metering/counting.ts";
import { meter } from "../../metering/meter.ts";
import { digitSteps, wordSteps, wordsOf } from "./big-integers.ts";
import { takeLastSpread } from "./iteration.ts";
import { joined, noteSlice, read } from "./joined-texts.ts";
import { numberAt, numeric, printed, textOf } from "./operators.ts";
import {
  after,
  type BuiltIn,
  before,
  chargeSize,
  fixed,
  isLatin1,
  lengthOf,
  memorySteps,
  type Price,
  type PriceList,
  STEPS,
} from "./sizes.ts";

const { apply } = Reflect;
const SAMPLES = 8;
/** A shorter text fits into the processor's cache. */
const CACHED_TEXT = 0x4_0000;

/** For a built-in whose arguments are converted to numbers, and that takes constant time otherwise. */
export const withNumbers: Price = (builtIn, self, args) => {
  for (const each of args) numeric(each);
  return apply(builtIn, self, args);
};

function ofText(next: (builtIn: BuiltIn, text: string, args: unknown[]) => unknown): Price {
  return (builtIn, self, args) =>
    self === undefined || self === null ? apply(builtIn, self, args) : next(builtIn, textOf(self), args);
}

/** Converts the first argument in the built-in's place. Some built-ins refuse a pattern there. */
function firstText(args: unknown[]): string {
  const text = textOf(args[0]);
  if (!(args[0] instanceof RegExp)) args[0] = text;
  return text;
}

/** V8 skips quickly to each place that has the highest byte of the first sought character, and compares there. */
export function searchSteps(text: string, sought: string, from: number, length: number): number {
  if (length < 64) return length / 4;
  const first = sought.charCodeAt(0);
  const byte = Math.max(first & 0xff, first >> 8);
  let hits = 0;
  for (let sample = 0; sample < SAMPLES; sample += 1) {
    // The places vary, so that no text can avoid them for long.
    const code = text.charCodeAt(from + ((Math.imul(meter.sizeSteps + sample, 0x9e37_79b1) >>> 1) % length));
    if ((code & 0xff) === byte || code >> 8 === byte) hits += 1;
  }
  return SAMPLES + length * ((length < CACHED_TEXT ? 1 / 256 : 1 / 64) + hits / SAMPLES);
}

/** The search for a long text may compare that text at each position. */
const comparisons = (text: string, sought: string): number =>
  Math.max(0, text.length - sought.length + 1) * sought.length;

const indexOf = ofText((builtIn, text, args) => {
  const sought = firstText(args);
  const from = Math.min(Math.max(0, numberAt(args, 1)), text.length);
  // V8's tables for skipping cover 250 characters.
  chargeSize(sought.length > 250 ? comparisons(text, sought) / 12 : sought.length / 2);
  const at = text.indexOf(sought, from);
  chargeSize(searchSteps(text, sought, from, (at < 0 ? text.length : at) - from));
  if (builtIn === String.prototype.indexOf) return at;
  return args[0] === sought ? at >= 0 : apply(builtIn, text, args);
});

const lastIndexOf = ofText((builtIn, text, args) => {
  const sought = firstText(args);
  if (sought.length > 32) chargeSize(comparisons(text, sought) / 12);
  const from = numeric(args[1]);
  const at = apply(builtIn, text, args) as number;
  const length =
    (typeof from === "number" && from < text.length ? Math.max(0, Math.trunc(from)) : text.length) - at;
  chargeSize(8 + length / 6 + (searchSteps(text, sought, at, length) * Math.min(32, sought.length)) / 12);
  return at;
});

/** `stepsOf` gets the number of characters that are cut off. */
function slicing(stepsOf: (removed: number) => number): Price {
  return ofText((builtIn, text, args) => {
    const part = withNumbers(builtIn, text, args) as string;
    noteSlice(text, part);
    chargeSize(8 + stepsOf(text.length - part.length));
    return part;
  });
}

/** Versions of Unicode after 14.0 have capitals for these letters, so a text with one is converted letter by letter. */
const NEWER_CAPITALS = [..."\u019b\u0264\ua7d3\ua7d5"];

/** Charges a conversion of `portable-text.ts`, which handles each run of assigned characters by itself. */
function converting(stepsOfRun: (run: string) => number): Price {
  return ofText((builtIn, text, args) => {
    chargeSize(30 + text.length);
    if (!isLatin1(text)) {
      chargeSize(250 + 8 * text.length);
      convertAsUnicode14(text, (run) => {
        chargeSize(80 + stepsOfRun(run));
        return "";
      });
    }
    const result = withNumbers(builtIn, text, args) as string;
    chargeSize(STEPS.character * result.length + 4 * Math.max(0, result.length - text.length));
    return result;
  });
}

/** Normalising sorts each run of combining marks in quadratic time. The two others decompose to marks. */
function normalizingSteps(run: string): number {
  let steps = 12 * run.length;
  for (const [marks] of run.matchAll(/[\p{M}\uff9e\uff9f]{8,}/gu)) steps += marks.length * marks.length;
  return steps;
}

const joining: Price = (builtIn, self, args) => {
  if (typeof self !== "object") printed(self);
  for (const each of args) printed(each);
  chargeSize(STEPS.object * args.length);
  return joined(apply(builtIn, self, args));
};

/** For a built-in that escapes a text or undoes that. `stepsOfEscape` is the price of a character beyond ASCII. */
function escaping(stepsOfEscape: number): Price {
  return after(memorySteps, (builtIn, self, args) => {
    const text = firstText(args);
    chargeSize(30 + 0.5 * text.length);
    chargeSize(Math.floor(escapeSteps(text, stepsOfEscape - 0.5)));
    return apply(builtIn, self, args);
  });
}

function escapeSteps(text: string, stepsMax: number): number {
  let steps = 0;
  for (let at = 0; at < text.length; at += 1) {
    const code = text.charCodeAt(at);
    const letter = code | 0x20;
    if (code > 0x7f) steps += stepsMax;
    else if ((code < 0x30 || code > 0x39) && (letter < 0x61 || letter > 0x7a)) steps += 2;
  }
  return steps;
}

/** At least as many characters as the number at the beginning of a text has, in any radix. */
function numberLength(text: string): number {
  let at = text.length - text.trimStart().length;
  // A number has at most two signs and a point.
  for (let others = 0; at < text.length && others <= 3; at += 1) {
    const code = text.charCodeAt(at);
    const letter = code | 0x20;
    if ((code < 0x30 || code > 0x39) && (letter < 0x61 || letter > 0x7a)) others += 1;
  }
  return at;
}

const parsingNumber = before((_, args) => {
  numeric(args[1]);
  return 20 + 1.5 * numberLength(firstText(args));
});

const dating = after(
  (made) => (typeof made === "string" ? 1_000 : 0),
  before(
    (_, [text]) =>
      (typeof text === "string" ? 20 : 80) + 2 * lengthOf(typeof text === "bigint" ? printed(text) : text),
    withNumbers,
  ),
);

const computing = before((_, args) => 2 + 2 * args.length, withNumbers);

/** A spread is charged for a function that keeps its arguments. `max` and `min` give most of that back. */
const extreme: Price = (builtIn, self, args) => {
  if (args.length <= 8 || !takeLastSpread(args.length)) return computing(builtIn, self, args);
  meter.sizeSteps -= 16 * args.length;
  countSteps(0);
  return withNumbers(builtIn, self, args);
};

/** V8 throws at once for a longer text. */
const newTextSteps = (length: number): number =>
  length > 0 && length < 0x2000_0000 ? STEPS.character * length : 0;

/** Texts, numbers, dates, and the conversions between them. */
export const TEXT_PRICES: PriceList = {
  "String.prototype": {
    "toString valueOf": null,
    "at charAt charCodeAt codePointAt": ofText(withNumbers),
    "@iterator": ofText(fixed(STEPS.object)),
    "slice substr substring": slicing(() => 0),
    "trim trimStart trimEnd": slicing((removed) => removed),
    "indexOf includes": indexOf,
    lastIndexOf,
    "startsWith endsWith": ofText(
      before((text, args) => {
        const { length } = firstText(args);
        numeric(args[1]);
        return Math.min(length, lengthOf(text));
      }),
    ),
    "toLowerCase toUpperCase": converting((run) =>
      NEWER_CAPITALS.some((each) => run.includes(each)) ? 50 * run.length : 0,
    ),
    normalize: converting(normalizingSteps),
    isWellFormed: ofText(before((text) => lengthOf(text) / 5)),
    concat: joining,
    repeat: ofText(before((text, args) => STEPS.object + newTextSteps(lengthOf(text) * numberAt(args, 0)))),
    "padStart padEnd": ofText(
      before((_, args) => {
        read(printed(args[1]));
        return STEPS.object + newTextSteps(numberAt(args, 0));
      }),
    ),
  },
  String: {
    "fromCharCode fromCodePoint": after(memorySteps, withNumbers),
    raw: before((_, [parts]) => 2 * STEPS.entry * Number(Object(parts).raw?.length), joining),
  },
  Number: { "isFinite isInteger isNaN isSafeInteger": null },
  "Number.prototype": {
    valueOf: null,
    "toString toFixed toPrecision toExponential": after(
      (text, self) => (Number.isSafeInteger(self) ? 8 : STEPS.fraction) + 4 * lengthOf(text),
      withNumbers,
    ),
  },
  Math: { "*": computing, "max min": extreme },
  BigInt: {
    "asIntN asUintN": before((_, args) => {
      const words = numberAt(args, 0) / 64;
      const value = args[1];
      if (typeof value !== "bigint") return wordSteps(words) + digitSteps(lengthOf(read(value)) / 19);
      return wordSteps(value < 0n ? words : Math.min(words, wordsOf(value)));
    }),
  },
  "BigInt.prototype": {
    valueOf: null,
    toString: before((self, args) => {
      const words = wordsOf(BigInt.prototype.valueOf.call(self));
      const radix = numberAt(args, 0, 10);
      return (radix & (radix - 1)) === 0 ? 50 * words : digitSteps(words);
    }),
  },
  Date: { now: null, parse: dating, UTC: fixed(STEPS.object, withNumbers) },
  "Date.prototype": {
    "*": before((_, args) => (args.length > 0 ? STEPS.object : 0), withNumbers),
    constructor: dating,
    "getTime valueOf": null,
    "toISOString toJSON toUTCString": fixed(200),
    toDateString: fixed(110),
    "toString toTimeString @toPrimitive": fixed(800),
  },
  "Error.prototype": { toString: after(memorySteps, fixed(STEPS.entry)) },
  globalThis: {
    Boolean: null,
    Date: dating,
    "Number isFinite isNaN": (builtIn, self, args) => withNumbers(builtIn, self, args.slice(0, 1)),
    "parseFloat parseInt": parsingNumber,
    String: (builtIn, self, args) =>
      typeof printed(args[0]) === "object" ? joined(apply(builtIn, self, args)) : apply(builtIn, self, args),
    BigInt: before((_, args) => {
      const given = Array.isArray(args[0]) ? firstText(args) : read(args[0]);
      if (typeof given !== "string") return STEPS.object;
      return given.startsWith("0x") ? 20 + given.length : digitSteps(given.length / 19);
    }),
    "encodeURI encodeURIComponent escape": escaping(8),
    "decodeURI decodeURIComponent unescape": escaping(3),
  },
};

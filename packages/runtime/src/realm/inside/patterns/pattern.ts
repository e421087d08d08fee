// Runs a search in V8 where its cost is known in advance, and otherwise in the counting matcher.
import { countSizeSteps } from "../../metering/counting.ts";
import { carrierOf } from "./carried-source.ts";
import { ASCII, splitsPair } from "./character-set.ts";
import { noteMatch } from "./last-match.ts";
import { Matcher, type Spans } from "./matcher.ts";
import { firstCharacters, NativeBound } from "./native-bound.ts";
import { nativeSourceOf } from "./native-source.ts";
import { Program } from "./program.ts";
import { requiredScanOf, type Scan, startScanOf } from "./scan.ts";
import { checked, parse } from "./syntax.ts";

type Found = RegExpExecArray | null;

/** A search with a bound up to this is charged its bound. */
const SHORT_OPERATIONS = 2_048;
/** Beyond this width, the matcher's count is usually lower than the bound. */
const LINEAR_WIDTH_MAX = 24;
/** Limits V8's stack, and the work that is charged only afterwards. */
const LINEAR_OPERATIONS_MAX = 2 ** 23;
/** The matcher searches about so many characters for the price of finding a bound. */
const UNANALYSED_LENGTH = 1_000;
/** A search counts as so many of those characters. */
const SEARCH_LENGTH = 16;
const OPERATIONS_PER_STEP = 4;
const SEARCH_STEPS = 8;
const MATCHER_STEPS = 30;
const GROUP_STEPS = 16;
const NAME_STEPS = 30;
/** In a shorter text, a scan saves nothing. */
const SCANNED_LENGTH_MIN = 32;
const SURROGATE = /[\ud800-\udfff]/;
const { exec } = RegExp.prototype;

/** A compiled regular expression, without a `lastIndex`. The standard decides its results on every version of Node. */
export class Pattern {
  readonly source: string;
  readonly program: Program;
  readonly usesLastIndex: boolean;
  readonly mayBeEmpty: boolean;
  readonly #first: Uint8Array;
  readonly #hasNames: boolean;
  readonly #hasIndices: boolean;
  readonly #resultSteps: number;
  readonly #natives: Record<"g" | "y", RegExp | undefined> = { g: undefined, y: undefined };
  #carrier: string | undefined;
  #scans: { readonly start: Scan | undefined; readonly required: Scan | undefined } | undefined;
  #bound: NativeBound | undefined;
  /** The characters that the running call may search before it pays for the bound. Negative once it has paid. */
  #unanalysedLength = -1;

  constructor(source: string, givenFlags: string) {
    // V8 words the error for the flags, and sorts them.
    const { flags } = new RegExp("", givenFlags);
    const program = new Program(checked(parse(source, flags)));
    this.source = source;
    this.program = program;
    this.usesLastIndex = /[gy]/.test(program.flags);
    this.#first = firstCharacters(program);
    this.mayBeEmpty = !this.#first.includes(0);
    this.#hasNames = program.names.some((name) => name !== null);
    this.#hasIndices = program.flags.includes("d");
    this.#resultSteps =
      program.names.length * (GROUP_STEPS + (this.#hasNames ? NAME_STEPS : 0)) * (this.#hasIndices ? 5 : 1);
  }

  /** The source from which V8 makes a regular expression with this pattern. */
  get carrier(): string {
    this.#carrier ??= carrierOf(this.source, this.program.flags);
    return this.#carrier;
  }

  get bound(): NativeBound {
    this.#bound ??= new NativeBound(this.program);
    return this.#bound;
  }

  /** To be called when a call first uses the pattern. Without the bound, its first short searches use the matcher. */
  beginCall(hasPaidBound: boolean): void {
    this.#unanalysedLength = hasPaidBound ? -1 : UNANALYSED_LENGTH;
  }

  /** What `exec` returns for a search from this position. */
  find(text: string, from: number): Found {
    const rest = text.length - from;
    if (rest < 0 || this.#failsAtOnce(text, from)) return null;
    if (this.#unanalysedLength >= 0) {
      this.#unanalysedLength -= SEARCH_LENGTH + rest;
      if (this.#unanalysedLength >= 0) return this.findCounting(text, from);
      countSizeSteps(this.bound.steps);
    }
    const { bound } = this;
    const width = bound.width(rest + 1);
    const isLinear = bound.overrun < rest && (width <= LINEAR_WIDTH_MAX || this.program.isAnchored);
    const operationsMax =
      isLinear && width * bound.overrun <= SHORT_OPERATIONS ? LINEAR_OPERATIONS_MAX : SHORT_OPERATIONS;
    const isBounded = width * (rest + 1) <= operationsMax && !this.splitsCharacter(text, from);
    return isBounded ? this.#findNatively(text, from, width) : this.findCounting(text, from);
  }

  splitsCharacter(text: string, at: number): boolean {
    return this.program.isUnicode && splitsPair(text, at);
  }

  /** Most attempts of a tokenizer end here. */
  #failsAtOnce(text: string, from: number): boolean {
    return (
      this.program.isAnchored &&
      from < text.length &&
      this.#first[Math.min(text.charCodeAt(from), ASCII)] === 0
    );
  }

  /**
   * Runs V8 only at the places that the scan finds, for as long as that costs less than one search of V8 would.
   * `width` is the bound for each position.
   */
  #findNatively(text: string, from: number, width: number): Found {
    const scan = this.#scansFor(text, from)?.start;
    if (scan === undefined) return this.#run(text, from, width, this.program.isAnchored);
    const positionSteps = width / OPERATIONS_PER_STEP;
    const attemptSteps = SEARCH_STEPS + this.program.names.length + (this.bound.overrun + 1) * positionSteps;
    for (let at = from, saved = 0; ;) {
      const start = scan.find(text, at);
      const scanSteps = scan.steps(text, at, start < 0 ? text.length : start);
      countSizeSteps(scanSteps);
      if (start < 0) return null;
      saved += (start - at) * positionSteps - scanSteps - attemptSteps;
      if (saved < 0) return this.#run(text, start + Number(this.splitsCharacter(text, start)), width, false);
      const found = this.splitsCharacter(text, start) ? null : this.#run(text, start, width, true);
      if (found !== null) return found;
      at = start + 1;
    }
  }

  /** One search of V8. With `isSticky`, V8 tries only the first position. */
  #run(text: string, from: number, width: number, isSticky: boolean): Found {
    const native = this.#nativeOf(isSticky ? "y" : "g");
    native.lastIndex = from;
    let found = exec.call(native, text);
    // V8 also finds empty matches inside a surrogate pair.
    while (found !== null && this.splitsCharacter(text, found.index)) {
      native.lastIndex = found.index + 1;
      found = exec.call(native, text);
    }
    const end = found !== null ? native.lastIndex : isSticky ? from : text.length;
    const positions = Math.min(text.length, end + this.bound.overrun) - from + 1;
    const { plainWidth } = this.bound;
    const isPlain =
      2 * plainWidth < width && exec.call(SURROGATE, text.slice(from, from + positions)) === null;
    const groupSteps = found === null ? this.program.names.length : this.#resultSteps;
    countSizeSteps(
      SEARCH_STEPS + groupSteps + (positions * (isPlain ? plainWidth : width)) / OPERATIONS_PER_STEP,
    );
    if (found === null) return null;
    noteMatch(found);
    return this.#withNames(found);
  }

  #nativeOf(flag: "g" | "y"): RegExp {
    const { flags, isUnicode } = this.program;
    this.#natives[flag] ??= new RegExp(
      nativeSourceOf(parse(this.source, flags).pattern, this.program),
      flags.replace(/[^dm]/g, "") + (isUnicode ? "u" : "") + flag,
    );
    return this.#natives[flag];
  }

  /** As {@link find}, always in the matcher. */
  findCounting(text: string, from: number): Found {
    // The standard begins with the character of which `lastIndex` names a half.
    const start = this.splitsCharacter(text, from) ? from - 1 : from;
    const scans = this.#scansFor(text, start);
    // If the part occurs, the matcher passes at least as many characters, and its steps cover the scan.
    if (scans?.start === undefined && scans?.required?.find(text, start) === -1) {
      countSizeSteps(SEARCH_STEPS + scans.required.steps(text, start, text.length));
      return null;
    }
    const last = this.program.isAnchored ? start : text.length;
    const spans = new Matcher(this.program, text, start).search(scans?.start ?? this.#first, last);
    countSizeSteps(MATCHER_STEPS + (spans === undefined ? 0 : this.#resultSteps));
    if (spans === undefined) return null;
    const found = this.#resultOf(spans);
    noteMatch(found);
    return found;
  }

  /** The price of the bound covers making the scans. */
  #scansFor(text: string, from: number) {
    const { program } = this;
    if (program.isAnchored || this.#unanalysedLength >= 0 || text.length - from < SCANNED_LENGTH_MIN)
      return undefined;
    this.#scans ??= { start: startScanOf(program), required: requiredScanOf(program) };
    return this.#scans;
  }

  #resultOf({ text, offsets }: Spans): RegExpExecArray {
    const eachGroup = <Value>(make: (start: number, end: number) => Value): (Value | undefined)[] =>
      this.program.names.map((_, group) =>
        offsets[2 * group] === -1
          ? undefined
          : make(offsets[2 * group] as number, offsets[2 * group + 1] as number),
      );
    const found = eachGroup((start, end) => text.slice(start, end)) as RegExpExecArray;
    found.index = offsets[0] as number;
    found.input = text;
    found.groups = undefined as never;
    if (this.#hasIndices) {
      found.indices = eachGroup((start, end) => [start, end]) as RegExpIndicesArray;
      found.indices.groups = undefined as never;
    }
    return this.#withNames(found);
  }

  /** Gives a result its named groups. */
  #withNames(found: RegExpExecArray): RegExpExecArray {
    if (!this.#hasNames) return found;
    found.groups = this.#groupsOf(found);
    if (found.indices !== undefined) found.indices.groups = this.#groupsOf(found.indices);
    return found;
  }

  #groupsOf<Value>(list: readonly (Value | undefined)[]): Record<string, Value> {
    const groups = Object.create(null);
    for (const [group, name] of this.program.names.entries())
      if (name !== null) groups[name] = list[group] ?? groups[name];
    return groups;
  }
}

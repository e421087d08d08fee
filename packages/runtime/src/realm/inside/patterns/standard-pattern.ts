// A pattern whose results the standard decides, on every version of Node.
import { countSizeSteps } from "../../metering/meter.ts";
import { carrierOf } from "./carried-source.ts";
import { noteMatch } from "./last-match.ts";
import { Matcher } from "./matcher.ts";
import { nativeSourceOf } from "./native-source.ts";
import { Pattern } from "./pattern.ts";
import { Program } from "./program.ts";
import { requiredScanOf, type Scan, startScanOf } from "./scan.ts";
import { STANDARD_SETS } from "./standard-sets.ts";
import { checked, parse } from "./syntax.ts";

type Found = RegExpExecArray | null;

const OPERATIONS_PER_STEP = 4;
const SEARCH_STEPS = 8;
const MATCHER_STEPS = 30;
const GROUP_STEPS = 16;
const NAME_STEPS = 30;
/** In a shorter text, a scan saves nothing. */
const SCANNED_LENGTH_MIN = 32;
const SURROGATE = /[\ud800-\udfff]/;
const { exec } = RegExp.prototype;

export class StandardPattern extends Pattern {
  readonly #resultSteps: number;
  readonly #natives: Record<"g" | "y", RegExp | undefined> = { g: undefined, y: undefined };
  #carrier: string | undefined;
  #scans: { readonly start: Scan | undefined; readonly required: Scan | undefined } | undefined;

  constructor(source: string, givenFlags: string) {
    // V8 words the error for the flags, and sorts them.
    const { flags } = new RegExp("", givenFlags);
    const program = new Program(checked(parse(source, flags)), STANDARD_SETS);
    super(source, program);
    this.#resultSteps =
      program.names.length * (GROUP_STEPS + (this.hasNames ? NAME_STEPS : 0)) * (this.hasIndices ? 5 : 1);
  }

  override get carrier(): string {
    this.#carrier ??= carrierOf(this.source, this.program.flags);
    return this.#carrier;
  }

  /** Runs V8 only at the places that the scan finds, for as long as that costs less than one search of V8 would. */
  protected findNatively(text: string, from: number, width: number): Found {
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
    return this.withNames(found);
  }

  #nativeOf(flag: "g" | "y"): RegExp {
    const { flags, isUnicode } = this.program;
    this.#natives[flag] ??= new RegExp(
      nativeSourceOf(parse(this.source, flags).pattern, this.program),
      flags.replace(/[^dm]/g, "") + (isUnicode ? "u" : "") + flag,
    );
    return this.#natives[flag];
  }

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
    const spans = new Matcher(this.program, text, start).search(scans?.start ?? this.first, last);
    countSizeSteps(MATCHER_STEPS + (spans === undefined ? 0 : this.#resultSteps));
    if (spans === undefined) return null;
    const found = this.resultOf(spans);
    noteMatch(found);
    return found;
  }

  /** The price of the bound covers making the scans. */
  #scansFor(text: string, from: number) {
    const { program } = this;
    if (program.isAnchored || !this.hasPaidBound || text.length - from < SCANNED_LENGTH_MIN) return undefined;
    this.#scans ??= { start: startScanOf(program), required: requiredScanOf(program) };
    return this.#scans;
  }
}

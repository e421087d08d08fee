// Lets V8 find the places where a match can begin, by a short row of classes. Such a search never backtracks.
import { countSizeSteps } from "../../metering/counting.ts";
import { meter } from "../../metering/meter.ts";
import type { CharacterSet } from "./character-set.ts";
import { ASCII } from "./character-set.ts";
import { type CodePoints, classOf, difference, union } from "./code-points.ts";
import type { Instruction, Program } from "./program.ts";

const SCAN_STEPS = 2;
/** The most that a scan costs for each character. */
const SCAN_CHARACTER_STEPS = 0.5;
const MISS_STEPS = 0.08;
const HIT_STEPS = 0.7;
const SAMPLES_MIN = 8;
const SAMPLES_MAX = 64;
const SAMPLED_LENGTH_MIN = 32;
const CLASSES_MAX = 6;
const BOUNDS_MAX = 32;
/** A scan that would stop at more of an ordinary text's positions saves nothing. */
const SHARE_MAX = 0.15;
const RARE_FRACTION = 0.05;
/** So many parts behind a repetition are tried for {@link requiredScanOf}. */
const REQUIRED_MAX = 4;
const SURROGATES = [0xd800, 0xe000];
const { exec } = RegExp.prototype;

export class Scan {
  /** An estimate of the share of an ordinary text's positions at which the scan stops. */
  readonly share: number;
  readonly #classes: readonly CodePoints[];
  /** For each value of a code unit's lowest seven bits, a bit for each class with such a member. */
  readonly #hits: number[] = new Array(ASCII).fill(0);
  /** Over a row of narrow classes, such as a word, V8 skips several characters at once. */
  readonly #stride: number;
  #native: RegExp | undefined;

  /** A scan for what each match has from this instruction on. */
  constructor(start: Instruction, isUnicode: boolean) {
    this.#classes = withoutCommonEnd(classesFrom(start, isUnicode));
    this.share = shareOfRow(this.#classes);
    for (const [index, members] of this.#classes.entries()) this.#noteHits(members, 1 << index);
    const isWord =
      this.#classes.length >= 4 && this.#classes.every((each) => countIn(each, 0, 0x1_0000) <= 2);
    this.#stride = isWord ? 3 : 1;
  }

  #noteHits(members: CodePoints, bit: number): void {
    for (let at = 0; at < members.length; at += 2) {
      const [first, end] = members.slice(at, at + 2) as [number, number];
      for (let code = first; code < Math.min(end, first + ASCII); code += 1)
        this.#hits[code % ASCII] = (this.#hits[code % ASCII] as number) | bit;
    }
  }

  /** The first place from a position on, or -1. Charges nothing. */
  find(text: string, from: number): number {
    this.#native ??= new RegExp(this.#classes.map((each) => classOf(each, false)).join(""), "g");
    this.#native.lastIndex = from;
    return exec.call(this.#native, text)?.index ?? -1;
  }

  /** As {@link find}, and charges for the characters that it has passed. */
  next(text: string, from: number): number {
    const at = this.find(text, from);
    countSizeSteps(this.steps(text, from, at < 0 ? text.length : at));
    return at;
  }

  /** V8 looks for one of the classes by the lowest bits of each code unit, and is slow where it finds many. */
  steps(text: string, from: number, end: number): number {
    const length = end - from;
    const most = SCAN_STEPS + Math.floor(SCAN_CHARACTER_STEPS * length);
    if (length < SAMPLED_LENGTH_MIN) return most;
    const samples = Math.min(SAMPLES_MAX, SAMPLES_MIN + (length >> 8));
    const hits = this.#classes.map(() => 0);
    for (let sample = 0; sample < samples; sample += 1) {
      // The places vary, so that no text can avoid them for long.
      const at = from + ((Math.imul(meter.sizeSteps + sample, 0x9e37_79b1) >>> 1) % length);
      const bits = this.#hits[text.charCodeAt(at) % ASCII] as number;
      for (let index = 0; bits >> index > 0; index += 1)
        hits[index] = (hits[index] as number) + ((bits >> index) & 1);
    }
    const characterSteps = (MISS_STEPS + (HIT_STEPS * Math.max(...hits)) / samples) / this.#stride;
    return Math.min(most, Math.ceil(samples + length * characterSteps));
  }
}

/** The scan for the beginning of each match, if it is worth its cost. */
export function startScanOf({ start, isUnicode }: Program): Scan | undefined {
  const scan = new Scan(start, isUnicode);
  return scan.share <= SHARE_MAX ? scan : undefined;
}

/** The scan for the rarest part that each match has behind a repetition, such as `@` in `\w+@\w+`. */
export function requiredScanOf({ start, isUnicode }: Program): Scan | undefined {
  const scans: Scan[] = [];
  for (let at = start; scans.length < REQUIRED_MAX && !/choice|accept/.test(at.kind); at = at.next)
    if (at.min < at.max && at.kind !== "clear") scans.push(new Scan(at.next, isUnicode));
  return scans.filter(({ share }) => share <= SHARE_MAX).sort((one, other) => one.share - other.share)[0];
}

/** For each of the first code units of a match, a class that has it. Assertions are taken to hold. */
function classesFrom(start: Instruction, isUnicode: boolean): CodePoints[] {
  const classes: CodePoints[] = [];
  /** For each offset, the instructions that can begin there and the sets that can match there. */
  const layers = Array.from({ length: CLASSES_MAX }, () => ({
    reached: new Set<Instruction>(),
    sets: new Set<CodePoints>(),
  }));
  layers[0]?.reached.add(start);
  for (const [offset, { reached, sets }] of layers.entries()) {
    for (const current of reached) {
      if (/accept|reference|strings/.test(current.kind)) return classes;
      follow(current, layers.slice(offset));
    }
    const members = union([...sets]);
    if (members.length > BOUNDS_MAX) return classes;
    // Behind a surrogate pair, the offsets are unknown.
    if (isUnicode && difference(members, [0, 0x1_0000]).length > 0)
      return [...classes, union([members, SURROGATES])];
    classes.push(members);
  }
  return classes;
}

function follow(
  { kind, set, min, max, next, other }: Instruction,
  layers: readonly { reached: Set<Instruction>; sets: Set<CodePoints> }[],
): void {
  if (kind === "choice" || kind === "repeat") layers[0]?.reached.add(other);
  if (kind !== "run") return void layers[0]?.reached.add(next);
  for (const [count, { reached, sets }] of layers.entries()) {
    if (count < max) sets.add((set as CharacterSet).members);
    if (count >= min && count <= max) reached.add(next);
  }
}

/** Common classes make a scan slower, so it has them only where the classes before them are not rare enough. */
function withoutCommonEnd(classes: CodePoints[]): CodePoints[] {
  while (shareOfRow(classes.slice(-1)) > SHARE_MAX && shareOfRow(classes.slice(0, -1)) <= RARE_FRACTION)
    classes.pop();
  return classes;
}

function shareOfRow(classes: readonly CodePoints[]): number {
  return classes.reduce((share, each) => share * shareOf(each), 1);
}

/** Takes a sixth of a text for spaces, and most of it for small letters. */
function shareOf(members: CodePoints): number {
  const share =
    countIn(members, 0x20, 0x21) / 6 +
    countIn(members, 0x61, 0x7b) / 30 +
    countIn(members, 0, 0x1_0000) / 250;
  return Math.min(1, share);
}

function countIn(members: CodePoints, first: number, end: number): number {
  const clamped = (bound: number): number => Math.min(Math.max(bound, first), end);
  return members.reduce((sum, bound, at) => sum + (at % 2 === 0 ? -1 : 1) * clamped(bound), 0);
}

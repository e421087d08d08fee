// A backtracking matcher that counts its steps (ECMAScript, section 22.2.2).
import { countSizeSteps } from "../../metering/counting.ts";
import { ASCII, type CharacterSet, isOrdinary, splitsPair } from "./character-set.ts";
import type { Instruction, Program } from "./program.ts";
import type { Scan } from "./scan.ts";
import type { StringSet } from "./string-set.ts";
import { casesOf } from "./unicode.ts";

/** A match, as its text and the start and end of each group, or -1. */
export interface Spans {
  readonly text: string;
  readonly offsets: readonly number[];
}

/** Where to go on, or undefined after a failure. */
type Outcome = Instruction | undefined;

const INSTRUCTION_STEPS = 5;
const STEPS_PER_CHARGE = 400;
/** 64 MiB, as in V8. */
const STACK_MAX = 2 ** 24;
/** 32 MiB. */
const VISITS_MAX = 2 ** 28;
const FIRST_CAPACITY = 1_024;
/** Comparing two characters under the flag `i`. */
const CASE_STEPS = 6;

/** Searches never overlap. Node 20 is slow to write to an `Int32Array` whose prototype is frozen. */
const FIRST_STACK = new DataView(new ArrayBuffer(4 * FIRST_CAPACITY));

/** One search in one text. */
export class Matcher {
  readonly #program: Program;
  readonly #text: string;
  readonly #from: number;
  readonly #registers: number[] = [];
  /** Pairs: an instruction to resume and a position, or the complement of a register and its earlier value. */
  #stack = FIRST_STACK;
  #capacity = FIRST_CAPACITY;
  #top = 0;
  #at = 0;
  #steps = 0;
  #chargedSteps = 0;
  /** A bit for each row and position. It is made once the search has cost more than making it. */
  #visits: Uint8Array | undefined;

  constructor(program: Program, text: string, from: number) {
    this.#program = program;
    this.#text = text;
    this.#from = from;
    for (let at = 0; at < program.registers; at += 1) this.#registers.push(-1);
    this.#steps = program.registers;
  }

  /** The first match that begins at `last` or before. `starts` finds where one can begin, or is a table as in a set. */
  search(starts: Scan | Uint8Array, last: number): Spans | undefined {
    const { names } = this.#program;
    const scan = "next" in starts ? starts : undefined;
    let found: Spans | undefined;
    for (let start = this.#from; start <= last && found === undefined; start += 1) {
      start = scan?.next(this.#text, start) ?? this.#skip(starts as Uint8Array, start, last);
      if (start < 0) break;
      this.#at = start;
      if (this.#splitsCharacter(start)) continue;
      if (!this.#matches(this.#program.start)) continue;
      const offsets = this.#registers.slice(0, 2 * names.length);
      offsets[0] = start;
      offsets[1] = this.#at;
      found = { text: this.#text, offsets };
    }
    countSizeSteps(this.#steps);
    return found;
  }

  #skip(first: Uint8Array, from: number, last: number): number {
    const text = this.#text;
    const end = Math.min(last, from + STEPS_PER_CHARGE);
    let at = from;
    while (at < end && first[Math.min(text.charCodeAt(at), ASCII)] === 0) at += 1;
    this.#count(((at - from) >> 1) + 2);
    return at;
  }

  #count(steps: number): void {
    this.#steps += steps;
    if (this.#steps >= STEPS_PER_CHARGE) this.#charge();
  }

  #charge(): void {
    countSizeSteps(this.#steps);
    this.#chargedSteps += this.#steps;
    this.#steps = 0;
    const bits = this.#program.rows * (this.#text.length - this.#from + 1);
    if (bits <= Math.min(VISITS_MAX, 8 * this.#chargedSteps))
      this.#visits ??= new Uint8Array((bits >> 3) + 1);
  }

  /** Notes a visit. An earlier one has failed, or the search would have ended. */
  #wasVisited(row: number, at: number): boolean {
    const visits = this.#visits;
    if (visits === undefined || row < 0) return false;
    const bit = (at - this.#from) * this.#program.rows + row;
    const byte = visits[bit >> 3] as number;
    visits[bit >> 3] = byte | (1 << (bit & 7));
    return (byte & (1 << (bit & 7))) !== 0;
  }

  #push(first: number, second: number): void {
    if (this.#top === this.#capacity) this.#growStack();
    this.#stack.setInt32(4 * this.#top, first, true);
    this.#stack.setInt32(4 * this.#top + 4, second, true);
    this.#top += 2;
  }

  #growStack(): void {
    if (this.#top === STACK_MAX)
      throw new RangeError(
        "a regular expression needs more than 64 MiB for backtracking: use a shorter text",
      );
    this.#count(this.#top >> 1);
    this.#capacity *= 4;
    const grown = new Uint8Array(4 * this.#capacity);
    grown.set(new Uint8Array(this.#stack.buffer));
    this.#stack = new DataView(grown.buffer);
  }

  #stackAt(index: number): number {
    return this.#stack.getInt32(4 * index, true);
  }

  #write(register: number, value: number): void {
    const before = this.#registers[register] as number;
    if (before !== value) this.#push(~register, before);
    this.#registers[register] = value;
    this.#steps += 2;
  }

  #matches(start: Instruction): boolean {
    const base = this.#top;
    let current: Outcome = start;
    while (current !== undefined && current.kind !== "accept") {
      this.#count(INSTRUCTION_STEPS);
      current = this.#execute(current) ?? this.#backtrack(base);
    }
    return current !== undefined;
  }

  #execute(current: Instruction): Outcome {
    switch (current.kind) {
      case "run":
        return this.#run(current);
      case "choice":
        return this.#choose(current);
      case "save":
        this.#write(current.register, this.#at);
        return current.next;
      case "clear":
        for (let register = current.min; register < current.max; register += 1) this.#write(register, -1);
        return current.next;
      case "repeat":
        return this.#repeat(current);
      case "strings":
        return this.#pushStrings(current);
      case "lookaround":
        return this.#lookAround(current);
      case "reference":
        return this.#reference(current);
      case "start":
      case "end":
      case "word":
      case "accept":
        return this.#isAtBoundary(current) ? current.next : undefined;
    }
  }

  #choose(choice: Instruction): Outcome {
    const { shortcuts, row, next, other } = choice;
    if (shortcuts !== undefined) {
      // At the end of the text, any entry skips only alternatives that fail.
      const first = shortcuts[Math.min(this.#text.charCodeAt(this.#at) || 0, ASCII)];
      if (first !== choice) return first;
    }
    if (this.#wasVisited(row, this.#at)) return undefined;
    if (this.#failsAtOnce(next)) return other;
    if (!this.#failsAtOnce(other)) this.#push(choice.id, this.#at);
    return next;
  }

  #failsAtOnce({ set, min, isBackward }: Instruction): boolean {
    if (set === undefined || min === 0 || isBackward || this.#at >= this.#text.length) return false;
    return set.table[Math.min(this.#text.charCodeAt(this.#at), ASCII)] === 0;
  }

  #backtrack(base: number): Outcome {
    while (this.#top > base) {
      this.#top -= 2;
      const id = this.#stackAt(this.#top);
      const value = this.#stackAt(this.#top + 1);
      if (id >= 0) return this.#resume(this.#program.instructions[id] as Instruction, value);
      this.#registers[~id] = value;
    }
    return undefined;
  }

  #resume(current: Instruction, at: number): Instruction {
    this.#at = at;
    this.#steps += 2;
    if (current.kind === "choice") return current.other;
    if (current.kind === "run") this.#shorten(current);
    return current.isLazy ? this.#repeatOnce(current) : current.next;
  }

  #splitsCharacter(at: number): boolean {
    return this.#program.isUnicode && splitsPair(this.#text, at);
  }

  /** The position on the other side of the next character if that is in the set, or -1. */
  #pass(set: CharacterSet, at: number, isBackward: boolean): number {
    const index = isBackward ? at - 1 : at;
    if (index < 0 || index >= this.#text.length) return -1;
    const code = this.#text.charCodeAt(index);
    if (set.table[Math.min(code, ASCII)] === 0) return -1;
    const direction = isBackward ? -1 : 1;
    if (code < ASCII || (set.hasOrdinary && isOrdinary(code))) return at + direction;
    return this.#passOther(set, at, direction);
  }

  #passOther(set: CharacterSet, at: number, direction: number): number {
    this.#steps += 2 + set.otherSteps;
    if (this.#splitsCharacter(at)) return -1;
    const end = at + (this.#splitsCharacter(at + direction) ? 2 * direction : direction);
    const start = Math.min(at, end);
    return set.hasOther(this.#codeAt(start)) ? end : -1;
  }

  #codeAt(at: number): number {
    return this.#program.isUnicode ? (this.#text.codePointAt(at) as number) : this.#text.charCodeAt(at);
  }

  #run(run: Instruction): Outcome {
    const set = run.set as CharacterSet;
    let at = this.#at;
    for (let count = 0; count < run.min && at >= 0; count += 1) {
      at = this.#pass(set, at, run.isBackward);
      this.#count(2);
    }
    if (at < 0 || this.#wasVisited(run.row, at)) return undefined;
    this.#at = at;
    if (run.max > run.min) this.#extend(run, set);
    return run.next;
  }

  #extend({ id, min, max, row, isBackward }: Instruction, set: CharacterSet): void {
    const isPlain = !isBackward && (row < 0 || this.#visits === undefined);
    const skipped = isPlain ? set.skipAscii(this.#text, this.#at, max - min) - this.#at : 0;
    this.#steps += INSTRUCTION_STEPS + (skipped >> 1);
    let at = this.#at + skipped;
    for (let count = min + skipped; count < max; count += 1) {
      const after = this.#pass(set, at, isBackward);
      this.#count(3);
      if (after < 0 || this.#wasVisited(row, after)) break;
      at = after;
    }
    if (at === this.#at) return;
    // The lower pair has the end of the shortest run. It names register 0, which no instruction reads.
    this.#push(~0, this.#at);
    this.#push(id, at);
    this.#at = at;
  }

  #shorten(run: Instruction): void {
    const shortest = this.#stackAt(this.#top - 1);
    const direction = run.isBackward ? 1 : -1;
    do {
      this.#at += this.#splitsCharacter(this.#at + direction) ? 2 * direction : direction;
      this.#steps += 4;
    } while (this.#at !== shortest && this.#failsAtOnce(run.next));
    if (this.#at !== shortest) this.#push(run.id, this.#at);
  }

  #repeat(repeat: Instruction): Outcome {
    const done = (this.#registers[repeat.register] as number) + 1;
    if (done > repeat.min && this.#registers[repeat.register + 1] === this.#at) return undefined;
    if (done < repeat.min) return this.#repeatOnce(repeat);
    if (done === repeat.max) return repeat.next;
    this.#push(repeat.id, this.#at);
    return repeat.isLazy ? repeat.next : this.#repeatOnce(repeat);
  }

  #repeatOnce({ register, other }: Instruction): Instruction {
    this.#write(register, (this.#registers[register] as number) + 1);
    this.#write(register + 1, this.#at);
    return other;
  }

  /** Leaves the ends of all matching members to backtracking, which takes the longest first. */
  #pushStrings(current: Instruction): undefined {
    const ends = (current.strings as StringSet).endsAt(this.#text, this.#at, (steps) => this.#count(steps));
    for (const end of ends.reverse()) this.#push(current.id, end);
  }

  #lookAround({ other, next, isNegated }: Instruction): Outcome {
    const at = this.#at;
    const base = this.#top;
    const hasMatched = this.#matches(other);
    const top = this.#top;
    this.#count(INSTRUCTION_STEPS + top - base);
    // Backtracking does not enter a lookaround again, but restores its groups.
    this.#top = base;
    for (let pair = base; pair < top; pair += 2)
      if (this.#stackAt(pair) < ~0) this.#push(this.#stackAt(pair), this.#stackAt(pair + 1));
    this.#at = at;
    return hasMatched === isNegated ? undefined : next;
  }

  #reference({ register, isBackward, ignoresCase, next }: Instruction): Outcome {
    const start = this.#registers[register] as number;
    const end = this.#registers[register + 1] as number;
    if (start < 0 || end <= start) return this.#between(next);
    const after = this.#at + (isBackward ? start - end : end - start);
    if (after < 0 || after > this.#text.length || this.#splitsCharacter(after)) return undefined;
    const shift = Math.min(this.#at, after) - start;
    for (let at = start; at < end; at += this.#splitsCharacter(at + 1) ? 2 : 1)
      if (!this.#areSame(this.#codeAt(at), this.#codeAt(at + shift), ignoresCase)) return undefined;
    this.#at = after;
    return next;
  }

  /** In V8, even an empty reference fails inside a surrogate pair. */
  #between(next: Instruction): Outcome {
    return this.#splitsCharacter(this.#at) ? undefined : next;
  }

  #areSame(one: number, other: number, ignoresCase: boolean): boolean {
    this.#count(2);
    if (one === other || !ignoresCase) return one === other;
    const cases = casesOf(this.#program.isUnicode);
    this.#count(CASE_STEPS);
    return cases.canonical(one) === cases.canonical(other);
  }

  #isAtBoundary({ kind, set, isNegated, isMultiline }: Instruction): boolean {
    this.#steps += INSTRUCTION_STEPS;
    const at = this.#at;
    if (set !== undefined)
      return (this.#pass(set, at, true) < 0 === this.#pass(set, at, false) < 0) === isNegated;
    const index = kind === "start" ? at - 1 : at;
    if (index < 0 || index === this.#text.length) return true;
    const code = this.#text.charCodeAt(index);
    return isMultiline && (code === 0x0a || code === 0x0d || code === 0x2028 || code === 0x2029);
  }
}

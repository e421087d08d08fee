// An upper bound on V8's backtracking. It follows all paths through a program for all texts at once, as the subset
// construction does, but keeps duplicates: a backtracking matcher takes each path by itself.
import { ASCII } from "./character-set.ts";
import { type Instruction, type Program, UNBOUNDED } from "./program.ts";

/** A path is its instruction's id times this number, plus the characters that it has consumed in a run. */
const COUNTS = 256;
/** A run that may be longer than its minimum by more than this is taken as unbounded, which only adds paths. */
const OPTIONAL_MAX = 8;
const WIDTH_MAX = 160;
const INSTRUCTIONS_MAX = 500;
const ANALYSIS_STEPS_MAX = 200_000;
/** V8's compiler follows all paths over so many characters from each choice. */
const COMPILER_LOOKAHEAD = 4;
const COMPILER_PATHS_MAX = 50_000;
const COMPILER_STEPS = 5_000;
/** The most operations of one test of a character that is no surrogate. */
const PLAIN_WEIGHT_MAX = 6;
const NONE = Number.POSITIVE_INFINITY;

export class NativeBound {
  /** What the analysis has cost, and what V8's compiler will. */
  steps = 0;
  /** The most characters that a search reads behind its match, or behind the start of a failed attempt. */
  readonly overrun: number = NONE;
  /** As {@link width}, for any length at which that is finite, in a text without surrogates. */
  plainWidth = 0;
  readonly #program: Program;
  readonly #widths: number[] = [];
  #lastWidth = NONE;
  /** The instructions from which the match cannot fail. The search visits them once at most at each position. */
  readonly #certain = new Set<Instruction>();

  constructor(program: Program) {
    this.#program = program;
    const { instructions } = program;
    // V8 applies a modifier to the wrong parts of some patterns, so its paths are unknown.
    if (program.hasModifiers) return;
    if (instructions.length > INSTRUCTIONS_MAX || !instructions.every(isAnalysable)) return;
    const paths = compilerPaths(instructions);
    if (paths > COMPILER_PATHS_MAX) return;
    this.steps = COMPILER_STEPS + 10 * paths + 500 * instructions.length;
    // An instruction comes after those that follow it, except for the body of a loop.
    for (const each of instructions) if (this.#cannotFail(each)) this.#certain.add(each);
    const reaches: number[] = [];
    for (const each of instructions) reaches.push(this.#reachOf(each, reaches));
    this.overrun = Math.max(...reaches);
    this.#explore();
  }

  /** The most operations at one position, among the first `length` characters of any search. May be infinite. */
  width(length: number): number {
    return length < this.#widths.length ? (this.#widths[length] as number) : this.#lastWidth;
  }

  #cannotFail(current: Instruction): boolean {
    const { kind, next, other, min } = current;
    if (kind === "choice") return this.#certain.has(next) || this.#certain.has(other);
    const passes = kind === "save" || kind === "clear" || (kind === "run" && min === 0);
    return passes ? this.#certain.has(next) : current === this.#program.accept;
  }

  /** The most characters from an instruction to the end, or to a loop in which the match is certain. */
  #reachOf(current: Instruction, reaches: readonly number[]): number {
    const { kind, id, next, other, min, max } = current;
    if (next.id > id || other.id > id) return this.#certain.has(current) ? 0 : NONE;
    const after = Math.max(reaches[next.id] ?? 0, reaches[other.id] ?? 0);
    if (kind !== "run") return after;
    if (this.#certain.has(next)) return min + after;
    return max === UNBOUNDED ? NONE : max + after;
  }

  #explore(): void {
    const alphabet = alphabetOf(this.#program);
    const stepsMax = this.steps + ANALYSIS_STEPS_MAX;
    const seen = new Set<string>();
    let width = 0;
    for (let states = [[this.#program.start.id * COUNTS]]; states.length > 0;) {
      const following: number[][] = [];
      for (const state of states) {
        const waiting: number[] = [];
        const operations = this.#close(state, waiting);
        width = Math.max(width, operations);
        this.steps += 10 * operations + alphabet.length * (40 + 15 * waiting.length);
        if (width > WIDTH_MAX || this.steps > stepsMax) return;
        const successors = alphabet.map((code) => this.#consume(waiting, code));
        following.push(...successors.filter((each) => seen.size < seen.add(each.join()).size));
      }
      this.#widths.push(width);
      states = following;
    }
    this.#lastWidth = width;
  }

  /** Moves all paths to the runs that wait for a character, and returns the operations at this position. */
  #close(paths: number[], waiting: number[]): number {
    const visited = new Set<number>();
    let operations = 0;
    let plainOperations = 0;
    while (paths.length > 0 && operations <= WIDTH_MAX) {
      const path = paths.pop() as number;
      if (visited.has(path)) continue;
      const current = this.#instructionOf(path);
      const isComplete = current.kind === "run" && path % COUNTS >= current.min;
      if (this.#certain.has(isComplete ? current.next : current)) visited.add(path);
      operations += weightOf(current);
      plainOperations += weightOf(current, PLAIN_WEIGHT_MAX);
      if (current.kind === "run") waiting.push(path);
      paths.push(...this.#following(current, isComplete).map(({ id }) => id * COUNTS));
    }
    this.plainWidth = Math.max(this.plainWidth, plainOperations);
    return operations;
  }

  #following(current: Instruction, isComplete: boolean): Instruction[] {
    if (current.kind === "run") return isComplete ? [current.next] : [];
    const fails = current.kind === "start" && !current.isMultiline && this.#widths.length > 0;
    return fails ? [] : successorsOf(current);
  }

  #consume(waiting: readonly number[], code: number): number[] {
    const paths = this.#program.isAnchored ? [] : [this.#program.start.id * COUNTS];
    for (const path of waiting) {
      const { set, min, max, next } = this.#instructionOf(path);
      const count = path % COUNTS;
      if (set?.table[code] === 0) continue;
      if (count + 1 >= max) paths.push(next.id * COUNTS);
      else paths.push(count === min && max > min + OPTIONAL_MAX ? path : path + 1);
    }
    return paths.sort((one, other) => one - other);
  }

  #instructionOf(path: number): Instruction {
    return this.#program.instructions[Math.floor(path / COUNTS)] as Instruction;
  }
}

function isAnalysable({ kind, min, isBackward }: Instruction): boolean {
  return kind !== "reference" && kind !== "strings" && !isBackward && min + OPTIONAL_MAX < COUNTS;
}

function weightOf({ kind, set, min, max }: Instruction, setWeightMax = NONE): number {
  if (kind === "clear") return max - min;
  return Math.min(set?.weight ?? 1, setWeightMax) * (kind === "word" ? 3 : 1);
}

function successorsOf({ kind, next, other }: Instruction): Instruction[] {
  if (kind === "accept") return [];
  return kind === "choice" || kind === "repeat" || kind === "lookaround" ? [next, other] : [next];
}

/** One character for each combination of sets that has members. */
function alphabetOf({ usedSets }: Program): number[] {
  const combinations = new Array<number>(ASCII + 1).fill(0);
  let count = 0;
  for (const { table } of usedSets.values()) {
    const renamed: number[] = [];
    for (let code = table.indexOf(1); code >= 0; code = table.indexOf(1, code + 1)) {
      const before = combinations[code] as number;
      renamed[before] ??= ++count;
      combinations[code] = renamed[before];
    }
  }
  return [...new Set(combinations)].map((each) => combinations.indexOf(each));
}

/** Infinite if a loop can repeat without a character. */
function compilerPaths(instructions: readonly Instruction[]): number {
  const known = new Map<number, number>();
  function pathsFrom(current: Instruction, length: number): number {
    if (length <= 0) return 1;
    const key = current.id * COMPILER_LOOKAHEAD + length;
    let paths = known.get(key);
    if (paths !== undefined) return paths;
    known.set(key, NONE);
    const [min, max] = current.kind === "run" ? [current.min, current.max] : [0, 0];
    paths = 1;
    for (let count = Math.min(min, length); count <= Math.min(max, length); count += 1)
      for (const next of successorsOf(current)) paths += pathsFrom(next, length - count);
    known.set(key, paths);
    return paths;
  }
  return instructions.reduce((sum, each) => sum + pathsFrom(each, COMPILER_LOOKAHEAD), 0);
}

/** A table, as in a set, of the characters at which a match may begin. */
export function firstCharacters({ start }: Program): Uint8Array {
  const first = new Uint8Array(ASCII + 1);
  const reached = new Set([start]);
  for (const { kind, set, min, next, other } of reached) {
    if (["accept", "reference", "strings"].includes(kind)) return first.fill(1);
    if (kind === "run") addMembers(first, set?.table as Uint8Array);
    if (kind !== "run" || min === 0) reached.add(next);
    if (kind === "choice" || kind === "repeat") reached.add(other);
  }
  return first;
}

function addMembers(to: Uint8Array, table: Uint8Array): void {
  for (let code = 0; code <= ASCII; code += 1) if (table[code] === 1) to[code] = 1;
}

// Translates a pattern into a graph of instructions, which the matcher runs and `native-bound.ts` analyses.
import { type AST, RegExpParser, RegExpSyntaxError, visitRegExpAST } from "@eslint-community/regexpp";
import { type CharacterSet, characterSetOf, StringSet } from "./character-set.ts";

type Kind =
  | "accept"
  /** From `min` to `max` members of `set`, as many as possible. */
  | "run"
  | "strings"
  /** Tries `next`, then `other`. */
  | "choice"
  /** Writes the position to `register`. */
  | "save"
  /** Writes -1 to the registers from `min` to before `max`. */
  | "clear"
  /** Counts the repetitions of `other` in `register`. The register after it has the start of the last one. */
  | "repeat"
  | "start"
  | "end"
  | "word"
  | "lookaround"
  | "reference";

/** All kinds have one class, so that V8 reads their members fast. */
export class Instruction {
  id = 0;
  kind: Kind = "accept";
  next: Instruction = this;
  other: Instruction = this;
  set: CharacterSet | undefined;
  strings: StringSet | undefined;
  min = 0;
  max = 0;
  register = 0;
  isBackward = false;
  isNegated = false;
  isLazy = false;
  /** The row in the matcher's table of visits, or -1 if the outcome depends on more than the position. */
  row = -1;
}

interface Place {
  readonly isBackward: boolean;
  /** Whether a second visit at the same position must fail. */
  readonly isMemoised: boolean;
}

/** More than the length of any text, and still a small integer for V8. */
export const UNBOUNDED: number = 2 ** 30 - 1;
/** The properties whose members are strings. */
export const STRING_PROPERTY: RegExp = /\\p\{(?:RGI_|Basic_Emoji|Emoji_Keycap)/;

export class Program {
  readonly instructions: Instruction[] = [];
  readonly accept: Instruction = this.#add({});
  readonly start: Instruction;
  readonly flags: string;
  readonly isUnicode: boolean;
  readonly isMultiline: boolean;
  /** Whether a match can begin only where the search begins. */
  readonly isAnchored: boolean;
  /** The name of each group. The whole match is group 0. */
  readonly names: (string | null)[] = [null];
  readonly sets: Map<number | string, CharacterSet> = new Map();
  registers: number;
  rows = 0;
  readonly #setFlags: string;
  /** The registers of the groups in each group and quantifier, from the first to behind the last. */
  readonly #captures = new Map<AST.Node, [number, number]>();
  readonly #mayBeEmpty = new Map<AST.Node, boolean>();

  constructor(source: string, flags: string) {
    this.flags = flags;
    this.#setFlags = flags.replace(/[dgmy]/g, "");
    this.isUnicode = /[uv]/.test(flags);
    this.isMultiline = flags.includes("m");
    const pattern = parse(source, flags);
    const hasReferences = this.#numberGroups(pattern);
    this.registers = 2 * this.names.length;
    this.isAnchored = flags.includes("y") || (!this.isMultiline && beginsWithStart(pattern));
    this.start = this.#choice(pattern.alternatives, this.accept, {
      isBackward: false,
      isMemoised: !hasReferences,
    });
    this.#captures.clear();
    this.#mayBeEmpty.clear();
  }

  /** Returns whether the pattern has a backreference. */
  #numberGroups(pattern: AST.Pattern): boolean {
    let hasReferences = false;
    const enter = (node: AST.Node): unknown => this.#captures.set(node, [2 * this.names.length, 0]);
    visitRegExpAST(pattern, {
      onQuantifierEnter: enter,
      onQuantifierLeave: (node) => {
        this.#registersOf(node)[1] = 2 * this.names.length;
      },
      onCapturingGroupEnter: (node) => {
        enter(node);
        this.names.push(node.name);
        hasReferences ||= node.references.length > 0;
      },
    });
    return hasReferences;
  }

  #registersOf(node: AST.Node): [number, number] {
    return this.#captures.get(node) as [number, number];
  }

  #add(members: Partial<Instruction>, place?: Place): Instruction {
    const made = Object.assign(new Instruction(), members);
    made.id = this.instructions.push(made) - 1;
    made.isBackward = place?.isBackward === true;
    if (place?.isMemoised && (made.kind === "choice" || made.max === UNBOUNDED)) made.row = this.rows++;
    return made;
  }

  #setOf(given: number | string): CharacterSet {
    const set = this.sets.get(given) ?? characterSetOf(given, this.#setFlags);
    this.sets.set(given, set);
    return set;
  }

  /** Undefined unless the element matches exactly one character. */
  #singleOf(node: AST.Element): CharacterSet | undefined {
    if (node.type === "Character") return this.#setOf(node.value);
    if (!node.type.includes("Character")) return undefined;
    const hasStrings =
      this.flags.includes("v") && (node.raw.includes("\\q") || STRING_PROPERTY.test(node.raw));
    return hasStrings ? undefined : this.#setOf(node.raw);
  }

  #choice(alternatives: AST.Alternative[], after: Instruction, place: Place): Instruction {
    const prepend = (next: Instruction, node: AST.Element): Instruction => this.#element(node, next, place);
    return alternatives
      .map(({ elements }) =>
        place.isBackward ? elements.reduce(prepend, after) : elements.reduceRight(prepend, after),
      )
      .reduceRight((other, next) => this.#add({ kind: "choice", next, other }, place));
  }

  #element(node: AST.Element, next: Instruction, place: Place): Instruction {
    const set = this.#singleOf(node);
    if (set !== undefined) return this.#add({ kind: "run", set, min: 1, max: 1, next }, place);
    if (node.type === "Group") return this.#choice(node.alternatives, next, place);
    if (node.type === "Quantifier") return this.#quantifier(node, next, place);
    if (node.type === "Assertion") return this.#assertion(node, next);
    if (node.type === "Backreference") {
      const group = node.resolved as AST.CapturingGroup;
      if (group.start < node.start && node.end < group.end) return next;
      const [register] = this.#registersOf(group);
      return this.#add({ kind: "reference", register, next }, place);
    }
    if (node.type === "CapturingGroup") {
      const register = this.#registersOf(node)[0] + Number(place.isBackward);
      const close = this.#add({ kind: "save", register: register ^ 1, next });
      return this.#add({ kind: "save", register, next: this.#choice(node.alternatives, close, place) });
    }
    const strings = new StringSet(node.raw, this.#setFlags, place.isBackward);
    return this.#add({ kind: "strings", strings, next }, place);
  }

  #assertion(node: AST.Assertion, next: Instruction): Instruction {
    if (node.kind === "word")
      return this.#add({ kind: "word", set: this.#setOf("\\w"), isNegated: node.negate, next });
    if (!("alternatives" in node)) return this.#add({ kind: node.kind, next });
    const place = { isBackward: node.kind === "lookbehind", isMemoised: false };
    const other = this.#choice(node.alternatives, this.#add({}), place);
    return this.#add({ kind: "lookaround", isNegated: node.negate, other, next }, place);
  }

  #quantifier(node: AST.Quantifier, next: Instruction, place: Place): Instruction {
    const [min, max] = [Math.min(node.min, UNBOUNDED) | 0, Math.min(node.max, UNBOUNDED) | 0];
    const set = this.#singleOf(node.element);
    if (set !== undefined && (node.greedy || min === max))
      return this.#add({ kind: "run", set, min, max, next }, place);
    const needsNoCount = max === UNBOUNDED ? min <= 1 : min === 0 && max === 1;
    if (needsNoCount && !this.#isNullable(node.element)) return this.#uncounted(node, next, place);
    const register = this.registers;
    this.registers += 2;
    const repeat = this.#add({ kind: "repeat", register, min, max, isLazy: !node.greedy, next });
    repeat.other = this.#body(node, repeat, { ...place, isMemoised: false });
    return this.#add({ kind: "clear", min: register, max: register + 2, next: repeat });
  }

  /** `?`, `*` or `+` behind an element that consumes a character. */
  #uncounted(node: AST.Quantifier, next: Instruction, place: Place): Instruction {
    const choice = this.#add({ kind: "choice" }, place);
    const body = node.max === 1 ? this.#element(node.element, next, place) : this.#body(node, choice, place);
    [choice.next, choice.other] = node.greedy ? [body, next] : [next, body];
    return node.min === 0 ? choice : body;
  }

  /** Each repetition begins with its groups undefined. */
  #body(node: AST.Quantifier, after: Instruction, place: Place): Instruction {
    const [min, max] = this.#registersOf(node);
    const next = this.#element(node.element, after, place);
    return min === max ? next : this.#add({ kind: "clear", min, max, next });
  }

  #isNullable(node: AST.Element): boolean {
    if (node.type === "Quantifier") return node.min === 0 || this.#isNullable(node.element);
    if (node.type !== "Group" && node.type !== "CapturingGroup") return this.#singleOf(node) === undefined;
    const isNullable =
      this.#mayBeEmpty.get(node) ??
      node.alternatives.some(({ elements }) => elements.every((each) => this.#isNullable(each)));
    this.#mayBeEmpty.set(node, isNullable);
    return isNullable;
  }
}

/** Accepts the syntax that all supported versions of Node have. */
function parse(source: string, flags: string): AST.Pattern {
  const mode = { unicode: flags.includes("u"), unicodeSets: flags.includes("v") };
  try {
    return new RegExpParser({ ecmaVersion: 2024 }).parsePattern(source, 0, source.length, mode);
  } catch (error) {
    if (!(error instanceof RegExpSyntaxError)) throw error;
    throw new SyntaxError(
      `Invalid regular expression: /${source}/${flags}: ${error.message.split(": ").at(-1)}`,
    );
  }
}

function beginsWithStart(node: AST.Node | undefined): boolean {
  if (node === undefined || node.type === "Assertion") return node?.kind === "start";
  return "alternatives" in node && node.alternatives.every(({ elements }) => beginsWithStart(elements[0]));
}

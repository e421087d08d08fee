// Translates a pattern into a graph of instructions, which the matcher runs and `native-bound.ts` analyses.
import { type AST, visitRegExpAST } from "@eslint-community/regexpp";
import { ASCII, type CharacterSet, characterSetOf } from "./character-set.ts";
import { StringSet } from "./string-set.ts";
import type { Syntax } from "./syntax.ts";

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
  isMultiline = false;
  ignoresCase = false;
  /** In a long list of alternatives: for each entry of a set's table, the first choice that can succeed. */
  shortcuts: Instruction[] | undefined;
  /** The row in the matcher's table of visits, or -1 if the outcome depends on more than the position. */
  row = -1;
}

interface Place {
  /** The pattern's flags, as groups such as `(?i:…)` have changed them. */
  readonly flags: string;
  readonly isBackward: boolean;
  /** Whether a second visit at the same position must fail. */
  readonly isMemoised: boolean;
}

/** More than the length of any text, and still a small integer for V8. */
export const UNBOUNDED: number = 2 ** 30 - 1;
/** The properties whose members are strings. */
export const STRING_PROPERTY: RegExp = /\\p\{(?:RGI_|Basic_Emoji|Emoji_Keycap)/;
/** The class by which `\b` and `\B` tell a word. */
export const WORD = {
  type: "CharacterSet",
  kind: "word",
  negate: false,
  raw: "\\w",
} as AST.EscapeCharacterSet;
const SHORTCUT_ALTERNATIVES_MIN = 8;

export class Program {
  readonly instructions: Instruction[] = [];
  readonly accept: Instruction = this.#add({});
  readonly start: Instruction;
  readonly flags: string;
  readonly isUnicode: boolean;
  /** Whether a match can begin only where the search begins. */
  readonly isAnchored: boolean;
  /** The name of each group. The whole match is group 0. */
  readonly names: (string | null)[];
  readonly usedSets: Map<string, CharacterSet> = new Map();
  registers: number;
  rows = 0;
  /** Whether the pattern has a group such as `(?i:…)`. */
  hasModifiers = false;
  readonly #groupsByName = new Map<unknown, AST.CapturingGroup[]>();
  /** The registers of the groups in each group and quantifier, from the first to behind the last. */
  readonly #captures = new Map<AST.Node, [number, number]>();
  readonly #mayBeEmpty = new Map<AST.Node, boolean>();

  constructor({ pattern, names, flags }: Syntax) {
    this.flags = flags;
    this.isUnicode = /[uv]/.test(flags);
    this.names = names;
    const hasReferences = this.#numberGroups(pattern);
    this.registers = 2 * this.names.length;
    this.isAnchored = flags.includes("y") || beginsWithStart(pattern, flags);
    this.start = this.#choice(pattern.alternatives, this.accept, {
      flags,
      isBackward: false,
      isMemoised: !hasReferences,
    });
    this.#groupsByName.clear();
    this.#captures.clear();
    this.#mayBeEmpty.clear();
  }

  /** Returns whether the pattern has a backreference. */
  #numberGroups(pattern: AST.Pattern): boolean {
    let hasReferences = false;
    let count = 1;
    const enter = (node: AST.Node): unknown => this.#captures.set(node, [2 * count, 0]);
    visitRegExpAST(pattern, {
      onModifiersEnter: () => {
        this.hasModifiers = true;
      },
      onQuantifierEnter: enter,
      onQuantifierLeave: (node) => {
        this.#registersOf(node)[1] = 2 * count;
      },
      onCapturingGroupEnter: (node) => {
        enter(node);
        const groups = this.#groupsByName.get(this.names[count]) ?? [];
        groups.push(node);
        this.#groupsByName.set(this.names[count], groups);
        count += 1;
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

  /** The set of an element that matches exactly one character, under the flags that apply there. */
  setOf(node: AST.Element, flags: string): CharacterSet {
    const key = `${flags} ${node.type === "Character" ? node.value : node.raw}`;
    const set = this.usedSets.get(key) ?? characterSetOf(node, setFlagsOf(flags));
    this.usedSets.set(key, set);
    return set;
  }

  /** Whether the element matches exactly one character. */
  #isSingle({ type, raw }: AST.Element): boolean {
    if (!type.includes("Character")) return false;
    return !(this.flags.includes("v") && (raw.includes("\\q") || STRING_PROPERTY.test(raw)));
  }

  #singleOf(node: AST.Element, place: Place): CharacterSet | undefined {
    return this.#isSingle(node) ? this.setOf(node, place.flags) : undefined;
  }

  #choice(alternatives: AST.Alternative[], after: Instruction, place: Place): Instruction {
    const prepend = (next: Instruction, node: AST.Element): Instruction => this.#element(node, next, place);
    return alternatives
      .map(({ elements }) =>
        place.isBackward ? elements.reduce(prepend, after) : elements.reduceRight(prepend, after),
      )
      .reduceRight((other, next) => {
        const choice = this.#add({ kind: "choice", next, other }, place);
        if (alternatives.length >= SHORTCUT_ALTERNATIVES_MIN) choice.shortcuts = shortcutsOf(choice);
        return choice;
      });
  }

  #element(node: AST.Element, next: Instruction, place: Place): Instruction {
    const set = this.#singleOf(node, place);
    if (set !== undefined) return this.#add({ kind: "run", set, min: 1, max: 1, next }, place);
    if (node.type === "Group")
      return this.#choice(node.alternatives, next, { ...place, flags: flagsIn(node, place.flags) });
    if (node.type === "Quantifier") return this.#quantifier(node, next, place);
    if (node.type === "Assertion") return this.#assertion(node, next, place);
    if (node.type === "Backreference") return this.#reference(node, next, place);
    if (node.type === "CapturingGroup") {
      const register = this.#registersOf(node)[0] + Number(place.isBackward);
      const close = this.#add({ kind: "save", register: register ^ 1, next });
      return this.#add({ kind: "save", register, next: this.#choice(node.alternatives, close, place) });
    }
    const strings = new StringSet(node, setFlagsOf(place.flags), place.isBackward);
    return this.#add({ kind: "strings", strings, next }, place);
  }

  /** Refers to each group of a name. A group that has not matched is empty. */
  #reference(node: AST.Backreference, after: Instruction, place: Place): Instruction {
    const groups = this.#groupsByName.get(node.ref) ?? [node.resolved as AST.CapturingGroup];
    if (groups.some(({ start, end }) => start < node.start && node.end < end)) return after;
    const ignoresCase = place.flags.includes("i");
    return groups.reduce((next, group) => {
      const [register] = this.#registersOf(group);
      return this.#add({ kind: "reference", register, ignoresCase, next }, place);
    }, after);
  }

  #assertion(node: AST.Assertion, next: Instruction, outer: Place): Instruction {
    const { flags } = outer;
    if (node.kind === "word")
      return this.#add({ kind: "word", set: this.setOf(WORD, flags), isNegated: node.negate, next });
    if (!("alternatives" in node))
      return this.#add({ kind: node.kind, isMultiline: flags.includes("m"), next });
    const place = { flags, isBackward: node.kind === "lookbehind", isMemoised: false };
    const other = this.#choice(node.alternatives, this.#add({}), place);
    return this.#add({ kind: "lookaround", isNegated: node.negate, other, next }, place);
  }

  #quantifier(node: AST.Quantifier, next: Instruction, place: Place): Instruction {
    const min = Math.min(node.min, UNBOUNDED) | 0;
    const max = Math.min(node.max, UNBOUNDED) | 0;
    const set = this.#singleOf(node.element, place);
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
    if (node.type !== "Group" && node.type !== "CapturingGroup") return !this.#isSingle(node);
    const isNullable =
      this.#mayBeEmpty.get(node) ??
      node.alternatives.some(({ elements }) => elements.every((each) => this.#isNullable(each)));
    this.#mayBeEmpty.set(node, isNullable);
    return isNullable;
  }
}

function shortcutsOf(choice: Instruction): Instruction[] | undefined {
  const { set, min, isBackward } = choice.next;
  if (set === undefined || min === 0 || isBackward) return undefined;
  const shortcuts = choice.other.shortcuts?.slice() ?? new Array<Instruction>(ASCII + 1).fill(choice.other);
  for (let code = 0; code <= ASCII; code += 1) if (set.table[code] === 1) shortcuts[code] = choice;
  return shortcuts;
}

function setFlagsOf(flags: string): string {
  let kept = "";
  for (const flag of "isuv") if (flags.includes(flag)) kept += flag;
  return kept;
}

function flagsIn(node: AST.Node, outer: string): string {
  if (node.type !== "Group" || node.modifiers === null) return outer;
  const { add, remove } = node.modifiers;
  return [..."imsuv"]
    .filter((flag) => (outer + add.raw).includes(flag) && !remove?.raw.includes(flag))
    .join("");
}

function beginsWithStart(node: AST.Node | undefined, outer: string): boolean {
  if (node === undefined || node.type === "Assertion") return node?.kind === "start" && !outer.includes("m");
  if (!("alternatives" in node)) return false;
  const flags = flagsIn(node, outer);
  return node.alternatives.every(({ elements }) => beginsWithStart(elements[0], flags));
}

// The sets of a pattern as the standard defines them, with Destiny's own tables of Unicode.
import type { AST } from "@eslint-community/regexpp";
import { ASCII, CharacterSet, type Sets, type StringSet, splitsPair, weightOf } from "./character-set.ts";
import { ClassReader } from "./class-members.ts";
import { type CodePoints, difference, rankOf } from "./code-points.ts";
import { type Cases, casesOf } from "./unicode.ts";

/** The characters of `isOrdinary`. */
const ORDINARY = [ASCII, 0xa0, 0xa1, 0x17f, 0x180, 0x1680, 0x3001, 0xd800];
const STRING_STEPS = 10;
const STRING_CHARACTER_STEPS = 4;

export class StandardSet extends CharacterSet {
  readonly members: CodePoints;

  constructor(node: AST.Element, flags: string) {
    super();
    const members = new ClassReader(flags).membersOf(node).characters;
    this.members = members;
    for (let at = 0; (members[at] ?? ASCII) < ASCII; at += 2)
      this.table.fill(1, members[at], members[at + 1]);
    this.table[ASCII] = Number((members.at(-1) ?? 0) > ASCII);
    if (node.type !== "Character") this.weight = weightOf(node.raw, /[uv]/.test(flags));
    if (members.length > 16) this.otherSteps = 4;
    this.hasOrdinary = difference(ORDINARY, members).length === 0;
  }

  hasOther(_text: string, _at: number, code: number): boolean {
    return rankOf(this.members, code) % 2 === 1;
  }
}

/** A node of a trie, by canonical code points. It has the key {@link END} if a member ends there. */
type Trie = Map<number, Trie>;
const END = -1;

class StandardStrings implements StringSet {
  readonly #root: Trie = new Map();
  readonly #characters: CodePoints;
  readonly #cases: Cases | undefined;
  readonly #direction: number;

  constructor(node: AST.Element, flags: string, isBackward: boolean) {
    const reader = new ClassReader(flags);
    const { characters, strings } = reader.membersOf(node);
    this.#characters = characters;
    this.#cases = reader.cases;
    this.#direction = isBackward ? -1 : 1;
    for (const string of strings) {
      const codes = string === "" ? [] : string.split(",").map(Number);
      let trie = this.#root;
      for (const code of isBackward ? codes.reverse() : codes) {
        if (!trie.has(code)) trie.set(code, new Map());
        trie = trie.get(code) as Trie;
      }
      trie.set(END, trie);
    }
  }

  endsAt(text: string, from: number, count: (steps: number) => void): number[] {
    count(STRING_STEPS);
    const direction = this.#direction;
    const ends = this.#root.has(END) ? [from] : [];
    const edge = direction < 0 ? 0 : text.length;
    let trie: Trie | undefined = this.#root;
    for (let at = from; trie !== undefined && at !== edge;) {
      count(STRING_CHARACTER_STEPS);
      const end = at + direction * (splitsPair(text, at + direction) ? 2 : 1);
      const code = text.codePointAt(Math.min(at, end)) as number;
      trie = trie.get(this.#cases?.canonical(code) ?? code);
      if (at === from ? rankOf(this.#characters, code) % 2 === 1 : trie?.has(END)) ends.push(end);
      at = end;
    }
    return ends.reverse();
  }
}

const sharedSets = new Map<string, StandardSet>();

export const STANDARD_SETS: Sets = {
  beginsInPairs: false,
  caseSteps: 6,
  /** All patterns share the sets of single ASCII characters, and those such as `\w`. */
  characters(node, flags) {
    const given = node.type === "Character" ? node.value : node.raw;
    if (typeof given === "string" ? given.length > 2 : given >= ASCII) return new StandardSet(node, flags);
    const set = sharedSets.get(flags + given) ?? new StandardSet(node, flags);
    sharedSets.set(flags + given, set);
    return set;
  },
  strings: (node, flags, isBackward) => new StandardStrings(node, flags, isBackward),
  areCases: (one, other, isUnicode) =>
    casesOf(isUnicode).canonical(one) === casesOf(isUnicode).canonical(other),
};

import type { AST } from "@eslint-community/regexpp";
import { splitsPair } from "./character-set.ts";
import { ClassReader } from "./class-members.ts";
import { type CodePoints, rankOf } from "./code-points.ts";
import type { Cases } from "./unicode.ts";

const STRING_STEPS = 10;
const STRING_CHARACTER_STEPS = 4;

/** A node of a trie, by canonical code points. It has the key {@link END} if a member ends there. */
type Trie = Map<number, Trie>;
const END = -1;

/** A class under the flag `v` that has strings as members, such as `\p{RGI_Emoji}`. */
export class StringSet {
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

  /** The other end of each member at a position, the longest first. Calls `count` with its steps. */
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

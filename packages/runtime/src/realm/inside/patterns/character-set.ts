// The sets of characters with which the matcher compares a text, as the standard defines them, with Destiny's own
// tables of Unicode.
import type { AST } from "@eslint-community/regexpp";
import { ClassReader } from "./class-members.ts";
import { type CodePoints, difference, rankOf } from "./code-points.ts";

/** The number of ASCII characters. In a table, this index stands for all other characters. */
export const ASCII = 128;
/** Matches the source of each class that may have members beyond ASCII. */
const MAY_EXCEED_ASCII = /^\.|\[\^|[^ -~]|\\[DPSWpsux\d]/;
/** The characters of {@link isOrdinary}. */
const ORDINARY = [ASCII, 0xa0, 0xa1, 0x17f, 0x180, 0x1680, 0x3001, 0xd800];

/** What one character or class of a pattern matches. */
export class CharacterSet {
  readonly members: CodePoints;
  /** 1 for each ASCII member, and at {@link ASCII} if there may be other members. */
  readonly table: Uint8Array = new Uint8Array(ASCII + 1);
  /** The most operations that V8 takes for one test. */
  readonly weight: number = 1;
  /** The steps of {@link hasOther}. */
  readonly otherSteps: number = 1;
  /** True only if the set has all characters of {@link isOrdinary}. */
  readonly hasOrdinary: boolean;

  /** `flags` are among `isuv`. */
  constructor(node: AST.Element, flags: string) {
    const members = new ClassReader(flags).membersOf(node).characters;
    this.members = members;
    for (let at = 0; (members[at] ?? ASCII) < ASCII; at += 2)
      this.table.fill(1, members[at], members[at + 1]);
    this.table[ASCII] = Number((members.at(-1) ?? 0) > ASCII);
    if (node.type !== "Character") this.weight = weightOf(node.raw, /[uv]/.test(flags));
    if (members.length > 16) this.otherSteps = 4;
    this.hasOrdinary = difference(ORDINARY, members).length === 0;
  }

  /** The end of the consecutive ASCII members from a position. */
  skipAscii(text: string, from: number, countMax: number): number {
    const { table } = this;
    const end = from + Math.min(countMax, text.length - from);
    let at = from;
    for (; at < end; at += 1) {
      const code = text.charCodeAt(at);
      if (code >= ASCII || table[code] === 0) break;
    }
    return at;
  }

  /** Whether a character is a member. For characters that the table leaves open. */
  hasOther(code: number): boolean {
    return rankOf(this.members, code) % 2 === 1;
  }
}

const sharedSets = new Map<string, CharacterSet>();

/** As the constructor. All patterns share the sets of single ASCII characters, and those such as `\w`. */
export function characterSetOf(node: AST.Element, flags: string): CharacterSet {
  const given = node.type === "Character" ? node.value : node.raw;
  if (typeof given === "string" ? given.length > 2 : given >= ASCII) return new CharacterSet(node, flags);
  const set = sharedSets.get(flags + given) ?? new CharacterSet(node, flags);
  sharedSets.set(flags + given, set);
  return set;
}

/** For a code unit beyond ASCII: true only if it is no space, no surrogate, and no case of an ASCII letter. */
export function isOrdinary(code: number): boolean {
  return code < 0x1680 ? code !== 0xa0 && code !== 0x17f : code > 0x3000 && code < 0xd800;
}

/** V8 searches a long list of ranges by a call, and tries the ranges beyond U+FFFF one after the other. */
function weightOf(source: string, isUnicode: boolean): number {
  if (!MAY_EXCEED_ASCII.test(source)) return source.length > 24 ? 4 : 1;
  if (!isUnicode) return source.length > 16 ? 12 : 1;
  return (/\\p/i.test(source) ? 32 : 2) + (source.length >> 2);
}

/** Whether a position is between the halves of a surrogate pair. */
export function splitsPair(text: string, at: number): boolean {
  if (at <= 0 || at >= text.length) return false;
  return (text.charCodeAt(at) & 0xfc00) === 0xdc00 && (text.charCodeAt(at - 1) & 0xfc00) === 0xd800;
}

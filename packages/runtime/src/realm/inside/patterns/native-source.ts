// The sources that V8 gets in place of a service's, so that its version decides nothing.
import type { AST } from "@eslint-community/regexpp";
import { classOf } from "./code-points.ts";
import { type Program, WORD } from "./program.ts";

/**
 * A source for a program that `NativeBound` has analysed. It has no names, lists the members of each class, and
 * therefore needs neither the flag `i` nor `v`.
 */
export function nativeSourceOf(node: AST.Node, program: Program): string {
  if (node.type === "Quantifier")
    return nativeSourceOf(node.element, program) + node.raw.slice(node.element.raw.length);
  if (node.type === "Alternative") return node.elements.map((each) => nativeSourceOf(each, program)).join("");
  // Only a reference inside its own group is analysed, and that is always empty.
  if (node.type === "Backreference") return "(?:)";
  if (!("alternatives" in node))
    return node.type === "Assertion" ? boundaryOf(node, program) : classFor(node as AST.Element, program);
  const alternatives = node.alternatives.map((each) => nativeSourceOf(each, program)).join("|");
  if (node.type === "Pattern") return alternatives;
  return `${node.type === "CapturingGroup" ? "(" : node.raw.slice(0, "(?:".length)}${alternatives})`;
}

function classFor(element: AST.Element, program: Program): string {
  return classOf(program.setOf(element, program.flags).members, program.isUnicode);
}

/** Under the flags `i` and `u`, a word may also have a long s or a Kelvin sign. */
function boundaryOf(node: AST.BoundaryAssertion, program: Program): string {
  if (node.kind !== "word" || !program.isUnicode || !program.flags.includes("i")) return node.raw;
  const word = classFor(WORD, program);
  const [afterWord, afterOther] = node.negate ? "=!" : "!=";
  return `(?:(?<=${word})(?${afterWord}${word})|(?<!${word})(?${afterOther}${word}))`;
}

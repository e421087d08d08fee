import { createRequire } from "node:module";
import type * as Acorn from "acorn";
import type { ScopeManager } from "eslint-scope";

type SourceType = "module" | "commonjs";

const SCRIPT_OPTIONS = { preserveParens: true, allowSuperOutsideMethod: true, checkPrivateFields: false };

// Only replicas of a user's service need the parser.
const require = createRequire(import.meta.url);
/** Kept, because generated code is parsed during a call, where the guard refuses `require`. */
let acorn: unknown;

/** Loads the parsers now, for a process that may first need them during a call. */
export function loadParsers(): void {
  acorn ??= require("acorn");
  require("eslint-scope");
}

/** An ES module with a space for each comment. Any other text stays as it is. */
export function withoutComments(text: string): string {
  const comments: Acorn.Comment[] = [];
  try {
    parseWith(text, { sourceType: "module", onComment: comments }, () => undefined);
  } catch {
    return text;
  }
  const starts = [0, ...comments.map(({ end }) => end)];
  return starts.map((start, index) => text.slice(start, comments[index]?.start)).join(" ");
}

/** Calls `onNode` for each node, after its children. */
export function parse(
  text: string,
  sourceType: SourceType,
  onNode: (node: Acorn.AnyNode) => void,
): Acorn.Program {
  return parseWith(text, { sourceType, ranges: true }, onNode);
}

/** As {@link parse}, with nodes for parentheses. The script may be the argument of `eval` in a method. */
export function parseScript(
  text: string,
  onNode: (node: Acorn.AnyNode) => void,
  onInsertedSemicolon: (at: number) => void,
): Acorn.Program {
  return parseWith(text, { ...SCRIPT_OPTIONS, onInsertedSemicolon }, onNode);
}

/** The number of a script's nodes. Undefined unless it has only the syntax of this edition of ECMAScript. */
export function countCommonNodes(text: string, ecmaVersion: 2024 | 2026): number | undefined {
  let nodes = 0;
  try {
    parseWith(text, { ...SCRIPT_OPTIONS, ecmaVersion }, () => {
      nodes += 1;
    });
    return nodes;
  } catch (error) {
    if (error instanceof SyntaxError) return undefined;
    throw error;
  }
}

/** The tokens in a part of a script that has been parsed. */
export function tokensOf(text: string, from: number, to: number): { label: string; start: number }[] {
  const tokens = (acorn as typeof Acorn).tokenizer(text.slice(from, to), { ecmaVersion: "latest" });
  return Array.from(tokens, ({ type, start }) => ({ label: type.label, start: from + start }));
}

/** Calls `onNode` from Acorn's interface for plugins, which saves a walk over the tree. */
function parseWith(
  text: string,
  options: Partial<Acorn.Options>,
  onNode: (node: Acorn.AnyNode) => void,
): Acorn.Program {
  acorn ??= require("acorn");
  const { Parser } = acorn as {
    Parser: new (
      options: Acorn.Options,
      text: string,
    ) => { parse(): Acorn.Program; finishNode(node: Acorn.AnyNode, type: string): Acorn.AnyNode };
  };
  const parser = new Parser({ ecmaVersion: "latest", ...options }, text);
  parser.finishNode = (node, type) => {
    onNode(Parser.prototype.finishNode.call(parser, node, type));
    return node;
  };
  return parser.parse();
}

/** The scopes of a module, with their variables and the references to those variables. */
export function analyzeScopes(program: Acorn.Program, sourceType: SourceType): ScopeManager {
  const { analyze } = require("eslint-scope") as typeof import("eslint-scope");
  return analyze(program as never, { ecmaVersion: 2025, sourceType, ignoreEval: true });
}

import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import { findJsonLoss } from "@destiny/core/kernel/json-loss";
import { createScanner, type ParseError, printParseErrorCode, visit } from "jsonc-parser";
import { linesOf, readText } from "./read-text.ts";

/**
 * The deepest nesting of lists and objects that is read. Code that walks a value recursively needs such a
 * limit.
 */
const DEPTH_MAX = 64;

/** Reads and parses a JSON file. Throws like {@link readText}; a syntax error names its line and cause. */
export function readJson(path: string, remedy: string, mebibytesMax?: number): unknown {
  return parseJson(readText(path, remedy, mebibytesMax), path);
}

/**
 * Parses JSON, and refuses a number that would be rounded and a name that an object has twice. The message of
 * the `ConfigurationError` never quotes a value, which may be a secret.
 */
export function parseJson(text: string, name: string): unknown {
  const tooDeep = offsetBeyondDepth(text);
  if (tooDeep !== undefined) {
    throw new ConfigurationError(
      `${name} is nested too deeply: line ${lastLineOf(text.slice(0, tooDeep))} opens more than ${DEPTH_MAX} levels of lists and objects`,
    );
  }
  const value = parseSyntax(text, name);
  const loss = findJsonLoss(text);
  if (loss === undefined) return value;
  throw new ConfigurationError(`${name}, line ${lastLineOf(text.slice(0, loss.offset))}, ${loss.cause}`);
}

function parseSyntax(text: string, name: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    throw new ConfigurationError(`${name} is not JSON: ${faultIn(text)}`);
  }
}

/** The offset of the first bracket that exceeds the limit of nesting. */
function offsetBeyondDepth(text: string): number | undefined {
  const scanner = createScanner(text, true);
  const open: string[] = [];
  while (scanner.getPosition() < text.length) {
    scanner.scan();
    const symbol = text.charAt(scanner.getTokenOffset());
    if (symbol === "[") open.push("]");
    else if (symbol === "{") open.push("}");
    else if (symbol === open.at(-1)) open.pop();
    if (open.length > DEPTH_MAX) return scanner.getTokenOffset();
  }
  return undefined;
}

const SAYS: Readonly<Record<string, string>> = {
  InvalidCommentToken: "has a comment, which JSON does not allow: remove it",
  CommaExpected: "lacks a comma",
  ColonExpected: "lacks a colon between a name and its value",
  CloseBraceExpected: "ends the file too soon: a } is missing",
  CloseBracketExpected: "ends the file too soon: a ] is missing",
  EndOfFileExpected: "goes on after the end of the value: remove what follows it",
  UnexpectedEndOfString: 'has a text without its closing "',
  InvalidEscapeCharacter: "has a lone backslash in a text: write \\\\ for it",
  InvalidCharacter: "has a tab or another control character in a text: write \\t for a tab",
};

function faultIn(text: string): string {
  if (text.trim() === "") return "it is empty";
  const first = firstErrorIn(text);
  if (first === undefined) return "check its first and last lines";
  const code = printParseErrorCode(first.error);
  const before = text.slice(0, first.offset).trimEnd();
  // The parser reports a missing or trailing comma at the next token, so name the previous token's line.
  if (code === "CommaExpected") return `line ${lastLineOf(before)} ${SAYS[code]}`;
  if (before.endsWith(",") && /[}\]]/.test(text.charAt(first.offset))) {
    return `line ${lastLineOf(before)} has a comma after the last item: remove it`;
  }
  const line = lastLineOf(text.slice(0, first.offset));
  return `line ${line} ${SAYS[code] ?? describeSymbol(text.charAt(first.offset))}`;
}

/** Keeps one error only: a large file that is not JSON has millions. */
function firstErrorIn(text: string): ParseError | undefined {
  let first: ParseError | undefined;
  const onError = (error: ParseError["error"], offset: number, length: number): void => {
    first ??= { error, offset, length };
  };
  visit(text, { onError }, { disallowComments: true, allowTrailingComma: false });
  return first;
}

function describeSymbol(symbol: string): string {
  if (/[\u2018-\u201f\u00ab\u00bb'`]/.test(symbol)) return 'has other quotation marks than ": replace them';
  if (symbol === "#") return `${SAYS["InvalidCommentToken"]}`;
  return 'has something that is no JSON: names and texts stand in ", and values are numbers, texts, true, false or null';
}

function lastLineOf(text: string): number {
  return linesOf(text).length;
}

import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import { findJsonLoss } from "@destiny/core/kernel/json-loss";
import { linesOf, readText } from "./read-text.ts";

/**
 * The deepest nesting of lists and objects that is read. Code that walks a value recursively needs such a
 * limit.
 */
const DEPTH_MAX = 64;

/** Reads and parses a JSON file. Throws like {@link readText}; a syntax error has its position if Node gives one. */
export function readJson(path: string, remedy: string, mebibytesMax?: number): unknown {
  return parseJson(readText(path, remedy, mebibytesMax), path);
}

/**
 * Parses JSON, and refuses a number that would be rounded and a name that an object has twice. The message of
 * the `ConfigurationError` never quotes a value, which may be a secret.
 */
export function parseJson(text: string, name: string): unknown {
  const value = parseSyntax(text, name);
  if (isTooDeep(value))
    throw new ConfigurationError(
      `${name} is nested too deeply: it has more than ${DEPTH_MAX} levels of lists and objects`,
    );
  const loss = findJsonLoss(text);
  if (loss === undefined) return value;
  const line = linesOf(text.slice(0, loss.offset)).length;
  throw new ConfigurationError(`${name}, line ${line}, ${loss.cause}`);
}

function parseSyntax(text: string, name: string): unknown {
  try {
    return JSON.parse(text);
  } catch (error) {
    // The rest of the message may quote the text.
    const position = /\((line \d+ column \d+)\)$/.exec((error as SyntaxError).message)?.[1];
    throw new ConfigurationError(`${name} is not JSON${position === undefined ? "" : `: ${position}`}`);
  }
}

function isTooDeep(value: unknown, depth = 1): boolean {
  if (typeof value !== "object" || value === null) return false;
  return depth > DEPTH_MAX || Object.values(value).some((member) => isTooDeep(member, depth + 1));
}

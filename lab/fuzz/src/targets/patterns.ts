// The regular expressions and URLs of services, where the realm decides what the engine may do for it.
import assert from "node:assert/strict";
import { Pattern } from "@destiny/runtime/realm/inside/patterns/pattern";
import { isPlainUrl } from "@destiny/runtime/realm/plain-urls";
import { readUrlLibrary } from "@destiny/runtime/realm/url-library";
import { textual } from "../codecs.ts";
import type { Parser, Parsers } from "../parser.ts";

const SOURCES = [
  "^(?<year>\\d{4})-(?:0[1-9]|1[0-2])\\k<year>$",
  "(?<=a|b)[^\\s\\u00e9-\\u00ff]+?(?!c)\\b",
  "(a)|(?i:b.){2,3}\\1",
];

/** Compiles and analyses a pattern. The engine accepts the pattern too, and the one that carries it. */
function compile(source: string, flags: string): unknown {
  const pattern = new Pattern(source, flags);
  assert.doesNotThrow(() => [new RegExp(source, flags), new RegExp(pattern.carrier, flags)]);
  return pattern.bound.width(100);
}

function patternWith(flags: string, ...sources: string[]): Parser {
  return textual((source) => compile(source, flags), [SyntaxError], [...SOURCES, ...sources]);
}

const library = readUrlLibrary();

/** Node parses the plain URLs and a library all others, so both must agree on a plain one. */
function urlWith(base: string | undefined, sample: string): Parser {
  const parse = (text: string): string | null => {
    if (!isPlainUrl(text, base)) return null;
    const href = URL.parse(text, base)?.href;
    assert.equal(href, library().URL.parse(text, base)?.href);
    return href ?? null;
  };
  return textual(parse, [], [sample]);
}

/** The parsers of this target. */
export const PARSERS: Parsers = {
  pattern: patternWith("", "a{,]\\8\\cA"),
  "pattern with u": patternWith("iu", "\\p{Lu}\\u{1f600}"),
  "pattern with v": patternWith("v", "[\\p{ASCII}--[a-z]][\\q{ab|c}&&\\w]"),
  URL: urlWith(undefined, "https://shop.invalid:8443/a%20b/é?c=d#e"),
  "relative URL": urlWith("https://shop.invalid/a/b?c", "d/e?f#g"),
};

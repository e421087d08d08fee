import { bareToken, hasTokenCharacters } from "@destiny/client/token-text";
import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import { linesOf, readText } from "@destiny/system/files/read-text";

const TOKEN_LENGTH_MIN = 16;
const TOKEN_LENGTH_MAX = 1_024;
const TOKENS_MAX = 64;
const REMEDY = "write a token into it, as by openssl rand -hex 32";
const COMMENT = /(^|\s)#.*/;
/** As a token, a line that was meant to revoke one would admit its holder. */
const OTHER_COMMENT = /^(\/\/|--|;)/;
const PLACEHOLDER = /^\$(\{.*\}|\(.*\)|[A-Z_]+)$|^\{\{.*\}\}$/;

/** A token, and the number of its line. */
export interface ListedToken {
  readonly token: string;
  readonly line: number;
}

/**
 * Reads a file with one token on each line, in which `#` begins a comment. Throws {@link ConfigurationError},
 * whose message never shows the content.
 */
export function readTokenFile(path: string): ListedToken[] {
  const text = readText(path, REMEDY, 1);
  // A file with only comments revokes every token. An empty one is probably being written.
  if (text.trim() === "") throw new ConfigurationError(`${path} has no token: ${REMEDY}`);
  const listed = linesOf(text).flatMap((whole, index) => {
    const content = whole.replace(COMMENT, "").trim();
    if (content === "") return [];
    const fault = faultOf(content);
    if (fault === undefined) return [{ token: bareToken(content), line: index + 1 }];
    throw new ConfigurationError(`${path}, line ${index + 1}, ${fault}`);
  });
  if (listed.length <= TOKENS_MAX) return listed;
  throw new ConfigurationError(`${path} has ${listed.length} tokens, and may have ${TOKENS_MAX}`);
}

function faultOf(content: string): string | undefined {
  if (OTHER_COMMENT.test(content))
    return "begins with //, -- or a semicolon: begin a comment with #, or such a token with TOKEN=";
  const token = bareToken(content);
  if (PLACEHOLDER.test(token)) return `has a placeholder: ${REMEDY}`;
  if (!hasTokenCharacters(token)) return `must have one token of ASCII without spaces: ${REMEDY}`;
  if (token.length >= TOKEN_LENGTH_MIN && token.length <= TOKEN_LENGTH_MAX) return undefined;
  return `must have a token of ${TOKEN_LENGTH_MIN} to ${TOKEN_LENGTH_MAX} characters, and has ${token.length}: ${REMEDY}`;
}

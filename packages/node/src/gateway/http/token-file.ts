import { bareToken, hasTokenCharacters } from "@destiny/client/token-text";
import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import { linesOf, readText } from "@destiny/system/files/read-text";

const TOKEN_LENGTH_MIN = 16;
const TOKEN_LENGTH_MAX = 1_024;
const TOKENS_MAX = 64;
const REMEDY = "write a token into it, as by openssl rand -hex 32";
const PLACEHOLDER = /^\$(\{.*\}|\(.*\)|[A-Z_]+)$|^\{\{.*\}\}$/;
/**
 * JSON, or a quotation mark at an end of hex or base64. Among other punctuation, the mark may be part of a
 * password.
 */
const MISQUOTED = /^[[{]".*"[\]}]$|^["'`][\w.~+/=-]+$|^["'`]?[\w.~+/=-]+["'`][,;]?$/;

/**
 * Reads a file with one token on each line, and # comments. Throws {@link ConfigurationError}, whose message
 * never shows the content.
 */
export function readTokenFile(path: string): string[] {
  const text = readText(path, REMEDY, 1);
  const whole = text.trim().replace(/^bearer +/i, "");
  if (isSoleToken(whole)) return [whole];
  const tokens = linesOf(text).flatMap((line, index) => {
    const content = line.replace(/(^|\s)#.*/, "").trim();
    if (content === "") return [];
    const token = bareToken(content);
    const fault = faultOf(token, token === content);
    if (fault === undefined) return [token];
    throw new ConfigurationError(`${path}, line ${index + 1}, ${fault}`);
  });
  if (tokens.length === 0) throw new ConfigurationError(`${path} has no token outside # comments: ${REMEDY}`);
  if (tokens.length > TOKENS_MAX)
    throw new ConfigurationError(`${path} has ${tokens.length} tokens, and may have ${TOKENS_MAX}`);
  return tokens;
}

/**
 * Whether a file's whole content is the token. A generated password may look like a comment or like a
 * variable.
 */
function isSoleToken(text: string): boolean {
  return bareToken(text) === text && !MISQUOTED.test(text) && faultOfValue(text) === undefined;
}

function faultOf(token: string, isWholeLine: boolean): string | undefined {
  if (/^[[{]?["'`]|["'`][,;]?$/.test(token))
    return "has JSON or a stray quotation mark: write the token alone on its line";
  // Another variable of an environment file must not become a token.
  if (isWholeLine && /^[A-Za-z_][\w.-]*=[^=]|^[A-Z]+(_[A-Z]+)+=$/.test(token))
    return "sets another variable than TOKEN: remove the name, or put a token that contains = in quotation marks";
  return faultOfValue(token);
}

function faultOfValue(token: string): string | undefined {
  if (PLACEHOLDER.test(token)) return `has a placeholder: ${REMEDY}`;
  if (!hasTokenCharacters(token)) return `must have one token of ASCII without spaces: ${REMEDY}`;
  if (token.length >= TOKEN_LENGTH_MIN && token.length <= TOKEN_LENGTH_MAX) return undefined;
  const length = token.length === 1 ? "1 character" : `${token.length} characters`;
  return `has ${length}, and a token has ${TOKEN_LENGTH_MIN} to ${TOKEN_LENGTH_MAX}: ${REMEDY}`;
}

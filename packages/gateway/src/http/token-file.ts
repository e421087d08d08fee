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
const HEX_OR_UUID = /[0-9a-f]{16}|[0-9a-f]{8}(-[0-9a-f]{4}){4}/i;
const PADDED_BASE64 = /^([a-z\d+/]{4}){5,}[a-z\d+/]{2}[a-z\d+/=]=$/i;
const COMMENT = /^(?:#+|\/\/|;+|--)\s*(\S+)$/;
const DECLARED_OR_HEX = /^(\w*token\w*=\S{16,}|[0-9a-f][0-9a-f-]{31,})$/i;
/** A section's heading, or a rule between sections. */
const DECORATION = /^\[+[\w.:/-]+\]+$|^[-=*_~+#/.]+$/;
const LIST = /^[\w.+/=-]{16,}(["']?[,;|]["']?[\w.+/=-]{16,})+$|[0-9a-f]{32}[,;|]|[,;|][0-9a-f]{32}/i;
/** Names such as `billingEuV2` have fewer groups of letters that are no words. */
const NON_WORDS_MIN = 3;

/** A token, and the number of its line. */
export interface ListedToken {
  readonly token: string;
  readonly line: number;
  /** Why the line may not be meant as a token. Any token can look like that by chance, so it is in force. */
  readonly doubt: string | undefined;
}

/**
 * Reads a file with one token on each line, and comments. Throws {@link ConfigurationError}, whose message
 * never shows the content.
 */
export function readTokenFile(path: string): ListedToken[] {
  const lines = linesOf(readText(path, REMEDY, 1)).map((line) => line.trim());
  const whole = lines
    .join("\n")
    .trim()
    .replace(/^bearer +/i, "");
  if (isSoleToken(whole))
    return [
      {
        token: whole,
        line: lines.findIndex((line) => line !== "") + 1,
        doubt: doubtAbout(whole, whole, false),
      },
    ];
  const contents = lines.map(withoutComment);
  const count = contents.filter((content) => content !== "").length;
  // To comment out the last token revokes it. A refusal would keep it in force.
  if (count === 0 && !lines.some(isCommentWithOneToken))
    throw new ConfigurationError(`${path} has no token outside # comments: ${REMEDY}`);
  if (count > TOKENS_MAX)
    throw new ConfigurationError(`${path} has ${count} tokens, and may have ${TOKENS_MAX}`);
  const mayHaveLabels = count > 1 && !areAlike(contents.filter((content) => content !== ""));
  return contents.flatMap((content, index) => {
    if (content === "") return [];
    const token = bareToken(content);
    const fault = faultOf(token, token === content);
    if (fault === undefined)
      return [{ token, line: index + 1, doubt: doubtAbout(token, content, mayHaveLabels) }];
    throw new ConfigurationError(`${path}, line ${index + 1}, ${fault}`);
  });
}

function withoutComment(line: string): string {
  const content = line.replace(/(^|\s)#.*|\s\/\/\s.*/, "").trim();
  // A token in base64 may begin with two slashes.
  const isBase64 = content.length % 4 === 0 && /^[a-z\d+/]+=*$/i.test(content);
  return isCommentedToken(content) || (/^(\/\/|;\s)/.test(content) && !isBase64) ? "" : content;
}

function isCommentWithOneToken(line: string): boolean {
  return faultOfValue(COMMENT.exec(line)?.[1] ?? "") === undefined;
}

function isCommentedToken(line: string): boolean {
  const [, word = ""] = COMMENT.exec(line) ?? [];
  return DECLARED_OR_HEX.test(word) || PADDED_BASE64.test(word);
}

/** Whether all lines have one length and no separators, as the tokens of one generator do. */
function areAlike(lines: readonly string[]): boolean {
  return lines.every((line) => line.length === lines[0]?.length && /^[a-z\d+/]+$/i.test(line));
}

function doubtAbout(token: string, content: string, mayBeLabel: boolean): string | undefined {
  if (LIST.test(token)) return "looks like a list: write each token alone on its line";
  const isDeclared = /^\W?[a-z]/i.test(content.slice(0, content.lastIndexOf(token)));
  if (isDeclared) return undefined;
  const advice = "with # and a space, or a token with TOKEN=";
  if (COMMENT.test(token)) return `looks like a comment: begin a comment ${advice}`;
  return mayBeLabel && !looksGenerated(token) ? `looks like a label: begin a label ${advice}` : undefined;
}

function looksGenerated(token: string): boolean {
  if (HEX_OR_UUID.test(token) || PADDED_BASE64.test(token) || /(\d[a-z]+\d*){4}/i.test(token)) return true;
  const groups = token
    .split(/[-_.:/@]/)
    .filter((part) => part.length > 4)
    .flatMap((part) => part.match(/[A-Z]?[a-z]+|[A-Z]+(?![a-z])/g) ?? []);
  const nonWords = groups.flatMap((group) => group.match(/^..?$|^[^aeiouy]{3}$|[^aeiouy]{4}/gi) ?? []);
  return nonWords.length >= NON_WORDS_MIN;
}

/**
 * Whether a file's whole content is the token. A generated password may look like a comment or like a
 * variable.
 */
function isSoleToken(text: string): boolean {
  if (MISQUOTED.test(text) || isCommentedToken(text)) return false;
  return bareToken(text) === text && faultOfValue(text) === undefined;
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
  if (DECORATION.test(token)) return "has a heading or a rule: begin the line with # and a space";
  if (!hasTokenCharacters(token)) return `must have one token of ASCII without spaces: ${REMEDY}`;
  if (token.length >= TOKEN_LENGTH_MIN && token.length <= TOKEN_LENGTH_MAX) return undefined;
  const length = token.length === 1 ? "1 character" : `${token.length} characters`;
  return `has ${length}, and a token has ${TOKEN_LENGTH_MIN} to ${TOKEN_LENGTH_MAX}: ${REMEDY}`;
}

import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import { fromHex } from "@destiny/core/wire/hex";
import { isSoundPoint } from "@destiny/crypto/signatures/ed25519";
import { parseJson } from "@destiny/system/files/read-json";
import { linesOf, readText } from "@destiny/system/files/read-text";

const REMEDY = "destiny key show FILE prints the id of a key";
/** Matches a word that is probably meant as a client's id, even if digits are missing or wrong. */
const ID_LIKE = /[0-9a-z]{40,}/gi;
const COMMENT = /(^|\s)(#|\/\/).*/;
/**
 * Matches a line that is clearly a comment, unlike one that begins with the name `#ops` or the number `# 1`.
 */
const COMMENT_LINE = /^(##|\/\/|#\s*(0x)?[0-9a-f]{64}|#\s+(?!\s|\d+[\s,;:.]))/i;
const HEADING_LINE_PATTERN = /\b(ids?|keys?|clients?|names?)\b/i;
/**
 * Matches the names of JSON properties that hold ids. If an object has such a property, its other properties,
 * such as a name, are ignored.
 */
const ID_MEMBER = /^(id|key|public_?key|clients|ids|keys)$/i;

/**
 * Reads the ids of the clients that may submit, and returns them in lower case. The file is JSON (a list, or
 * an object by name), or has ids on its lines, with optional names and # comments. Throws a
 * {@link ConfigurationError} that names the place of a mistake, and never quotes the file, which may be a
 * secret key. `note` is told of ids that the file has and does not list.
 */
export function readClientsFile(path: string, note: (line: string) => void): string[] {
  const text = readText(path, "name a file with one client id on each line");
  if (/seed"\s*:/i.test(text))
    throw new ConfigurationError(`${path} holds a secret key, and must list public ids: ${REMEDY}`);
  const ids = /^\s*[[{]/.test(text) ? idsInJson(parseJson(text, path), path, "") : idsInLines(text, path);
  if (ids.length === 0) throw new ConfigurationError(`${path} lists no client: ${REMEDY}`);
  const listed = new Set(ids);
  noteSkipped(text, listed, path, note);
  return [...listed];
}

function idsInLines(text: string, path: string): string[] {
  const lines = linesOf(text)
    .map((line, index) => {
      const place = `${path}, line ${index + 1},`;
      return { content: withoutComment(line.trim(), place), place };
    })
    .filter(({ content }) => /[^\s,;]/.test(content));
  return lines.flatMap(({ content, place }, index) => {
    const words = content.match(ID_LIKE);
    if (words !== null) return words.map((word) => checkId(word, place));
    if (index === 0 && HEADING_LINE_PATTERN.test(content) && !/[0-9a-f]{8}/i.test(content)) return [];
    throw invalidIdError(place);
  });
}

/** Throws if a mark before the line's first id may begin either a comment or a name, as in `#1,ID`. */
function withoutComment(line: string, place: string): string {
  if (COMMENT_LINE.test(line)) return "";
  const idAt = Math.max(0, line.search(ID_LIKE));
  // The mark in a name such as "till #2" begins no comment.
  const name = line.slice(0, idAt).replaceAll(/\s#(?=\d)/g, " ");
  if (!COMMENT.test(name)) return name + line.slice(idAt).replace(COMMENT, "");
  throw new ConfigurationError(
    `${place} has # or // before its id: remove that mark to list the client, or begin the line with ## to leave the client out`,
  );
}

/** Names each line with an id that is in a comment or in an ignored member. */
function noteSkipped(
  text: string,
  ids: ReadonlySet<string>,
  path: string,
  note: (line: string) => void,
): void {
  for (const [index, line] of linesOf(text).entries()) {
    if (
      line
        .toLowerCase()
        .match(/[0-9a-f]{64}/g)
        ?.some((id) => !ids.has(id))
    )
      note(
        `${path}, line ${index + 1}, has an id that is left out, because it is in a comment or beside the member that lists ids`,
      );
  }
}

function idsInJson(value: unknown, path: string, member: string): string[] {
  const place = `${path}, at ${JSON.stringify(member)},`;
  if (typeof value === "string") return [checkId(value.trim(), place)];
  if (typeof value !== "object" || value === null) throw invalidIdError(place);
  if (Array.isArray(value))
    return value.flatMap((item, index) => idsInJson(item, path, `${member}[${index}]`));
  const all = Object.entries(value);
  const named = all.filter(([name, each]) => ID_MEMBER.test(name) && typeof each !== "number");
  return (named.length > 0 ? named : all).flatMap(([name, each]) =>
    idsInJson(each, path, `${member}${member === "" ? "" : "."}${name.slice(0, 40)}`),
  );
}

/**
 * Reads an id as people type it: in any letter case, and with or without `0x`. `place` begins the message of
 * the error.
 */
export function checkId(word: string, place: string): string {
  const id = word.toLowerCase().replace(/^0x/, "");
  if (/^[0-9a-f]{64}$/.test(id) && isSoundPoint(fromHex(id))) return id;
  throw invalidIdError(place);
}

function invalidIdError(place: string): ConfigurationError {
  return new ConfigurationError(
    `${place} has no client id, which is a public key in 64 hexadecimal digits: ${REMEDY}`,
  );
}

import { unlessMalformed } from "../../wire/reader.ts";
import { decodeUtf8, encodeUtf8 } from "../../wire/utf8.ts";

// A version tag names the version of the service for which a call, a result, an event or a scheduled command was
// encoded. The tag is white space after the JSON, so a parser of JSON ignores it
// (docs/design.md#the-version-of-a-call).

/** The four characters of white space that JSON allows. Each stands for two bits of the version's UTF-8. */
const DIGITS: readonly number[] = [0x20, 0x09, 0x0a, 0x0d];
const DIGITS_PER_BYTE = 4;
/** The beginning of a tag: a carriage return and a tab, which no formatter of JSON writes. */
const MARK: readonly number[] = [0x0d, 0x09];

/** The tag of a caller that states no version, and wants to learn the version of the result. */
export const UNSTATED = "";

/** The version that was last written, with its tag. Nearly all calls have the same version. */
let last = { version: UNSTATED, tag: String.fromCharCode(...MARK) };

/** The tag for a version, as text; empty if the version is undefined. */
export function tagOfVersion(version: string | undefined): string {
  if (version === undefined) return "";
  if (version === last.version) return last.tag;
  let tag = String.fromCharCode(...MARK);
  for (const byte of encodeUtf8(version))
    for (let shift = 6; shift >= 0; shift -= 2)
      tag += String.fromCharCode(DIGITS[(byte >> shift) & 3] as number);
  last = { version, tag };
  return tag;
}

/** The JSON with a tag for this version. Returns the JSON unchanged if the version is undefined. */
export function withVersion(json: Uint8Array, version: string | undefined): Uint8Array {
  if (version === undefined) return json;
  const tag = tagOfVersion(version);
  const tagged = new Uint8Array(json.length + tag.length);
  tagged.set(json);
  for (let at = 0; at < tag.length; at += 1) tagged[json.length + at] = tag.charCodeAt(at);
  return tagged;
}

/** The version in the tag after some JSON; undefined if there is no tag. */
export function versionOf(bytes: Uint8Array): string | undefined {
  const end = endOfJson(bytes);
  let same = 0;
  while (same < last.tag.length && bytes[end + same] === last.tag.charCodeAt(same)) same += 1;
  if (same === last.tag.length && end + same === bytes.length) return last.version;
  const first = end + MARK.length;
  const length = (bytes.length - first) / DIGITS_PER_BYTE;
  if (bytes[end] !== MARK[0] || bytes[end + 1] !== MARK[1] || !Number.isInteger(length)) return undefined;
  const name = new Uint8Array(length);
  for (let at = first; at < bytes.length; at += 1) {
    const index = Math.floor((at - first) / DIGITS_PER_BYTE);
    name[index] = ((name[index] as number) << 2) | DIGITS.indexOf(bytes[at] as number);
  }
  return unlessMalformed(() => decodeUtf8(name)) ?? undefined;
}

/** An event with a second tag before its JSON: the oldest version whose readers can take the event as it is. */
export function withOldestReader(data: Uint8Array, version: string | undefined): Uint8Array {
  if (version === undefined) return data;
  const tag = withVersion(new Uint8Array(0), version);
  const tagged = new Uint8Array(tag.length + data.length);
  tagged.set(tag);
  tagged.set(data, tag.length);
  return tagged;
}

/** The version in that second tag; undefined if there is none. */
export function oldestReaderOf(data: Uint8Array): string | undefined {
  const start = data.findIndex((byte) => !isDigit(byte));
  return start > 0 ? versionOf(data.subarray(0, start)) : undefined;
}

/** A view of the JSON without its tag. */
export function withoutVersion(bytes: Uint8Array): Uint8Array {
  return versionOf(bytes) === undefined ? bytes : bytes.subarray(0, endOfJson(bytes));
}

function endOfJson(bytes: Uint8Array): number {
  let end = bytes.length;
  while (end > 0 && isDigit(bytes[end - 1] as number)) end -= 1;
  return end;
}

/** Whether the byte is one of {@link DIGITS}. */
function isDigit(byte: number): boolean {
  return byte === 0x20 || byte === 0x09 || byte === 0x0a || byte === 0x0d;
}

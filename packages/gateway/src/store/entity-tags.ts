import { hash } from "node:crypto";
import type { IncomingHttpHeaders } from "node:http";
import type { Comparison } from "@destiny/core/key-value/requests";
import { fromHex } from "@destiny/core/wire/hex";
import { HttpError } from "../http/http-error.ts";

/** The most entity tags in one header. A conditional write may need one operation for each tag. */
const TAGS_MAX = 8;
const TAG_PATTERN = /^(W\/)?("[^"]*")$/;
const DIGEST_TAG_PATTERN = /^"[0-9a-f]{64}"$/;

/** Any value, or the values with these entity tags. */
type Tags = "*" | readonly string[];

/** The `If-Match` and `If-None-Match` of a request. */
export interface Preconditions {
  readonly match: Tags | undefined;
  readonly noneMatch: Tags | undefined;
}

/**
 * The entity tag of a value, which is its SHA-256. The tag thus needs no revisions in the store, and all
 * gateways give the same tag.
 */
export function entityTagOf(value: Uint8Array): string {
  return `"${hash("sha256", value, "hex")}"`;
}

/**
 * Parses `If-Match` and `If-None-Match`; null if the request has neither. Throws an {@link HttpError} if one
 * is malformed.
 */
export function preconditionsOf(headers: IncomingHttpHeaders): Preconditions | null {
  const { "if-match": match, "if-none-match": noneMatch } = headers;
  if (match === undefined && noneMatch === undefined) return null;
  return { match: parseTags("If-Match", match), noneMatch: parseTags("If-None-Match", noneMatch) };
}

/**
 * Parses one header, and drops the tags that cannot match any value: those that are no SHA-256, and weak tags
 * in `If-Match`, which compares strongly (RFC 9110, 13.1.1).
 */
function parseTags(name: "If-Match" | "If-None-Match", header: string | undefined): Tags | undefined {
  if (header === undefined || header === "*") return header;
  const tags = header.split(",").map((each) => TAG_PATTERN.exec(each.trim()));
  if (tags.length > TAGS_MAX || tags.includes(null)) {
    const message = `${name} takes *, or up to ${TAGS_MAX} entity tags in double quotes, as the header ETag gives them.`;
    throw new HttpError(400, "unsupported-condition", message);
  }
  return tags
    .filter((tag) => name === "If-None-Match" || tag?.[1] === undefined)
    .map((tag) => tag?.[2] ?? "")
    .filter((tag) => DIGEST_TAG_PATTERN.test(tag));
}

/** Whether the header names a value with this entity tag. */
export function matchesTag(tags: Tags | undefined, tag: string): boolean {
  return tags === "*" || tags?.includes(tag) === true;
}

/**
 * Translates preconditions into alternative lists of comparisons. The preconditions hold if all comparisons
 * of any one list hold. A transaction can test only one list, so the caller tries them in turn.
 */
export function alternativesOf(key: string, { match, noneMatch }: Preconditions): Comparison[][] {
  const exists = (operand: 0 | 1): Comparison[] => [{ key, target: "exists", operator: "=", operand }];
  const digest = (operator: "=" | "!=", tag: string): Comparison => {
    return { key, target: "digest", operator, operand: fromHex(tag.slice(1, -1)) };
  };
  const matching = match === "*" ? [exists(1)] : (match?.map((tag) => [digest("=", tag)]) ?? [[]]);
  if (noneMatch === undefined) return matching;
  // Every comparison of an absent key's digest fails, so absence is an alternative of its own.
  const others = noneMatch === "*" ? [exists(0)] : [noneMatch.map((tag) => digest("!=", tag)), exists(0)];
  return matching.flatMap((first) => others.map((second) => [...first, ...second]));
}

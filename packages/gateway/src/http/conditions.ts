import type { IncomingMessage } from "node:http";
import { HttpError } from "./http-error.ts";
import { isDownload } from "./target.ts";

/**
 * Throws an {@link HttpError} if a request has a condition that its route does not obey, or writes a part of
 * a value. A request that is executed without its condition could overwrite what its sender wanted to keep.
 */
export function refuseConditions(request: IncomingMessage, takesEntityTags = false): void {
  const { method, headers } = request;
  const reads = method === "GET" || method === "HEAD";
  for (const name in headers) {
    if (isObeyed(name, request, takesEntityTags)) continue;
    if (reads ? isConditionOfRead(name, headers[name]) : isConditionOfWrite(name)) {
      throw new HttpError(
        400,
        "unsupported-condition",
        `The gateway does not support the header ${name} here, and has executed nothing. Only /kv/KEY and GET /attachments/ID take If-Match and If-None-Match.`,
      );
    }
  }
}

function isObeyed(name: string, request: IncomingMessage, takesEntityTags: boolean): boolean {
  if (name === "if-match" || name === "if-none-match") return takesEntityTags || isDownload(request);
  return name === "if-unmodified-since" && isDownload(request);
}

function isCondition(name: string): boolean {
  return name === "if" || name.startsWith("if-");
}

function isConditionOfWrite(name: string): boolean {
  return isCondition(name) || name === "content-range" || name === "range";
}

/**
 * Whether a header of a read is an unsupported condition. Cache validation headers are allowed: no cached
 * copy is ever known to be current, so a full response satisfies them.
 */
function isConditionOfRead(name: string, value: unknown): boolean {
  if (name === "if-none-match") return value === "*";
  return isCondition(name) && name !== "if-modified-since" && name !== "if-range";
}

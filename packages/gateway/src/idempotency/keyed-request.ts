import { createHash } from "node:crypto";
import type { IncomingMessage } from "node:http";
import { KEY_LENGTH_MAX, parseIdempotencyKey } from "@destiny/client/idempotency-key";
import { LIMITS } from "@destiny/core/wire/limits";
import { HttpError } from "../http/http-error.ts";
import { keepBody } from "../http/read-body.ts";

/** The headers that change what a request does. */
const MEANINGFUL_HEADER = /^(if-|destiny-)/;

/** A request that has the header `Idempotency-Key`. */
export interface KeyedRequest {
  readonly key: string;
  /** Covers the method, the target, the headers that change the request's meaning, and the body. */
  readonly digest: string;
}

/** Reads a request's key and body. The route can read the body again. Rejects with an {@link HttpError}. */
export async function readKeyedRequest(request: IncomingMessage): Promise<KeyedRequest> {
  const [given = "", ...others] = request.headersDistinct["idempotency-key"] ?? [];
  const key = parseIdempotencyKey(given);
  if (others.length > 0 || key === undefined) {
    const message = `Give one Idempotency-Key of 1 to ${KEY_LENGTH_MAX} ASCII characters, such as a UUID.`;
    throw new HttpError(400, "bad-idempotency-key", message);
  }
  const body = await keepBody(request, LIMITS.operationBytesMax);
  const { method, url, headers } = request;
  const names = Object.keys(headers).filter((name) => MEANINGFUL_HEADER.test(name));
  const head = JSON.stringify([method, url, names.sort().map((name) => [name, headers[name]])]);
  return {
    key,
    digest: createHash("sha256").update(head).update(body).digest("base64"),
  };
}

/** The error for a key whose first request was a different one. */
export function keyReusedError(): HttpError {
  const message = "This Idempotency-Key was used for another method, path, condition or body.";
  return new HttpError(422, "idempotency-key-reused", `${message} This request has not executed.`);
}

import type { IncomingMessage } from "node:http";
import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import { LIMITS } from "@destiny/core/wire/limits";
import { parseJson } from "@destiny/system/files/read-json";
import { decodeText } from "@destiny/system/files/read-text";
import { HttpError } from "./http-error.ts";
import { readBody } from "./read-body.ts";

/**
 * The body of a request as JSON, whatever its `Content-Type`; undefined if the body is empty. Rejects with an
 * {@link HttpError}.
 */
export async function readJsonBody(request: IncomingMessage): Promise<unknown> {
  return jsonIn(await readBody(request, LIMITS.operationBytesMax, "A body"), "The body");
}

/** The value in a part of a request; undefined if that part is empty. Throws an {@link HttpError}. */
export function jsonIn(part: Uint8Array | string, name: string): unknown {
  try {
    const text = typeof part === "string" ? part : decodeText(part, name);
    return text.trim() === "" ? undefined : parseJson(text, name);
  } catch (error) {
    if (error instanceof ConfigurationError) throw new HttpError(400, "bad-json", `${error.message}.`);
    throw error;
  }
}

import type { IncomingMessage } from "node:http";
import { HttpError } from "./http-error.ts";

/** The bodies that {@link keepBody} has read. */
const keptBodies = new WeakMap<IncomingMessage, Uint8Array>();

/** As {@link readBody}, which can read the same body afterwards. */
export async function keepBody(request: IncomingMessage, bytesMax: number): Promise<Uint8Array> {
  const body = await readBody(request, bytesMax, "A body");
  keptBodies.set(request, body);
  return body;
}

/**
 * The body of a request, up to a size. Rejects with an {@link HttpError} above it, and if the request breaks
 * off.
 */
export function readBody(request: IncomingMessage, bytesMax: number, what = "A value"): Promise<Uint8Array> {
  refuseEncoding(request);
  // Refuse a declared length above the limit before reading the body.
  if (Number(request.headers["content-length"] ?? 0) > bytesMax) throw tooLargeError(what, bytesMax);
  const kept = keptBodies.get(request);
  if (kept !== undefined) {
    if (kept.length > bytesMax) throw tooLargeError(what, bytesMax);
    return Promise.resolve(kept);
  }
  return new Promise((resolve, reject) => {
    const chunks: Uint8Array[] = [];
    let bytes = 0;
    request.on("data", (chunk: Uint8Array) => {
      bytes += chunk.length;
      if (bytes <= bytesMax) chunks.push(chunk);
      else reject(tooLargeError(what, bytesMax));
    });
    request.on("end", () => resolve(joined(chunks)));
    request.on("error", () => reject(new HttpError(400, "aborted", "The request broke off.")));
  });
}

/** Throws an {@link HttpError} for a compressed body. */
export function refuseEncoding(request: IncomingMessage): void {
  const encoding = request.headers["content-encoding"];
  if (encoding !== undefined && encoding !== "identity") {
    throw new HttpError(415, "encoded", "Send the value as it is: no Content-Encoding is understood.");
  }
}

/** Node gives each chunk a buffer of its own, so a body of one chunk needs no copy. */
function joined(chunks: readonly Uint8Array[]): Uint8Array {
  const { buffer, byteOffset, length } =
    chunks.length === 1 ? (chunks[0] as Uint8Array) : Buffer.concat(chunks);
  // A plain Uint8Array, because `Buffer.slice` returns a view where a copy is expected.
  return new Uint8Array(buffer, byteOffset, length);
}

function tooLargeError(what: string, bytesMax: number): HttpError {
  return new HttpError(413, "too-large", `${what} has at most ${bytesMax} bytes.`);
}

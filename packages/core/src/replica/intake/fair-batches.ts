import type { Digest } from "../../kernel/ids.ts";
import type { Request } from "../../wire/request.ts";

/**
 * Orders requests so that identities get equal numbers of bytes in turn, and so do the sessions of an
 * identity. A session keeps its order.
 */
export function inTurns(requests: readonly Request[]): Request[] {
  return inTurnsOf(inTurnsOf(requests, "client"), "identity");
}

function inTurnsOf(requests: readonly Request[], owner: "client" | "identity"): Request[] {
  const bytesBefore = new Map<Digest, number>();
  const ranked = requests.map((request) => {
    const rank = bytesBefore.get(request[owner]) ?? 0;
    bytesBefore.set(request[owner], rank + request.bytes.length);
    return { request, rank };
  });
  return ranked.sort((a, b) => a.rank - b.rank).map(({ request }) => request);
}

/** A set of requests that knows the total size of each identity's requests. */
export class RequestSizes {
  readonly #requests = new Set<Request>();
  readonly #bytes = new Map<Digest, number>();

  hasAtLeast(identity: Digest, bytes: number): boolean {
    return this.#of(identity) >= bytes;
  }

  #of(identity: Digest): number {
    return this.#bytes.get(identity) ?? 0;
  }

  add(request: Request): void {
    if (this.#requests.has(request)) return;
    this.#requests.add(request);
    this.#bytes.set(request.identity, this.#of(request.identity) + request.bytes.length);
  }

  delete(request: Request): void {
    if (!this.#requests.delete(request)) return;
    const left = this.#of(request.identity) - request.bytes.length;
    if (left === 0) this.#bytes.delete(request.identity);
    else this.#bytes.set(request.identity, left);
  }
}

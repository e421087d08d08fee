import type { Digest } from "../../kernel/ids.ts";
import { type CallerOf, Holdings } from "../../wire/clients/accounts.ts";
import type { Request } from "../../wire/clients/request.ts";
import { accountOf } from "../../wire/clients/user-id.ts";

/**
 * Orders requests so that accounts get equal numbers of bytes in turn, and so do the users of an organisation
 * and the sessions of a caller. A session keeps its order.
 */
export function interleave(requests: readonly Request[], callerOf?: CallerOf): Request[] {
  const bySession = interleaveBy(requests, ({ client }) => client);
  if (callerOf === undefined) return interleaveBy(bySession, ({ identity }) => identity);
  const byCaller = interleaveBy(bySession, ({ identity }) => callerOf(identity));
  return interleaveBy(byCaller, ({ identity }) => accountOf(callerOf(identity)));
}

function interleaveBy(requests: readonly Request[], ownerOf: (request: Request) => Digest): Request[] {
  const bytesBefore = new Map<Digest, number>();
  const ranked = requests.map((request) => {
    const owner = ownerOf(request);
    const rank = bytesBefore.get(owner) ?? 0;
    bytesBefore.set(owner, rank + request.bytes.length);
    return { request, rank };
  });
  return ranked.sort((a, b) => a.rank - b.rank).map(({ request }) => request);
}

/** A set of requests that knows the total size of each caller's requests. */
export class RequestSizes {
  readonly bytes: Holdings = new Holdings();
  readonly #callers = new Map<Request, Digest>();

  add(request: Request, caller: Digest): void {
    if (this.#callers.has(request)) return;
    this.#callers.set(request, caller);
    this.bytes.add(caller, request.bytes.length);
  }

  delete(request: Request): void {
    const caller = this.#callers.get(request);
    if (caller === undefined) return;
    this.#callers.delete(request);
    this.bytes.add(caller, -request.bytes.length);
  }
}

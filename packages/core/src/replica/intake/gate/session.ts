import type { Digest, Micros } from "../../../kernel/ids.ts";
import type { ClientId } from "../../../wire/clients/client-id.ts";
import type { Request } from "../../../wire/clients/request.ts";
import { accountOf } from "../../../wire/clients/user-id.ts";
import type { Owner, Permit, Place } from "./places.ts";

/** The three kinds of waits take turns, so clients that do not ask cannot keep out those that do. */
export type Line = "urgent" | "asked" | "signed";

/** What a gate knows of a client that waits, or has a permit or a request there. */
export interface Session extends Owner {
  readonly client: ClientId;
  ask: { readonly line: Line; readonly bytes: number; readonly at: Micros } | null;
  permit: Permit | null;
  /** When the client's assignment to this replica has arrived, while it waits to be ordered. */
  movingSince?: Micros | undefined;
  /** The signed requests without a place, in the order of their timestamps. */
  waiting: Request[];
  /** The requests that have passed. Those that wait for their account's debt have returned their place. */
  readonly passed: Map<Request, Place | null>;
  /** When the session has last got a place, or has begun to wait. */
  servedAt: Micros;
}

/** A session that has nothing at the gate yet. */
export function newSession(client: ClientId, caller: Digest, now: Micros): Session {
  const account = accountOf(caller);
  return { client, caller, account, servedAt: now, ask: null, permit: null, waiting: [], passed: new Map() };
}

/** Whether the session waits for a permit, or for a place for a signed request. */
export function waits({ ask, waiting }: Session): boolean {
  return ask !== null || waiting.length > 0;
}

import type { Digest, Micros } from "../../../kernel/ids.ts";
import type { ClientId } from "../../../wire/clients/client-id.ts";
import type { Request } from "../../../wire/clients/request.ts";
import { accountOf } from "../../../wire/clients/user-id.ts";
import type { Credit, Owner, SpentCredit } from "./credit-pool.ts";

/** The three kinds of waits take turns, so clients that do not ask cannot keep out those that do. */
export type Line = "urgent" | "asked" | "signed";

/** What admission control knows of a client that waits, or has a credit or a request. */
export interface Session extends Owner {
  readonly client: ClientId;
  ask: { readonly line: Line; readonly bytes: number; readonly at: Micros } | null;
  credit: Credit | null;
  /** When the client's assignment to this replica has arrived, while it waits to be ordered. */
  movingSince?: Micros | undefined;
  /** The signed requests without a credit, in the order of their timestamps. */
  waiting: Request[];
  /** The requests that have passed. Those that are throttled have returned their credit. */
  readonly passed: Map<Request, SpentCredit | null>;
  /** When the session has last got a credit, or has begun to wait. */
  servedAt: Micros;
}

/** A session that has no credit and no request yet. */
export function newSession(client: ClientId, caller: Digest, now: Micros): Session {
  const account = accountOf(caller);
  return { client, caller, account, servedAt: now, ask: null, credit: null, waiting: [], passed: new Map() };
}

/** Whether the session waits for a credit, before or after it has signed. */
export function waits({ ask, waiting }: Session): boolean {
  return ask !== null || waiting.length > 0;
}

import type { IncomingMessage } from "node:http";
import { CursorTooOldError } from "@destiny/client/client-errors";
import {
  awaitTurn,
  contendersOf,
  type Listing,
  type LockEntry,
  lockKeyOf,
  lockRangeOf,
} from "@destiny/client/store/lock-queue";
import { rangeOf } from "@destiny/client/store/parse-transaction";
import { encodeKey } from "@destiny/core/key-value/requests";
import type { EventFilter } from "@destiny/core/service/interface/invocation";
import { decodeUtf8 } from "@destiny/core/wire/utf8";
import type { RouteContext } from "../backend/backend.ts";
import { sharingDeadline } from "../backend/execute.ts";
import type { GatewayEvents } from "../backend/gateway-events.ts";
import { type Answer, json, methodNotAllowedError } from "../http/answer.ts";
import { HttpError } from "../http/http-error.ts";
import { badQuery, queryOf, wholeNumberOf } from "../http/target.ts";
import { askStore, ofType, runStep, transact } from "./ask-store.ts";

/**
 * `/locks/NAME?lease=ID`: `POST` waits for a lock, and `DELETE` releases it. The keys are those of the
 * library's `lock`, so both exclude each other: each contender puts `NAME/LEASE`, and the key that was
 * created first holds the lock.
 */
export async function lockRoute(
  request: IncomingMessage,
  name: string,
  context: RouteContext,
): Promise<Answer> {
  if (request.method !== "POST" && request.method !== "DELETE") throw methodNotAllowedError("POST, DELETE");
  const lease = wholeNumberOf("lease", queryOf(request, ["lease"]).lease);
  if (!lease)
    throw badQuery("A lock ends with a lease. Take one by POST /leases, and give its id as ?lease=ID.");
  const key = lockKeyOf(name, lease);
  if (request.method === "DELETE") {
    const compare = [{ key, target: "lease", operator: "=", operand: lease }] as const;
    const { headers } = await transact({ compare, success: [{ type: "delete", key }] }, context);
    return { status: 204, headers, body: "" };
  }

  const { signal, end } = context.backend.streams.reserve(request);
  // Wait for at most half of the deadline. The other half is for the operations after the wait.
  const late = setTimeout(end, context.deadlineMillis / 2);
  try {
    const remaining = sharingDeadline(context);
    const waitFor = async (other: string, after: number): Promise<void> => {
      await nextChange(context.backend.events, { key: encodeKey(other), isPrefix: false }, after, signal);
      if (!signal.aborted) return;
      throw new HttpError(423, "locked", "Another lease holds the lock. Repeat the request to keep waiting.");
    };
    for (let at = await join(key, lease, remaining); at !== null; at = await join(key, lease, remaining))
      await waitFor(key, at);
    const isOwn = (entry: LockEntry): boolean => entry.key === key && entry.lease === lease;
    const turn = await awaitTurn({ isOwn, list: () => readLockQueue(name, remaining), waitFor });
    if (turn !== null) return json({ key, token: turn.own.createRevision }, turn.headers);
    const message = "The lease has ended, or its key was deleted, during the wait.";
    throw new HttpError(404, "no-such-lease", message);
  } finally {
    clearTimeout(late);
    end();
  }
}

/**
 * Creates a contender's key; a repeated request keeps its place. Returns null, or the revision at which
 * another lease has the key: etcd's lock writes `NAME/10` for the lease 16.
 */
async function join(key: string, lease: number, remaining: () => RouteContext): Promise<number | null> {
  const compare = [{ key, target: "lease", operator: "=", operand: 0 }] as const;
  const put = { type: "put", key, value: new Uint8Array(0), lease } as const;
  // A key without a lease is deleted first, because its age would put the contender before the holder.
  const success = [{ type: "delete", key }, put] as const;
  const { result } = await transact({ compare, success, failure: [{ type: "get", key }] }, remaining());
  if (result.succeeded) return null;
  // No put has checked the lease, which may be from before a restore.
  await askStore({ type: "timeToLive", lease }, "lease", remaining());
  return ofType(result.results[0], "get").stored?.revisions.lease === lease ? null : result.revision;
}

/** The keys that hold or wait for a lock, and the revision of the first page. */
async function readLockQueue(
  name: string,
  remaining: () => RouteContext,
): Promise<Listing & Pick<Answer, "headers">> {
  const entries: LockEntry[] = [];
  let revision = 0;
  let headers: Answer["headers"] = {};
  let step = rangeOf(lockRangeOf(name));
  for (let more = true; more;) {
    const page = await runStep(step, remaining());
    revision ||= page.revision;
    headers = page.headers;
    more = page.result.more;
    for (const { key: bytes, revisions } of page.result.entries) {
      const key = decodeUtf8(bytes);
      entries.push({ key, ...revisions });
      step = { ...step, after: key };
    }
  }
  return { entries: contendersOf(name, entries), revision, headers };
}

/** Resolves at the next change of a key, when the signal aborts, or if the changes are no longer kept. */
export async function nextChange(
  events: GatewayEvents,
  filter: EventFilter,
  after: number,
  signal: AbortSignal,
): Promise<void> {
  if (signal.aborted) return;
  try {
    for await (const _ of events.read({ after, filter, signal, present: () => null })) return;
  } catch (error) {
    if (!(error instanceof CursorTooOldError)) throw error;
  }
}

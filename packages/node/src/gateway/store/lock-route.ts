import type { IncomingMessage } from "node:http";
import { CursorTooOldError } from "@destiny/client/client-errors";
import {
  type LockEntry,
  lockKeyOf,
  lockQueueOf,
  lockRangeOf,
} from "@destiny/core/service/key-value/lock-queue";
import { rangeStepOf } from "@destiny/core/service/key-value/range-steps";
import { encodeKey, type RangeStep } from "@destiny/core/service/key-value/requests";
import { decodeUtf8 } from "@destiny/core/wire/utf8";
import type { RouteContext } from "../backend/backend.ts";
import { sharingDeadline } from "../backend/execute.ts";
import { type Answer, json, methodNotAllowedError } from "../http/answer.ts";
import { HttpError } from "../http/http-error.ts";
import { badQuery, queryOf, wholeNumberOf } from "../http/target.ts";
import { askStore, runStep, transact } from "./ask-store.ts";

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
    const { headers } = await runStep({ type: "delete", key }, context);
    return { status: 204, headers, body: "" };
  }

  const { signal, end } = context.backend.streams.reserve(request);
  // Wait for at most half of the deadline. The other half is for the operations after the wait.
  const late = setTimeout(end, context.deadlineMillis / 2);
  try {
    const remaining = sharingDeadline(context);
    // Put the key only if it does not have this lease yet, so that a repeated request keeps its place in the
    // queue.
    const compare = [{ key, target: "lease", operator: "!=", operand: lease }] as const;
    const { result } = await transact(
      { compare, success: [{ type: "put", key, value: new Uint8Array(0), lease }] },
      remaining(),
    );
    // The put has not checked the lease, which may be from before a restore.
    if (!result.succeeded) await askStore({ type: "timeToLive", lease }, "lease", remaining());
    return await awaitTurn(name, key, remaining, signal);
  } finally {
    clearTimeout(late);
    end();
  }
}

/** Waits until the key holds the lock, and answers with the key and the revision at which the key was created. */
async function awaitTurn(
  name: string,
  key: string,
  remaining: () => RouteContext,
  signal: AbortSignal,
): Promise<Answer> {
  for (;;) {
    const { queue, revision, headers } = await readLockQueue(name, remaining);
    const index = queue.findIndex((place) => place.key === key);
    const [own, before] = [queue[index], queue[index - 1]];
    if (own === undefined) {
      throw new HttpError(
        404,
        "no-such-lease",
        "The lease has ended, or its key was deleted, during the wait.",
      );
    }
    if (before === undefined) return json({ key, token: own.createRevision }, headers);
    if (!signal.aborted) await nextChange(before.key, revision, remaining(), signal);
    if (signal.aborted) {
      throw new HttpError(423, "locked", "Another lease holds the lock. Repeat the request to keep waiting.");
    }
  }
}

/**
 * The keys that hold or wait for a lock, the holder first, and the store's revision when the first page of
 * them was read.
 */
async function readLockQueue(
  name: string,
  remaining: () => RouteContext,
): Promise<{ queue: LockEntry[]; revision: number; headers: Answer["headers"] }> {
  const entries: LockEntry[] = [];
  let revision = 0;
  let headers: Answer["headers"] = {};
  let step: RangeStep = rangeStepOf(lockRangeOf(name));
  for (let more = true; more; ) {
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
  return { queue: lockQueueOf(name, entries), revision, headers };
}

/** Resolves at the next change of a key, when the signal aborts, or if the changes are no longer kept. */
async function nextChange(
  key: string,
  after: number,
  { backend }: RouteContext,
  signal: AbortSignal,
): Promise<void> {
  const filter = { key: encodeKey(key), isPrefix: false };
  try {
    for await (const _ of backend.events.read({ after, filter, signal, present: () => null })) return;
  } catch (error) {
    if (!(error instanceof CursorTooOldError)) throw error;
  }
}

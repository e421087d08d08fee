/// <reference lib="esnext.disposable" preserve="true" />

import {
  type LockEntry,
  lockKeyOf,
  lockQueueOf,
  lockRangeOf,
} from "@destiny/core/service/key-value/lock-queue";
import { quoted } from "@destiny/core/service/key-value/refusal";
import { DestinyError } from "../errors.ts";
import { badArgument, checkNames } from "./arguments.ts";
import { hasCode, KeptLease } from "./kept-lease.ts";
import { LOCK_NAMES } from "./option-names.ts";
import type { StoreCalls } from "./store-calls.ts";
import type { Lock, LockOptions } from "./types.ts";

const TTL_MILLIS = 10_000;
/** The longest delay that a timer takes. */
const TIMER_MILLIS_MAX = 2 ** 31 - 1;

/** A client's place in the queue of a lock. */
interface Place {
  readonly name: string;
  readonly key: string;
  /** The revision at which the key was created. */
  readonly token: number;
}

/**
 * Takes a lock as etcd does. Each client puts the key `name/LEASE` under a lease of its own, and the key that was created first holds the
 * lock. A waiting client watches only the key before its own.
 */
export async function acquireLock(
  store: StoreCalls,
  name: string,
  options: LockOptions | undefined,
): Promise<Lock> {
  const { ttlMillis = TTL_MILLIS, timeoutMillis, signal } = checked(name, options);
  const late = new AbortController();
  const giveUp = (): void =>
    late.abort(
      new DestinyError("TIMEOUT", `the lock ${quoted(name)} was not free within ${timeoutMillis} ms`),
    );
  const timer = timeoutMillis === undefined ? undefined : setTimeout(giveUp, timeoutMillis);
  const waiting = signal === undefined ? late.signal : AbortSignal.any([signal, late.signal]);
  let lease: KeptLease | undefined;
  try {
    const askedAt = performance.now();
    const { id } = await store.grantLease(ttlMillis, { signal: waiting });
    lease = new KeptLease(store, id, ttlMillis, askedAt);
    return await hold(store, name, lease, AbortSignal.any([waiting, lease.signal]));
  } catch (error) {
    await lease?.revoke().catch(() => undefined);
    throw error;
  } finally {
    clearTimeout(timer);
  }
}

function checked(name: string, options: LockOptions | undefined): LockOptions {
  checkNames("lock", options, LOCK_NAMES);
  if (typeof name !== "string" || name === "")
    throw badArgument("the name of a lock is a text that is not empty");
  for (const option of ["ttlMillis", "timeoutMillis"] as const) {
    const millis = options?.[option] ?? 1;
    if (typeof millis === "number" && millis > 0 && millis <= TIMER_MILLIS_MAX) continue;
    throw badArgument(`${option} of a lock is a number above 0 and up to ${TIMER_MILLIS_MAX}`);
  }
  return options ?? {};
}

async function hold(store: StoreCalls, name: string, lease: KeptLease, signal: AbortSignal): Promise<Lock> {
  const key = lockKeyOf(name, lease.id);
  const put = { put: key, value: "", lease: lease.id };
  const { revision: token } = await store.transaction({ success: [put] }, { signal });
  // Whoever may write the key can also take it away.
  void nextChange(store, key, token, lease.signal).then(
    (hasChanged) =>
      lease.lose(hasChanged ? `the key ${quoted(key)} was deleted or replaced` : "the connection was closed"),
    (error: unknown) => lease.lose(`the key ${quoted(key)} cannot be watched`, error),
  );
  await awaitTurn(store, { name, key, token }, lease, signal);
  const release = (): Promise<void> => lease.revoke();
  return { key, token, lease: lease.id, signal: lease.signal, release, [Symbol.asyncDispose]: release };
}

async function awaitTurn(
  store: StoreCalls,
  place: Place,
  lease: KeptLease,
  signal: AbortSignal,
): Promise<void> {
  for (;;) {
    const { queue, revision } = await queueOf(store, place.name, signal);
    const index = queue.findIndex(
      ({ key, createRevision }) => key === place.key && createRevision === place.token,
    );
    if (index < 0) lease.lose(`the key ${quoted(place.key)} was deleted or replaced`);
    signal.throwIfAborted();
    const before = queue[index - 1];
    if (before === undefined) return;
    await nextChange(store, before.key, revision, signal).catch((error: unknown) => {
      if (!hasCode(error, "CURSOR_TOO_OLD")) throw error;
    });
  }
}

/** The keys that hold or wait for a lock, in their turn, and the revision of the first page. Other keys under the name do not count. */
async function queueOf(
  store: StoreCalls,
  name: string,
  signal: AbortSignal,
): Promise<{ queue: LockEntry[]; revision: number }> {
  const entries: LockEntry[] = [];
  let revision = 0;
  for await (const page of store.pages({ ...lockRangeOf(name), signal })) {
    revision ||= page.revision;
    entries.push(...page.entries);
  }
  return { queue: lockQueueOf(name, entries), revision };
}

/** Resolves with true at the next change of a key, and with false if the signal or the connection ends first. */
async function nextChange(
  store: StoreCalls,
  key: string,
  after: number,
  signal: AbortSignal,
): Promise<boolean> {
  for await (const _ of store.watch({ key, after, signal, as: "bytes" })) return true;
  return false;
}

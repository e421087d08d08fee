import type { Digest } from "@destiny/core/kernel/ids";
import { present } from "@destiny/core/kernel/invariant";
import { decodeEtcdRequest, type EtcdRequest, isEtcdRequest } from "@destiny/core/key-value/etcd/requests";
import { type EtcdResult, encodeEtcdResult } from "@destiny/core/key-value/etcd/results";
import { decodeRequest, type StoreRequest, type TransactionRequest } from "@destiny/core/key-value/requests";
import { encodeChange, encodeResult, type Stored, type StoreResult } from "@destiny/core/key-value/results";
import type { ServiceEvent } from "@destiny/core/service/interface/invocation";
import { OperationKind } from "@destiny/core/service/interface/operation";
import { NOTHING } from "@destiny/core/wire/peers/messages";
import { unlessMalformed } from "@destiny/core/wire/reader";
import { encodeUtf8 } from "@destiny/core/wire/utf8";
import type { PlayedService } from "../../harness/played-service.ts";
import { type ReadOperation, readOperation, Tag } from "../../plan/operations.ts";
import { ModelHistory } from "./model-history.ts";
import { ModelKeys } from "./model-keys.ts";

/** The outcome of bytes that are no operation. */
export const MALFORMED: Uint8Array = Uint8Array.of(1, 2);
/** The outcome of a refusal by the service. The checker's clusters do not explain failures. */
export const REFUSED: Uint8Array = Uint8Array.of(1, 1);

interface ModelLease {
  readonly owner: Digest;
  readonly ttlMillis: number;
  expiresAt: number;
}

/** Who runs an operation, and the elapsed time if the operation may read it. */
interface Caller {
  readonly client: Digest;
  readonly time: number | null;
}

type Counted =
  "transactions" | "etcd requests" | "failed comparisons" | "expired leases" | "scheduled commands run";

/**
 * The key-value service on one machine that never fails. The model shares the codecs of requests and results
 * with the store, and nothing else.
 */
export class ModelStore {
  values: ReadonlyMap<string, Stored> = new Map();
  /** The event with the number 1 comes first. The store's revision is the number of events. */
  readonly events: ServiceEvent[] = [];
  readonly counts: Record<Counted, number> = {
    transactions: 0,
    "etcd requests": 0,
    "failed comparisons": 0,
    "expired leases": 0,
    "scheduled commands run": 0,
  };
  readonly #leases = new Map<number, ModelLease>();
  /** The scheduled commands in the order in which they run: one for each lease. */
  #schedule: { readonly at: number; readonly lease: number }[] = [];
  #granted = 0;
  #isIndexed = false;
  #isMoving = false;
  #history: ModelHistory | null = null;
  readonly #played: PlayedService | undefined;

  /** With `played`, the model only passes operations on. */
  constructor(played?: PlayedService) {
    this.#played = played;
  }

  get scheduled(): number {
    return this.#schedule.length;
  }

  /** The time of the first scheduled command; infinite if there is none. */
  get due(): number {
    return this.#schedule[0]?.at ?? Number.POSITIVE_INFINITY;
  }

  /** The outcome as replies carry it; null if the operation needs a time and has none. */
  execute(operation: Uint8Array, caller: Caller): Uint8Array | null {
    if (this.#played !== undefined) {
      this.#played.onExecuted(operation, caller.client);
      return done(NOTHING);
    }
    const plain = readOperation(operation);
    if (plain !== null) return this.#plain(plain);
    const etcd =
      isEtcdRequest(operation.subarray(1)) && unlessMalformed(() => decodeEtcdRequest(operation.subarray(1)));
    if (etcd) return done(encodeEtcdResult(this.#etcd(etcd, operation[0] === OperationKind.Query)));
    const request = storeRequestOf(operation);
    if (request === null) return MALFORMED;
    const result = this.#request(request, caller, operation[0] === OperationKind.Query);
    if (result === null) return null;
    return result === "refused" ? REFUSED : done(encodeResult(result));
  }

  /** To be called when an epoch has the sorted tree, in which a range needs no index. A raised state has to move first. */
  useSortedTree(isRaised: boolean): void {
    if (isRaised) this.#isMoving = true;
    else this.#isIndexed = true;
  }

  /** The stores of campaigns are so small that they move in one round. */
  endRound(): void {
    this.#isIndexed ||= this.#isMoving;
  }

  /** Runs the scheduled commands that are due. */
  runScheduled(now: number): void {
    while (this.due <= now) {
      const id = this.#schedule.shift()?.lease ?? 0;
      const lease = present(this.#leases.get(id), "the lease of a scheduled check");
      this.counts["scheduled commands run"] += 1;
      if (now < lease.expiresAt) this.#plan(id, lease);
      else {
        this.#remove(id);
        this.counts["expired leases"] += 1;
      }
    }
  }

  #plain({ tag, key, value }: ReadOperation): Uint8Array {
    if (tag !== Tag.Get) {
      const existed = this.#change((keys) => (tag === Tag.Put ? keys.put(key, value, 0) : keys.delete(key)));
      return Uint8Array.of(0, Number(existed));
    }
    const found = this.values.get(key)?.value;
    return found === undefined ? Uint8Array.of(0, 0) : done(Buffer.concat([Uint8Array.of(1), found]));
  }

  #etcd(request: EtcdRequest, isQuery: boolean): EtcdResult {
    if (this.#history === null && isQuery) return { revision: 0, answer: { type: "indexing" } };
    this.#keepRevisions();
    this.#isIndexed = true;
    this.counts["etcd requests"] += 1;
    this.#history ??= new ModelHistory(this.values, this.events.length);
    return this.#history.execute(request, (run) => this.#change(run));
  }

  #request(
    request: StoreRequest,
    { client, time }: Caller,
    isQuery: boolean,
  ): StoreResult | "refused" | null {
    if (request.type === "transaction") return this.#transaction(request, client, isQuery);
    if (request.type === "grant") return time === null ? null : this.#grant(request.ttlMillis, client, time);
    const lease = this.#leases.get(request.lease);
    if (lease === undefined || (request.type !== "timeToLive" && lease.owner !== client)) return "refused";
    if (request.type === "revoke") {
      const deleted = this.#remove(request.lease);
      return { type: "revoked", revision: this.events.length, deleted };
    }
    if (time === null) return null;
    if (request.type === "keepAlive") return renew(request.lease, lease, time);
    const keys = keysOf(new ModelKeys(this.values, 0), request.lease).map(encodeUtf8);
    return { ...leaseResult(request.lease, lease, time), keys };
  }

  #transaction(request: TransactionRequest, client: Digest, isQuery: boolean): StoreResult | "refused" {
    const needsIndex = [...request.success, ...request.failure].some((step) => "limit" in step);
    const needsRevisions =
      needsIndex || request.compare.some(({ target }) => !["value", "exists"].includes(target));
    const startsRevisions = needsRevisions && this.events.length === 0;
    if (isQuery && (startsRevisions || (needsIndex && !this.#isIndexed))) return { type: "indexing" };
    const before = new ModelKeys(this.values, startsRevisions ? 1 : this.events.length);
    const succeeded = request.compare.every((comparison) => before.holds(comparison));
    const steps = succeeded ? request.success : request.failure;
    const leases = steps.flatMap((step) => (step.type === "put" && step.lease !== 0 ? [step.lease] : []));
    if (leases.some((id) => this.#leases.get(id)?.owner !== client)) return "refused";

    if (needsRevisions) this.#keepRevisions();
    this.#isIndexed ||= needsIndex;
    this.counts.transactions += 1;
    if (!succeeded) this.counts["failed comparisons"] += 1;
    const results = this.#change((keys) => steps.map((step) => keys.step(step)));
    return { type: "transaction", revision: this.events.length, succeeded, results };
  }

  #grant(ttlMillis: number, owner: Digest, now: number): StoreResult {
    const lease = { owner, ttlMillis, expiresAt: now + ttlMillis };
    this.#keepRevisions();
    this.#granted += 1;
    this.#leases.set(this.#granted, lease);
    this.#plan(this.#granted, lease);
    return leaseResult(this.#granted, lease, now);
  }

  #plan(id: number, { expiresAt }: ModelLease): void {
    this.#schedule.push({ at: expiresAt, lease: id });
    this.#schedule.sort((a, b) => a.at - b.at);
  }

  /** Removes a lease with its keys, and returns their number. */
  #remove(id: number): number {
    this.#leases.delete(id);
    this.#schedule = this.#schedule.filter(({ lease }) => lease !== id);
    return this.#change((keys) => keysOf(keys, id).filter((key) => keys.delete(key)).length);
  }

  #keepRevisions(): void {
    if (this.events.length === 0) this.events.push({ type: "start", key: NOTHING, data: NOTHING });
  }

  /**
   * All changes of an operation have the number of its last event as their revision, so a trial run counts
   * the changes first.
   */
  #change<Result>(run: (keys: ModelKeys) => Result): Result {
    const trial = new ModelKeys(this.values, 0);
    run(trial);
    const revision = this.events.length === 0 ? 0 : this.events.length + trial.changes.length;
    const keys = new ModelKeys(this.values, revision);
    const result = run(keys);
    this.values = keys.values;
    this.#history?.note(keys.changes);
    for (const { key, stored } of revision === 0 ? [] : keys.changes) {
      const type = stored === null ? "delete" : "put";
      this.events.push({ type, key: encodeUtf8(key), data: encodeChange({ revision, stored }) });
    }
    return result;
  }
}

/** The transaction or the operation on a lease in a command or a query; null for any other operation. */
export function storeRequestOf(operation: Uint8Array): StoreRequest | null {
  const isCall = operation[0] === OperationKind.Command || operation[0] === OperationKind.Query;
  return isCall ? unlessMalformed(() => decodeRequest(operation.subarray(1))) : null;
}

function renew(id: number, lease: ModelLease, now: number): StoreResult {
  lease.expiresAt = now + lease.ttlMillis;
  return leaseResult(id, lease, now);
}

function keysOf(keys: ModelKeys, lease: number): string[] {
  return keys.list((_, { revisions }) => revisions.lease === lease).map(([key]) => key);
}

function leaseResult(
  lease: number,
  { ttlMillis, expiresAt }: ModelLease,
  now: number,
): StoreResult & { type: "lease" } {
  return { type: "lease", lease, ttlMillis, remainingMillis: expiresAt - now, keys: [] };
}

/** A result behind the byte 0, which says that the operation was done. */
function done(result: Uint8Array): Uint8Array {
  const outcome = new Uint8Array(1 + result.length);
  outcome.set(result, 1);
  return outcome;
}

import { BoundedMap } from "../../../kernel/containers/bounded-map.ts";
import type { Digest } from "../../../kernel/ids.ts";
import { type Parameters, reliesOnRealm } from "../../../parameters.ts";
import type { Service } from "../../../service/interface/service.ts";
import { WORK, type WorkMeter } from "../../../service/values/work.ts";
import { NEEDS_SLOT } from "../../../wire/clients/live-messages.ts";
import { decodeOutcome, encodeOutcome, type Outcome } from "../../../wire/clients/reply.ts";
import type { Hash } from "../../../wire/value.ts";
import { type Caller, CallerPart, textOfParts } from "../../execution/invocation/caller-reads.ts";
import type { OperationRunner } from "../../execution/operation-runner.ts";
import { Dependencies } from "./dependencies.ts";
import { LIVE_LIMITS } from "./limits.ts";

/** The work of a run beside the query's own. */
const RUN_UNITS = 30;
/** Several times what a recorded read takes, so that single reads leave most of that memory to watchers. */
const CACHED_READ_BYTES = 1_024;
const NO_BYTES = new Uint8Array(0);

/** A query of one key. */
export interface AskedQuery {
  readonly client: Digest;
  readonly operation: Uint8Array;
  /** The digest of the operation. */
  readonly subject: Digest;
}

/** Watchers that keep a result current. */
export interface Follower {
  /** May be called during an entry. */
  onOutdated(): void;
}

/** The outcome of one run, which holds until something that the run has read is written. */
export class SharedResult {
  /** Whose limits the record of the run's reads uses. */
  readonly caller: Digest;
  /** The parts of its caller that the run has read. */
  parts = 0;
  /** Undefined unless the replica observes calls, and the service has the function. */
  functionName: string | undefined;
  /** As {@link nameOf}. */
  name = "";
  digest: Digest = NEEDS_SLOT;
  isOk = false;
  /** The encoded outcome while the cache has it. */
  bytes: Uint8Array = NO_BYTES;
  units = 0;
  /** What the record of the run's reads counts in the cache. */
  recordBytes = 0;
  readonly followers: Set<Follower> = new Set();

  constructor(caller: Digest) {
    this.caller = caller;
  }
}

/** Two callers have the same outcome if a run reads only these parts, and both have the same name. */
export function nameOf(subject: Digest, caller: Caller, parts: number): string {
  return subject + textOfParts(caller, parts);
}

export interface SharedResultsOptions {
  readonly service: Pick<Service, "state" | "readsWithSlot">;
  readonly parameters?: Pick<Parameters, "featureLevel" | "versionLevel" | "uncountedCollections">;
  readonly runner: Pick<
    OperationRunner,
    "runBorrowed" | "work" | "callerOf" | "callerReads" | "hasReadReplica"
  >;
  readonly hash: Hash;
}

/**
 * Runs a query once for all callers for whom its outcome cannot differ (docs/design.md#live-queries). The state has an
 * observer only while a result is kept. All methods must be called between entries.
 */
export class SharedResults {
  readonly #options: SharedResultsOptions;
  readonly #sharesSingleReads: boolean;
  readonly #dependencies: Dependencies<SharedResult>;
  /** By name, oldest first. */
  readonly #cache = new Map<string, SharedResult>();
  /** For each recent operation, a bit for each combination of parts that its runs have read. */
  readonly #recent = new BoundedMap<Digest, number>(LIVE_LIMITS.recentOperations);
  #cachedBytes = 0;
  #hasObserver = false;

  constructor(options: SharedResultsOptions) {
    const { service, parameters } = options;
    this.#options = options;
    // Outside the realm, a query may take entries from a cache that commands keep current.
    const isObserved = reliesOnRealm(parameters) && service.state.observe !== undefined;
    // A service can also run outside the realm against the epoch's parameters, and then gets no vouches either.
    this.#sharesSingleReads = isObserved && service.readsWithSlot?.verified !== true;
    this.#dependencies = new Dependencies(isObserved, (result) => {
      this.#uncache(result);
      for (const follower of result.followers) follower.onOutdated();
    });
    // A service may outlast the replica of an epoch.
    service.state.observe?.(undefined);
  }

  /**
   * Answers a single read, as `OperationRunner.runBorrowed`. Most reads are never repeated, so only the second run
   * of an operation is recorded.
   */
  read(operation: Uint8Array, client: Digest): Outcome | null {
    const { runner, hash } = this.#options;
    const caller = this.#sharesSingleReads ? runner.callerOf(client) : null;
    if (caller === null) return runner.runBorrowed(operation, client);
    const subject = hash(operation);
    if (this.#recent.get(subject) === undefined) {
      this.#recent.set(subject, 0);
      return runner.runBorrowed(operation, client);
    }
    const { bytes } = this.resultFor({ client, operation, subject }, caller);
    return bytes.length === 0 ? null : decodeOutcome(bytes);
  }

  /** The present result. The runner's `work` is that of its run, or zero if there was none. */
  resultFor(query: AskedQuery, caller: Caller): SharedResult {
    this.#options.runner.work.units = 0;
    const combinations = this.#recent.get(query.subject) ?? 0;
    for (let parts = 0; combinations >> parts > 0; parts += 1) {
      if ((combinations & (1 << parts)) === 0) continue;
      const known = this.#cache.get(nameOf(query.subject, caller, parts));
      // A failure may have a cause outside the state, such as a limit that only this run has reached.
      if (known?.isOk === true) return known;
    }
    const result = this.#run(query, caller);
    this.#recent.set(query.subject, combinations | (1 << result.parts));
    this.#addToCache(result);
    return result;
  }

  release(result: SharedResult, follower: Follower): void {
    result.followers.delete(follower);
    if (result.followers.size === 0 && this.#cache.get(result.name) !== result)
      this.#dependencies.forget(result);
  }

  /** Called after each executed entry. */
  onExecuted(): void {
    if (!this.#hasObserver) return;
    this.#dependencies.onExecuted();
    if (this.#dependencies.isEmpty) this.#observe(false);
  }

  /** The service's modules are loaded anew, so a query that has wrongly kept data may now have another result. */
  onCheckpoint(): void {
    for (const result of this.#cache.values()) this.#evict(result);
  }

  /** Called after a state transfer. */
  onInstalled(): void {
    this.#dependencies.onReplaced();
  }

  #run({ client, operation, subject }: AskedQuery, caller: Caller): SharedResult {
    const { runner, hash } = this.#options;
    const result = new SharedResult(caller.caller);
    this.#observe(true);
    // A query that is refused before its run must not get the name of the one before.
    runner.work.usage = undefined;
    const { result: outcome, readCount } = this.#dependencies.record(result, () => {
      const borrowed = runner.runBorrowed(operation, client);
      if (runner.hasReadReplica) this.#dependencies.readAll();
      return borrowed;
    });
    result.parts = runner.callerReads | (outcome === null ? CallerPart.Slot : 0);
    result.functionName = functionNameOf(runner.work);
    result.name = nameOf(subject, caller, result.parts);
    if (outcome !== null) {
      result.isOk = outcome.ok;
      result.bytes = encodeOutcome(outcome);
      result.digest = hash(result.bytes);
    }
    result.recordBytes = CACHED_READ_BYTES * Math.min(readCount, LIVE_LIMITS.readsMax);
    const ownUnits = readCount * WORK.read + result.bytes.length / WORK.decodedBytesPerUnit;
    result.units = Math.ceil(
      RUN_UNITS + Math.min(runner.work.units + ownUnits, measuredUnitsOf(runner.work)),
    );
    return result;
  }

  #observe(hasObserver: boolean): void {
    if (hasObserver === this.#hasObserver) return;
    this.#hasObserver = hasObserver;
    this.#options.service.state.observe?.(hasObserver ? this.#dependencies : undefined);
  }

  #addToCache(result: SharedResult): void {
    const earlier = this.#cache.get(result.name);
    if (earlier !== undefined) this.#evict(earlier);
    this.#cachedBytes += sizeOf(result);
    // Finding a map's first key gets slow after many deletions, so half of the cache goes at once.
    if (this.#cachedBytes > LIVE_LIMITS.cacheBytesMax) {
      for (const oldest of this.#cache.values())
        if (this.#cachedBytes > LIVE_LIMITS.cacheBytesMax / 2) this.#evict(oldest);
    }
    this.#cache.set(result.name, result);
  }

  #evict(result: SharedResult): void {
    this.#uncache(result);
    if (result.followers.size === 0) this.#dependencies.forget(result);
  }

  #uncache(result: SharedResult): void {
    if (this.#cache.get(result.name) !== result) return;
    this.#cache.delete(result.name);
    this.#cachedBytes -= sizeOf(result);
    result.bytes = NO_BYTES;
  }
}

/** A count must cover the slowest case, and is often several times a run's time. Only a real replica measures that. */
function measuredUnitsOf({ usage }: WorkMeter): number {
  return 1_000 * (usage?.millis || Number.POSITIVE_INFINITY);
}

function functionNameOf({ usage }: WorkMeter): string | undefined {
  return usage?.name;
}

function sizeOf({ name, bytes, recordBytes }: SharedResult): number {
  return LIVE_LIMITS.overheadBytes + name.length + bytes.length + recordBytes;
}

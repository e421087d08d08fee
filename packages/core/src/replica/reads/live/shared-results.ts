import { BoundedMap } from "../../../kernel/containers/bounded-map.ts";
import type { Digest } from "../../../kernel/ids.ts";
import { type Parameters, reliesOnRealm } from "../../../parameters.ts";
import type { Service } from "../../../service/interface/service.ts";
import { WORK, type WorkMeter } from "../../../service/values/work.ts";
import { BEYOND_LIMITS, JOINED_MAX, joinedDigest } from "../../../wire/clients/joined-digest.ts";
import { NEEDS_SLOT } from "../../../wire/clients/live-messages.ts";
import { decodeOutcome, encodeOutcome, type Outcome } from "../../../wire/clients/reply.ts";
import type { Hash } from "../../../wire/value.ts";
import { type Caller, CallerPart, textOfParts } from "../../execution/invocation/caller-reads.ts";
import type { OperationRunner } from "../../execution/operation-runner.ts";
import { Dependencies } from "./dependencies.ts";
import { LIVE_LIMITS } from "./limits.ts";
import type { LiveTime } from "./live-time.ts";

/** The work of a run beside the query's own. */
const RUN_UNITS = 30;
/** Several times what a recorded read takes, so that single reads leave most of that memory to watchers. */
const CACHED_READ_BYTES = 1_024;
const NO_BYTES = new Uint8Array(0);
/** The work of finding the result of one among several operations. */
const PIECE_UNITS = 5;

/** A query of one key. Its operations run in one state. */
export interface AskedQuery {
  readonly client: Digest;
  readonly operations: readonly Uint8Array[];
  /** As {@link subjectOf}. */
  readonly subject: string;
}

/** Names the operations of a query. The mark keeps one operation from posing as several. */
export function subjectOf(operations: readonly Uint8Array[], hash: Hash): string {
  const digests = operations.map((operation) => hash(operation));
  return joinedDigest(digests, hash) + (digests.length === 1 ? "" : "*");
}

/** The outcome of one operation. */
export interface Piece {
  readonly digest: Digest;
  /** The encoded outcome, or no bytes if the replica no longer has it. */
  readonly bytes: Uint8Array;
}

interface AskedOperation extends Omit<AskedQuery, "operations"> {
  readonly operation: Uint8Array;
  /** A single read gets a time only in a slot of its own. */
  readonly isSingle?: true;
}

/** Watchers that keep a result current. */
export interface Follower {
  /** May be called during an entry. */
  onOutdated(): void;
}

/** The outcomes of a query, which hold until something that their runs have read is written. */
export class SharedResult implements Follower {
  /** Whose limits the record of the run's reads uses. */
  readonly caller: Digest;
  /** The parts of its caller that the run has read. */
  parts = 0;
  /** Undefined unless the replica observes calls, and the service has the function. */
  functionName: string | undefined;
  /** As {@link nameOf}. */
  name = "";
  /** The `joinedDigest` of the pieces. */
  digest: Digest = NEEDS_SLOT;
  isOk = false;
  /** The run has no outcome until a tick has brought a recent time. Watchers are not told of it. */
  awaitsTime = false;
  /** The encoded outcome of a single operation, while the cache has it. */
  bytes: Uint8Array = NO_BYTES;
  /** One for each operation. */
  pieces: readonly Piece[] = [this];
  /** The results that a result of several operations follows. */
  sources: SharedResult[] | undefined;
  units = 0;
  /** Unlike `units`, equal at all replicas. */
  countedUnits = 0;
  /** What the record of the run's reads counts in the cache. */
  recordBytes = 0;
  readonly followers: Set<Follower> = new Set();

  constructor(caller: Digest) {
    this.caller = caller;
  }

  onOutdated(): void {
    for (const follower of this.followers) follower.onOutdated();
  }
}

/** A result of several operations. It is outdated with the first of its sources, and then follows none. */
class JoinedResult extends SharedResult {
  override sources: SharedResult[] = [];
  readonly #leaveSources: () => void;

  constructor(caller: Digest, leaveSources: () => void) {
    super(caller);
    this.#leaveSources = leaveSources;
  }

  override onOutdated(): void {
    this.#leaveSources();
    super.onOutdated();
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
  /** Without it, a live query that reads the time needs slots. */
  readonly timed?: TimedRuns | undefined;
}

/** Gives live queries the agreed time. */
interface TimedRuns {
  readonly time: Pick<LiveTime, "forRuns" | "onAsked">;
  readonly runner: Pick<OperationRunner, "runLive" | "hasAskedTime">;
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
  /** For each recent operation, a bit for each combination of parts that its successful runs have read. */
  readonly #recent = new BoundedMap<Digest, number>(LIVE_LIMITS.recentOperations);
  #cachedBytes = 0;
  #runs = 0;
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
      result.onOutdated();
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
    const { bytes } = this.#resultOf({ client, operation, subject, isSingle: true }, caller);
    return bytes.length === 0 ? null : decodeOutcome(bytes);
  }

  /** The present result. The caller must pass it to {@link settle} when it has followed and sent it. */
  resultFor(query: AskedQuery, caller: Caller): SharedResult {
    const { client, operations, subject } = query;
    if (operations.length !== 1) return this.#join(query, caller);
    return this.#resultOf({ client, operation: operations[0] as Uint8Array, subject }, caller);
  }

  /** From now on, a result of several operations has only the bytes that the cache has. */
  settle(result: SharedResult): void {
    const { sources, pieces } = result;
    if (sources === undefined) return;
    result.pieces = pieces.map((piece, at) => sources[at] ?? piece);
    if (result.followers.size === 0) this.#releaseSources(result);
  }

  /** The runner's `work` is that of the run, or zero if there was none. */
  #resultOf(query: AskedOperation, caller: Caller): SharedResult {
    this.#options.runner.work.units = 0;
    const combinations = this.#recent.get(query.subject) ?? 0;
    for (let parts = 0; combinations >> parts > 0; parts += 1) {
      if ((combinations & (1 << parts)) === 0 || (query.isSingle && parts & CallerPart.Time)) continue;
      const known = this.#cache.get(nameOf(query.subject, caller, parts));
      // A failure may have a cause outside the state, such as a limit that only this run has reached.
      if (known?.isOk === true) return known;
    }
    const result = this.#run(query, caller);
    this.#recent.set(query.subject, combinations | (result.isOk ? 1 << result.parts : 0));
    this.#addToCache(result);
    return result;
  }

  release(result: SharedResult, follower: Follower): void {
    result.followers.delete(follower);
    if (result.followers.size > 0) return;
    if (result.sources !== undefined) this.#releaseSources(result);
    else if (this.#cache.get(result.name) !== result) this.#dependencies.forget(result);
  }

  /** Called after each executed entry. */
  onExecuted(): void {
    if (!this.#hasObserver) return;
    this.#dependencies.onExecuted();
    if (this.#dependencies.isEmpty) this.#observe(false);
  }

  /** Called when live runs get another time than before. */
  onTimeChanged(): void {
    this.#dependencies.onTimeChanged();
  }

  /** The service's modules are loaded anew, so a query that has wrongly kept data may now have another result. */
  onCheckpoint(): void {
    for (const result of this.#cache.values()) this.#evict(result);
  }

  /** Called after a state transfer. */
  onInstalled(): void {
    this.#dependencies.onReplaced();
  }

  /** Makes a result from the shared results of its operations, so only those run whose data has changed. */
  #join({ client, operations, subject }: AskedQuery, caller: Caller): SharedResult {
    const { hash } = this.#options;
    const joined = new JoinedResult(caller.caller, () => this.#releaseSources(joined));
    const pieces: Piece[] = [];
    let bytes = 0;
    for (const operation of operations) {
      if (joined.countedUnits >= JOINED_MAX.units || bytes >= JOINED_MAX.bytes) break;
      const runs = this.#runs;
      const source = this.#resultOf({ client, operation, subject: hash(operation) }, caller);
      source.followers.add(joined);
      joined.sources.push(source);
      // A later run can push these bytes out of the cache.
      pieces.push({ digest: source.digest, bytes: source.bytes });
      bytes += source.bytes.length;
      joined.parts |= source.parts;
      joined.awaitsTime ||= source.awaitsTime;
      joined.functionName ??= source.functionName;
      joined.countedUnits += source.countedUnits;
      joined.units += PIECE_UNITS + (this.#runs === runs ? 0 : source.units);
    }
    const refused = { digest: hash(BEYOND_LIMITS), bytes: BEYOND_LIMITS };
    joined.pieces = operations.map((_, at) => pieces[at] ?? refused);
    joined.name = nameOf(subject, caller, joined.parts);
    const digests = joined.pieces.map(({ digest }) => digest);
    if (!digests.includes(NEEDS_SLOT)) joined.digest = joinedDigest(digests, hash);
    return joined;
  }

  #releaseSources(result: SharedResult): void {
    for (const source of result.sources ?? []) this.release(source, result);
  }

  #run(query: AskedOperation, caller: Caller): SharedResult {
    const { runner, hash } = this.#options;
    const result = new SharedResult(caller.caller);
    this.#runs += 1;
    this.#observe(true);
    // A query that is refused before its run must not get the name of the one before.
    runner.work.usage = undefined;
    const { result: outcome, readCount } = this.#dependencies.record(result, () => {
      const borrowed = this.#outcomeOf(query, result);
      if (runner.hasReadReplica) this.#dependencies.readAll();
      return borrowed;
    });
    result.parts |= runner.callerReads | (outcome === null && !result.awaitsTime ? CallerPart.Slot : 0);
    result.functionName = functionNameOf(runner.work);
    result.name = nameOf(query.subject, caller, result.parts);
    if (outcome !== null) {
      result.isOk = outcome.ok;
      result.bytes = encodeOutcome(outcome);
      result.digest = hash(result.bytes);
    }
    result.countedUnits = RUN_UNITS + runner.work.units;
    result.recordBytes = CACHED_READ_BYTES * Math.min(readCount, LIVE_LIMITS.readsMax);
    const ownUnits = readCount * WORK.read + result.bytes.length / WORK.decodedBytesPerUnit;
    result.units = Math.ceil(
      RUN_UNITS + Math.min(runner.work.units + ownUnits, measuredUnitsOf(runner.work)),
    );
    return result;
  }

  /** Notes in `result` whether the run has asked for the time. */
  #outcomeOf({ client, operation, isSingle }: AskedOperation, result: SharedResult): Outcome | null {
    const { runner, timed } = this.#options;
    if (isSingle || timed === undefined) return runner.runBorrowed(operation, client);
    const given = timed.time.forRuns;
    const outcome = timed.runner.runLive(operation, client, typeof given === "number" ? given : null);
    if (!timed.runner.hasAskedTime) return outcome;
    this.#dependencies.readTime();
    timed.time.onAsked(given);
    result.parts = CallerPart.Time;
    result.awaitsTime = outcome === null && given === "awaited";
    return outcome;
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

import { Counts } from "../../../kernel/counts.ts";
import { DIGEST_BYTES, type Digest } from "../../../kernel/ids.ts";
import { NEEDS_SLOT } from "../../../wire/clients/live-messages.ts";
import { accountOf } from "../../../wire/clients/user-id.ts";
import type { Caller } from "../../execution/invocation/caller-reads.ts";
import { LIVE_LIMITS } from "./limits.ts";
import { phaseOf, RunSchedule, type ScheduledRun, type SlotRange } from "./run-schedule.ts";
import {
  type AskedQuery,
  type Follower,
  nameOf,
  type SharedResult,
  type SharedResults,
} from "./shared-results.ts";
import { type CountedAudience, type WatcherCount, WatcherCounts } from "./watcher-counts.ts";

/** The expected work of a query that has not run. */
const FIRST_UNITS = 100;

/** The crowd that all accounts share. */
const EVERYBODY = "";

/** A query that a client has subscribed to. */
export interface Watcher extends AskedQuery {
  /** Whose limits the query uses. */
  readonly caller: Digest;
  /** The digest of the last outcome; empty before the first. */
  digest: Digest;
}

/** Watchers of one operation that agree in some parts of their callers, and are told together. */
export interface Audience<Query extends Watcher = Watcher> extends ScheduledRun, CountedAudience, Follower {
  /** As `nameOf`, for each of the watchers. */
  readonly name: string;
  readonly parts: number;
  /** As `Crowds.of`, for each of the watchers. Audiences that differ only in this share their runs. */
  readonly crowd: Digest;
  readonly watchers: Set<Query>;
  /** Undefined while the audience waits for a run. Otherwise the result has the audience's name. */
  result: SharedResult | undefined;
  /** The digests of the last result's pieces, if it has several. */
  told: ReadonlySet<Digest> | undefined;
}

interface LiveRunsOptions<Query> {
  readonly results: SharedResults;
  /** Null if the key may no longer read. */
  callerOf(client: Digest): Caller | null;
  /** The watcher's key may no longer read. Must remove the watcher. */
  onRefused(watcher: Query): void;
  /** The watchers have another outcome. Returns how many further messages that takes. */
  onChanged(watchers: readonly Query[], result: SharedResult, intervalTicks: number): number;
}

/** Sorts watchers into audiences, and keeps the result of each audience current. */
export class LiveRuns<Query extends Watcher> {
  readonly #options: LiveRunsOptions<Query>;
  readonly #schedule = new RunSchedule<Audience<Query>>();
  readonly #crowds = new Crowds();
  /** By name and crowd. */
  readonly #byName = new Map<string, Audience<Query>>();
  readonly #byWatcher = new Map<Query, Audience<Query>>();
  readonly #counts = new WatcherCounts();

  constructor(options: LiveRunsOptions<Query>) {
    this.#options = options;
  }

  /** Whether a tick would change nothing. */
  get isIdle(): boolean {
    return this.#schedule.isIdle;
  }

  get audiences(): Iterable<Audience<Query>> {
    return this.#byName.values();
  }

  get counts(): WatcherCount[] {
    return this.#counts.list();
  }

  /** A watcher begins among those that agree in nothing. A run that reads its caller moves it on. */
  add(watcher: Query): void {
    this.#crowds.add(watcher);
    this.#place(watcher, 0, FIRST_UNITS);
    this.#tellNewcomer(watcher);
  }

  /** Tells the watcher its result, even if that has not changed: at once if it is current, or else after its run. */
  tellAgain(watcher: Query): void {
    watcher.digest = "";
    this.#tellNewcomer(watcher);
  }

  remove(watcher: Query): void {
    this.#crowds.remove(watcher);
    this.#leave(watcher);
  }

  tick(): void {
    this.#schedule.tick();
  }

  /** Must be called between entries. Returns whether it should be called again soon. */
  runDue(slots: SlotRange): boolean {
    return this.#schedule.runDue(slots, (audience, intervalTicks) => this.#run(audience, intervalTicks));
  }

  #leave(watcher: Query): void {
    const audience = this.#byWatcher.get(watcher);
    if (audience === undefined) return;
    this.#byWatcher.delete(watcher);
    audience.watchers.delete(watcher);
    this.#counts.onLeft(audience);
    if (audience.watchers.size > 0) return;
    this.#byName.delete(audience.name + audience.crowd);
    this.#schedule.remove(audience);
    if (audience.result !== undefined) this.#options.results.release(audience.result, audience);
  }

  #run(audience: Audience<Query>, intervalTicks: number): void {
    const { payer } = audience;
    const result = this.#resultOf(audience);
    if (result === undefined) return;
    // A result with followers has needed no run: the first of them has paid for it.
    const runUnits = result.followers.size === 0 ? result.units : 0;
    const sendUnits = sendUnitsOf(result, audience.told);
    const served =
      result.name === audience.name
        ? this.#follow(audience, result, sendUnits)
        : this.#split(audience, result);
    const messages = this.#tell(served, result, intervalTicks);
    this.#schedule.spend(payer, runUnits, messages * sendUnits);
    this.#options.results.settle(result);
  }

  /** Runs the query as any watcher that may still read. */
  #resultOf({ watchers }: Audience<Query>): SharedResult | undefined {
    const { results, callerOf, onRefused } = this.#options;
    for (const watcher of watchers) {
      const caller = callerOf(watcher.client);
      if (caller !== null) return results.resultFor(watcher, caller);
      onRefused(watcher);
    }
    return undefined;
  }

  #follow(audience: Audience<Query>, result: SharedResult, sendUnits: number): Iterable<Query> {
    this.#schedule.remove(audience);
    this.#counts.label(audience, result.functionName);
    audience.result = result;
    audience.told = result.sources && new Set(result.pieces.map(({ digest }) => digest));
    result.followers.add(audience);
    audience.onOutdated = () => {
      audience.result = undefined;
      const runUnits = Math.ceil(result.units / result.followers.size);
      this.#schedule.add(audience, runUnits, audience.watchers.size * sendUnits);
    };
    return audience.watchers;
  }

  /** The run has read other parts of its caller than the last. Returns the watchers for whom the result holds. */
  #split({ watchers, crowd }: Audience<Query>, result: SharedResult): Query[] {
    const isKnown = this.#byName.has(result.name + crowd);
    const moved = [...watchers];
    for (const watcher of moved) this.#leave(watcher);
    for (const watcher of moved) {
      const placed = this.#place(watcher, result.parts, result.units + sendUnitsOf(result));
      if (placed !== undefined) this.#counts.label(placed, result.functionName);
      if (placed?.name !== result.name) this.#tellNewcomer(watcher);
    }
    const audience = this.#byName.get(result.name + crowd);
    if (audience === undefined) return [];
    // An audience that waits for its run keeps its pace, however many newcomers join it.
    if (!isKnown) this.#follow(audience, result, sendUnitsOf(result));
    return moved.filter((watcher) => audience.watchers.has(watcher));
  }

  #place(watcher: Query, parts: number, units: number): Audience<Query> | undefined {
    const caller = this.#options.callerOf(watcher.client);
    if (caller === null) return void this.#options.onRefused(watcher);
    const name = nameOf(watcher.subject, caller, parts);
    const crowd = this.#crowds.of(watcher);
    const audience =
      this.#byName.get(name + crowd) ?? this.#create({ name, parts, crowd, payer: watcher.caller }, units);
    audience.watchers.add(watcher);
    this.#counts.onJoined(audience);
    this.#byWatcher.set(watcher, audience);
    return audience;
  }

  #create(given: Pick<Audience, "name" | "parts" | "crowd" | "payer">, units: number): Audience<Query> {
    const { name, parts, crowd, payer } = given;
    const audience: Audience<Query> = {
      name,
      parts,
      crowd,
      functionName: undefined,
      phase: phaseOf(name),
      watchers: new Set(),
      result: undefined,
      told: undefined,
      payer,
      ranAt: Number.NEGATIVE_INFINITY,
      onOutdated: () => undefined,
    };
    this.#byName.set(name + crowd, audience);
    this.#schedule.add(audience, units);
    return audience;
  }

  #tellNewcomer(watcher: Query): void {
    const audience = this.#byWatcher.get(watcher);
    const result = audience?.result;
    if (audience === undefined || result === undefined || result.digest === watcher.digest) return;
    if (result.digest === NEEDS_SLOT || result.pieces.every(({ bytes }) => bytes.length > 0))
      return void this.#tell([watcher], result, 0);
    // The bytes have left the cache, and only another run makes them.
    audience.onOutdated();
    this.#options.results.release(result, audience);
  }

  #tell(watchers: Iterable<Query>, result: SharedResult, intervalTicks: number): number {
    if (result.awaitsTime) return 0;
    const changed = [...watchers].filter(({ digest }) => digest !== result.digest);
    const messages = changed.length === 0 ? 0 : this.#options.onChanged(changed, result, intervalTicks);
    for (const watcher of changed) watcher.digest = result.digest;
    return messages;
  }
}

/** The work of sending a result to one watcher, who has the pieces that it was told before. */
function sendUnitsOf({ pieces }: SharedResult, told?: ReadonlySet<Digest>): number {
  let bytes = DIGEST_BYTES * (pieces.length - 1);
  for (const piece of pieces) if (told?.has(piece.digest) !== true) bytes += piece.bytes.length;
  return LIVE_LIMITS.messageUnits + Math.floor(bytes / LIVE_LIMITS.sentBytesPerUnit);
}

interface Member {
  readonly caller: Digest;
  /** The digest of the watched operation. */
  readonly subject: Digest;
}

/**
 * Each watcher adds work to an update, and so makes updates rarer for all that are told with it. So an account has
 * only a few places among everybody's watchers of an operation, and a user only a few among its organisation's.
 */
class Crowds {
  readonly #crowds = new Map<Member, Digest>();
  readonly #places = new Counts<string>();

  /** The watcher's account or user if it is told only with their other watchers, and otherwise no text. */
  of(watcher: Member): Digest {
    return this.#crowds.get(watcher) ?? EVERYBODY;
  }

  add(watcher: Member): void {
    const hasPlace = (crowd: Digest): boolean =>
      this.#places.of(placeOf(watcher, crowd)) < LIVE_LIMITS.sharedPlaces;
    const crowd = [EVERYBODY, accountOf(watcher.caller)].find(hasPlace) ?? watcher.caller;
    this.#crowds.set(watcher, crowd);
    this.#places.add(placeOf(watcher, crowd), 1);
  }

  remove(watcher: Member): void {
    const crowd = this.#crowds.get(watcher);
    if (crowd === undefined) return;
    this.#crowds.delete(watcher);
    this.#places.add(placeOf(watcher, crowd), -1);
  }
}

function placeOf({ subject, caller }: Member, crowd: Digest): string {
  return subject + crowd + (crowd === EVERYBODY ? accountOf(caller) : caller);
}

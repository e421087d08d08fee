import { isDeepStrictEqual } from "node:util";
import { present } from "@destiny/core/kernel/invariant";
import { CLOCK_TOLERANCE } from "@destiny/core/parameters";
import { parametersOf } from "@destiny/node/genesis/genesis";
import type { ReplayedCall, ReplayedEpoch, ReplayObserver, SavedStart } from "../history/replay-observer.ts";
import { HeldCalls } from "./held-calls.ts";
import { type ListedCall, listedCall } from "./listed-call.ts";
import { NameFilters, type UnknownName, type WantedNames } from "./name-filters.ts";
import { entryAt, type StateEntry, stateOf } from "./state-entries.ts";

/** A call is listed if it passes all given filters. */
export interface CallFilter extends WantedNames {
  /** Milliseconds since 1970. A call without a time passes if it may have run in the period. */
  readonly since?: number | undefined;
  readonly before?: number | undefined;
  /** A collection and a key, a key of the store, or nested members of a plain state. */
  readonly entry?: readonly string[] | undefined;
  readonly failed?: boolean | undefined;
}

/** What a list has found beside its calls. */
export interface CallSummary {
  readonly unknown: readonly UnknownName[];
  /** The slots after which a new version of the service has changed the filter's entry. */
  readonly conversions: readonly number[];
  /** The newest agreed time, in milliseconds since 1970. */
  readonly time: number;
}

/** Collects the calls of a replay that pass a filter, and holds them until the audit has verified them. */
export class CallList implements ReplayObserver {
  readonly #conversions: number[] = [];
  readonly #filter: CallFilter;
  readonly #show: (call: ListedCall) => Promise<void>;
  readonly #names: NameFilters;
  readonly #entry: WatchedEntry | undefined;
  readonly #held = new HeldCalls();
  #epoch: ReplayedEpoch | undefined;
  #toleranceMillis = 0;
  /** The newest agreed time. */
  #time = 0;
  /** The slot of the last equal checkpoint. Only a checkpoint compares entries, and what scheduled commands did. */
  #checked = 0;

  constructor(filter: CallFilter, show: (call: ListedCall) => Promise<void>) {
    this.#show = show;
    this.#filter = filter;
    this.#names = new NameFilters(filter);
    this.#entry = filter.entry && new WatchedEntry(filter.entry);
  }

  get summary(): CallSummary {
    const unknown = this.#names.unknown.concat(this.#entry?.unknown ?? []);
    return { unknown, conversions: this.#conversions, time: this.#time };
  }

  /** Whether a later agreed time may yet show that the held calls, which have none, ran before the period. */
  get #isBeforePeriod(): boolean {
    return this.#time + this.#toleranceMillis < (this.#filter.since ?? 0);
  }

  onEpoch(epoch: ReplayedEpoch): void {
    if (this.#entry?.read(epoch) && this.#epoch !== undefined) this.#conversions.push(epoch.after);
    this.#epoch = epoch;
    this.#toleranceMillis = (parametersOf(epoch.genesis).clockTolerance ?? CLOCK_TOLERANCE) / 1_000;
    this.#names.enter(epoch);
  }

  onCall(call: ReplayedCall): void {
    if (call.time > this.#time) {
      this.#time = call.time;
      if (this.#isBeforePeriod) this.#held.clear();
    }
    const epoch = present(this.#epoch, "an epoch before its calls");
    const listed = listedCall(call, epoch);
    if (listed === undefined) return;
    // Both must see every call, whatever the other filters say.
    const isNamed = this.#names.selects(listed);
    const hasChanged = this.#entry?.read(epoch) ?? true;
    if (isNamed && hasChanged && this.#mayBeInPeriod(call) && !(this.#filter.failed && call.outcome.ok))
      this.#held.add({ ...listed, value: this.#entry?.value });
  }

  onCheckpoint({ slot }: SavedStart): void {
    this.#checked = slot;
  }

  async onPage(): Promise<void> {
    if (!this.#isBeforePeriod) await this.showThrough(this.#checked);
  }

  /** Shows the held calls up to a slot that the audit has verified. */
  async showThrough(slot: number): Promise<void> {
    for (const call of this.#held.takeThrough(slot)) await this.#show(call);
  }

  close(): void {
    this.#held.clear();
  }

  #mayBeInPeriod({ time, isTimeExact }: ReplayedCall): boolean {
    const { since = 0, before = Number.POSITIVE_INFINITY } = this.#filter;
    return time < before && (time >= since || !isTimeExact);
  }
}

/** Finds the changes of one entry by comparing its values, which works for every form of a state. */
class WatchedEntry {
  readonly #path: readonly string[];
  #content: Omit<StateEntry, "key"> = {};
  #hasExisted = false;
  #misfit: string | undefined;

  constructor(path: readonly string[]) {
    this.#path = path;
  }

  get value(): StateEntry["value"] {
    return this.#content.value;
  }

  /** Undefined if a state has had the entry. */
  get unknown(): UnknownName | undefined {
    if (this.#hasExisted) return undefined;
    const name = this.#path.map((part) => JSON.stringify(part)).join(" ");
    return { filter: "entry", name, message: this.#misfit ?? `the history has no entry ${name}` };
  }

  /** Reads the entry again, and returns whether it has changed. */
  read(epoch: ReplayedEpoch): boolean {
    const found = entryAt(stateOf(epoch), this.#path);
    // Another version of the service may have the collection, so a path that does not fit is no error yet.
    this.#misfit = typeof found === "string" ? found : undefined;
    const json = JSON.stringify(typeof found === "string" ? {} : { ...found, key: undefined });
    const before = this.#content;
    this.#content = JSON.parse(json);
    this.#hasExisted ||= json !== "{}";
    return !isDeepStrictEqual(before, this.#content);
  }
}

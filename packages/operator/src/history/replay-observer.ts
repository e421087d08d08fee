import type { SequenceNumber } from "@destiny/core/kernel/ids";
import type { ExecutionState } from "@destiny/core/replica/execution/execution-state";
import type { ObservedCall } from "@destiny/core/replica/execution/operation-runner";
import { typedKey } from "@destiny/core/service/collections/typed-keys";
import type { IndexKey } from "@destiny/core/service/interface/collection-types";
import type { ServiceEvent } from "@destiny/core/service/interface/invocation";
import type { Service } from "@destiny/core/service/interface/service";
import type { StateView } from "@destiny/core/service/interface/state-view";
import { type Outcome, OutcomeCode } from "@destiny/core/wire/clients/reply";
import type { Genesis } from "@destiny/node/genesis/genesis";
import type { ReplayStart } from "./replay.ts";

/** A state in a replay's nodes, with which another replay can begin. */
export interface SavedStart extends ReplayStart {
  readonly epoch: number;
}

/** The epoch that a replay executes. */
export interface ReplayedEpoch {
  readonly number: number;
  readonly genesis: Genesis;
  /** The last slot that the state included when the replay came to this epoch. */
  readonly after: SequenceNumber;
  readonly service: Service;
  /** The present state; undefined unless `defineService` has made the service. */
  view(): StateView | undefined;
}

/** An entry that a command has set or deleted. */
export interface WrittenEntry {
  readonly collection: string;
  readonly key: IndexKey;
}

/** A command, an ordered query or an operation on users that a replay has executed. */
export interface ReplayedCall extends ObservedCall {
  readonly outcome: Outcome;
  readonly epoch: number;
  readonly slot: SequenceNumber;
  /** The call's agreed time if `isTimeExact`, and otherwise the latest agreed time before the call, or 0. */
  readonly time: number;
  readonly isTimeExact: boolean;
  readonly written: readonly WrittenEntry[];
  readonly events: readonly (ServiceEvent & { readonly number: number })[];
}

/** Is told what a replay executes. An observer may read the state, and must not change it. */
export interface ReplayObserver {
  /** Called for the first state, and for each later epoch. A conversion may have changed any entry. */
  onEpoch?(epoch: ReplayedEpoch): void;
  /** Called directly after the call. Only the next `onSlot` shows that the replicas had the same outcome. */
  onCall?(call: ReplayedCall): void;
  /** All results up to this slot are the certified ones. An epoch's last slot follows the next `onEpoch`. */
  onSlot?(slot: SequenceNumber): void;
  /** The nodes have the certified state after the slot that `onSlot` has named last. */
  onCheckpoint?(start: SavedStart): void;
  /** Awaited after the records of each page, so that an observer can slow the replay down. */
  onPage?(): Promise<void>;
}

type ObservedState = Pick<ExecutionState, "service" | "events" | "time">;

/** Collects the entries and events that each call of one epoch writes. */
export class CallEffects {
  readonly #state: ObservedState;
  readonly #written = new Map<string, WrittenEntry>();
  #events: ReplayedCall["events"][number][] = [];

  constructor(state: ObservedState) {
    this.#state = state;
    const ignore = (): undefined => undefined;
    state.service.observe?.({
      read: ignore,
      readAll: ignore,
      wrote: ignore,
      readRange: ignore,
      wroteKey: ignore,
      wroteEntry: (collection, key, type) => {
        this.#written.set(`${collection}:${key}`, { collection, key: type ? typedKey(type, key) : key });
      },
    });
    state.events.onAppend = (event, number) => this.#events.push({ ...event, number });
  }

  /** To be called after each run. Returns null if the run was discarded. */
  take(call: ObservedCall): Omit<ReplayedCall, "epoch" | "slot"> | null {
    const { outcome, occasion } = call;
    // A command whose result is too large has taken effect.
    const hasEffect = outcome !== null && (outcome.ok || outcome.code === OutcomeCode.ResultTooLarge);
    const written = hasEffect ? [...this.#written.values()] : [];
    const events = this.#events;
    this.#written.clear();
    this.#events = [];
    const isTimeExact = typeof occasion.time === "number";
    const time = isTimeExact ? occasion.time : this.#state.time.now;
    return outcome && { ...call, outcome, time, isTimeExact, written, events };
  }
}

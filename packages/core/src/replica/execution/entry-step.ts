import type { Delivery } from "../../ordering/orderer.ts";
import { LIMITS } from "../../wire/limits.ts";
import { batchBytesOf, encodeBatch, requestsOf } from "../../wire/peers/batch.ts";
import type { Hash, Value } from "../../wire/value.ts";
import { fromGenesis } from "../base/order-position.ts";
import type { PartContext } from "../base/part-context.ts";
import type { ExecutionState } from "./execution-state.ts";
import type { Execution } from "./executor.ts";
import { WORK_LIMITS } from "./time/work-limits.ts";

/** What the execution of one entry has produced and cost. */
export interface ExecutedEntry {
  /** The batch as its coordinator proposed it, without a reading that was ordered beside it. */
  readonly proposed: Value;
  /** Null if no request got a result. */
  readonly execution: Execution | null;
  readonly commands: number;
  /** Background steps. */
  readonly steps: number;
  /** Units of work. */
  readonly units: number;
  /** The size of the service's state afterwards. */
  readonly serviceBytes: number;
  /** Whether a client has asked for a checkpoint. */
  readonly requestsCheckpoint: boolean;
}

/** A part that follows the execution. The slot of `delivery` counts from the genesis. */
export interface EntryListener {
  beforeEntry?(delivery: Delivery, proposed: Value): void;
  onExecuted?(delivery: Delivery, entry: ExecutedEntry): void;
}

/**
 * Executes the entries that the orderer delivers (DQBFT 3.2.2), and tells the listeners in the order of their list.
 * Entries after the end of the epoch are skipped.
 */
export class EntryStep {
  readonly #context: PartContext;
  readonly #state: ExecutionState;
  readonly #listeners: readonly EntryListener[];

  constructor(
    context: PartContext,
    state: ExecutionState,
    listeners: readonly (EntryListener | undefined)[],
  ) {
    this.#context = context;
    this.#state = state;
    this.#listeners = listeners.filter((listener) => listener !== undefined);
  }

  /** Also reports how long the entry and its listeners took, because peers are silent for as long. */
  execute(ordered: Delivery): void {
    const { transit } = this.#context;
    const { executor, epoch } = this.#state;
    const { chargedWork } = executor;
    const begunAt = transit?.links.now() ?? 0;
    if (!epoch.hasEnded) this.#executeAndTell(ordered);
    const hasMuchWork = executor.chargedWork - chargedWork > WORK_LIMITS.totalMax;
    transit?.longEntries.onExecuted(begunAt, transit.links.now(), hasMuchWork);
  }

  #executeAndTell(ordered: Delivery): void {
    const { hash, history } = this.#context;
    const whole = withReading(ordered, hash);
    const delivery = fromGenesis(whole, this.#state.epoch);
    for (const listener of this.#listeners) listener.beforeEntry?.(delivery, ordered.value);
    const entry = this.#run(delivery, ordered.value);
    history?.onExecuted(whole, entry.execution?.root ?? null);
    for (const listener of this.#listeners) listener.onExecuted?.(delivery, entry);
  }

  #run(delivery: Delivery, proposed: Value): ExecutedEntry {
    const { executor, traits, quota } = this.#state;
    const { commands, steps, chargedWork, checkpointRequests } = executor;
    traits.readAhead?.(requestsOf(delivery.value, this.#context.hash));
    const execution = executor.execute(delivery);
    return {
      proposed,
      execution,
      commands: executor.commands - commands,
      steps: executor.steps - steps,
      units: executor.chargedWork - chargedWork,
      serviceBytes: quota.sizes.serviceBytes,
      requestsCheckpoint: executor.checkpointRequests > checkpointRequests,
    };
  }
}

/** Appends a delivery's reading to its batch, so that the history and its audit need nothing but batches. */
function withReading(ordered: Delivery, hash: Hash): Delivery {
  if (ordered.reading === undefined) return ordered;
  const requests = [...requestsOf(ordered.value, hash), ordered.reading];
  return batchBytesOf(requests) > LIMITS.batchBytesMax
    ? ordered
    : { ...ordered, value: encodeBatch(requests, hash, false) };
}

import type { Digest } from "@destiny/core/kernel/ids";
import { NEWEST_FEATURE_LEVEL, OLDEST_FEATURE_LEVEL } from "@destiny/core/kernel/rules";
import { KeyValue } from "@destiny/core/key-value/key-value";
import { DELETION_STEP_TAG } from "@destiny/core/key-value/pending-deletion";
import { StoreDraft } from "@destiny/core/key-value/store-draft";
import { PartEntries } from "@destiny/core/replica/checkpoints/forms/tree-form";
import { ChangeSource } from "@destiny/core/replica/state/events/change-source";
import { Part } from "@destiny/core/replica/state/tree/tree-parts";
import type { Invocation, ServiceEvent, StateSize } from "@destiny/core/service/interface/invocation";
import { OperationKind } from "@destiny/core/service/interface/operation";
import { MalformedOperation } from "@destiny/core/service/interface/service";
import { failureText } from "@destiny/core/service/values/failure-text";
import type { WorkMeter } from "@destiny/core/service/values/work";
import type { StateTree } from "@destiny/core/state-tree/state-tree";
import { traitsOf } from "@destiny/core/traits/traits-of";
import { type Outcome, OutcomeCode } from "@destiny/core/wire/clients/reply";
import { toHex } from "@destiny/core/wire/hex";
import { TreeMachine } from "./tree-machine.ts";

interface Scheduled {
  readonly number: number;
  readonly at: number;
  readonly caller: Digest;
  readonly command: Uint8Array;
}

const ANYBODY: Digest = "\0".repeat(32);

/** The levels at which a test runs. A store across the raise begins at level 9, and `upgrade` takes it on. */
export const STAGES = ["level 9", "level 10", "across the raise"] as const;
export type Stage = (typeof STAGES)[number];

/**
 * The key-value store on a state tree, with events, time and scheduled commands as a replica provides them,
 * but without a cluster.
 */
export class StoreInMemory {
  readonly service: KeyValue = new KeyValue();
  /** The event with the number n is at index n − 1. */
  readonly events: ServiceEvent[] = [];
  /** The work of all calls. */
  readonly work: WorkMeter = { units: 0 };
  restoreMark = 0;
  /** What the store is told of the state's size. */
  size: StateSize = { storedBytes: 2_000, countedBytes: 1_000, quotaBytes: null, diskRoomBytes: null };
  /** Whether the steps of a deletion wait for {@link step}. Otherwise they follow their operation at once. */
  holdsSteps = false;
  readonly #stage: Stage;
  readonly #machine: TreeMachine;
  #wantsStep = false;
  #scheduled: Scheduled[] = [];
  #lastNumber = 0;
  #now = 1_700_000_000_000;

  constructor(stage: Stage = "level 10") {
    this.#stage = stage;
    this.#machine = new TreeMachine(stage === "level 10" ? NEWEST_FEATURE_LEVEL : OLDEST_FEATURE_LEVEL);
    this.service.state.moveInto(new PartEntries(this.tree, Part.Map));
  }

  get tree(): StateTree {
    return this.#machine.tree;
  }

  /** Whether all entries lie in the tree of level 10. */
  get isSorted(): boolean {
    return this.tree.sortedEntries !== undefined;
  }

  /** The number of scheduled commands that have not run. */
  get scheduled(): number {
    return this.#scheduled.length;
  }

  apply(body: Uint8Array, caller: Digest = ANYBODY): Uint8Array {
    return this.#invoke(caller, false, (invocation) => this.service.apply(body, invocation));
  }

  query(body: Uint8Array, caller: Digest = ANYBODY): Uint8Array {
    return this.#invoke(caller, false, (invocation) => this.service.query(body, invocation));
  }

  /** Executes what `encodeOperation` made, as the executor does. */
  execute(operation: Uint8Array, caller: Digest = ANYBODY): Outcome {
    const body = operation.subarray(1);
    try {
      const isQuery = operation[0] === OperationKind.Query;
      return { ok: true, result: isQuery ? this.query(body, caller) : this.apply(body, caller) };
    } catch (error) {
      if (error instanceof MalformedOperation) return { ok: false, code: OutcomeCode.Malformed };
      return { ok: false, code: OutcomeCode.ServiceFailed, text: failureText(error) };
    }
  }

  /** Moves the time on, and runs the scheduled commands that are due. */
  advance(millis: number): void {
    this.#now += millis;
    const due = this.#scheduled.filter(({ at }) => at <= this.#now).sort((a, b) => a.at - b.at);
    this.#scheduled = this.#scheduled.filter(({ at }) => at > this.#now);
    for (const { caller, command } of due) {
      this.#invoke(caller, true, (invocation) => this.service.apply(command, invocation));
    }
  }

  /** Runs the next step of a deletion. Returns false if there is none. */
  step(): boolean {
    if (!this.#wantsStep) return false;
    this.#wantsStep = false;
    this.#invoke(ANYBODY, true, (invocation) =>
      this.service.apply(Uint8Array.of(DELETION_STEP_TAG), invocation),
    );
    return true;
  }

  /** Continues with a tree that is read from a checkpoint. */
  restart(): void {
    this.#machine.checkpoint();
    this.#machine.restart();
    this.service.state.moveInto(new PartEntries(this.tree, Part.Map));
  }

  /**
   * For a store across the raise: raises the level, or runs the next step that moves the tree's entries or the
   * store's records. Returns false if nothing was left to do.
   */
  upgrade(): boolean {
    if (this.#stage !== "across the raise") return false;
    if (this.#machine.featureLevel < NEWEST_FEATURE_LEVEL) {
      this.#machine.featureLevel = NEWEST_FEATURE_LEVEL;
      this.restart();
      return true;
    }
    const move =
      this.tree.move ?? traitsOf(this.service).oldRecordsIn?.(new PartEntries(this.tree, Part.Map));
    move?.step();
    return Boolean(move);
  }

  /** Frees all compacted changes, as replicas do once those exceed their retention. */
  eraseCompacted(): void {
    const entries = new PartEntries(this.tree, Part.Map);
    const retention = { bytesKept: Number.MAX_SAFE_INTEGER, compactedBytesKept: 0 };
    while (new StoreDraft(entries, 0, {}).trimRevisionLog(retention));
  }

  /** A source of certified reads of the history, for the present state. */
  changeSource(): ChangeSource {
    const { service, events, restoreMark } = this;
    const entries = new PartEntries(this.tree, Part.Map);
    const traits = traitsOf(service);
    return new ChangeSource({
      service,
      events: { count: events.length, capacity: 100_000, recentKey: (number) => events[number - 1]?.key },
      open: (work) => traits.changesIn?.(entries, { work, restoreMark }) ?? null,
    });
  }

  /** All entries of the tree in hexadecimal, the store's own included. */
  dump(): string[] {
    return [...this.tree.entries()].map(({ key, value }) => `${toHex(key)}=${toHex(value)}`);
  }

  #invoke(caller: Digest, isScheduled: boolean, run: (invocation: Invocation) => Uint8Array): Uint8Array {
    const events: ServiceEvent[] = [];
    const scheduled: Scheduled[] = [];
    const cancelled = new Set<number>();
    const result = run({
      caller,
      isScheduled,
      featureLevel: this.#machine.featureLevel,
      work: this.work,
      restoreMark: this.restoreMark,
      stateSize: () => this.size,
      requestStep: () => {
        this.#wantsStep = true;
      },
      id: () => ANYBODY,
      seed: () => ANYBODY,
      now: () => this.#now,
      emit: (event) => void events.push(event),
      schedule: (at, command) => {
        this.#lastNumber += 1;
        scheduled.push({ number: this.#lastNumber, at, caller, command });
        return this.#lastNumber;
      },
      cancel: (number) => {
        cancelled.add(number);
        return this.#scheduled.some((each) => each.number === number);
      },
      check: () => undefined,
    });
    this.events.push(...events);
    this.#scheduled.push(...scheduled);
    if (cancelled.size > 0) this.#scheduled = this.#scheduled.filter(({ number }) => !cancelled.has(number));
    if (!this.holdsSteps) this.step();
    return result;
  }
}

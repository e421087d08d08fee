import type { ReplicaId } from "@destiny/core/kernel/ids";
import type { Delivery } from "@destiny/core/ordering/orderer";
import type { ExecutedRequest } from "@destiny/core/replica/execution/executor";
import { newestRoundIn } from "../../applications/clocks.ts";
import type { EpochHarness } from "../../epochs/epoch-harness.ts";
import type { Observer } from "../../harness/observer.ts";
import { sameResults } from "../../oracles/model/sequential-model.ts";
import { demand } from "../../oracles/violation.ts";
import type { UserModel } from "./model.ts";

interface Entry {
  readonly executed: readonly ExecutedRequest[];
  /** The agreed time after the entry. */
  readonly time: number;
}

/** Gives the model each entry once it is durable at a correct replica, and compares all later executions with it. */
export class ExecutionWatch {
  /** The newest round in which a correct replica has read its clock. */
  round = 1;
  readonly #model: UserModel;
  /** By epoch, and then by replica and position: the entries that are not durable yet. */
  readonly #pending = new Map<EpochHarness, Map<string, Entry>>();
  #highestClock = 0;

  constructor(model: UserModel) {
    this.#model = model;
  }

  get now(): number {
    return this.#model.now;
  }

  /** Called by a replica with the results of an entry. */
  onResults(
    harness: EpochHarness,
    self: ReplicaId,
    { seq, entry }: Delivery,
    executed: readonly ExecutedRequest[],
  ): void {
    if (harness.faulty.has(self)) return;
    this.#pending
      .get(harness)
      ?.set(`${self} ${seq}.${entry}`, { executed, time: harness.status(self).time.agreed });
  }

  /** The observer of an epoch. */
  enter(harness: EpochHarness): Observer {
    const pending = new Map<string, Entry>();
    const judged = new Map<string, Entry>();
    this.#pending.set(harness, pending);
    return {
      readClock: (self, millis) => {
        if (!harness.faulty.has(self)) this.#highestClock = Math.max(this.#highestClock, millis);
      },
      delivered: (self, { seq, entry, value }) => {
        const position = `${harness.epoch.slotsBefore + seq}.${entry}`;
        const own = pending.get(`${self} ${position}`);
        const first = judged.get(position);
        if (own === undefined) return;
        if (first !== undefined)
          return demand(
            isSame(own, first),
            "S11 reply",
            () => `replica ${self} has other results in slot ${position} than its peers`,
          );
        judged.set(position, own);
        this.#judge(own);
        this.round = Math.max(this.round, newestRoundIn(value, harness));
      },
    };
  }

  #judge({ executed, time }: Entry): void {
    const lead = time - this.#highestClock;
    demand(
      lead <= 0,
      "S15 agreed time",
      () => `keys expire by a time that is ${lead} ms ahead of all correct clocks`,
    );
    this.#model.execute(executed, time);
  }
}

function isSame(one: Entry, other: Entry): boolean {
  const resultsOf = ({ executed }: Entry): Uint8Array[] => executed.flatMap(({ results }) => results);
  return one.time === other.time && sameResults(resultsOf(one), resultsOf(other));
}

import { createHash } from "node:crypto";
import { Random } from "@destiny/core/kernel/random";
import { encodeKeyedCommand } from "@destiny/core/replica/state/idempotency/keyed-command";
import { encodeOperation, OperationKind } from "@destiny/core/service/interface/operation";
import type { Request } from "@destiny/core/wire/clients/request";
import { request, Stage } from "../time/stage.ts";
import { STORE, type Workload } from "./workloads.ts";

const ENTRIES = 1_000;
const BURST_AT = 245;
/** A prime, so that restarts fall into busy and idle phases. */
const RESTART_PERIOD = 103;
/** Clients send little in the second half of each such number of entries. */
const PHASE = 120;

/**
 * Random entries with requests and with readings of clocks that disagree, pause and go back. The same
 * arguments give the same entries in every version of the replica.
 */
export class LongRun {
  readonly #workload: Workload;
  readonly #random: Random;
  #stage: Stage | undefined;
  #epoch = 0;
  #clock = 1_800_000_000_000;
  #timestamp = 0;

  constructor(workload: Workload, seed: number) {
    this.#workload = workload;
    this.#random = new Random(seed);
  }

  /**
   * Executes an epoch. Returns one digest of its checkpoints' roots, of all results, of the counted steps, and
   * of the moments at which the replicas would read their clocks.
   */
  epoch(featureLevel: number): string {
    const trace = createHash("sha256");
    let stage = this.#open(featureLevel, this.#epoch > 0);
    for (let entry = 1; entry <= ENTRIES; entry += 1) {
      for (const result of stage.execute(...this.#requests(entry), ...this.#readings(stage)).flat())
        trace.update(result);
      trace.update(this.#progress(stage));
      const isAfterBurst = entry >= BURST_AT && entry < BURST_AT + 40;
      if (entry % (isAfterBurst ? 7 : RESTART_PERIOD) !== 0) continue;
      trace.update(stage.checkpoint().root);
      stage = this.#open(featureLevel, false);
    }
    this.#epoch += 1;
    return trace.update(stage.checkpoint().root).digest("hex").slice(0, 16);
  }

  #open(featureLevel: number, isNewEpoch: boolean): Stage {
    const after = this.#stage;
    const epoch = { number: this.#epoch, slotsBefore: this.#epoch * ENTRIES };
    const quotaBytes = this.#workload === STORE ? 1_200_000 : 6_000_000;
    this.#stage = new Stage(
      { featureLevel, quotaBytes },
      {
        service: this.#workload.create(featureLevel, after !== undefined),
        overrides: { epoch: { ...epoch, administrators: { keys: [], threshold: 1 } } },
        ...(after && { after }),
        ...(isNewEpoch && { epoch }),
      },
    );
    return this.#stage;
  }

  #progress({ state: { time, executor } }: Stage): string {
    const { rounds } = executor;
    const wait = rounds.millisUntilWanted({ clock: this.#clock, offset: time.elapsed.offset });
    return [
      time.round,
      time.serviceTime,
      executor.steps,
      rounds.isAwaited,
      rounds.hasBacklog,
      Math.max(0, wait),
    ].join();
  }

  #requests(entry: number): Request[] {
    const random = this.#random;
    this.#timestamp += 1;
    if (entry === BURST_AT)
      return [request("burst", this.#timestamp, this.#workload.burst(this.#clock).map(commandOf))];
    if (!random.chance(entry % PHASE < PHASE / 2 ? 0.5 : 0.05)) return [];
    const operations = Array.from({ length: 1 + random.below(3) }, () => this.#operation());
    return [request(`client ${random.below(3)}`, this.#timestamp, operations)];
  }

  #operation(): Uint8Array {
    const random = this.#random;
    const body = this.#workload.draw(random, this.#clock);
    if (random.chance(0.03)) return encodeOperation(OperationKind.Receipt, commandOf(body));
    if (random.chance(0.8)) return commandOf(body);
    const key = new Uint8Array(16).fill(random.below(30));
    return encodeKeyedCommand({
      key,
      fingerprint: key,
      former: [],
      keepSeconds: 5,
      notAfter: this.#clock + 9_000,
      body,
    });
  }

  #readings(stage: Stage): Request[] {
    const random = this.#random;
    this.#clock += random.chance(0.01) ? random.below(40_000) - 15_000 : random.below(300);
    return [0, 1, 2]
      .filter(() => random.chance(0.35))
      .map((host) => stage.reading(`host ${host}`, this.#clock - (random.chance(0.3) ? 5_000 * host : 0)));
  }
}

function commandOf(body: Uint8Array): Uint8Array {
  return encodeOperation(OperationKind.Command, body);
}

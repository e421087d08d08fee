import { asError } from "@destiny/core/kernel/thrown";
import type { ExecutedCalls } from "@destiny/core/replica/replies/result-comparison";
import type { Service } from "@destiny/core/service/interface/service";
import type { Request } from "@destiny/core/wire/clients/request";
import type { HostLog } from "@destiny/system/host-log";
import type { ReplicaConfiguration } from "../../configuration/replica-configuration.ts";
import { epochOf } from "../../genesis/epoch.ts";
import { ResultLog } from "../../store/log/result-log.ts";
import type { Store } from "../../store/store.ts";
import { anchorIn } from "../export/stored-state.ts";
import { ReplayCheck } from "../replay/replay-check.ts";
import { StateChecksums } from "../replay/state-checksums.ts";

const DELAY_MILLIS_MIN = 100;
/**
 * The pause between two checksums of the whole state, as a multiple of the time that the last one took.
 * Checksums thus take at most 1 % of the time.
 */
const DELAY_PER_COST = 100;

interface ReplayCheckParts {
  readonly store: Store;
  readonly service: Service;
  readonly log: HostLog;
}

/**
 * The lifetime of one `Replica`. The functions that are registered with `onStop` must have run before the
 * next epoch's replica is made.
 */
interface ReplicaLifetime {
  onStop(stop: () => Promise<void>): void;
  fail(error: Error): void;
  readonly hasFailed: boolean;
}

/** The service for a replica to run, and the hook for its results. */
export interface CheckedService {
  readonly service: Service;
  readonly onResults: ReplayCheck["onResults"];
  /** The calls of the last entry. Null if its results may differ from those that peers have from before an edit. */
  readonly lastCalls: () => ExecutedCalls | null;
  /** Whether an earlier process has executed the entry that is executing. */
  readonly wasExecuted: ResultLog["has"];
}

/** Opens the result log for one epoch's replica, whose state the store must hold. */
export function openReplayCheck(
  node: ReplicaLifetime,
  { dataDirectory, acceptsChangedResults, genesis }: ReplicaConfiguration,
  { store, service, log }: ReplayCheckParts,
): CheckedService {
  const { slotsBefore } = epochOf(genesis);
  const results = new ResultLog(dataDirectory, () => slotsBefore + earliestStartOf(store));
  const checksums = new StateChecksums(service);
  let lastCalls: ExecutedCalls | null = null;
  let isChanged = false;
  const accept = (difference: string): void => {
    isChanged = true;
    log("warn", "a changed result is accepted", { difference });
  };
  const check = new ReplayCheck({
    log: results,
    checksums,
    accept: acceptsChangedResults ? accept : undefined,
  });
  const recorder = new StateRecorder(check, node);
  node.onStop(async () => {
    recorder.record();
    results.close();
  });
  const onResults: ReplayCheck["onResults"] = (delivery, executed) => {
    const resultChecksums = check.onResults(delivery, executed);
    recorder.schedule();
    const requests: Request[] = [];
    for (const { request } of executed) requests.push(request);
    lastCalls = isChanged ? null : { requests, checksums: resultChecksums };
    isChanged = false;
    return resultChecksums;
  };
  return {
    service: checksums.service,
    onResults,
    lastCalls: () => lastCalls,
    wasExecuted: (entry) => results.has(entry),
  };
}

/** The slot after which a start may execute entries again. A roll-back discards checkpoints that are not stable. */
function earliestStartOf(store: Store): number {
  return Math.min(store.loadCheckpoint()?.seq ?? 0, anchorIn(store)?.seq ?? 0);
}

/**
 * Records a checksum of the whole state shortly after commands execute, using a bounded share of the time.
 */
class StateRecorder {
  readonly #check: ReplayCheck;
  readonly #lifetime: ReplicaLifetime;
  #timer: NodeJS.Timeout | undefined;
  #delayMillis = DELAY_MILLIS_MIN;

  constructor(check: ReplayCheck, node: ReplicaLifetime) {
    this.#check = check;
    this.#lifetime = node;
  }

  schedule(): void {
    this.#timer ??= setTimeout(() => this.record(), this.#delayMillis).unref();
  }

  record(): void {
    clearTimeout(this.#timer);
    this.#timer = undefined;
    if (this.#lifetime.hasFailed) return; // The failure may have interrupted an entry.
    const start = performance.now();
    try {
      this.#check.recordState();
    } catch (error) {
      this.#lifetime.fail(asError(error));
    }
    this.#delayMillis = Math.max(DELAY_MILLIS_MIN, DELAY_PER_COST * (performance.now() - start));
  }
}

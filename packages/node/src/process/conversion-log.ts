import type { CollectionProgress } from "@destiny/core/service/interface/background-work";
import type { MoveProgress } from "@destiny/core/state-tree/move";
import type { HostLog } from "@destiny/system/host-log";
import { describeMove, progressOf } from "../live/conversion-remarks.ts";

/** Logs when background work on a collection or the move after a raise begins and ends, and which entries fail. */
export class ConversionLog {
  readonly #log: HostLog;
  #last: readonly CollectionProgress[] = [];
  #wasMoving = false;

  constructor(log: HostLog) {
    this.#log = log;
  }

  observe(conversions: readonly CollectionProgress[]): void {
    const before = runningIn(this.#last);
    const now = runningIn(conversions);
    for (const each of conversions) {
      if (!now.has(each.collection) || before.has(each.collection)) continue;
      for (const work of progressOf(each)) this.#log("info", "background steps run", { work });
    }
    const known = errorsOf(this.#last);
    for (const error of errorsOf(conversions))
      if (!known.includes(error)) this.#log("warn", "an entry has failed", { error });
    for (const collection of before)
      if (!now.has(collection)) this.#log("info", "background steps have ended", { collection });
    this.#last = conversions;
  }

  observeMove(move: MoveProgress | undefined): void {
    if (move !== undefined && !this.#wasMoving)
      this.#log("info", "background steps run", { work: describeMove(move) });
    if (move === undefined && this.#wasMoving) this.#log("info", "the data has moved", {});
    this.#wasMoving = move !== undefined;
  }
}

function runningIn(conversions: readonly CollectionProgress[]): Set<string> {
  const running = conversions.filter(({ isRunning }) => isRunning);
  return new Set(running.map(({ collection }) => collection));
}

function errorsOf(conversions: readonly CollectionProgress[]): string[] {
  return conversions.flatMap(({ failures }) => failures.map(({ error }) => error));
}

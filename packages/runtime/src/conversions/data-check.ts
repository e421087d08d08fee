import type { PendingCommands } from "@destiny/core/service/interface/pending-commands";
import type { EntryMap } from "@destiny/core/service/storage/entry-map";
import { rulesIn } from "@destiny/core/service/versions/conversion";
import type { StoreRead, Trial } from "@destiny/core/service/versions/convertible";
import type { EntryInspector } from "@destiny/core/service/versions/entry-inspector";
import { collectionIn, EntryScan } from "@destiny/core/service/versions/entry-scan";
import type { ServiceVersion } from "@destiny/core/service/versions/versions";
import { tryCheck } from "../determinism/guard/guarded-conversion.ts";
import { allowing } from "../determinism/guard/resource-guard.ts";
import { inScope } from "../program/command-scope.ts";
import { runStep } from "../realm/metering/budgets.ts";
import { LIMITS_OUTSIDE_CALLS } from "../realm/metering/meter.ts";

/** How long a replica checks entries before it serves again. */
export const SLICE_MILLIS = 10;
const SCHEDULED_SHOWN_MAX = 2;

/** An edit or upgrade whose conversion has succeeded in a trial. */
export interface TriedChange {
  readonly running: ServiceVersion;
  readonly next: ServiceVersion;
  readonly trial: Trial;
  readonly scheduled: PendingCommands | undefined;
}

/**
 * Checks in time slices whether entries, indexes and scheduled commands fit an edit or an upgrade
 * (docs/design.md#conversions). The check stops at an unfit entry, and goes on when that entry fits.
 */
export class DataCheck {
  #scan: EntryScan | undefined;
  #slice: (() => void) | undefined;
  #flaws: string[] = [];

  /** While the check needs further slices, a sentence for operators; otherwise null. */
  get progress(): string | null {
    return this.#slice === undefined ? null : `it is checking the stored entries: ${this.#scan?.progress}`;
  }

  /** Runs a slice with the outcome of a new trial. Returns what is known not to fit, or null. */
  resume(change: TriedChange): string | null {
    const { running, next, trial, scheduled } = change;
    const guarded = (run: (read: StoreRead) => void): void => {
      trial.converters.enter?.();
      const failure = allowing(next.allow ?? [], () => tryCheck(run));
      if (failure !== null) this.#stop(failure);
    };
    this.#flaws = [];
    const commands = [...(scheduled?.commands() ?? [])];
    if (commands.length > 0) guarded((read) => this.#flaws.push(...flawsOfScheduled(commands, change, read)));
    const rules = collectionsOf(next);
    const names = [...rules]
      .filter(
        ([, each]) =>
          each.schema !== undefined || each.indexes.size + each.conversions.size > 0 || each.sums.length > 0,
      )
      .map(([name]) => name);
    if (trial.entries !== undefined && names.length > 0) {
      const { stored, converted } = trial.entries;
      const scan = this.#scan?.isValid === true ? this.#scan : new EntryScan(stored, names);
      const before = { entries: stored, rules: collectionsOf(running) };
      const inspect = trial.converters.entryInspector(before, { entries: converted, rules });
      this.#scan = scan;
      const limits = next.callLimits ?? LIMITS_OUTSIDE_CALLS;
      this.#slice = () =>
        runStep(limits, () => guarded((read) => this.#visit(scan, converted, inspect, read)));
      this.#slice();
    }
    if (this.#flaws.length === 0) return null;
    this.#slice = undefined;
    return this.#flaws.join("; ");
  }

  /**
   * Runs a further slice. Once there is no {@link progress}, {@link resume} gives the verdict, because the last
   * trial has not seen the writes since then.
   */
  advance(): void {
    if (this.#scan?.isValid === true) this.#slice?.();
    else this.#stop();
  }

  /** Checks all data at once, where no client waits. Returns what does not fit, or null. */
  complete(change: TriedChange): string | null {
    this.resume(change);
    while (this.progress !== null) this.advance();
    this.end();
    return this.#flaws.join("; ") || null;
  }

  /** Forgets what has been checked. */
  end(): void {
    this.#scan?.end();
    this.#stop();
  }

  #stop(...flaws: string[]): void {
    this.#flaws.push(...flaws);
    this.#slice = undefined;
  }

  #visit(scan: EntryScan, entries: EntryMap, inspect: EntryInspector, read: StoreRead): void {
    const clock = (): number => inScope("replica", () => performance.now());
    const end = clock() + SLICE_MILLIS;
    do {
      const name = read(() => scan.next(), "");
      if (name === null) return this.#stop(...scan.emptiedIndexes);
      const collection = collectionIn(name);
      const stored = read(() => scan.read(entries, name), name);
      const inspection = stored ? inspect(collection, name.slice(collection.length + 1), stored) : {};
      if (inspection.flaw !== undefined) return this.#stop(inspection.flaw);
      scan.pass(name, inspection);
    } while (clock() < end);
  }
}

export function collectionsOf({ succession }: ServiceVersion): ReturnType<typeof rulesIn> {
  return succession === undefined ? new Map() : rulesIn(succession.form);
}

function flawsOfScheduled(
  commands: readonly Uint8Array[],
  { running, next: { contract }, trial }: TriedChange,
  read: StoreRead,
): Set<string> {
  const flaws = new Set<string>();
  for (const [index, command] of commands.entries()) {
    if (contract === undefined || flaws.size === SCHEDULED_SHOWN_MAX) break;
    const flaw = trial.converters.flawOfCommand(
      read(() => command, String(index)),
      running.version,
      contract,
    );
    if (flaw !== null) flaws.add(flaw);
  }
  return flaws;
}

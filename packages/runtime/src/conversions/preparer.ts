import { present } from "@destiny/core/kernel/invariant";
import { limitsAt } from "@destiny/core/service/interface/call-limits";
import type { PreparationProgress } from "@destiny/core/service/interface/preparation";
import type { Service } from "@destiny/core/service/interface/service";
import { type Converters, OWN_CONVERTERS } from "@destiny/core/service/versions/convertible";
import type { ServiceVersion } from "@destiny/core/service/versions/versions";
import { withDeterminismGuard } from "../determinism/guard/determinism-guard.ts";
import { runGuarded } from "../determinism/guard/guarded-invocation.ts";
import { allowing } from "../determinism/guard/resource-guard.ts";
import { observed } from "../determinism/output/function-observer.ts";
import { runStep } from "../realm/metering/budgets.ts";
import { LIMITS_OUTSIDE_CALLS } from "../realm/metering/meter.ts";
import { RealmService } from "../realm/realm-service.ts";
import { collectionsOf } from "./data-check.ts";

/** The code of a change, from an evaluation that nothing else has used. */
export interface PreparedCode {
  /** The running version and the later ones. For an edit within a version, only the edited version. */
  readonly line: readonly ServiceVersion[];
  readonly converters?: Converters | undefined;
}

/** Whether an upgrade through these versions is prepared. The `convert` of a skipped version needs that version's indexes. */
export function preparesLine(line: readonly ServiceVersion[]): boolean {
  return !line.slice(1, -1).some(hasConvert);
}

/** Runs the steps that prepare a running service's collections for the next version (docs/design.md#conversions). */
export class Preparer {
  readonly #running: Service;
  #evaluated: (PreparedCode & { readonly period: string }) | undefined;

  /** `running` is the service without the replica's wrappers. */
  constructor(running: Service) {
    this.#running = running;
  }

  get progress(): PreparationProgress | null {
    return this.#running.state.background?.preparation.progress() ?? null;
  }

  /** Runs one step for the change with this serial number. Returns whether the switch can follow. */
  step(serial: number, evaluate: () => PreparedCode): boolean {
    const preparation = this.#running.state.background?.preparation;
    if (preparation === undefined) return true;
    const { line, converters = OWN_CONVERTERS } = this.#codeOf(serial, evaluate);
    const later = line.slice(1);
    const last = present(line.at(-1), "a version");
    if (!preparesLine(line)) return true;
    converters.enter?.();
    const versions = later.map(({ version }) => version);
    const collections = converters.nextCollections(collectionsOf(last), versions);
    const step = (): boolean => preparation.step({ collections, hasConvert: later.some(hasConvert) });
    // The steps belong to the running epoch, and so have its prices.
    const level = this.#running instanceof RealmService ? this.#running.levels : undefined;
    const limited = (): boolean =>
      runStep(limitsAt(last.callLimits ?? LIMITS_OUTSIDE_CALLS, level), step, () => {
        this.#evaluated = undefined;
      });
    try {
      return observed(`the preparation of version ${last.version}`, () =>
        allowing(last.allow ?? [], () => withDeterminismGuard(() => runGuarded(undefined, limited))),
      );
    } finally {
      converters.leave?.();
    }
  }

  /** Like the running modules, those of the next version begin anew at each checkpoint. */
  #codeOf(serial: number, evaluate: () => PreparedCode): PreparedCode {
    if (!(this.#running instanceof RealmService)) return evaluate();
    const period = `${serial} ${this.#running.checkpoints}`;
    if (this.#evaluated?.period !== period) this.#evaluated = { ...evaluate(), period };
    return this.#evaluated;
  }
}

function hasConvert({ succession }: ServiceVersion): boolean {
  return succession?.convert !== undefined;
}

/** A sentence for each of the first unfit entries, and the number of the others. Not for callers' eyes. */
export function listUnfit({ unfit, flaws }: PreparationProgress): string[] {
  return flaws.length > 0 && unfit > flaws.length
    ? [...flaws, `and ${unfit - flaws.length} more`]
    : [...flaws];
}

/** Ends the report of a preparation that waits for corrections. */
export const UNFIT_ADVICE = "correct them with commands and the upgrade goes on, or cancel the change";

/** What a preparation does or waits for. Anybody may read this sentence, so it names no entry. */
export function describePreparation({ total, visited, building, unfit, flaws }: PreparationProgress): string {
  if (flaws.length > 0)
    return `entries are duplicates in a unique index, or do not fit the next version (${unfit} in all): ${UNFIT_ADVICE}`;
  const work =
    building.length === 0 ? "comparing the entries with the next version" : `building ${building.join(", ")}`;
  return `it is ${work}: ${10 * Math.min(9, Math.floor((10 * visited) / Math.max(1, total)))} %`;
}

import type { Service } from "@destiny/core/service/interface/service";
import type { ServiceVersion } from "@destiny/core/service/versions/versions";
import { flawOfNewVersion } from "@destiny/runtime/conversions/new-version";
import {
  describePreparation,
  listUnfit,
  type PreparedCode,
  Preparer,
} from "@destiny/runtime/conversions/preparer";
import { describeEffects } from "@destiny/runtime/execution/upgrade-effects";
import { EDIT_REFUSED } from "@destiny/runtime/upgrades/edits/service-edit";
import type { HostLog } from "@destiny/system/host-log";

/** Prepares an epoch's service for the pending change, and tells operators how far that has come. */
export class EpochPreparation {
  readonly #preparer: Preparer;
  #effects: string[] | undefined;
  #flaws: { version: string; flaw: string }[] | undefined;
  readonly #log: HostLog;
  readonly #isEditing: boolean;
  /** The serial number of the last change whose unfit entries are in the log. */
  #logged = 0;

  /** With `isEditing`, unfit entries refuse the change, as `destiny up --watch` does not wait. */
  constructor(running: Service, log: HostLog, isEditing: boolean) {
    this.#preparer = new Preparer(running);
    this.#log = log;
    this.#isEditing = isEditing;
  }

  /** What an upgrade to the program's newest version would do. `line` begins with the epoch's version. */
  effectsOf(line: readonly ServiceVersion[]): string[] {
    this.#effects ??= describeEffects(line);
    return this.#effects;
  }

  /** The later versions in such a line that may not come into force, each with the reason. */
  flawsOf(line: readonly ServiceVersion[]): { version: string; flaw: string }[] {
    this.#flaws ??= line.flatMap(({ version }, at) => {
      const flaw = at === 0 ? null : flawOfNewVersion(line.slice(0, at + 1));
      return flaw === null ? [] : { version, flaw };
    });
    return this.#flaws;
  }

  /** As `Preparer.step`. */
  step(serial: number, evaluate: () => PreparedCode): boolean {
    if (this.#preparer.step(serial, evaluate)) return true;
    const why = serial === this.#logged ? "" : this.unfit.join("; ");
    if (why === "") return false;
    this.#logged = serial;
    this.#log("warn", "the upgrade waits for entries that do not fit", { why });
    return false;
  }

  /** What the switch waits for; null if nothing is being prepared. */
  get obstacle(): string | null {
    const { progress } = this.#preparer;
    if (this.#isEditing && progress?.flaws.length) return EDIT_REFUSED + this.unfit.join("; ");
    return progress && describePreparation(progress);
  }

  /** Names entries, so it is only for those who may read the history. */
  get unfit(): string[] {
    const { progress } = this.#preparer;
    return progress === null ? [] : listUnfit(progress);
  }
}

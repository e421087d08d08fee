import { present } from "@destiny/core/kernel/invariant";
import type { PendingCommands } from "@destiny/core/service/interface/pending-commands";
import type { Convertible } from "@destiny/core/service/versions/convertible";
import { flawOfScheduled, tagScheduled } from "@destiny/core/service/versions/scheduled-commands";
import type { ServiceVersion } from "@destiny/core/service/versions/versions";
import { allowing } from "../determinism/guard/resource-guard.ts";
import type { TriedChange } from "./data-check.ts";

/** The part of a service's upgrade that concerns calls and scheduled commands. */
export class CallUpgrade {
  /** The running version, and the later ones up to the version of the next epoch. */
  readonly #line: readonly ServiceVersion[];
  readonly #scheduled: PendingCommands | undefined;

  constructor(line: readonly ServiceVersion[], scheduled?: PendingCommands) {
    this.#line = line;
    this.#scheduled = scheduled;
  }

  /** Why a replica is not ready for the upgrade; null if it is. */
  flaw(): string | null {
    const running = this.#line[0];
    const next = this.#line.at(-1);
    return this.#scheduled && running && next ? flawOfScheduled(this.#scheduled, running, next) : null;
  }

  /**
   * Converts the data by `convert`, and hands the scheduled commands to the next version. Returns why nothing
   * has changed, or null.
   */
  run(convert: () => string | null): string | null {
    const failure = this.flaw() ?? this.withResources(convert);
    const [running] = this.#line;
    if (failure === null && this.#scheduled && running?.contract) tagScheduled(this.#scheduled, running);
    return failure;
  }

  /** The upgrade after a trial on this data, for the check of the data. */
  triedOn({ trial }: Convertible): TriedChange {
    const running = present(this.#line[0], "a version");
    const next = present(this.#line.at(-1), "a version");
    return { running, next, trial, scheduled: this.#scheduled };
  }

  /** Runs a conversion, which may use the resources that any version of the upgrade allows. */
  withResources(convert: () => string | null): string | null {
    return allowing(
      this.#line.flatMap(({ allow }) => allow ?? []),
      convert,
    );
  }
}

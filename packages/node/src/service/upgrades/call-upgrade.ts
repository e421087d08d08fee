import { present } from "@destiny/core/kernel/invariant";
import { rulesOf } from "@destiny/core/kernel/rules";
import type { PendingCommands } from "@destiny/core/service/interface/pending-commands";
import type { Convertible } from "@destiny/core/service/versions/convertible";
import { flawOfScheduled, tagScheduled } from "@destiny/core/service/versions/scheduled-commands";
import type { ServiceVersion } from "@destiny/core/service/versions/versions";
import { allowing } from "../guard/resource-guard.ts";
import type { TriedChange } from "./data-check.ts";

/** The part of a service's upgrade that concerns calls and scheduled commands. */
export class CallUpgrade {
  /** The running version, and the later ones up to the version of the next epoch. */
  readonly #line: readonly ServiceVersion[];
  readonly #checksVersions: boolean;
  readonly #scheduled: PendingCommands | undefined;

  constructor(
    line: readonly ServiceVersion[],
    nextParameters: { readonly featureLevel: number },
    scheduled: PendingCommands | undefined,
  ) {
    this.#line = line;
    this.#checksVersions = rulesOf(nextParameters).serviceVersions;
    this.#scheduled = this.#checksVersions ? scheduled : undefined;
  }

  /** Why a replica is not ready for the upgrade; null if it is. */
  flaw(): string | null {
    const declaring = this.#line
      .slice(1)
      .find(({ contract }) => (contract?.fromPrevious ?? contract?.unversioned) !== undefined);
    if (this.#checksVersions || declaring === undefined) return this.#flawOfScheduled();
    return `version ${declaring.version} has fromPrevious or unversioned, which need feature level 4: upgrade with --features 4`;
  }

  /**
   * Converts the data by `convert`, and hands the scheduled commands to the next version. Returns why nothing
   * has changed, or null.
   */
  run(convert: () => string | null): string | null {
    const failure = this.#flawOfScheduled() ?? this.withResources(convert);
    const [running] = this.#line;
    if (failure === null && this.#scheduled && running?.contract) tagScheduled(this.#scheduled, running);
    return failure;
  }

  /** The upgrade after a trial on this data, for the check of the data. */
  triedOn({ trial }: Convertible): TriedChange {
    const [running, next] = [present(this.#line[0], "a version"), present(this.#line.at(-1), "a version")];
    return { running, next, trial, scheduled: this.#scheduled };
  }

  /** Runs a conversion, which may use the resources that any version of the upgrade allows. */
  withResources(convert: () => string | null): string | null {
    return allowing(
      this.#line.flatMap(({ allow }) => allow ?? []),
      convert,
    );
  }

  #flawOfScheduled(): string | null {
    const [running, next] = [this.#line[0], this.#line.at(-1)];
    return this.#scheduled && running && next ? flawOfScheduled(this.#scheduled, running, next) : null;
  }
}

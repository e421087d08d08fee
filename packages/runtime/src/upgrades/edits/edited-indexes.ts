import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import type { BackgroundWork, IndexChange } from "@destiny/core/service/interface/background-work";
import type { Service } from "@destiny/core/service/interface/service";
import { withState } from "@destiny/core/service/interface/with-state";
import { replaceFile } from "@destiny/system/files/replace-file";
import type { HostLog } from "@destiny/system/host-log";
import type { ProgramCode } from "../approval/approved-code.ts";

/** Holds the digest of the program that ran last, if its indexes fitted all entries. */
const FILE_NAME = "checked-indexes";
/** The entries of each collection that are checked if the program has not changed. */
const SAMPLE_ENTRIES = 1_000;

const PREDICATES: Readonly<Record<IndexChange["kind"], string>> = {
  added: "is new",
  removed: "is no longer declared",
  changed: "gives stored entries other keys than before",
  summed: "has other summed fields than before",
};

interface EditedIndexesOptions {
  readonly log: HostLog;
  readonly code?: Pick<ProgramCode, "loadedDigest" | "listedDigest"> | undefined;
  readonly directory?: string | undefined;
  readonly isDevelopment?: boolean | undefined;
}

/** Rebuilds, refuses or logs indexes that changed within one version (docs/design.md#conversions). */
export class EditedIndexes {
  readonly #options: EditedIndexesOptions;
  #hasChecked = false;

  constructor(options: EditedIndexesOptions) {
    this.#options = options;
  }

  /**
   * Wraps a guarded service, so that its indexes are checked whenever a replica has loaded a state.
   * `isPrepared` says that a preparation has compared them before the switch to this epoch.
   */
  wrap(service: Service, mayRefuse: boolean, isPrepared = false): Service {
    const { background } = service.state;
    if (background === undefined) return service;
    // All replicas begin a later epoch together, so a refusal there would stop the cluster.
    const refuses = mayRefuse && !this.#hasChecked;
    const checkProgram = (): void => {
      background.checkProgram();
      if (this.#options.isDevelopment !== true) this.#check(background, refuses);
      else if (!isPrepared || background.progress().some(({ failed }) => failed > 0))
        this.#rebuild(background);
    };
    // A state of collections has a constant number of pages, so it can be copied.
    return withState(service, { ...service.state, background: { ...background, checkProgram } });
  }

  #rebuild(background: BackgroundWork): void {
    this.#record("");
    const changes = background.checkIndexes({ countOf: (size) => size, rebuilds: true });
    if (changes.length > 0) this.#options.log("info", "edited indexes are rebuilt", { why: textOf(changes) });
  }

  #check(background: BackgroundWork, refuses: boolean): void {
    let digest: string | Error | undefined;
    const countOf = (size: number): number => {
      if (this.#hasChecked) return SAMPLE_ENTRIES;
      // The digest may need a run of the program, so only a collection with indexes asks for it. An
      // empty one does too, because it may be large at the next start.
      const { code } = this.#options;
      digest = code?.listedDigest?.() ?? code?.loadedDigest();
      return digest === this.#recorded() ? SAMPLE_ENTRIES : size;
    };
    const changes = background.checkIndexes({ countOf, rebuilds: false });
    if (changes.length > 0) {
      const why =
        `${textOf(changes)}, although the service's version is the same: start the replica with the ` +
        "previous code, and change indexes in a new version, as well as sums and rules. In development, destiny up rebuilds them";
      if (refuses) throw new ConfigurationError(why);
      this.#options.log("error", "indexes do not fit the stored data", { why });
      this.#record("");
    } else if (!this.#hasChecked) this.#record(typeof digest === "string" ? digest : "");
    this.#hasChecked = true;
  }

  #recorded(): string {
    const { directory } = this.#options;
    const path = directory && join(directory, FILE_NAME);
    return path && existsSync(path) ? readFileSync(path, "utf8") : "";
  }

  #record(digest: string): void {
    const { directory } = this.#options;
    if (directory === undefined || digest === this.#recorded()) return;
    try {
      replaceFile(join(directory, FILE_NAME), digest);
    } catch {
      // A replica with a read-only folder checks all entries at each start.
    }
  }
}

function textOf(changes: readonly IndexChange[]): string {
  return changes
    .map(
      ({ collection, index, kind }) =>
        `the ${index ? `index ${index} of` : "collection"} ${collection} ${PREDICATES[kind]}`,
    )
    .join(", and ");
}

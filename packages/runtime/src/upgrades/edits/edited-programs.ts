import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import { present } from "@destiny/core/kernel/invariant";
import type { ServiceId } from "@destiny/core/service/interface/service";
import type { Converters } from "@destiny/core/service/versions/convertible";
import { lineOf, type ServiceVersion } from "@destiny/core/service/versions/versions";
import { describeError } from "../../determinism/output/error-description.ts";
import { useCommonSettings } from "../../execution/guard-process.ts";
import { flawOfPlace } from "../../execution/placed-service.ts";
import { useEnvironment } from "../../loading/first-environment.ts";
import { placeOf } from "../../placement/placement.ts";
import type { EpochTerms } from "../../program/epoch-terms.ts";
import type { Program } from "../../program/program.ts";
import { withEarlier } from "../../realm/realm-program.ts";
import { type EditedCode, loadCode } from "./edited-code.ts";
import { readEdits } from "./edits-file.ts";
import { ServiceEdit } from "./service-edit.ts";

/** A running replica has frozen built-ins, unlike the process that has loaded the edit on trial. */
const RESTART = "\nA module that changes built-ins can be loaded only by a restart of destiny up.";

/** Asks a replica to load the code of this digest from the file of edits, as the successor of an epoch. */
export interface EditQuestion {
  readonly digest: string;
  readonly epoch: EpochTerms;
}

/** The newest version in the edited program, or why that program cannot run. */
export type EditAnswer = { readonly digest: string } & (
  | { readonly service: ServiceId; readonly notes: readonly string[] }
  | { readonly failure: string }
);

/** The programs that a replica of `destiny up --watch` has loaded, by the digest that their epochs name. */
export class EditedPrograms {
  readonly #path: string;
  readonly #served: () => Promise<Program>;
  readonly #founding: EpochTerms["founding"];
  readonly #programs = new Map<string | undefined, EditedCode>();
  readonly #failures = new Map<string | undefined, string>();
  readonly #environment = { ...process.env };

  /** `path` is the file of edits. `served` resolves when a program next calls `serve`. Later epochs lack `founding`. */
  constructor(path: string, served: () => Promise<Program>, founding: EpochTerms["founding"]) {
    this.#founding = founding;
    this.#path = path;
    this.#served = served;
  }

  /** Loads the codes in the file that are not loaded yet. Returns the digest that names the first code. */
  async load(epoch: EpochTerms): Promise<string | undefined> {
    const { program: file, codes } = readEdits(this.#path);
    const isLate = this.#programs.size > 0;
    if (!isLate) useCommonSettings();
    for (const code of codes) {
      const { named, digest } = code;
      const known = [...this.#programs.values()].find((each) => each.digest === digest);
      const options = { file, epoch, served: this.#served, isFirst: this.#programs.size === 0 };
      try {
        this.#programs.set(named, known ?? (await loadCode(code, options)));
      } catch (error) {
        this.#failures.set(
          named,
          failureOf(error) + (isLate && !(error instanceof ConfigurationError) ? RESTART : ""),
        );
      }
    }
    return present(codes[0], "the code in force").named;
  }

  /** The program of an epoch. Throws {@link ConfigurationError} if it is not loaded. */
  programOf({ programDigest }: Pick<EpochTerms, "programDigest">): ServiceVersion {
    const loaded = this.#programs.get(programDigest);
    if (loaded !== undefined) return loaded.program;
    throw new ConfigurationError(
      this.#failures.get(programDigest) ??
        `destiny up --watch has loaded no program with the digest ${programDigest}`,
    );
  }

  /** As {@link programOf}, for an epoch that begins to run. */
  open(epoch: EpochTerms): ServiceVersion {
    if (this.#programs.get(epoch.programDigest)?.leftovers === undefined) useEnvironment(this.#environment);
    return this.programOf(epoch);
  }

  /** The edit that leads from one epoch to the next. Throws if there can be none. */
  between(epoch: EpochTerms, next: Pick<EpochTerms, "programDigest">): ServiceEdit {
    const flaw = flawOfPlace(this.programOf(next), epoch.parameters);
    if (flaw !== null) throw new ConfigurationError(flaw);
    const environment = { ...process.env };
    const running = unused(this.programOf(epoch), epoch);
    const edited = unused(this.programOf(next), epoch);
    useEnvironment(environment);
    const founded = { ...epoch, founding: this.#founding };
    return new ServiceEdit(running.version, edited.version, founded, edited.converters);
  }

  /** Loads and checks an edit. Never rejects. */
  async answer({ digest, epoch }: EditQuestion): Promise<EditAnswer> {
    try {
      await this.load(epoch);
      const next = { programDigest: digest };
      const { name, version } = this.programOf(next);
      const { notes } = this.between(epoch, next);
      const leftovers = this.#programs.get(digest)?.leftovers;
      if (leftovers !== undefined)
        notes.push(`the service runs outside its realm, so the old code's ${leftovers} stay until a restart`);
      return { digest, service: { name, version }, notes };
    } catch (error) {
      return { digest, failure: failureOf(error) };
    }
  }
}

/** The program from a new evaluation, if it runs in the realm. Replicas try an edit different numbers of times. */
function unused(
  program: ServiceVersion,
  epoch: EpochTerms,
): { version: ServiceVersion; converters?: Converters } {
  const placed = placeOf(program, epoch.parameters);
  if (typeof placed !== "object") return { version: program };
  const later = lineOf(program)
    .reverse()
    .findIndex(({ version }) => version === epoch.service?.version);
  const { line, enter } = placed.program.evaluate(withEarlier(placed.rules, Math.max(0, later)));
  const version = present(line[placed.place], "the newest version");
  const { realm } = placed.program;
  return { version, converters: { ...realm.inside, enter, leave: () => realm.endCall() } };
}

function failureOf(error: unknown): string {
  return describeError(error).replace(/^ConfigurationError: /, "");
}

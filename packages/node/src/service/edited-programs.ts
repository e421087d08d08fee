import { setTimeout } from "node:timers/promises";
import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import { present } from "@destiny/core/kernel/invariant";
import type { ServiceId } from "@destiny/core/service/service";
import type { ServiceVersion } from "@destiny/core/service/versions/versions";
import type { Program } from "../configuration/program.ts";
import type { Genesis } from "../genesis/genesis.ts";
import { readEdits, type SavedCode } from "./edits-file.ts";
import { describeError } from "./error-description.ts";
import { importCopy } from "./loading/import-copy.ts";
import { definitionsIn } from "./loading/load-service.ts";
import { loadTypeScript } from "./loading/load-typescript.ts";
import { ServiceEdit } from "./service-edit.ts";

/** How long a module that exports no service has, after it is loaded, to call `serve`. */
const SERVE_MILLIS = 2_000;
/** A running replica has frozen built-ins, unlike the process that has loaded the edit on trial. */
const RESTART = "\nA module that changes built-ins can be loaded only by a restart of destiny up.";

/** Asks a replica to load the code of this digest from the file of edits, as the successor of an epoch. */
export interface EditQuestion {
  readonly digest: string;
  readonly epoch: Genesis;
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
  readonly #programs = new Map<string | undefined, { digest: string; program: ServiceVersion }>();
  readonly #failures = new Map<string | undefined, string>();

  /** `path` is the file of edits. `served` resolves when a program next calls `serve`. */
  constructor(path: string, served: () => Promise<Program>) {
    this.#path = path;
    this.#served = served;
  }

  /** Loads the codes in the file that are not loaded yet. Returns the digest that names the first code. */
  async load(): Promise<string | undefined> {
    const { program: file, codes } = readEdits(this.#path);
    const isLate = this.#programs.size > 0;
    if (/\.[cm]?ts$/i.test(file)) loadTypeScript();
    for (const code of codes) {
      const { named, digest } = code;
      const known = [...this.#programs.values()].find((each) => each.digest === digest);
      try {
        this.#programs.set(named, known ?? { digest, program: await this.#import(code, file) });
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
  programOf({ programDigest }: Pick<Genesis, "programDigest">): ServiceVersion {
    const loaded = this.#programs.get(programDigest);
    if (loaded !== undefined) return loaded.program;
    throw new ConfigurationError(
      this.#failures.get(programDigest) ??
        `destiny up --watch has loaded no program with the digest ${programDigest}`,
    );
  }

  /** The edit that leads from one epoch to the next. Throws if there can be none. */
  between(epoch: Genesis, next: Pick<Genesis, "programDigest">): ServiceEdit {
    return new ServiceEdit(this.programOf(epoch), this.programOf(next), epoch);
  }

  /** Loads and checks an edit. Never rejects. */
  async answer({ digest, epoch }: EditQuestion): Promise<EditAnswer> {
    try {
      await this.load();
      const next = { programDigest: digest };
      const { name, version } = this.programOf(next);
      return { digest, service: { name, version }, notes: this.between(epoch, next).notes };
    } catch (error) {
      return { digest, failure: failureOf(error) };
    }
  }

  async #import({ modules }: SavedCode, file: string): Promise<ServiceVersion> {
    const served = this.#served().then((program) => ({ default: program }));
    const exported = definitionsIn(await importCopy(modules, file, served));
    const [found, another] =
      exported.length > 0
        ? exported
        : definitionsIn(await Promise.race([served, setTimeout(SERVE_MILLIS, {})]));
    if (found !== undefined && another === undefined) return found;
    throw new ConfigurationError(`${file} must export what defineService returns as default`);
  }
}

function failureOf(error: unknown): string {
  return describeError(error).replace(/^ConfigurationError: /, "");
}

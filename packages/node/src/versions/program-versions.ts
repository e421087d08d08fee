import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import { present } from "@destiny/core/kernel/invariant";
import type { Service, ServiceId } from "@destiny/core/service/interface/service";
import { lineOf, type ServiceVersion } from "@destiny/core/service/versions/versions";
import {
  describeService,
  describeVersions,
  isInstance,
  isSameService,
  type Program,
  versionsOf,
} from "@destiny/runtime/program/program";
import type { Genesis } from "../genesis/genesis.ts";

/** Finds the version of an epoch among those of one program. The oldest has the index 0. */
export class ProgramVersions {
  readonly program: Program;
  readonly ids: readonly (ServiceId | null)[];
  /** Empty if the program is a service instance. */
  readonly line: readonly ServiceVersion[];
  readonly #assumed: ServiceId | null | undefined;

  /** `assumed` is the version of an epoch that names none. */
  constructor(program: Program, assumed: ServiceId | null | undefined) {
    this.program = program;
    this.ids = versionsOf(program);
    this.line = isInstance(program) ? [] : lineOf(program);
    this.#assumed = assumed;
  }

  /** The index of the version that runs in an epoch, or -1. */
  indexOf({ service }: Genesis): number {
    const id = service ?? this.#assumed;
    return id === undefined ? 0 : this.ids.findIndex((each) => isSameService(each, id));
  }

  /** As {@link indexOf}, but throws the {@link missingError}. */
  require(epoch: Genesis, subject: string): number {
    const index = this.indexOf(epoch);
    if (index < 0) throw this.missingError(epoch, subject);
    return index;
  }

  create(index: number): Service {
    return isInstance(this.program) ? this.program : present(this.line[index], "a version").create();
  }

  nameAt(index: number): string {
    return present(this.ids[index] ?? undefined, "a version").version;
  }

  /** The error for an epoch whose version the program lacks. `subject` begins the sentence. */
  missingError({ service }: Genesis, subject: string): ConfigurationError {
    const needed = describeService(service ?? this.#assumed ?? null);
    return new ConfigurationError(
      `${subject} ${needed}, and this program has ${describeVersions(this.ids)}: ` +
        `start the replica with --program FILE, the module that has ${needed}` +
        (this.line[0]?.inPlace
          ? ". A version that is edited in place needs the built file of the version before it, in the folder versions"
          : ""),
    );
  }

  /** Why a cluster cannot change to an earlier version. */
  downgradeReason(wanted: number, inForce: number): string {
    return (
      `version ${this.nameAt(wanted)} precedes version ${this.nameAt(inForce)}, which is in force: ` +
      "to go back, make a further version with revertTo, and upgrade to that version"
    );
  }
}

import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import type { ServiceId } from "@destiny/core/service/interface/service";
import { lineOf, type ServiceVersion } from "@destiny/core/service/versions/versions";
import type { HostLog } from "@destiny/system/host-log";
import type { EpochTerms } from "../../program/epoch-terms.ts";
import { describeService, isSameService } from "../../program/program.ts";
import type { LoadedCopy } from "./program-copy.ts";

/** The code of a replica's program, to compare with the digest that an epoch names. */
export interface ProgramCode {
  /** The digest of the sources without packages, which a stored epoch may name; undefined if the program has no file. */
  readonly sourceDigest?: string | undefined;
  /** The digest of the program's version file, or why there is none. */
  loadedDigest(): string | Error;
  /** The digest of the modules, which a stored epoch may name, or why there is none. */
  readonly modulesDigest?: (() => string | Error) | undefined;
  /** The earlier version with this digest, if the program was edited in place and contains that version. */
  readonly contained?:
    | ((digest: string, service: ServiceId | null) => ServiceVersion | undefined)
    | undefined;
  /** A digest that changes with the modules. It needs no run of the program if reading finds them all. */
  readonly listedDigest?: (() => string | Error) | undefined;
  /** Whether the operator has chosen to run edited code, with `--accept-changed-results`. */
  readonly mayDiffer: boolean;
  /** The approved program, if the replica has started with the program for the next upgrade. */
  readonly copy?: LoadedCopy | undefined;
  /**
   * Saves a copy of the program, which has the approved digest, or runs an epoch without a digest. May throw.
   */
  readonly keep?: ((approved: string | null, service: ServiceId | null) => void) | undefined;
  /** Removes a copy that was saved without a digest. May throw. */
  readonly forget?: (() => void) | undefined;
}

/** Decides which code may run an epoch (docs/design.md#version-files). */
export class ApprovedCode {
  readonly #code: ProgramCode;
  readonly #newest: ServiceId | null;
  readonly #log: HostLog;
  readonly #isDevelopment: boolean;

  /** `newest` is the program's newest version. In development, the version in force may be edited. */
  constructor(code: ProgramCode, newest: ServiceId | null, log: HostLog, isDevelopment = false) {
    this.#isDevelopment = isDevelopment;
    this.#code = code;
    this.#newest = newest;
    this.#log = log;
  }

  /**
   * The version from the copy if that must run the epoch, and undefined if the program itself runs the epoch.
   * Throws {@link ConfigurationError} if neither may.
   */
  open(epoch: EpochTerms): ServiceVersion | undefined {
    const { programDigest: approved, service = null } = epoch;
    if (approved === undefined) return this.#openUnbound(epoch);
    this.check(epoch, epoch);
    if (this.#has(approved) || (this.#isDevelopment && isSameService(service, this.#newest))) {
      this.#keep(approved, service);
      return undefined;
    }
    const contained = this.#code.contained?.(approved, service);
    if (contained !== undefined) this.#keep(approved, service);
    const copied = contained ?? this.#copyFor(epoch);
    if (copied === undefined) this.#log("warn", "the program is not the approved one", { approved });
    else this.#log("info", "the copy of the approved program runs until the upgrade", { approved });
    return copied;
  }

  /** The approved version of an epoch, if the program has a later version and contains that one. */
  containedFor({ programDigest: approved, service }: EpochTerms): ServiceVersion | undefined {
    return approved === undefined || this.#has(approved)
      ? undefined
      : this.#code.contained?.(approved, service ?? null);
  }

  /** Why the replica may not run `epoch`, which follows `before`; null if it may. */
  flaw(epoch: EpochTerms, before: EpochTerms | undefined): string | null {
    const { programDigest: approved, service = null } = epoch;
    if (approved === undefined) return null;
    const isInForce = before?.programDigest === approved && isSameService(before.service ?? null, service);
    const mayDiffer = this.#code.mayDiffer || this.#isDevelopment;
    if (isInForce && (mayDiffer || this.#copyFor(epoch) !== undefined)) return null;
    if (this.#has(approved) || this.#code.contained?.(approved, service)) return null;

    const own = this.#code.loadedDigest();
    return (
      `the administrators approved ${describeService(service)} as the program with the digest ${approved}, ` +
      `and this program has ${own instanceof Error ? `none, because ${own.message}` : own}: ` +
      "start the replica with the approved program"
    );
  }

  /** Throws the {@link flaw} as a {@link ConfigurationError}, unless the operator accepts other code. */
  check(epoch: EpochTerms, before: EpochTerms): void {
    const flaw = this.flaw(epoch, before);
    const { mayDiffer, copy } = this.#code;
    if (flaw === null || mayDiffer) return;
    const lack = copy !== undefined && "failure" in copy ? copy.failure : "the folder has no such copy";
    const advice = isSameService(epoch.service ?? null, this.#newest)
      ? "Changed code needs a new version of the service"
      : `That start saves the copy that runs until the next upgrade, and ${lack}`;
    throw new ConfigurationError(
      `${flaw}. ${advice}; --accept-changed-results skips this check for one start`,
    );
  }

  /**
   * As {@link open}, for an epoch without a digest. Its version may be edited until the program gets a later
   * version.
   */
  #openUnbound(epoch: EpochTerms): ServiceVersion | undefined {
    const { service } = epoch;
    if (service === undefined) return undefined;
    if (isSameService(service, this.#newest)) {
      this.#keep(null, service);
      return undefined;
    }
    const { version } = service;
    const copied = this.#copyFor(epoch);
    if (copied !== undefined) {
      this.#log("info", "the copy of the previous program runs until the upgrade", { version });
      return copied;
    }
    const { copy } = this.#code;
    this.#log("warn", "no digest binds the running version, so its rules come from the new program", {
      version,
      ...(copy && "failure" in copy && { why: copy.failure }),
    });
    this.#forget();
    return undefined;
  }

  /** Once other code has run, an older copy must not bring its rules back. */
  #forget(): void {
    try {
      this.#code.forget?.();
    } catch (error) {
      this.#log("warn", "cannot remove the copy of an earlier program", { why: String(error) });
    }
  }

  #has(digest: string): boolean {
    const code = this.#code;
    return (
      digest === code.sourceDigest || digest === code.loadedDigest() || digest === code.modulesDigest?.()
    );
  }

  #copyFor({ programDigest, service }: EpochTerms): ServiceVersion | undefined {
    const { copy } = this.#code;
    if (copy === undefined || "failure" in copy || copy.approved !== (programDigest ?? null))
      return undefined;
    return lineOf(copy.program).find((each) => isSameService(each, service ?? null));
  }

  #keep(approved: string | null, service: ServiceId | null): void {
    try {
      this.#code.keep?.(approved, service);
    } catch (error) {
      this.#log("warn", "cannot save a copy of the approved program, which the next upgrade needs", {
        why: String(error),
      });
      this.#forget();
    }
  }
}

import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import { present } from "@destiny/core/kernel/invariant";
import { errorText } from "@destiny/core/kernel/thrown";
import type { Genesis } from "@destiny/node/genesis/genesis";
import { interceptReplicaProgram } from "@destiny/node/process/replica-program";
import { hardenWhenShared, prepareForProgram } from "@destiny/runtime/execution/guard-process";
import { importVersion, loadService } from "@destiny/runtime/loading/load-service";
import { sourceDigestOf } from "@destiny/runtime/loading/source-digest";
import { noteModules } from "@destiny/runtime/placement/module-sources";
import {
  describeService,
  describeVersions,
  isSameService,
  type Program,
  STORE_PROGRAM,
  versionsOf,
} from "@destiny/runtime/program/program";
import type { ProgramModule } from "@destiny/runtime/program/version-file/program-module";
import { programsIn } from "@destiny/runtime/program/version-file/succession";
import { findByDigest, hasSameSources } from "@destiny/runtime/program/version-file/version-digest";
import { keptNameOf, keptNamesOf } from "@destiny/runtime/upgrades/approval/kept-versions";
import { modulesOf } from "@destiny/runtime/upgrades/approval/program-files";
import { CarriedCode, type CodePlaces, type FoundVersion } from "../export/carried-code.ts";
import { MissingCodeError } from "./finding.ts";
import { isBridged, UnloadableCodeError } from "./needs-bridge.ts";

type Modules = readonly ProgramModule[];

/** The code that an auditor or an operator lets a command run. */
export interface CodeChoice {
  readonly program?: string | undefined;
  /** Digests of carried versions, or "approved" for all versions whose digest an epoch names. */
  readonly allowCode?: readonly string[] | undefined;
}

/** Carried code that the user has not allowed. */
interface Unallowed extends FoundVersion {
  readonly epoch: Genesis;
}

/**
 * Chooses and loads the program of each epoch: the epoch's own code if the user has allowed it, and otherwise
 * an allowed program that has a version of that name (docs/design.md#version-files).
 */
export class EpochPrograms {
  readonly #choice: CodeChoice;
  readonly #carried: CarriedCode;
  /** The program that the user has named. */
  #given: Program | undefined;
  /** The allowed version files, and the earlier versions that they contain. */
  readonly #allowed: Modules[] = [];
  /** Both are by kept name. */
  readonly #own = new Map<string | null, Program>();
  readonly #unallowed = new Map<string | null, Unallowed>();
  /** The kept names that `refuseOtherCode` has accepted. */
  readonly #compared = new Set<string | null>();

  constructor(options: CodeChoice & CodePlaces) {
    this.#choice = options;
    this.#carried = new CarriedCode(options);
  }

  /** Loads the allowed code of consecutive epochs. Throws {@link ConfigurationError} if consent is missing. */
  async load(epochs: readonly Genesis[]): Promise<void> {
    try {
      await this.#loadAll(epochs);
    } catch (error) {
      throw epochs.some(isBridged) ? new UnloadableCodeError(errorText(error), { cause: error }) : error;
    }
    if ([...this.#unallowed.values()].some(({ epoch }) => this.find(epoch) === undefined))
      throw new ConfigurationError(this.#consentText());
  }

  /**
   * Throws {@link ConfigurationError} if one of these loaded epochs would run other code than its carried code or
   * its approved digest. Warns of an epoch that has neither.
   */
  refuseOtherCode(epochs: readonly Genesis[], warn: (line: string) => void): void {
    const program = this.#choice.program ?? "the allowed code";
    for (const [name, epoch] of keptNamesOf(epochs)) {
      if (this.#own.has(name) || this.#compared.has(name) || this.find(epoch) === undefined) continue;
      const isSame = this.#isGivenCodeOf(epoch);
      if (isSame === false)
        throw new ConfigurationError(
          `${describeEpoch(epoch)} with other code than ${program}, which could give wrong values; ${this.#unallowed.has(name) ? this.#consentText() : `name the code with the digest ${epoch.programDigest} as --program, or begin with a later export`}`,
        );
      if (isSame === undefined)
        warn(
          `warning: ${describeEpoch(epoch)} without carried code or a digest: values may be wrong unless it ran ${program}`,
        );
      this.#compared.add(name);
    }
  }

  /** Undefined if the epoch has nothing with which the named program can be compared. */
  #isGivenCodeOf(epoch: Genesis): boolean | undefined {
    const carried = this.#unallowed.get(keptNameOf(epoch));
    if (carried) return this.#givenPrograms().some((each) => hasSameSources(each, carried.modules));
    return epoch.programDigest === undefined ? undefined : this.#isGivenFor(epoch);
  }

  /** The loaded program that runs an epoch. */
  find(epoch: Genesis): Program | undefined {
    const name = keptNameOf(epoch);
    const { service } = epoch;
    const others = this.#unallowed.has(name) ? [] : this.#own.values();
    return [this.#own.get(name), this.#given ?? STORE_PROGRAM, ...others].find(
      (each) => each && (service === undefined || versionsOf(each).some((id) => isSameService(id, service))),
    );
  }

  /** As {@link find}. Throws {@link MissingCodeError}. */
  readonly of = (epoch: Genesis): Program => {
    const program = this.find(epoch);
    if (program !== undefined) return program;
    const has =
      this.#given && `, and ${this.#choice.program} has ${describeVersions(versionsOf(this.#given))}`;
    throw new MissingCodeError(`${describeEpoch(epoch)}${has ?? ""}: ${this.#adviceFor(epoch)}`);
  };

  /** Why the program of an epoch may not be the code that the replicas ran, with advice; null if it is. */
  doubtOf(epoch: Genesis): string | null {
    const name = keptNameOf(epoch);
    const { programDigest } = epoch;
    if (name === null) return null;
    if (this.#own.has(name)) {
      if (programDigest !== undefined) return null;
      return (
        `${describeEpoch(epoch)} without an approved digest, and the last code of that version computes something else. ` +
        "If the version was edited while it was in force, give --from an export from after the edit"
      );
    }
    if (this.#isGivenFor(epoch)) return null;
    const digest = programDigest === undefined ? "" : ` with the approved digest ${programDigest}`;
    return `${describeEpoch(epoch)}${digest}, and other code has run in its place; ${this.#adviceFor(epoch)}`;
  }

  async #loadAll(epochs: readonly Genesis[]): Promise<void> {
    const { program: file } = this.#choice;
    // The named program may be meant for the bridge's epochs alone, and this version may be unable to load it.
    const needsGiven = (epoch: Genesis): boolean =>
      !(this.#own.has(keptNameOf(epoch)) || this.#isAllowed(this.#carried.of(epoch), epoch));
    if (file !== undefined && this.#given === undefined && epochs.some(needsGiven))
      this.#given = await loadFile(file, present(epochs[0], "an epoch"));
    // Later versions go first, because they may contain earlier ones.
    for (const [name, epoch] of [...keptNamesOf(epochs)].reverse())
      if (!(this.#own.has(name) || this.#unallowed.has(name))) await this.#loadOwn(name, epoch);
  }

  #isAllowed(file: FoundVersion | undefined, { programDigest }: Genesis): boolean {
    if (file === undefined) return false;
    const words = programDigest === undefined ? [file.digest] : [file.digest, programDigest, "approved"];
    return this.#choice.allowCode?.some((word) => words.includes(word)) === true;
  }

  async #loadOwn(name: string, epoch: Genesis): Promise<void> {
    const file = this.#carried.of(epoch);
    if (file !== undefined && this.#isAllowed(file, epoch)) this.#allowed.push(...programsIn(file.modules));
    const digest = epoch.programDigest ?? file?.digest;
    if (digest === undefined) return;
    const contained =
      this.#given === undefined || this.#isNewestOfGiven(epoch) ? [] : this.#givenPrograms().slice(1);
    const modules = findByDigest([...this.#allowed, ...contained], digest);
    if (modules !== undefined) this.#own.set(name, await loadModules(modules, epoch));
    else if (file !== undefined) this.#unallowed.set(name, { ...file, epoch });
  }

  /** Without an approved digest, the program that the user names is taken as that version's code. */
  #isGivenFor(epoch: Genesis): boolean {
    const { programDigest } = epoch;
    const { program: file } = this.#choice;
    if (file === undefined || programDigest === undefined) return this.#isNewestOfGiven(epoch);
    const isLoaded = findByDigest(this.#givenPrograms(), programDigest) !== undefined;
    return isLoaded || sourceDigestOf(file) === programDigest;
  }

  #isNewestOfGiven({ service }: Genesis): boolean {
    return (
      this.#given !== undefined && isSameService(versionsOf(this.#given).at(-1) ?? null, service ?? null)
    );
  }

  #givenPrograms(): Modules[] {
    const { program: file } = this.#choice;
    try {
      return file === undefined ? [] : programsIn(modulesOf(file)());
    } catch {
      return []; // A program that cannot be traced has no digest, and can still run.
    }
  }

  #adviceFor(epoch: Genesis): string {
    if (this.#unallowed.has(keptNameOf(epoch))) return this.#consentText();
    return "name the module that has all versions with --program FILE, or follow or export again while the replicas have that version's file";
  }

  #consentText(): string {
    const files = [...this.#unallowed.values()].sort(
      (one, other) => (one.epoch.epoch ?? 0) - (other.epoch.epoch ?? 0),
    );
    const versions = files.map(({ service, digest, epoch }) => {
      const state = epoch.programDigest === undefined ? "NOT approved" : "approved";
      return `version ${service.version} of "${service.name}" (digest ${digest.slice(0, 8)}…, ${state})`;
    });
    const commands = new Set(files.map(({ place }) => `destiny versions ${place} --out code`));
    return (
      `carried code runs with your rights, so it needs your consent: ${versions.join(", ")}. ` +
      `To read it, run ${[...commands].join(" and ")}. Then name your own copy with --program FILE, ` +
      `or add --allow-code ${files.map(({ digest }) => digest).join(",")}`
    );
  }
}

function describeEpoch({ epoch = 0, service }: Genesis): string {
  return `in epoch ${epoch} the cluster runs ${describeService(service ?? null)}`;
}

async function loadFile(file: string, epoch: Genesis): Promise<Program> {
  prepareForProgram(modulesOf(file), epoch);
  const program = await Promise.race([interceptReplicaProgram(), loadService(file)]);
  noteModules(program, modulesOf(file));
  hardenWhenShared();
  return program;
}

async function loadModules(modules: Modules, epoch: Genesis): Promise<Program> {
  const source = (): Modules => modules;
  const inRealm = prepareForProgram(source, epoch);
  const program = inRealm ?? (await importVersion(modules, interceptReplicaProgram()));
  noteModules(program, source);
  hardenWhenShared();
  return program;
}

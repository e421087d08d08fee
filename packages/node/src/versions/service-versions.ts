import type { MachineReport } from "@destiny/client/epochs/epoch-messages";
import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import { present } from "@destiny/core/kernel/invariant";
import { rulesOf } from "@destiny/core/kernel/rules";
import { errorText } from "@destiny/core/kernel/thrown";
import { KeyValue } from "@destiny/core/key-value/key-value";
import type { Conversion } from "@destiny/core/replica/state/members/epoch-state";
import { ATTACHMENT_QUESTIONS } from "@destiny/core/service/interface/attachment-questions";
import type { PendingCommands } from "@destiny/core/service/interface/pending-commands";
import type { PagedState, Service, ServiceId } from "@destiny/core/service/interface/service";
import { tellLevel } from "@destiny/core/service/interface/tell-level";
import { withState } from "@destiny/core/service/interface/with-state";
import { Convertible } from "@destiny/core/service/versions/convertible";
import { flawAtLevel } from "@destiny/core/service/versions/needed-rules";
import type { ServiceVersion } from "@destiny/core/service/versions/versions";
import type { Entries } from "@destiny/core/state-tree/entries";
import type { Reconfiguration } from "@destiny/core/wire/members/reconfiguration";
import { CallUpgrade } from "@destiny/runtime/conversions/call-upgrade";
import { DataCheck } from "@destiny/runtime/conversions/data-check";
import { checksVersion, flawOfNewVersion } from "@destiny/runtime/conversions/new-version";
import { runConversion, tryConversion } from "@destiny/runtime/determinism/guard/guarded-conversion";
import { type ForeseenPlaces, foreseePlaces } from "@destiny/runtime/execution/foreseen-places";
import { guardForGenesis } from "@destiny/runtime/execution/guard-service";
import { lastingState } from "@destiny/runtime/execution/lasting-state";
import {
  createPlaced,
  evaluatedAnew,
  flawOfPlace,
  workLimitOf,
} from "@destiny/runtime/execution/placed-service";
import { flawOfStack } from "@destiny/runtime/execution/stack-check";
import { isInstance, type Program, STORE_PROGRAM } from "@destiny/runtime/program/program";
import { RealmService } from "@destiny/runtime/realm/realm-service";
import { ApprovedCode } from "@destiny/runtime/upgrades/approval/approved-code";
import { KeptVersions } from "@destiny/runtime/upgrades/approval/kept-versions";
import { EditedIndexes } from "@destiny/runtime/upgrades/edits/edited-indexes";
import { EDIT_REFUSED, type ServiceEdit } from "@destiny/runtime/upgrades/edits/service-edit";
import { applyAccessRules, notKeyValueStoreError } from "../genesis/access-rules.ts";
import { decodeDescription } from "../genesis/description.ts";
import { type Genesis, parametersOf } from "../genesis/genesis.ts";
import {
  flawOfNextRules,
  refuseOlderData,
  rulesOfProgram,
  versionsNeedingRaise,
} from "../genesis/older-data.ts";
import { EpochPreparation } from "./epoch-preparation.ts";
import { ProgramVersions } from "./program-versions.ts";
import { preparedVersionError, TRIAL_FAILED } from "./version-errors.ts";
import type { ServiceVersionsOptions } from "./version-options.ts";

/**
 * A trial runs a conversion of the service's data and discards the result. A failure is cached for this
 * many times the trial's duration, so that trials take a small share of a replica's time.
 */
const CACHE_TIME_FACTOR = 30;

/** The service of the epoch that was opened last. */
interface OpenEpoch {
  readonly genesis: Genesis;
  /** The index of the service's version among the program's versions. */
  readonly place: number;
  readonly version: Program;
  readonly convertible: Convertible;
  readonly service: Service;
  /** The service's own state, without the replica's wrappers. */
  readonly state: PagedState;
  readonly made: Service;
  readonly preparation: EpochPreparation;
}

function callNamesOf({ contract }: ServiceVersion): string[] {
  const named = [contract?.commands, contract?.queries, contract?.fromPrevious?.calls];
  return [...named.flatMap((each) => [...(each?.keys() ?? [])]), ...Object.values(ATTACHMENT_QUESTIONS)];
}

/** Opens the service of each epoch of one process, and takes it to the next version (docs/versions.md). */
export class ServiceVersions {
  /** Whoever asks for {@link readiness} runs the further slices of this check, and ends it with the change. */
  readonly dataCheck: DataCheck = new DataCheck();
  #own: ProgramVersions;
  readonly #approved: ApprovedCode | undefined;
  readonly #indexes: EditedIndexes | undefined;
  readonly #kept: KeptVersions | undefined;
  readonly #options: ServiceVersionsOptions;
  /**
   * The state that all epochs share, if the program is a service instance and so cannot create a new service
   * for each epoch.
   */
  readonly #sharedState: PagedState | undefined;
  #runningEpoch: OpenEpoch | null = null;
  #conversionFailure: string | null = null;
  #lastTrial: { readonly place: number; readonly failure: string; readonly until: number } | null = null;

  /** Without a program, the service is the key-value store. */
  constructor(program: Program | undefined, options: ServiceVersionsOptions) {
    this.#own = new ProgramVersions(program ?? STORE_PROGRAM, options.assumed);
    this.#options = options;
    this.#indexes = options.directory === undefined ? undefined : new EditedIndexes(options);
    const { log, isDevelopment, directory } = options;
    this.#kept = directory === undefined ? undefined : new KeptVersions(directory, log);
    const code = options.edits ? undefined : options.code;
    this.#approved = code && new ApprovedCode(code, this.#own.ids.at(-1) ?? null, log, isDevelopment);
    this.#sharedState = program && isInstance(program) ? lastingState(program.state) : undefined;
  }

  /** The ids of the program's versions, the oldest first. Empty if the service has no id. */
  get versions(): readonly ServiceId[] {
    return this.#own.ids.filter((id) => id !== null);
  }

  /** The epoch that was opened last, and its service; null before the first call of {@link open}. */
  get current(): Pick<OpenEpoch, "genesis" | "service" | "state" | "preparation"> | null {
    return this.#runningEpoch;
  }

  /** The id and the description of an epoch's service, for a machine that does not execute yet. */
  preview(genesis: Genesis): Pick<Service, "id" | "describe"> {
    return this.#own.create(Math.max(0, this.#own.indexOf(genesis)));
  }

  /** The digests that the machine reports, from which `destiny upgrade --service` takes one. */
  get digests(): { programDigest: string | undefined; loadedDigest: string | undefined } {
    const { code } = this.#options;
    const loaded = this.#own.ids.length > 1 ? code?.loadedDigest() : undefined;
    return { programDigest: code?.sourceDigest, loadedDigest: loaded instanceof Error ? undefined : loaded };
  }

  /** Where the running version and the later ones would run after an upgrade, and what that upgrade would do. */
  get places(): ForeseenPlaces & Pick<MachineReport, "effects" | "needingRaise" | "flaws"> {
    const open = this.#runningEpoch;
    if (open === null) return { outsideRealm: [] };
    const line = this.#own.line.slice(open.place);
    const effects = line.length > 1 && { effects: open.preparation.effectsOf(line) };
    const later = line.slice(1);
    const flaws = open.preparation.flawsOf(line);
    const needingRaise = versionsNeedingRaise(later, open.genesis);
    return {
      ...foreseePlaces([open.version, ...later]),
      ...effects,
      ...(flaws.length > 0 && { flaws }),
      ...(needingRaise.length > 0 && { needingRaise }),
    };
  }

  /** The members of a `WorkReport` that the program gives. */
  get workTerms(): { limits: Record<string, number | null>; functions: Record<string, string[]> } {
    const { line } = this.#own;
    const coming = line.slice(this.#runningEpoch?.place);
    return {
      limits: Object.fromEntries(line.map((each) => [each.version, workLimitOf(each)])),
      functions: Object.fromEntries(coming.map((each) => [each.version, callNamesOf(each)])),
    };
  }

  /** Undefined unless the running service is in the realm. */
  get queryReport(): RealmService["queryReport"] | undefined {
    const made = this.#runningEpoch?.made;
    return made instanceof RealmService ? made.queryReport : undefined;
  }

  /** Why the last conversion in this epoch has failed; null if none has. */
  get failure(): string | null {
    return this.#conversionFailure;
  }

  /** Why the last trial of the next version has failed; null if none has. */
  get trialFailure(): string | null {
    return this.#lastTrial?.failure ?? null;
  }

  /**
   * The service for one `Replica` or one replay of an epoch: in the epoch's version, guarded, and with the
   * access rules. The service that was opened before must no longer be used. Throws
   * {@link ConfigurationError} if the program cannot run the epoch.
   */
  open(genesis: Genesis): Service {
    const { log, watch, edits, programOf, prepareStack } = this.#options;
    this.#use(edits?.open(genesis) ?? programOf?.(genesis));
    const place = this.#own.require(genesis, "the cluster runs");
    const line = this.#own.line.slice(place);
    const version = this.#versionFor(genesis, line);
    refuseOlderData(this.#options.directory, { epoch: genesis, version: rulesOfProgram(version).at(-1) });
    const flaw = flawAtLevel(line.slice(0, 1), parametersOf(genesis));
    if (flaw !== null) throw new ConfigurationError(flaw);
    const made = createPlaced(version, genesis, log, prepareStack);
    applyAccessRules(made, genesis);
    const convertible = new Convertible(
      this.#sharedState ? withState(made, this.#sharedState) : made,
      line,
      (edits ?? programOf) !== undefined,
    );
    let { service } = convertible;
    if (!(made instanceof KeyValue)) {
      const guarded = guardForGenesis(service, genesis, log, {
        allow: made.allow ?? [],
        isInRealm: made instanceof RealmService,
      });
      service = watch?.(guarded, made) ?? guarded;
      // An upgrade repairs the indexes, so a program with a later version must be able to start.
      const mayRefuse = line.length <= 1;
      const readsWithSlot = { verified: !(made instanceof RealmService) };
      const isPrepared = this.#runningEpoch !== null;
      service = { ...(this.#indexes?.wrap(service, mayRefuse, isPrepared) ?? service), readsWithSlot };
    }
    const { state } = made;
    const preparation = new EpochPreparation(made, log, edits !== undefined);
    const code = { place, version, convertible };
    this.#runningEpoch = { ...code, genesis, service, state, made, preparation };
    this.#conversionFailure = null;
    this.#lastTrial = null;
    this.dataCheck.end();
    return service;
  }

  /**
   * Why this program is not ready for the next epoch, as a sentence for operators; null if it is ready. If
   * the epoch before is open and the version changes, the conversion is tried on the present state. To be
   * called between events. The call may be repeated. `before` is the epoch that the change ends.
   */
  readiness(
    next: Genesis,
    before: Genesis | undefined = this.#runningEpoch?.genesis,
    scheduled?: PendingCommands,
  ): string | null {
    const edit = before && this.#editBetween(before, next);
    if (edit === undefined)
      return (
        this.#flawOfRules(next) ??
        this.#readinessOfProgram(next, before, scheduled) ??
        this.#flawOfProcess(next)
      );
    const running = this.#runningEpoch;
    if (running === null || running.genesis.epoch !== before?.epoch) return "it is fetching the state";
    const flaw =
      flawOfNextRules(edit.code.line, next) ??
      flawAtLevel(edit.versions.slice(-1), parametersOf(next)) ??
      (checksVersion(next) ? flawOfNewVersion(edit.versions) : null);
    if (flaw !== null) return EDIT_REFUSED + flaw;
    return edit.tryOn(running.convertible, scheduled, this.dataCheck);
  }

  /** Whether the next epoch brings an edit of `destiny up --watch` into force. */
  isEdit(epoch: Genesis, next: Genesis): boolean {
    return this.#options.edits !== undefined && epoch.programDigest !== next.programDigest;
  }

  #editBetween(epoch: Genesis, next: Genesis): ServiceEdit | undefined {
    return this.isEdit(epoch, next) ? this.#options.edits?.between(epoch, next) : undefined;
  }

  /** A version that the upgrade skips also converts data. */
  #flawOfRules(next: Genesis): string | null {
    const place = this.#own.indexOf(next);
    const first = this.#runningEpoch === null ? place : this.#own.indexOf(this.#runningEpoch.genesis) + 1;
    const isChecked =
      this.#runningEpoch !== null &&
      first > 0 &&
      first <= place &&
      rulesOf(parametersOf(next)).checkedVersions;
    return (
      flawOfNextRules(this.#own.line.slice(first, place + 1), next) ??
      flawAtLevel(this.#own.line.slice(first, place + 1), parametersOf(next)) ??
      (isChecked ? flawOfNewVersion(this.#own.line.slice(first - 1, place + 1)) : null)
    );
  }

  #readinessOfProgram(
    next: Genesis,
    before: Genesis | undefined,
    scheduled?: PendingCommands,
  ): string | null {
    const place = this.#own.indexOf(next);
    if (place < 0) return this.#own.missingError(next, "the next epoch runs").message;
    const otherCode = this.#approved?.flaw(next, before);
    if (otherCode) return otherCode;
    if (next.access !== undefined && !(this.#own.create(place) instanceof KeyValue))
      return notKeyValueStoreError().message;
    const running = (this.#runningEpoch?.genesis.epoch ?? 0) + 1 === next.epoch ? this.#runningEpoch : null;
    if (running !== null && next.service === undefined && running.genesis.service !== undefined)
      return "the next epoch names no service, although the cluster has one";
    if (running !== null && place < running.place) return this.#own.downgradeReason(place, running.place);
    const refusal = this.#refusalOfLevel(place, next);
    if (refusal !== null || running === null || place === running.place) return refusal;
    return this.#runTrial(running, place, () => this.#prepareUpgrade(running, next, scheduled));
  }

  /**
   * Runs a step of the preparation for the version of the next epoch, and after the last step converts the
   * data. Passed to the core as `ReplicaOptions.convert`. Throws {@link ConfigurationError} if the
   * program lacks that version or is not the approved one, or the version is older than the running one.
   */
  readonly convert = (
    { description, serial }: Reconfiguration,
    scheduled?: PendingCommands,
    entries?: Entries,
  ): Conversion => {
    const running = present(this.#runningEpoch ?? undefined, "an open epoch");
    const next = (this.#options.readNext ?? decodeDescription)(description, running.genesis);
    this.checkPrepared(next);
    running.convertible.treeEntries = entries;
    const passed = this.isEdit(running.genesis, next) ? undefined : this.#passedVersions(running, next);
    this.#conversionFailure = null;
    if (passed !== undefined && passed.length <= 1) return true;
    const edit = (): ServiceEdit => present(this.#editBetween(running.genesis, next), "an edit");
    const isDue = running.preparation.step(serial, () =>
      passed ? evaluatedAnew(passed, next) : edit().code,
    );
    if (isDue) {
      const why = passed
        ? this.#upgrade(running, next, scheduled)
        : edit().applyTo(running.convertible, scheduled);
      this.#conversionFailure = why;
      if (why === null) return true;
      this.#options.log("error", "the change is cancelled", { why });
    }
    if (running.preparation.obstacle !== null) this.#keepPrepared(next, passed?.at(-1));
    return isDue ? false : "preparing";
  };

  /** Throws {@link ConfigurationError} if a replica's data is partly prepared for `next`, and its program has other code. */
  checkPrepared(next: Genesis): void {
    const open = this.#runningEpoch;
    const { directory, edits } = this.#options;
    if (directory === undefined || edits !== undefined || !open?.preparation.obstacle) return;
    if (this.#own.indexOf(next) < 0 || this.#approved?.flaw(next, open.genesis))
      throw preparedVersionError(next, directory);
  }

  /** A replay needs the code that has prepared the data, even if that code never comes into force. */
  #keepPrepared(next: Genesis, version: ServiceVersion | undefined): void {
    if (version) this.#kept?.keep(next, this.#approved?.containedFor(next) ?? version, true);
  }

  /** Chooses the code that runs an epoch, and keeps its file. `line` begins with the epoch's version. */
  #versionFor(genesis: Genesis, line: readonly ServiceVersion[]): Program {
    const copied = this.#approved?.open(genesis);
    // The `previous` of a later program need not be the code that has run until now.
    const isKnown = copied !== undefined || line.length === 1 || genesis.programDigest !== undefined;
    const version = copied ?? line[0];
    if (version !== undefined && isKnown) this.#kept?.keep(genesis, version);
    return version ?? this.#own.program;
  }

  #use(program: Program | undefined): void {
    if (program !== undefined) this.#own = new ProgramVersions(program, this.#options.assumed);
  }

  /** The running version, and the later ones up to that of the next epoch. */
  #passedVersions(open: OpenEpoch, next: Genesis): ServiceVersion[] {
    this.#use(this.#options.programOf?.(next));
    const from = this.#own.require(open.genesis, "the cluster runs");
    const place = this.#own.require(next, "the cluster changes to");
    if (place < from) throw new ConfigurationError(this.#own.downgradeReason(place, from));
    this.#approved?.check(next, open.genesis);
    const flaw = flawOfNextRules(this.#own.line.slice(from + 1, place + 1), next);
    if (flaw !== null)
      throw new ConfigurationError(`the cluster changes to a version that needs the bridge: ${flaw}`);
    return this.#own.line.slice(from, place + 1);
  }

  #upgrade(open: OpenEpoch, next: Genesis, scheduled: PendingCommands | undefined): string | null {
    const running = { ...open, place: this.#own.indexOf(open.genesis) };
    const place = this.#own.indexOf(next);
    const calls = this.#prepareUpgrade(running, next, scheduled);
    return calls.run(() => runConversion(running.convertible, this.#own.nameAt(place)));
  }

  /** Gives the running service the conversions of a new evaluation, which no trial has used. */
  #prepareUpgrade(running: OpenEpoch, next: Genesis, scheduled: PendingCommands | undefined): CallUpgrade {
    const passed = this.#own.line.slice(running.place, this.#own.indexOf(next) + 1);
    const { line, converters } = evaluatedAnew(passed, next);
    running.convertible.follow([...line, ...this.#own.line.slice(running.place + line.length)], converters);
    return new CallUpgrade(line, scheduled);
  }

  #runTrial(running: OpenEpoch, place: number, prepare: () => CallUpgrade): string | null {
    const start = performance.now();
    if (this.#lastTrial?.place !== place || start >= this.#lastTrial.until) {
      const calls = prepare();
      const failure =
        calls.flaw() ??
        calls.withResources(() => tryConversion(running.convertible, this.#own.nameAt(place))) ??
        this.dataCheck.resume(calls.triedOn(running.convertible));
      if (failure === null) return this.dataCheck.progress;
      const end = performance.now();
      this.#lastTrial = { place, failure, until: end + CACHE_TIME_FACTOR * (end - start) };
    }
    return TRIAL_FAILED + this.#lastTrial.failure;
  }

  /**
   * Why the service refuses the next epoch's feature level; null if it accepts the level. The test sets the
   * level on a new service. If the program is a single instance, the test uses the running state and then
   * restores the level.
   */
  #refusalOfLevel(place: number, next: Genesis): string | null {
    const before = this.#runningEpoch && parametersOf(this.#runningEpoch.genesis);
    const levels = parametersOf(next);
    const origin = { founding: next.founding, continues: true };
    const isRunning = place === this.#runningEpoch?.place;
    // A raise needs no new service, whose `initial` could set variables that the running service reads.
    if (isRunning && (!this.#sharedState || before?.featureLevel === levels.featureLevel)) return null;
    try {
      tellLevel(this.#sharedState ?? this.#own.create(place).state, levels, origin);
      return isRunning ? null : flawOfPlace(this.#own.line[place], next.parameters);
    } catch (error) {
      return errorText(error);
    } finally {
      if (before && this.#sharedState) tellLevel(this.#sharedState, before, origin);
    }
  }

  #flawOfProcess(next: Genesis): string | null {
    const open = this.#runningEpoch;
    const place = this.#own.indexOf(next);
    const version = place === open?.place ? open.version : this.#own.line[place];
    return version === undefined ? null : flawOfStack(version, next.parameters);
  }
}

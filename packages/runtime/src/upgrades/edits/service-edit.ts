import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import { present } from "@destiny/core/kernel/invariant";
import type { PendingCommands } from "@destiny/core/service/interface/pending-commands";
import type { PagedState } from "@destiny/core/service/interface/service";
import { tellLevel } from "@destiny/core/service/interface/tell-level";
import { joinPages } from "@destiny/core/service/storage/snapshot-pages";
import type { Json } from "@destiny/core/service/values/canonical-json";
import { rulesIn, type StoredForm } from "@destiny/core/service/versions/conversion";
import { type Converters, type Convertible, pagesOf } from "@destiny/core/service/versions/convertible";
import { lineOf, type ServiceVersion } from "@destiny/core/service/versions/versions";
import { CallUpgrade } from "../../conversions/call-upgrade.ts";
import { DataCheck } from "../../conversions/data-check.ts";
import type { PreparedCode } from "../../conversions/preparer.ts";
import { runConversion, tryConversion } from "../../determinism/guard/guarded-conversion.ts";
import { runGuarded } from "../../determinism/guard/guarded-invocation.ts";
import { allowing } from "../../determinism/guard/resource-guard.ts";
import { type EpochTerms, parametersOf } from "../../program/epoch-terms.ts";
import { isSameService } from "../../program/program.ts";

/** Begins a replica's reason for not being ready, if waiting would not help. */
export const EDIT_REFUSED = "the edit does not fit the data: ";

const START_ANEW = "undo the edit, or start a cluster without data in another --dir";

/**
 * What the change from the running program to an edited one does to the data (packages/runtime/README.md#saved-edits).
 */
export class ServiceEdit {
  /** The running version, and the versions to which its data is converted, if any. */
  readonly #line: readonly ServiceVersion[];
  /** Whether the edit brings a later version into force. */
  readonly #isUpgrade: boolean;
  /** What the author should know about the data. */
  readonly notes: string[] = [];
  readonly #running: ServiceVersion;
  readonly #edited: ServiceVersion;
  readonly #converters: Converters | undefined;

  /** Throws if the edited program cannot follow the one that runs `epoch`. */
  constructor(program: ServiceVersion, edited: ServiceVersion, epoch: EpochTerms, converters?: Converters) {
    const isInForce = (each: ServiceVersion): boolean => isSameService(each, epoch.service ?? null);
    const running = present(lineOf(program).find(isInForce), "the version in force");
    checkFollows(running, edited);
    createState(edited, epoch, { continues: true });
    this.#running = running;
    this.#edited = edited;
    this.#converters = converters;
    this.#isUpgrade = !isInForce(edited);
    const line = lineOf(edited);
    this.#line = this.#isUpgrade ? line.slice(line.findIndex(isInForce)) : this.#lineWithinVersion(epoch);
  }

  /** The running version, any skipped ones, and the edited one. */
  get versions(): readonly ServiceVersion[] {
    return [this.#running, ...(this.#isUpgrade ? this.#line.slice(1) : [this.#edited])];
  }

  /** The code for which the collections are prepared. */
  get code(): PreparedCode {
    return { line: this.#isUpgrade ? this.#line : [this.#edited], converters: this.#converters };
  }

  /** Tries the edit on the running service's data. Returns why it would fail or must wait, or null. */
  tryOn(data: Convertible, scheduled?: PendingCommands, check: DataCheck = new DataCheck()): string | null {
    const calls = this.#calls(scheduled);
    const failure =
      this.#flawOfBackground(data.service.state) ??
      calls.flaw() ??
      calls.withResources(() => this.#convert(data, tryConversion)) ??
      check.resume({ running: this.#running, next: this.#edited, trial: data.trial, scheduled });
    return failure === null ? check.progress : EDIT_REFUSED + failure;
  }

  /** Converts the running service's data. Returns why nothing has changed, or null. */
  applyTo(data: Convertible, scheduled?: PendingCommands): string | null {
    const failure = this.#calls(scheduled).run(() => this.#convert(data, runConversion));
    if (failure === null && !this.#isUpgrade) data.service.state.background?.preparation.adopt();
    return failure;
  }

  #calls(scheduled: PendingCommands | undefined): CallUpgrade {
    return new CallUpgrade(this.#line, this.#isUpgrade ? scheduled : undefined);
  }

  #convert(data: Convertible, run: typeof runConversion): string | null {
    data.follow(this.#line, this.#converters);
    if (this.#line.length === 1) return null;
    return run(data, this.#edited.version);
  }

  /** Why the edited program cannot continue the background work of this state; null if it can. */
  #flawOfBackground({ background }: PagedState): string | null {
    const before = rulesIn(formOf(this.#running));
    const after = rulesIn(formOf(this.#edited));
    for (const { collection, versions } of background?.progress() ?? []) {
      const [had, has] = [before, after].map((rules) => rules.get(collection)?.conversions);
      const lost = versions.find((version) => had?.has(version) && has?.has(version) === false);
      if (lost !== undefined)
        return `entries of the collection ${collection} still need convertEach or repairEach of version ${lost}`;
    }
    return null;
  }

  #lineWithinVersion(epoch: EpochTerms): ServiceVersion[] {
    const from = formOf(this.#running);
    const form = formOf(this.#edited);
    if (form.kind === "collections") {
      for (const name of form.names.filter((each) => !rulesIn(from).has(each)))
        this.notes.push(`the collection ${name} is new; initial does not run again to fill it`);
      for (const name of [...rulesIn(from).keys()].filter((each) => !form.names.includes(each)))
        this.notes.push(
          `the entries of the collection ${name} stay stored, and return if you declare it again`,
        );
      return [this.#running];
    }
    const added = this.#newFields(epoch);
    const convert = added.length === 0 ? undefined : (state: unknown) => addFields(state, added);
    return [this.#running, { ...this.#edited, succession: { form, convert } }];
  }

  #newFields(epoch: EpochTerms): Field[] {
    let before: unknown;
    try {
      before = initialOf(this.#running, epoch);
    } catch {
      // Only the first version must accept the founding data.
      this.notes.push("initial fails with the cluster's founding data, so the state gets no new fields");
      return [];
    }
    const added = fieldsAdded(before, initialOf(this.#edited, epoch));
    const names = added.map(({ parents, key }) => [...parents, key].join("."));
    if (names.length > 0) this.notes.push(`new in the state, from initial: ${names.join(", ")}`);
    return added;
  }
}

function checkFollows(running: ServiceVersion, edited: ServiceVersion): void {
  const { name, version } = running;
  if (edited.name !== name)
    throw new ConfigurationError(
      `the service "${name}" cannot be renamed to "${edited.name}": ${START_ANEW}`,
    );
  if (edited.version === version && formOf(running).kind !== formOf(edited).kind)
    throw new ConfigurationError(
      formOf(edited).kind === "collections"
        ? `only a new version can move the state into collections: raise version and write convert, or ${START_ANEW}`
        : `a cluster cannot change from collections to a plain state: ${START_ANEW}`,
    );
  if (lineOf(edited).some((each) => each.version === version)) return;
  throw new ConfigurationError(
    `the data is of version ${version}, and version ${edited.version} does not follow it: ` +
      `keep version "${version}" while you edit, or ${edited.inPlace ? "raise it by one" : "name that definition as previous"}`,
  );
}

function formOf({ succession }: ServiceVersion): StoredForm {
  return present(succession, "a version that defineService made").form;
}

function createState(
  version: ServiceVersion,
  epoch: EpochTerms,
  { founding, continues }: { founding?: Json | undefined; continues?: boolean },
): PagedState {
  const { state } = version.create();
  allowing(version.allow ?? [], () =>
    runGuarded(undefined, () => tellLevel(state, parametersOf(epoch), { founding, continues })),
  );
  return state;
}

/** What `initial` returns in a service without collections. */
function initialOf(version: ServiceVersion, epoch: EpochTerms): unknown {
  const form = formOf(version);
  const pages = pagesOf(createState(version, epoch, { founding: epoch.founding }));
  return form.kind === "snapshot" ? form.snapshots.restore(joinPages(pages)) : undefined;
}

interface Field {
  /** The keys that lead to the object with the field. */
  readonly parents: readonly string[];
  readonly key: string;
  readonly value: unknown;
}

function fieldsAdded(before: unknown, after: unknown, parents: readonly string[] = []): Field[] {
  if (!isRecord(before) || !isRecord(after)) return [];
  return Object.entries(after).flatMap(([key, value]) =>
    Object.hasOwn(before, key) ? fieldsAdded(before[key], value, [...parents, key]) : { parents, key, value },
  );
}

/** Adds each field that the state lacks, unless a command has removed the field's object. */
function addFields(state: unknown, fields: readonly Field[]): void {
  for (const { parents, key, value } of fields) {
    const owner = parents.reduce(
      (object, parent) => (isRecord(object) && Object.hasOwn(object, parent) ? object[parent] : undefined),
      state,
    );
    if (isRecord(owner) && !Object.hasOwn(owner, key))
      Object.defineProperty(owner, key, { value, enumerable: true, writable: true, configurable: true });
  }
}

function isRecord(value: unknown): value is Record<string, unknown> {
  return typeof value === "object" && value !== null && !(Symbol.iterator in value);
}

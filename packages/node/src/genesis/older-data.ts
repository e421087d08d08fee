// Decides whether data needs the bridge: the earlier release that still executes it (docs/new-release.md).

import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import { OLDEST_FEATURE_LEVEL } from "@destiny/core/kernel/rules";
import { KEY_VALUE } from "@destiny/core/key-value/key-value";
import { versionLevelOf } from "@destiny/core/parameters";
import type { ServiceId } from "@destiny/core/service/interface/service";
import { lineOf } from "@destiny/core/service/versions/versions";
import { isInstance, isSameService, type Program } from "@destiny/runtime/program/program";
import { type Genesis, parametersOf } from "./genesis.ts";

/** The lowest format of a store that this version opens. */
const OLDEST_STORE_FORMAT = 5;
/** A version that names no rules has had earlier ones if it came into force below this feature level. */
const DEFAULT_RULES_LEVEL = 10;

/** A version of a service, with the `rules` that its definition names. */
export interface VersionRules extends Partial<ServiceId> {
  readonly rules?: string | undefined;
}

/** What is known of the data that is to be executed. Whatever is absent is not checked. */
export interface ExecutedData {
  readonly epoch?: Genesis | undefined;
  /** The version that runs in `epoch`. Without an epoch, it comes into force at the newest level. */
  readonly version?: VersionRules | undefined;
  readonly storeFormat?: number | undefined;
  /** A collection that has entries or indexes by the hashes of their keys, or whose move has not ended. */
  readonly hashedCollection?: string | undefined;
}

/** Why data needs the bridge. */
export interface BridgeCause {
  readonly kind: "level" | "storage" | "rules" | "collections" | "store";
  /** A clause about the data, such as "it has feature level 5". */
  readonly text: string;
}

/** Data that only the bridge executes. A command that meets it ends with status 2, and has written nothing. */
export class OlderDataError extends ConfigurationError {
  readonly causes: readonly BridgeCause[];

  /** `path` is what the user can give to `destiny migrate --check`. */
  constructor(path: string | undefined, causes: readonly BridgeCause[]) {
    const program = causes.some(({ kind }) => kind === "rules") ? " with the service's --program" : "";
    super(
      `${path ?? "the data"} must be migrated before this version of Destiny can run it: ` +
        `${causes.map(({ text }) => text).join("; ")}. To see the steps, run destiny migrate --check ${path ?? "on it"}${program}`,
    );
    this.causes = causes;
  }
}

/** Why the data needs the bridge, in the order in which a migration removes the causes. Empty if it does not. */
export function causesForBridge(data: ExecutedData): BridgeCause[] {
  const texts = {
    store: flawOfStore(data),
    level: flawOfLevel(data),
    storage: flawOfStorage(data),
    rules: flawOfRules(data),
    collections: flawOfCollections(data),
  };
  const kinds = Object.keys(texts) as BridgeCause["kind"][];
  return kinds.flatMap((kind) => (texts[kind] === null ? [] : [{ kind, text: texts[kind] }]));
}

/** Throws {@link OlderDataError} if the data at `path` needs the bridge. */
export function refuseOlderData(path: string | undefined, data: ExecutedData): void {
  const causes = causesForBridge(data);
  if (causes.length > 0) throw new OlderDataError(path, causes);
}

/** Why `versions` cannot come into force or convert data for the epoch `next`, with advice; null if they can. */
export function flawOfNextRules(versions: readonly VersionRules[], next: Genesis): string | null {
  const flaw = versions.map((version) => flawOfRules({ epoch: next, version })).find((each) => each !== null);
  if (flaw === undefined) return null;
  return `${flaw}: write rules: "0.7" into it. A version that comes into force after destiny upgrade has raised the level needs no such line`;
}

/** Those of the `later` versions that can come into force only after a raise: one without rules, and all after it. */
export function versionsNeedingRaise(later: readonly VersionRules[], epoch: Genesis): string[] {
  if (parametersOf(epoch).featureLevel >= DEFAULT_RULES_LEVEL) return [];
  const first = later.findIndex(({ rules }) => rules === undefined);
  return first < 0 ? [] : later.slice(first).flatMap(({ version }) => version ?? []);
}

/** Whether an epoch runs a service of a user. An epoch that names no service is taken to run the store. */
export function runsOwnService({ service }: Genesis): boolean {
  return service !== undefined && !isSameService(service, KEY_VALUE);
}

/** The versions that a program can run, the oldest first. */
export function rulesOfProgram(program: Program): VersionRules[] {
  if (isInstance(program)) return [{ ...program.id, rules: program.rules }];
  return lineOf(program).map(({ name, version, rules }) => ({ name, version, rules }));
}

/** The version that runs an epoch, among those of a program. Where the epoch names none, that is the oldest. */
export function versionIn({ service }: Genesis, versions: readonly VersionRules[]): VersionRules | undefined {
  if (service === undefined) return versions[0];
  return versions.find(({ name, version }) => name === service.name && version === service.version);
}

function flawOfStore({ storeFormat = OLDEST_STORE_FORMAT }: ExecutedData): string | null {
  return storeFormat < OLDEST_STORE_FORMAT ? `its store has format ${storeFormat}` : null;
}

function flawOfLevel({ epoch }: ExecutedData): string | null {
  if (epoch === undefined) return null;
  const { featureLevel, treeFrom } = parametersOf(epoch);
  if (featureLevel < OLDEST_FEATURE_LEVEL)
    return `it has feature level ${featureLevel}, which is below ${OLDEST_FEATURE_LEVEL}`;
  return treeFrom === 0 ? null : "its state is not stored as a tree";
}

function flawOfStorage({ epoch }: ExecutedData): string | null {
  const level = epoch?.parameters.storageLevel;
  return level === undefined ? null : `it keeps the limits of storage of feature level ${level}`;
}

function flawOfRules({ epoch, version }: ExecutedData): string | null {
  if (version === undefined || version.rules === "0.7") return null;
  const { name, version: number, rules } = version;
  const id = name === undefined || number === undefined ? null : { name, version: number };
  if (isSameService(id, KEY_VALUE)) return null;
  const subject = id === null ? "its service" : `version ${number} of the service "${name}"`;
  if (rules !== undefined) return `${subject} has the rules "${rules}"`;
  if (epoch === undefined || versionLevelOf(parametersOf(epoch)) >= DEFAULT_RULES_LEVEL) return null;
  return `${subject} names no rules, which means earlier rules for a version from before feature level ${DEFAULT_RULES_LEVEL}`;
}

function flawOfCollections({ hashedCollection: name }: ExecutedData): string | null {
  return name === undefined ? null : `its collection ${JSON.stringify(name)} has not moved into key order`;
}

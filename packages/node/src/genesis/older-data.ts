// Decides whether data needs the bridge: the earlier release that still executes it (docs/new-release.md).

import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import { NEWEST_FEATURE_LEVEL, OLDEST_FEATURE_LEVEL } from "@destiny/core/kernel/rules";
import { KEY_VALUE } from "@destiny/core/key-value/key-value";
import type { ServiceId } from "@destiny/core/service/interface/service";
import { isSameService } from "@destiny/runtime/program/program";
import { type Genesis, parametersOf } from "./genesis.ts";

/** The lowest format of a store that this version opens. */
const OLDEST_STORE_FORMAT = 5;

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
  /** The collections that have entries or indexes by the hashes of their keys, or whose move has not ended. */
  readonly hashedCollections?: readonly string[] | undefined;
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
  constructor(path: string, causes: readonly BridgeCause[]) {
    super(
      `${path} must be migrated before this version of Destiny can run it: ${causes.map(({ text }) => text).join("; ")}. ` +
        `To see the steps, run: destiny migrate --check ${path}`,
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
export function refuseOlderData(path: string, data: ExecutedData): void {
  const causes = causesForBridge(data);
  if (causes.length > 0) throw new OlderDataError(path, causes);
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
  const level = epoch === undefined ? NEWEST_FEATURE_LEVEL : parametersOf(epoch).featureLevel;
  return level > 9 ? null : `${subject} names no rules, and so has earlier ones below feature level 10`;
}

function flawOfCollections({ hashedCollections: names = [] }: ExecutedData): string | null {
  return names.length === 0 ? null : `it has collections that are not yet in key order (${names.join(", ")})`;
}

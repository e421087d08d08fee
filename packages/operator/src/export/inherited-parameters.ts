// The parameters of a restored cluster.

import { findProtocol } from "@destiny/core/catalogue";
import { present } from "@destiny/core/kernel/invariant";
import { NEWEST_FEATURE_LEVEL } from "@destiny/core/kernel/rules";
import {
  defaultParameters,
  newClusterParameters,
  type Parameters,
  UNRECORDED_VERSION_LEVEL,
  versionLevelOf,
} from "@destiny/core/parameters";
import { configuredLimits } from "@destiny/core/replica/state/retention/retention";
import { type Genesis, parametersOf } from "@destiny/node/genesis/genesis";
import { KINDS_IN_QUOTA, quotaOf } from "@destiny/node/genesis/quota";
import { isSameService } from "@destiny/runtime/program/program";
import type { ClusterPlan } from "../init/init-cluster.ts";

/** The first feature level at which a quota lowers the default retentions. */
const LIMITED_RETENTIONS_LEVEL = 6;
/** The feature level that counted no sizes, and at which the versions in a file shared their globals. */
const UNSIZED_LEVEL = 7;

/** The parameters whose defaults depend on the number of replicas. They must fit each other. */
const SIZED = ["disseminationWindow", "orderWindow", "checkpointPeriod", "checkpointBytes"] as const;

type Choices = Pick<ClusterPlan, "parameters" | "program" | "protocol" | "replicas">;

/** The parameters of the last of `epochs`, whatever their names, with the chosen ones in their place. */
export function parametersAfter(epochs: readonly Genesis[], chosen: Choices): Partial<Parameters> {
  const old = present(epochs.at(-1), "the export's epoch");
  const { protocol = old.protocol, replicas = old.replicas.length } = chosen;
  const { serviceLevel, realmLevel, repeatsInitial, storageLevel, ...rest } = old.parameters;
  const { versionLevel, sharedGlobals, limitsLevel, ...kept } = rest;
  const unfit: readonly string[] = [
    ...(replicas !== old.replicas.length && hasUsualSizes(old) ? SIZED : []),
    ...(protocol !== old.protocol && findProtocol(protocol)?.fastPath !== true ? ["slowReplicas"] : []),
  ];
  const parameters = {
    // An export without a quota may exceed the default one.
    quotaBytes: undefined,
    ...Object.fromEntries(Object.entries(kept).filter(([name]) => !unfit.includes(name))),
    ...onlyDefined(chosen.parameters ?? {}),
    ...fixedParameters(epochs, chosen.program === undefined),
  };
  return limitsRetentions(old) ? parameters : withFullRetentions(parameters);
}

/** The parameters that no option changes: the levels, and those on which the state's content depends. */
export function fixedParameters(epochs: readonly Genesis[], isStore: boolean): Partial<Parameters> {
  const old = present(epochs.at(-1), "the export's epoch");
  const { pipeline, clientsMax, eventsKept, eventBytesKept, clockTolerance, uncountedCollections } =
    old.parameters;
  return {
    pipeline,
    clientsMax,
    treeFrom: 0,
    ...(isStore ? { featureLevel: NEWEST_FEATURE_LEVEL } : levelsOfService(epochs, old)),
    ...onlyDefined({ eventsKept, eventBytesKept, clockTolerance, uncountedCollections }),
  };
}

/** A raise would end these allowances. Only `destiny upgrade` does that, because it forecasts the effect. */
function levelsOfService(epochs: readonly Genesis[], old: Genesis): Partial<Parameters> {
  const first = parametersOf(
    epochs.find(({ service }) => isSameService(service ?? null, old.service ?? null)) ?? old,
  );
  const { featureLevel, sharedGlobals, limitsLevel = first.featureLevel } = parametersOf(old);
  const allowances = {
    ...(limitsLevel === UNSIZED_LEVEL && featureLevel <= UNRECORDED_VERSION_LEVEL && { limitsLevel }),
    ...((featureLevel === UNSIZED_LEVEL ? Number(old.service?.version) > 1 : sharedGlobals) && {
      sharedGlobals: true,
    }),
  };
  if (Object.keys(allowances).length > 0) return { featureLevel: UNRECORDED_VERSION_LEVEL, ...allowances };
  return { featureLevel: NEWEST_FEATURE_LEVEL, versionLevel: versionLevelOf(old.parameters) };
}

function hasUsualSizes({ parameters, replicas: { length } }: Genesis): boolean {
  const usual = [defaultParameters(length), newClusterParameters(length)];
  return SIZED.every((name) => usual.some((each) => each[name] === parameters[name]));
}

function onlyDefined(parameters: Partial<Parameters>): Partial<Parameters> {
  return Object.fromEntries(Object.entries(parameters).filter(([, value]) => value !== undefined));
}

/** Whether an epoch's quota lowers its default retentions. */
function limitsRetentions(epoch: Genesis): boolean {
  const { storageLevel, featureLevel } = parametersOf(epoch);
  return (storageLevel ?? featureLevel) >= LIMITED_RETENTIONS_LEVEL;
}

/** Names each retention that the quota would lower, so that the new cluster deletes nothing of the export. */
function withFullRetentions(parameters: Partial<Parameters>): Partial<Parameters> {
  const full = configuredLimits({ ...parameters, quotaBytes: undefined });
  const lowered = configuredLimits(parameters);
  const kinds = KINDS_IN_QUOTA.filter((kind) => lowered[kind] < full[kind]);
  const kept = Object.fromEntries(kinds.map((kind) => [kind, full[kind]]));
  return { ...parameters, ...quotaOf({ retention: { ...parameters.retention, ...kept } }) };
}

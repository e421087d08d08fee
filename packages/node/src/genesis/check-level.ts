// The fields of a genesis that earlier feature levels lack.

import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import { rulesOf } from "@destiny/core/kernel/rules";
import { type Genesis, parametersOf } from "./genesis.ts";
import { quotaOf } from "./quota.ts";

const RAISE = "raise the level with destiny upgrade";

/** The parameters that only some feature levels have, with the lowest and the highest of those levels. */
const RECORDED = [
  ["serviceLevel", 6, 9],
  ["uncountedCollections", 6, Infinity],
  ["realmLevel", 7, 9],
  ["repeatsInitial", 7, 9],
  ["storageLevel", 7, 9],
  ["sharedGlobals", 8, 9],
  ["limitsLevel", 9, 9],
  ["versionLevel", 10, Infinity],
] as const;

/** Throws {@link ConfigurationError} if a genesis has a field or a parameter that its feature level lacks. */
export function checkLevel(genesis: Genesis): void {
  const flaw = flawOfFields(genesis) ?? flawOfStorage(genesis) ?? flawOfRecords(genesis);
  if (flaw !== null) throw new ConfigurationError(flaw);
}

/** Whether an epoch's level is too low, or its state is flat. It then allows no change but an upgrade. */
export function needsUpgrade(genesis: Genesis): boolean {
  return !rulesOf(parametersOf(genesis)).applications || genesis.parameters.treeFrom !== 0;
}

function flawOfFields(genesis: Genesis): string | null {
  const { admission, founding, access, history } = genesis;
  const rules = rulesOf(parametersOf(genesis));
  const advice = `and the cluster has level ${rules.level}: ${RAISE}, and then use destiny`;
  if (!rules.clientChanges && admission.type === "anyone" && admission.removed !== undefined)
    return `below feature level 4, a cluster that admits anyone cannot exclude keys: ${RAISE}, or list the clients with destiny clients add --only`;
  if (!rules.clientNames && admission.names !== undefined)
    return `below feature level 5, keys cannot have names: ${RAISE}`;
  if (!rules.certifiedUsers && admission.issuers !== undefined)
    return `issuers need feature level 7, ${advice} issuers add`;
  if (!rules.applications && founding !== undefined)
    return '"founding" needs feature level 3, and this cluster has a lower level: drop it';
  if (!rules.applications && access !== undefined)
    return "access rules need a cluster of feature level 3: make a new cluster";
  if (!rules.historyReaders && history !== undefined)
    return `a closed history and auditors need feature level 6, ${advice} history`;
  return null;
}

function flawOfStorage(genesis: Genesis): string | null {
  const parameters = parametersOf(genesis);
  const { storageAccount, stateQuota, erasedEvents } = rulesOf(parameters);
  if (parameters.retention?.eventsAfter !== undefined && !erasedEvents)
    return `erasing events needs feature level 8: ${RAISE}`;
  if (parameters.retention !== undefined && !storageAccount)
    return "this retention needs feature level 6: run destiny upgrade first";
  if (parameters.retention !== undefined && parameters.storageLevel !== undefined)
    return '"retention" has no effect beside "storageLevel": drop one of them';
  if (Object.keys(quotaOf(parameters)).length === 0 || (stateQuota && parameters.treeFrom === 0)) return null;
  return "a quota needs feature level 5 and the state as a tree: run destiny upgrade first";
}

function flawOfRecords({ parameters, organisations, sealingKeys }: Genesis): string | null {
  if (organisations !== undefined && !rulesOf(parameters).recordedOwners)
    return `organisations need feature level 8: ${RAISE}`;
  if (sealingKeys !== undefined && !rulesOf(parameters).sealingKeys)
    return `sealing keys need feature level 8: ${RAISE}`;
  const { featureLevel = 1 } = parameters;
  for (const [name, lowest, highest] of RECORDED)
    if (parameters[name] !== undefined && (featureLevel < lowest || featureLevel > highest))
      return `feature level ${featureLevel} has no parameter "${name}": drop it`;
  return null;
}

// The settings that a restore cannot keep safely, and about which the operator must therefore decide.

import { isDeepStrictEqual } from "node:util";
import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import { faultsOfGenesis } from "@destiny/node/genesis/check-genesis";
import { withNames } from "@destiny/node/genesis/client-names";
import type { Genesis } from "@destiny/node/genesis/genesis";
import { keysIn, keysOver } from "@destiny/node/genesis/key-list";
import { withoutKeys } from "../changes/without-keys.ts";
import { portableAccessRules } from "../init/access-file.ts";
import { type InheritedPlan, severalAdministratorsOf } from "./inherited-plan.ts";
import { type LaterEpochs, withLaterChanges } from "./later-changes.ts";

/** The choices of a restore, with the decision about rights that may have ended after the export. */
export interface RestoreDecisions extends InheritedPlan {
  /** Whether the export's keys and access rules stay, although they may have ended later. */
  readonly keepKeys?: boolean | undefined;
  /** Whether the export's clients, auditors and issuers are left out, unless other choices name them. */
  readonly dropKeys?: boolean | undefined;
}

/**
 * The description that the new cluster inherits: the export's, without the keys that are known to be removed
 * later. If removals may be unknown, a list of clients has the effect of `dropKeys`. Throws
 * {@link ConfigurationError} for a decision that is missing.
 */
export function decidedEpoch(old: Genesis, later: LaterEpochs, chosen: RestoreDecisions): Genesis {
  checkProtocol(old, chosen);
  checkAdministrators(old, later, chosen);
  checkAccess(old, later, chosen);
  const known = withLaterChanges(old, later.epochs);
  const doubt = doubtAboutKeys(old, later);
  const { admission, keepKeys, dropKeys } = chosen;
  if (!dropKeys && (doubt === undefined || keepKeys)) return known;
  if (!dropKeys && !Array.isArray(admission))
    throw new ConfigurationError(
      `${describeDoubt(doubt)}. To take no client, auditor or issuer from the export, give --drop-keys, or the clients with --clients FILE`,
    );
  const named = new Set(Array.isArray(admission) ? admission : []);
  const dropped = keysIn(known).filter(({ kind, key }) =>
    kind === "client" ? !named.has(key) : kind === "auditor" || kind === "issuer",
  );
  const rest = withoutKeys(known, dropped);
  return { ...rest, admission: withNames({ type: "list", clients: [] }, rest.admission.names) };
}

/** The refusal for a doubt of {@link doubtAboutKeys}, with the two choices that keep keys. */
export function describeDoubt(doubt: string | undefined): string {
  return (
    `keys may have been removed after the export: ${doubt}. ` +
    "To take those removals, give --cluster an old replica's folder, or put a copy of its folder epochs beside the newest client.json. " +
    "To admit all keys of the export again, give --keep-keys"
  );
}

/** Why removals of keys after the export may be unknown, as a clause; undefined if all are known. */
export function doubtAboutKeys(
  { epoch = 0 }: Genesis,
  { newest, knownUntil, unused, hasReplicaRecord }: LaterEpochs,
): string | undefined {
  if (unused !== undefined) return `${unused.path} is not used, because ${unused.why}`;
  if (newest < epoch)
    return `client.json is of epoch ${newest}, and so older than the export of epoch ${epoch}`;
  if (newest !== knownUntil)
    return `client.json is of epoch ${newest}, and the keys are known only up to epoch ${knownUntil}`;
  return hasReplicaRecord
    ? undefined
    : "client.json alone does not show whether the cluster has changed later";
}

function checkProtocol(old: Genesis, { protocol }: InheritedPlan): void {
  if (protocol !== undefined) return;
  if (old.protocolFile !== undefined) {
    const { compose = "single" } = old.protocolFile;
    throw new ConfigurationError(
      `the exported cluster ran the protocol ${old.protocol} from a file: name that file with --protocol FILE${compose === "single" ? "" : ` --compose ${compose}`}`,
    );
  }
  if (faultsOfGenesis(old).kind === "hybrid" && old.replicas.some(({ signer }) => signer.external))
    throw new ConfigurationError(
      `the exported cluster had external signers, without which ${old.protocol} survives no intruder. ` +
        "To have them again, restore with destiny assemble --from. Otherwise give --protocol dqpbft, which needs 4 replicas and trusts no signer",
    );
}

/** The later administrators are not taken, because the restore may be meant to undo an intruder's changes. */
function checkAdministrators(old: Genesis, later: LaterEpochs, chosen: InheritedPlan): void {
  const last = later.epochs.at(-1) ?? old;
  if (chosen.administrators !== undefined) return;
  if (isDeepStrictEqual(severalAdministratorsOf(old), severalAdministratorsOf(last))) return;
  throw new ConfigurationError(
    "the administrators have changed after the export: name those of the new cluster with --admins and --threshold",
  );
}

function checkAccess(old: Genesis, later: LaterEpochs, { access, keepKeys }: RestoreDecisions): void {
  const epochs = later.epochs.filter(({ epoch = 0 }) => epoch <= later.knownUntil);
  const last = epochs.at(-1);
  if (last === undefined || access !== undefined || keepKeys) return;
  const ended = keysOver([old, ...epochs]).filter(({ isInForce }) => !isInForce);
  const [before, after] = [old, last].map(
    (each) => withoutKeys({ ...each, access: portableAccessRules(each) }, ended).access,
  );
  if (after === undefined || isDeepStrictEqual(before, after)) return;
  throw new ConfigurationError(
    "the access rules have changed after the export: give the present rules with --access FILE, or keep those of the export with --keep-keys",
  );
}

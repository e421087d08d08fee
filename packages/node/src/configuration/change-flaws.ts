import { isDeepStrictEqual } from "node:util";
import type { ReplicaId } from "@destiny/core/kernel/ids";
import { NEWEST_FEATURE_LEVEL } from "@destiny/core/kernel/rules";
import { fromHex, toHex } from "@destiny/core/wire/hex";
import { shareKeysOf } from "@destiny/crypto/certificates/keys";
import type { SubsystemDescription } from "@destiny/signer/connection/subsystem";
import { faultsOfGenesis } from "../genesis/check-genesis.ts";
import { memberOf } from "../genesis/epoch.ts";
import { clusterOf, type Genesis, type GenesisReplica, parametersOf } from "../genesis/genesis.ts";
import { causesForBridge } from "../genesis/older-data.ts";

/** The public keys by which a description names a signer. */
export type SignerKeys = Pick<SubsystemDescription, "bootEpoch" | "identityKey" | "shareKey">;

/**
 * Why the description `next` is no valid successor of the `present` epoch; null if it is valid. `required`
 * lists the host keys of the machines that must be ready before the epoch changes.
 */
export function flawOfChange(present: Genesis, next: Genesis, required: readonly string[]): string | null {
  const epoch = (present.epoch ?? 0) + 1;
  if (clusterOf(next) !== clusterOf(present)) return "the description is of another cluster";
  if (next.epoch !== epoch)
    return `the description is of epoch ${next.epoch}, and the next epoch is ${epoch}`;
  if (next.protocol !== present.protocol)
    return `the description names the protocol ${next.protocol}, and the cluster runs ${present.protocol}`;
  if (!isDeepStrictEqual(next.protocolFile, present.protocolFile))
    return "the description names another file of the protocol than the cluster runs";
  if (!required.every((key) => next.replicas.some(({ hostKey }) => hostKey === key)))
    return "the change requires a machine that the description does not name";
  const { n, available } = faultsOfGenesis(next);
  if (required.length < available)
    return `the change requires ${required.length} of ${n} members to be ready, and must require at least ${available}`;
  return flawOfFeatureLevel(present, next) ?? flawOfMembers(present, next);
}

function flawOfFeatureLevel(present: Genesis, next: Genesis): string | null {
  const level = parametersOf(next).featureLevel;
  if (level > NEWEST_FEATURE_LEVEL)
    return `the description needs feature level ${level}, and this version of Destiny has ${NEWEST_FEATURE_LEVEL}`;
  const [cause] = causesForBridge({ epoch: next });
  if (cause !== undefined) return `this version of Destiny cannot run the description, because ${cause.text}`;
  if (level < parametersOf(present).featureLevel)
    return `the description lowers the feature level to ${level}, at which the state cannot be read`;
  return null;
}

/**
 * Checks that a member keeps its host key, its member number and its certificate together. A machine finds
 * its entry in a description by the host key, its store by the number, and its peers identify it by the
 * certificate, so an entry that mixes them would make these three disagree.
 */
function flawOfMembers(present: Genesis, next: Genesis): string | null {
  for (const replica of next.replicas) {
    const byKey = present.replicas.find(({ hostKey }) => hostKey === replica.hostKey);
    const { fingerprint } = replica.certificate;
    const byCertificate = present.replicas.find(({ certificate }) => certificate.fingerprint === fingerprint);
    if (byKey !== byCertificate || (byKey !== undefined && memberOf(byKey) !== memberOf(replica)))
      return `the description gives replica ${memberOf(replica)} a part of the keys of a present member`;
  }
  return null;
}

/** Why a member cannot run `next` with this signer; null if the description names the signer. */
export function flawOfSigner(next: Genesis, own: GenesisReplica, signer: SignerKeys): string | null {
  const isNamed =
    own.signer.bootEpoch === signer.bootEpoch &&
    own.signer.identityKey === toHex(signer.identityKey) &&
    shareKeysOf(next.schemes.commits)[own.id] === toHex(signer.shareKey);
  return isNamed
    ? null
    : "the description names another signer than the one that it has: make the change again";
}

/**
 * Checks that each member that keeps its host key in `next` also keeps its external signer. Returns the
 * reason why not, or null. `admittedAt` gives the signer that the present epoch has last admitted at a
 * position. Without this check, a description that was drafted from outdated reports would bring a replaced
 * signer back.
 */
export function flawOfExternalSigners(
  present: Genesis,
  next: Genesis,
  admittedAt: (position: ReplicaId) => SignerKeys | undefined,
): string | null {
  for (const old of present.replicas.filter(({ signer }) => signer.external)) {
    const kept = next.replicas.find(({ hostKey }) => hostKey === old.hostKey);
    if (kept === undefined) continue;
    const shareKey = fromHex(shareKeysOf(present.schemes.commits)[old.id] ?? "");
    const described = {
      bootEpoch: old.signer.bootEpoch,
      identityKey: fromHex(old.signer.identityKey),
      shareKey,
    };
    if (kept.signer.external && flawOfSigner(next, kept, admittedAt(old.id) ?? described) === null) continue;
    return `the description does not name the external signer that replica ${memberOf(old)} has: make the change again`;
  }
  return null;
}

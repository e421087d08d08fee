import { isDeepStrictEqual } from "node:util";
import type { ReadmittedSigner } from "@destiny/client/epochs/epoch-messages";
import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import { present } from "@destiny/core/kernel/invariant";
import { defaultParameters, newClusterParameters } from "@destiny/core/parameters";
import { toHex } from "@destiny/core/wire/hex";
import { LIMITS } from "@destiny/core/wire/limits";
import type { MultisigMember } from "@destiny/crypto/certificates/keys";
import type { MemberCard } from "@destiny/node/configuration/member-card";
import { protocolOfGenesis } from "@destiny/node/genesis/check-genesis";
import { encodeDescription } from "@destiny/node/genesis/description";
import { memberOf } from "@destiny/node/genesis/epoch";
import { withoutFounding } from "@destiny/node/genesis/founding-data";
import { clusterOf, GENESIS_FORMAT, type Genesis, parametersOf } from "@destiny/node/genesis/genesis";
import { causesForBridge } from "@destiny/node/genesis/older-data";
import { withQuota } from "@destiny/node/genesis/quota";
import { parseGenesis } from "@destiny/node/genesis/read-genesis";
import { mergeSealingKeys } from "@destiny/node/genesis/sealing-keys";
import { seatOfCard } from "./card-seat.ts";
import { withGateways } from "./gateway-keys.ts";
import { type AdministratorKeys, addressesOf, type Intent, membersOf } from "./intent.ts";
import { nextAuditors } from "./next-auditors.ts";
import { nextClients } from "./next-clients.ts";
import { checkOrganisations, withNextOrganisations } from "./organisations/next-organisations.ts";
import { keysOfSeat, type Seat, seatsOf, withSeats, withSigner } from "./seats.ts";
import { upgraded } from "./upgraded.ts";

/**
 * The bytes that an encoded change is allowed for each member and each administrator, beside the description:
 * a key and a signature.
 */
const BYTES_PER_KEY = 128;

/** What the next description is drafted from. */
export interface Basis {
  /** The configurations of all epochs, the present one last. */
  readonly epochs: readonly Genesis[];
  /** By position: the signer that was readmitted in the present epoch, if any. */
  readonly signers: readonly (ReadmittedSigner | null)[];
  /** By position: the member's key for replies without a threshold key, if the member has reported one. */
  readonly standbyKeys: readonly (MultisigMember | null)[];
}

/**
 * The description of the next epoch. `firstAdministrators` are named if the cluster has none. Throws
 * {@link ConfigurationError} if the cluster cannot be changed in this way.
 */
export function draftNext(basis: Basis, intent: Intent, firstAdministrators?: AdministratorKeys): Genesis {
  const current = present(basis.epochs.at(-1), "a cluster has an epoch");
  checkMigrated(current);
  checkOrganisations(basis.epochs, current, intent);
  const { start: _, ...kept } = intent.type === "upgrade" ? upgraded(current, intent) : current;
  const seats = nextSeats(basis, current, intent);
  const administrators =
    intent.type === "admins" ? intent.administrators : (current.administrators ?? firstAdministrators);
  const parameters = parametersFor(kept, seats.length);
  const next = withGateways(current, {
    ...withSeats(withoutFounding(kept), seats),
    format: GENESIS_FORMAT,
    identity: toHex(clusterOf(current)),
    epoch: (current.epoch ?? 0) + 1,
    administrators,
    sealingKeys: mergeSealingKeys(intent.sealingKeys ?? current.sealingKeys),
    parameters: intent.type === "quota" ? withQuota(parameters, intent.quota) : parameters,
  });
  const clients = intent.type === "clients" ? nextClients(basis.epochs, current, intent.change) : {};
  const auditors = nextAuditors(next, intent);
  const whole = withNextOrganisations(basis.epochs, current, { ...next, ...clients, ...auditors }, intent);
  return checkSize(parseGenesis(JSON.parse(JSON.stringify(whole))));
}

/** Throws {@link ConfigurationError} for an epoch that this version does not execute, and so cannot change. */
export function checkMigrated(epoch: Genesis): void {
  const causes = causesForBridge({ epoch }).map(({ text }) => text);
  if (causes.length === 0) return;
  throw new ConfigurationError(
    `the cluster must be migrated before this version of Destiny can change it: ${causes.join("; ")}. ` +
      "To see the steps, run destiny migrate --check with a replica's folder",
  );
}

/** The position of a member. Throws {@link ConfigurationError} if the epoch has no such member. */
export function positionOf({ replicas }: Genesis, member: number): number {
  const members = replicas.map(memberOf);
  if (members.includes(member)) return members.indexOf(member);
  const all = members.toSorted((one, other) => one - other).join(", ");
  throw new ConfigurationError(`there is no replica ${member}: the members are ${all}`);
}

function nextSeats(basis: Basis, current: Genesis, intent: Intent): readonly Seat[] {
  const seats = seatsOf(current).map((seat, position) =>
    withSigner(seat, usableSigner(basis, current, position)),
  );
  const leaving = membersOf(current, intent);
  const staying = (): readonly Seat[] => withoutThresholdKeys(basis, current, { seats, leaving });
  const added = addedMachineOf(intent);
  if (added !== undefined) return [...staying(), seatOfCard(added, unusedNumber(basis.epochs), basis.epochs)];
  if (intent.type === "retire" && leaving.length > 0) return withoutSeats(current, staying(), intent);
  if (!("member" in intent)) return seats;
  const position = positionOf(current, intent.member);
  const old = (): Seat => present(seats[position], "a member has a seat");
  if (intent.type === "move") return seats.with(position, { ...old(), ...addressesOf(intent.addresses) });

  const kept = staying();
  if (intent.type === "remove") return withoutSeats(current, kept, intent);
  const fresh = seatOfCard(intent.card, intent.member, basis.epochs);
  if (intent.type === "replace" || isDeepStrictEqual(addressesOf(fresh), addressesOf(old())))
    return kept.with(position, fresh);
  throw new ConfigurationError(
    `this member.json has another address than replica ${intent.member}: run destiny keys in that replica's folder, or use destiny replace. ` +
      "If that replica's genesis.json has outdated addresses, first correct them and delete next/",
  );
}

/**
 * The signer that was readmitted at a position. Null if a faulty host has given that signer a key that has
 * another use, because no description can name a key twice. The description then keeps the former signer.
 */
function usableSigner({ signers }: Basis, current: Genesis, position: number): ReadmittedSigner | null {
  const signer = signers[position] ?? null;
  if (signer === null) return null;
  const others = signers.flatMap((each, at) =>
    each && at < position ? [each.identityKey, each.shareKey] : [],
  );
  const keys = [signer.identityKey, signer.shareKey];
  const taken = new Set([...seatsOf(current).flatMap(keysOfSeat), ...others]);
  return keys[0] === keys[1] || keys.some((key) => taken.has(key)) ? null : signer;
}

function addedMachineOf(intent: Intent): MemberCard | undefined {
  if (intent.type === "admit") return intent.organisation.machine;
  return intent.type === "add" ? intent.card : undefined;
}

/** The last member takes the position of each one that leaves. */
function withoutSeats(genesis: Genesis, seats: readonly Seat[], intent: Intent): readonly Seat[] {
  const { protocol, parameters } = genesis;
  let rest = seats;
  for (const leaving of membersOf(genesis, intent)) {
    const position = rest.findIndex(({ member }) => member === leaving);
    rest = rest.with(position, present(rest.at(-1), "a last member")).slice(0, -1);
  }
  const remedy =
    intent.type === "retire"
      ? "first admit an organisation with a replica, or give this one's place to another with destiny replace --owner"
      : "add a member first, or use destiny replace";
  if (rest.length > 0 && protocolOfGenesis(genesis).faults(rest.length, parameters.slowReplicas).f >= 1)
    return rest;
  throw new ConfigurationError(
    `${rest.length} replicas cannot run ${protocol}, because none of them could fail: ${remedy}`,
  );
}

/**
 * The seats of the next epoch, without shares of threshold keys. Only a dealer could give a new member such a
 * share. So if replies have a threshold key, each member that stays switches to its standby key, a
 * multi-signature key that it has reported. If commits have a threshold key, the change is refused.
 */
function withoutThresholdKeys(
  { standbyKeys }: Basis,
  { schemes }: Genesis,
  { seats, leaving }: { readonly seats: readonly Seat[]; readonly leaving: readonly number[] },
): readonly Seat[] {
  if (schemes.commits.kind === "threshold") {
    throw new ConfigurationError(
      "this cluster's commits have a threshold key, so its members and their keys cannot change: " +
        "make a new cluster with destiny export and destiny init --from",
    );
  }
  if (schemes.replies.kind !== "threshold") return seats;
  return seats.map((seat, position) => {
    if (leaving.includes(seat.member)) return seat;
    const replyKey = standbyKeys[position] ?? null;
    if (replyKey !== null) return { ...seat, replyKey };
    throw new ConfigurationError(
      `the first change of members ends the threshold key for replies, and replica ${seat.member} has not reported its own key: ` +
        `start that replica, or replace or remove it first. With --without ${seat.member} it cannot serve again until it is replaced`,
    );
  });
}

/**
 * The number for the next member that is added. No number is given twice, so a number in a log or a store
 * always means the same member.
 */
export function unusedNumber(epochs: readonly Genesis[]): number {
  return 1 + Math.max(...epochs.map(({ replicas }) => Math.max(...replicas.map(memberOf))));
}

/**
 * The parameters for a cluster that will have `n` members. The default window of a D-instance depends on n,
 * so a default window is computed again. A window that an operator has chosen stays.
 */
function parametersFor(genesis: Genesis, n: number): Genesis["parameters"] {
  const parameters = parametersOf(genesis);
  const defaultsOf = parameters.checkpointBytes === undefined ? defaultParameters : newClusterParameters;
  const usual = defaultsOf(genesis.replicas.length);
  const isUsual =
    parameters.disseminationWindow === usual.disseminationWindow &&
    parameters.referencesPerInstanceMax <= usual.referencesPerInstanceMax;
  if (!isUsual) return parameters;
  return { ...parameters, disseminationWindow: defaultsOf(n).disseminationWindow };
}

function checkSize(next: Genesis): Genesis {
  const keys = next.replicas.length + (next.administrators?.keys.length ?? 0);
  const bytes = encodeDescription(next).length + (keys + 1) * BYTES_PER_KEY;
  if (bytes <= LIMITS.operationBytesMax) return next;
  throw new ConfigurationError(
    `the change has ${bytes} bytes with the cluster's members, listed clients and founding data, and may have ` +
      `${LIMITS.operationBytesMax}: make a new cluster with destiny export and destiny init --from`,
  );
}

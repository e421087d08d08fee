import { isDeepStrictEqual } from "node:util";
import { sealingKeysOf } from "@destiny/client/cluster-description";
import { faultsOfGenesis } from "@destiny/node/genesis/check-genesis";
import { namesIn, quoteName } from "@destiny/node/genesis/client-names";
import { foundingDigestOf } from "@destiny/node/genesis/founding-data";
import { type Genesis, parametersOf } from "@destiny/node/genesis/genesis";
import type { KeyKind, PastKey } from "@destiny/node/genesis/key-list";
import { forceTestOf, keysIn, keysOver, nameKey } from "@destiny/node/genesis/key-list";
import { withOwner } from "@destiny/node/genesis/owners";
import { formatAddress } from "@destiny/signer/connection/address";
import { type AddressConflict, conflictsIn, nameAddress } from "../agreed-addresses.ts";
import { fingerprintOfSeat } from "../card-seat.ts";
import { nameReplicas } from "../change-error.ts";
import { addressesOf } from "../intent.ts";
import { fingerprintOfNamed } from "../known-signers.ts";
import type { Proposal } from "../proposal.ts";
import { type Seat, seatsOf } from "../seats.ts";
import { hasExternalSigners } from "../signer-rules.ts";
import { describeClientChanges } from "./client-difference.ts";
import { describeHistoryChanges } from "./history-difference.ts";
import { describeOwnerChanges, summariseOrganisations } from "./organisation-difference.ts";
import { UNCOUNTED_EFFECT } from "./realm-remarks.ts";
import { retentionWarnings } from "./retention-warnings.ts";

const KEY_NAMES = {
  certificate: "TLS certificate",
  hostKey: "host key",
  gatewayKey: "gateway key",
  signer: "signer",
  commitKey: "key for commits",
  replyKey: "key for replies",
  fastKey: "key for the fast path",
} as const satisfies Partial<Record<keyof Seat, string>>;

/** The function that names the changes to each kind of key, in the order of their lines. */
const LINES_BY_KIND: Record<KeyKind, (current: Genesis, next: Genesis, cluster: string) => string[]> = {
  certificate: describeMemberChanges,
  host: describeMemberChanges,
  gateway: describeMemberChanges,
  signer: describeMemberChanges,
  share: describeMemberChanges,
  administrator: describeAdministratorChanges,
  group: describeSettingChanges,
  client: describeClientChanges,
  issuer: describeClientChanges,
  auditor: describeHistoryChanges,
  sealing: describeSealingChanges,
};

/**
 * All that a proposal changes, in words: a heading with n and f, then an indented line for each difference.
 * Administrators approve what these lines say, so no field of a description may change without a line.
 */
export function describeDifference(
  current: Genesis,
  { cluster, epoch, next, required }: Proposal,
  conflicts?: readonly AddressConflict[],
  epochs: readonly Genesis[] = [],
): string[] {
  if (next === null) return [`epoch ${epoch - 1} stays: the pending change is cancelled`];
  const before = faultsOfGenesis(current);
  const after = faultsOfGenesis(next);
  const omitted = seatsOf(next).filter(({ hostKey }) => !required.includes(hostKey));
  const lines = [
    ...summariseOrganisations(current, next, cluster),
    ...signerWarnings(current, next),
    ...programWarnings(current, next),
    ...workWarnings(current, next),
    ...retentionWarnings(current.parameters, next.parameters),
    ...conflictsIn(current, next, conflicts).map((conflict) => addressWarning(next, conflict)),
    ...[...new Set(Object.values(LINES_BY_KIND))].flatMap((describe) => describe(current, next, cluster)),
    ...returningKeyWarnings(epochs, current, next),
    ...describeOwnerChanges(current, next),
    ...(omitted.length === 0
      ? []
      : [`${nameReplicas(omitted.map(({ member }) => member))} need not be ready`]),
    ...raiseWarnings(current, next),
  ];
  const heading = `epoch ${epoch - 1} -> ${epoch}: n ${describeTransition(before.n, after.n)}, f ${describeTransition(before.f, after.f)}`;
  return [heading, ...lines.map((line) => `  ${line}`)];
}

function describeTransition(before: number, after: number): string {
  return before === after ? `stays ${after}` : `${before} -> ${after}`;
}

function describeMemberChanges(current: Genesis, next: Genesis, cluster: string): string[] {
  const before = seatsOf(current);
  const after = seatsOf(next);
  const leavers = before.filter(({ member }) => !after.some((seat) => seat.member === member));
  return [
    ...leavers.map((seat) => `replica ${seat.member} at ${formatAddress(seat.mesh)} leaves`),
    ...after.flatMap((seat) => {
      const old = before.find(({ member }) => member === seat.member);
      return [...describeSeatChanges(old, seat, cluster), ...describeSignerChanges(old, seat)].map(
        (line) => `replica ${seat.member} ${line}`,
      );
    }),
  ];
}

function describeSeatChanges(old: Seat | undefined, seat: Seat, cluster: string): string[] {
  const { mesh, client, http, status } = seat;
  const others = Object.entries({ clients: client, HTTP: http, status }).flatMap(([name, address]) =>
    address === null ? [] : `${name} ${address.host === mesh.host ? address.port : formatAddress(address)}`,
  );
  const place = `${formatAddress(mesh)} (${others.join(", ")})`;
  if (old === undefined)
    return [`joins at ${place}`, `has the fingerprint ${fingerprintOfSeat(seat, cluster)}`];
  const moves = isDeepStrictEqual(addressesOf(old), addressesOf(seat))
    ? []
    : [`moves from ${formatAddress(old.mesh)} to ${place}`];
  if (old.hostKey !== seat.hostKey)
    return [...moves, `gets new keys with the fingerprint ${fingerprintOfSeat(seat, cluster)}`];
  const fields = Object.keys(KEY_NAMES) as (keyof typeof KEY_NAMES)[];
  const changed = fields.filter((field) => !isDeepStrictEqual(old[field], seat[field]));
  if (changed.length === 0) return moves;
  return [...moves, `gets a new ${changed.map((field) => KEY_NAMES[field]).join(" and a new ")}`];
}

function describeSignerChanges(old: Seat | undefined, seat: Seat): string[] {
  const isSame = isDeepStrictEqual([old?.signer, old?.commitKey], [seat.signer, seat.commitKey]);
  return isSame || !seat.signer.external ? [] : [`has the external signer ${fingerprintOfNamed(seat)}`];
}

function signerWarnings(current: Genesis, next: Genesis): string[] {
  if (!hasExternalSigners(current)) return [];
  const wasEmbedded = ({ hostKey }: Seat): boolean =>
    current.replicas.some((old) => old.hostKey === hostKey && !old.signer.external);
  return seatsOf(next)
    .filter((seat) => !seat.signer.external && !wasEmbedded(seat))
    .map(
      ({ member }) =>
        `WARNING: replica ${member} has NO EXTERNAL SIGNER, so an intruder on its machine can break agreement`,
    );
}

function workWarnings(current: Genesis, next: Genesis): string[] {
  const isNew = next.parameters.uncountedCollections && !current.parameters.uncountedCollections;
  return isNew ? [`WARNING: with uncountedCollections, ${UNCOUNTED_EFFECT}`] : [];
}

function programWarnings(current: Genesis, next: Genesis): string[] {
  if (isDeepStrictEqual(current.service, next.service)) return [];
  if (next.programDigest !== undefined) return [];
  return [
    "WARNING: the change names no digest of the program, so any code with this version can come into force. " +
      "A digest needs --program FILE, or replicas that have the version",
  ];
}

function addressWarning(next: Genesis, conflict: AddressConflict): string {
  const { member, field, dissenters, differsInClientFile } = conflict;
  const address = seatsOf(next).find((seat) => seat.member === member)?.[field];
  const files = [
    ...(dissenters.length > 0 ? [`the genesis.json of ${nameReplicas(dissenters)}`] : []),
    ...(differsInClientFile ? ["client.json"] : []),
  ];
  return `WARNING: ${nameAddress(conflict)} will be ${address ? formatAddress(address) : "none"} everywhere, in place of the one in ${files.join(" and in ")}`;
}

function describeAdministratorChanges(
  { administrators: before }: Genesis,
  { administrators: after }: Genesis,
): string[] {
  if (after === undefined || isDeepStrictEqual(before, after)) return [];
  const was =
    before === undefined ? "the replicas' host keys" : `${before.threshold} of ${before.keys.length}`;
  return [
    `later changes need ${after.threshold} of ${after.keys.length} administrators, in place of ${was}`,
    ...describeSetChanges("administrator", before?.keys ?? [], after.keys),
  ];
}

function describeSetChanges(name: string, before: readonly string[], after: readonly string[]): string[] {
  const was = new Set(before);
  const is = new Set(after);
  return [
    ...after.filter((key) => !was.has(key)).map((key) => `${name} ${key} is added`),
    ...before.filter((key) => !is.has(key)).map((key) => `${name} ${key} is removed`),
  ];
}

function describeSettingChanges(current: Genesis, next: Genesis): string[] {
  const before = settingsOf(current);
  const after = settingsOf(next);
  const names = [...new Set([...Object.keys(before), ...Object.keys(after)])];
  const show = (value: unknown): string => (value === undefined ? "none" : JSON.stringify(value));
  return [
    ...names
      .filter((name) => !isDeepStrictEqual(before[name], after[name]))
      .map((name) => `${name}: ${show(before[name])} -> ${show(after[name])}`),
  ];
}

/**
 * The fields of a description other than members, administrators and clients, under the names that operators
 * see.
 */
function settingsOf(genesis: Genesis): Record<string, unknown> {
  const { name, protocol, service, schemes } = genesis;
  const { featureLevel, versionLevel, serviceLevel, ...others } = parametersOf(genesis);
  const { realmLevel, repeatsInitial, sharedGlobals, limitsLevel, ...parameters } = others;
  const kinds = Object.entries(schemes).map(([purpose, scheme]) => [
    `certificates of ${purpose}`,
    scheme?.kind === "threshold" ? `threshold ${scheme.groupKey}` : scheme?.kind,
  ]);
  return {
    name,
    protocol,
    service: service?.name,
    "version of the service": service?.version,
    "digest of the program": genesis.programDigest,
    "feature level": featureLevel,
    ...parameters,
    ...Object.fromEntries(kinds),
    "the version keeps the behaviour of level": versionLevel,
    "the version shares its globals with those that it contains": sharedGlobals,
    "calls have extra room for work on large values": limitsLevel && true,
    "unused parameter serviceLevel": serviceLevel,
    "unused parameter realmLevel": realmLevel,
    "unused parameter repeatsInitial": repeatsInitial,
    "founding data": foundingDigestOf(genesis),
  };
}

/** Names the tools that a raise stops: all that read an epoch's whole description refuse a level above their own. */
function raiseWarnings(current: Genesis, next: Genesis): string[] {
  const { featureLevel } = parametersOf(next);
  if (featureLevel <= parametersOf(current).featureLevel) return [];
  return [
    `Upgrade these tools to Destiny 0.${featureLevel}.0 or later first, because earlier versions stop at this epoch:`,
    "  followers, mirrors and backups (follow, mirror, export), and what reads their files (audit, calls, rows)",
    "  the commands of operators and administrators, such as status and approve",
    "Libraries and gateways of the release before go on working.",
  ];
}

/** Warns of each key, of any kind, that one of the `epochs` has removed and that `next` puts in force again. */
function returningKeyWarnings(epochs: readonly Genesis[], current: Genesis, next: Genesis): string[] {
  const past = keysOver(epochs);
  const isInForce = forceTestOf(next);
  return [
    ...past.filter((each) => !each.isInForce && isInForce(each)).map(describeReturn),
    ...reusedKeyWarnings(past, current, next),
  ];
}

function describeReturn(past: PastKey): string {
  // A certificate names no epoch.
  if (past.kind === "issuer")
    return `WARNING: ${quoteName(past.owner ?? "")} has had this issuing key before, and the key's unexpired certificates become valid again. To avoid that, draw a new key with destiny issuers new --from`;
  return `WARNING: ${nameKey(past)} was removed in epoch ${past.endedIn}, and is in force again`;
}

/** A card can name any key for its gateway, and no other line says that the cluster admits that key. */
function reusedKeyWarnings(past: readonly PastKey[], current: Genesis, next: Genesis): string[] {
  const known = new Set([...past, ...keysIn(current)].map(({ key }) => key));
  const before = keysIn(current).filter(({ kind }) => kind === "gateway");
  return keysIn(next)
    .filter(({ kind, key }) => kind === "gateway" && known.has(key))
    .filter(({ key, member }) => !before.some((old) => old.key === key && old.member === member))
    .map(
      ({ key, member }) =>
        `WARNING: replica ${member} gets the key ${withOwner(key, current)} for its gateway. That key has or had another use, and is admitted for as long as the replica has it`,
    );
}

/** The lines for each sealing key that a change approves, replaces or removes. */
function describeSealingChanges(current: Genesis, next: Genesis): string[] {
  const before = sealingKeysOf(current);
  const after = sealingKeysOf(next);
  const known = namesIn(current.admission);
  const named = namesIn(next.admission);
  return [...new Set([...after.keys(), ...before.keys()])].flatMap((organisation) => {
    const was = before.get(organisation);
    const is = after.get(organisation);
    const name = quoteName(organisation);
    if (was === is) return [];
    if (is === undefined) return [`sealing key ${was} of ${name} is removed: it still opens earlier values`];
    const line = `sealing key ${is} of ${name} ${was === undefined ? "is added" : `replaces ${was}`}`;
    const joins = was === undefined && !known.has(organisation) && named.has(organisation);
    const warning = `WARNING: that key opens all that is sealed for ${name} from now on. Ask ${name} whether the key is theirs`;
    return joins ? [line] : [line, warning];
  });
}

import { statSync } from "node:fs";
import { join } from "node:path";
import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import { fromHex } from "@destiny/core/wire/hex";
import { CheckQueue } from "@destiny/crypto/bls/check-queue";
import { openBls } from "@destiny/crypto/bls/open";
import { isAdmissibleKey, type MultisigMember } from "@destiny/crypto/certificates/keys";
import {
  CARD_FILE,
  fingerprintOfCard,
  type Organisation,
  readMemberCard,
} from "@destiny/node/configuration/member-card";
import { protocolOf } from "@destiny/node/genesis/check-genesis";
import { isThere } from "@destiny/system/files/read-text";
import { seatOf } from "../changes/card-seat.ts";
import { keysOfSeat, type Seat } from "../changes/seats.ts";

/** The kinds of certificates that need no dealer. */
export type FoundingScheme = "list" | "multisig";

/** What a founding card says. */
export interface Founder {
  /** The path of the card, by which messages name it. */
  readonly label: string;
  readonly protocol: string;
  readonly scheme: FoundingScheme;
  readonly administrator: string | undefined;
  readonly organisation: Organisation | undefined;
  readonly seat: Seat;
}

/**
 * Reads a founding card, or the card in a folder, for the replica with this number. Throws
 * {@link ConfigurationError}.
 */
export function readFounder(path: string, member = 0): Founder {
  const label = isThere(path) && statSync(path).isDirectory() ? join(path, CARD_FILE) : path;
  const card = readMemberCard(label);
  const { protocol, administrator, organisation } = card;
  if (card.cluster !== null || protocol === undefined) {
    throw new ConfigurationError(
      `${label} was made for a cluster that exists: a new cluster needs the cards of destiny keys --founding`,
    );
  }
  const seat = seatOf(card, member);
  const scheme = schemeOf(seat.commitKey);
  const hasFastKey = seat.fastKey !== null;
  if (
    shareKeysIn(seat).some((key) => schemeOf(key) !== scheme) ||
    hasFastKey !== (protocolOf(protocol).fastPath === true)
  )
    throw new ConfigurationError(
      `the keys in ${label} do not go together: make it anew with destiny keys --founding`,
    );
  return { label, protocol, scheme, administrator, organisation, seat };
}

/**
 * Reads the cards of one cluster, replica 0 first. Throws {@link ConfigurationError} if they do not go
 * together.
 */
export function readFounders(paths: readonly string[]): readonly [Founder, ...Founder[]] {
  const [first, ...others] = paths.map((path, member) => readFounder(path, member));
  if (first === undefined) throw new ConfigurationError("name the card of each founder");
  for (const other of others) {
    checkAlike(first, other, "protocol", "--protocol");
    checkAlike(first, other, "scheme", "--certificates");
  }
  checkDistinct([first, ...others]);
  return [first, ...others];
}

/** The different administrators that the cards name, in the order of the cards. */
export function administratorsIn(founders: readonly Founder[]): string[] {
  return [...new Set(founders.flatMap(({ administrator }) => administrator ?? []))];
}

/** The fingerprint that `destiny keys --founding` has printed for a member, computed from the genesis. */
export function fingerprintOfFounder({ member: _, ...fields }: Seat, protocol: string): string {
  return fingerprintOfCard({ format: 1, cluster: null, protocol, ...fields, signature: "" });
}

/**
 * Throws {@link ConfigurationError} for an unsound share key or a false proof of possession. Without the
 * proofs, one member could derive a multi-signature key from the others' keys, and sign for all.
 */
export async function checkShareKeys(members: readonly Pick<Founder, "label" | "seat">[]): Promise<void> {
  const backend = openBls(() => undefined);
  const tools = { backend, queue: new CheckQueue(backend) };
  const isSound = (key: MultisigMember): Promise<boolean> =>
    isAdmissibleKey(tools, schemeOf(key), {
      shareKey: fromHex(key.publicKey),
      shareProof: fromHex(key.proof),
    });
  try {
    const verdicts = await Promise.all(
      members.map(({ seat }) => Promise.all(shareKeysIn(seat).map(isSound))),
    );
    const bad = members[verdicts.findIndex((each) => each.includes(false))];
    if (bad === undefined) return;
    throw new ConfigurationError(
      `${bad.label} has an unsound key or a false proof of possession: its organisation must make a new card`,
    );
  } finally {
    await backend.close();
  }
}

function shareKeysIn({ commitKey, replyKey, fastKey }: Seat): MultisigMember[] {
  return fastKey === null ? [commitKey, replyKey] : [commitKey, replyKey, fastKey];
}

function schemeOf({ proof }: MultisigMember): FoundingScheme {
  return proof === "" ? "list" : "multisig";
}

function checkAlike(one: Founder, other: Founder, field: "protocol" | "scheme", flag: string): void {
  if (one[field] === other[field]) return;
  throw new ConfigurationError(
    `${one.label} was made with ${flag} ${one[field]}, and ${other.label} with ${flag} ${other[field]}: all cards need the same`,
  );
}

function checkDistinct(founders: readonly Founder[]): void {
  const owners = new Map<string, Founder>();
  for (const founder of founders) {
    for (const key of keysOfSeat(founder.seat)) {
      const other = owners.get(key);
      if (other !== undefined) throw duplicateKeyError(other, founder);
      owners.set(key, founder);
    }
  }
  for (const { label, administrator = "" } of founders) {
    const holder = owners.get(administrator);
    if (holder === undefined) continue;
    throw new ConfigurationError(
      `the administrator in ${label} is a key of the replica of ${holder.label}: draw an administrator's key with destiny key new, on another machine`,
    );
  }
}

function duplicateKeyError(one: Founder, other: Founder): ConfigurationError {
  const both = `${one.label} and ${other.label}`;
  if (one === other)
    return new ConfigurationError(`${one.label} has one key twice: its organisation must make a new card`);
  if (one.seat.hostKey === other.seat.hostKey)
    return new ConfigurationError(`${both} are cards of the same machine: name each replica's card once`);
  if (one.seat.signer.identityKey === other.seat.signer.identityKey)
    return new ConfigurationError(`${both} name the same signer: each replica needs its own`);
  return new ConfigurationError(`${both} share a key: each replica needs its own keys`);
}

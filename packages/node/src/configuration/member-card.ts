import type { MemberAddresses } from "@destiny/client/epochs/epoch-messages";
import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import { encodeJson } from "@destiny/core/service/values/canonical-json";
import { fromHex } from "@destiny/core/wire/hex";
import { PROTOCOL_VERSION, Purpose } from "@destiny/core/wire/statement";
import { Writer } from "@destiny/core/wire/writer";
import { KEY_BYTES } from "@destiny/crypto/bls/backend";
import type { MultisigMember } from "@destiny/crypto/certificates/keys";
import { SHARE_BYTES } from "@destiny/crypto/certificates/scheme";
import { sha256 } from "@destiny/crypto/hash/sha256";
import { PUBLIC_KEY_BYTES, SIGNATURE_BYTES } from "@destiny/crypto/signatures/ed25519";
import { isValidHexSignature, signInHex } from "@destiny/crypto/signatures/hex-keys";
import { z } from "zod";
import { readJsonFile } from "../files/json-file.ts";
import type { GenesisReplica } from "../genesis/genesis.ts";
import { hexOf, recipientShape, replicaShape } from "../genesis/shape.ts";

/** The name of the card in a machine's folder. */
export const CARD_FILE = "member.json";
const REMEDY = "copy the card that destiny keys wrote (NAME.card.json or member.json), unchanged";
const FINGERPRINT_BYTES = 12;

/** An organisation: its name, and the public keys of its client, its auditor and its issuer. */
export interface Organisation {
  readonly name: string;
  readonly client: string;
  readonly auditor: string;
  readonly issuer?: string | undefined;
  /** The key for which others seal values. Older cards have none. */
  readonly sealingKey?: string | undefined;
}

/**
 * The public half of a machine's keys: all that a description says of a member, except its number. A share
 * key of a list of signatures has 32 bytes and an empty proof. One of a multi-signature has 96 bytes and a
 * proof of possession, which `openSchemes` checks.
 */
export interface MemberCard
  extends MemberAddresses,
    Pick<GenesisReplica, "certificate" | "hostKey" | "gatewayKey" | "signer"> {
  readonly format: 1;
  /** The identity of the cluster that the keys were generated for, in hex; null in a founding card. */
  readonly cluster: string | null;
  /** Only in a founding card: the protocol of the cluster that is to be founded. */
  readonly protocol?: string | undefined;
  /** The public key of the organisation's administrator. */
  readonly administrator?: string | undefined;
  /** The organisation that founds or joins the cluster with this machine. */
  readonly organisation?: Organisation | undefined;
  readonly commitKey: MultisigMember;
  readonly replyKey: MultisigMember;
  /** Null if the protocol has no fast path. */
  readonly fastKey: MultisigMember | null;
  /** The host key's signature over all other fields, in hex. */
  readonly signature: string;
}

type UnsignedCard = Omit<MemberCard, "signature">;

const shareKeyShape = z.union(
  [
    z.strictObject({ publicKey: hexOf(PUBLIC_KEY_BYTES), proof: z.literal("") }),
    z.strictObject({ publicKey: hexOf(KEY_BYTES), proof: hexOf(SHARE_BYTES) }),
  ],
  "must be a public key with its proof",
);

/** Validates what a card says of its organisation. */
export const organisationShape: z.ZodObject<
  {
    name: z.ZodType<string>;
    client: z.ZodType<string>;
    auditor: z.ZodType<string>;
    issuer: z.ZodOptional<z.ZodType<string>>;
    sealingKey: z.ZodOptional<z.ZodType<string>>;
  },
  z.core.$strict
> = z.strictObject({
  name: z.string(),
  client: hexOf(PUBLIC_KEY_BYTES),
  auditor: hexOf(PUBLIC_KEY_BYTES),
  issuer: hexOf(PUBLIC_KEY_BYTES).optional(),
  sealingKey: recipientShape.optional(),
});

const cardShape: z.ZodType<MemberCard> = z.strictObject({
  format: z.literal(1, "must be 1: this is no member.json, or a later program made it"),
  cluster: hexOf(32).nullable(),
  protocol: z
    .string()
    .regex(/^[\w-]{1,64}$/, "must be the name of a protocol")
    .optional(),
  administrator: hexOf(PUBLIC_KEY_BYTES).optional(),
  organisation: organisationShape.optional(),
  ...replicaShape,
  commitKey: shareKeyShape,
  replyKey: shareKeyShape,
  fastKey: shareKeyShape.nullable(),
  signature: hexOf(SIGNATURE_BYTES),
});

/** Signs a card with the host key whose seed is given in hex. */
export function signCard(card: UnsignedCard, hostSeed: string): MemberCard {
  return { ...card, signature: signInHex(fromHex(hostSeed), signedBytesOf(card)).signature };
}

/**
 * Reads a `member.json`. Throws {@link ConfigurationError} if the file is no card, or was changed after it
 * was signed.
 */
export function readMemberCard(path: string): MemberCard {
  const card = readJsonFile(path, cardShape, REMEDY);
  if (isValidHexSignature({ key: card.hostKey, signature: card.signature }, signedBytesOf(card))) return card;
  throw new ConfigurationError(
    `${path} was changed after destiny keys wrote it: copy it again, or for other addresses run destiny keys with a new folder`,
  );
}

/**
 * 96 bits of the card's digest, for operators to compare: `destiny keys` prints the same text on the machine.
 * The digest omits administrator and organisation, because a genesis need not say which card named them.
 */
export function fingerprintOfCard(card: MemberCard): string {
  const machine = { ...card, administrator: undefined, organisation: undefined };
  return fingerprintOf(signedBytesOf(machine));
}

/** 96 bits of the digest of these bytes, in groups that people can read aloud. */
export function fingerprintOf(bytes: Uint8Array): string {
  const digest = Buffer.from(sha256(bytes)).toString("hex", 0, FINGERPRINT_BYTES);
  return digest.replaceAll(/.{4}(?!$)/g, "$&-");
}

function signedBytesOf(card: UnsignedCard): Uint8Array {
  const fields = encodeJson(JSON.parse(JSON.stringify({ ...card, signature: undefined })));
  return new Writer().u8(PROTOCOL_VERSION).u8(Purpose.MemberCard).raw(fields).finish();
}

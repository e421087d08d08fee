import { randomBytes } from "node:crypto";
import { join } from "node:path";
import type { MemberAddresses } from "@destiny/client/epochs/epoch-messages";
import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import { fromHex, toHex } from "@destiny/core/wire/hex";
import type { BlsBackend } from "@destiny/crypto/bls/backend";
import { CheckQueue } from "@destiny/crypto/bls/check-queue";
import { openBls } from "@destiny/crypto/bls/open";
import {
  generateListKey,
  generateMultisigKey,
  isAdmissibleKey,
  type MultisigMember,
  type SchemeKeys,
} from "@destiny/crypto/certificates/keys";
import { isSoundPoint } from "@destiny/crypto/signatures/ed25519";
import { createClientKey, writeReplicaKey } from "@destiny/node/configuration/key-files";
import {
  CARD_FILE,
  type MemberCard,
  type Organisation,
  signCard,
} from "@destiny/node/configuration/member-card";
import { FILES } from "@destiny/node/configuration/replica-files";
import { entryOfSigner } from "@destiny/node/configuration/signer-card";
import { toJsonText, writeNewFile } from "@destiny/node/files/secret-file";
import { digestOfHex, memberOf } from "@destiny/node/genesis/epoch";
import { clusterOf, type Genesis } from "@destiny/node/genesis/genesis";
import { createReplicaCertificate } from "@destiny/node/identity/certificates";
import { SIGNER_CARD_FILE, type SignerCard } from "@destiny/signer/card";
import { createSignerDirectory, UNBOUND } from "@destiny/signer/folder/signer-directory";

const BOOT_EPOCH_BYTES = 6;
const NO_CLUSTER = "00".repeat(32);

/** A key pair with which a member signs its shares of certificates. */
interface ShareKeyPair {
  readonly secret: string;
  /** The public key of `secret` and its proof of possession, as the member's card lists them. */
  readonly publicPart: MultisigMember;
}

/** Who runs a machine, as its card says. */
export interface MachineOwner {
  /** The public key of the organisation's administrator, in lower-case hex. */
  readonly administrator?: string | undefined;
  /** The key of the organisation's auditor is generated into the replica's folder. */
  readonly organisation?: Omit<Organisation, "auditor"> | undefined;
}

/** The input for generating the keys of one machine. */
export interface KeyPlan {
  readonly purpose: Pick<MemberCard, "cluster" | "protocol"> & MachineOwner;
  /** The cluster's name in the TLS certificate. */
  readonly name: string;
  readonly kinds: {
    readonly commits: SchemeKind;
    readonly replies: SchemeKind;
    readonly fast: SchemeKind | undefined;
  };
  readonly addresses: MemberAddresses;
  /** The card of an external signer. Without one, the keys of an embedded signer are generated. */
  readonly signer?: SignerCard | undefined;
}

type SchemeKind = SchemeKeys["kind"];
type SignerEntry = Pick<MemberCard, "signer" | "commitKey">;

/**
 * Generates all keys of one member of the cluster that `genesis` describes, and writes them and their card into
 * an existing folder. Throws {@link ConfigurationError} if the cluster cannot take new keys.
 */
export async function drawKeys(
  folder: string,
  genesis: Genesis,
  addresses: MemberAddresses,
  { signer, administrator, organisation }: MachineOwner & Pick<KeyPlan, "signer"> = {},
): Promise<MemberCard> {
  const { commits, replies, fast } = genesis.schemes;
  if (commits.kind === "threshold") {
    throw new ConfigurationError(
      "this cluster's commits have a threshold key, so its members and their keys cannot change: " +
        "make a new cluster with destiny export and destiny init --from",
    );
  }
  const owner = genesis.replicas.find((replica) => replica.signer.identityKey === signer?.identityKey);
  if (owner !== undefined) {
    throw new ConfigurationError(
      `this signer already serves replica ${memberOf(owner)}, and no key is used twice: make another with destiny signer new`,
    );
  }
  const kinds = { commits: commits.kind, replies: replies.kind, fast: fast?.kind };
  const purpose = { cluster: toHex(clusterOf(genesis)), administrator, organisation };
  return drawCard(folder, { purpose, name: genesis.name, kinds, addresses, signer });
}

/**
 * Generates the keys of one machine, and writes them and their card into an existing folder. Throws
 * {@link ConfigurationError}.
 */
export async function drawCard(folder: string, order: KeyPlan): Promise<MemberCard> {
  const { mesh, client, http, status } = order.addresses;
  const { administrator, organisation, ...purpose } = order.purpose;
  checkAdministratorId(administrator);
  const tls = await createReplicaCertificate({ cluster: order.name, hosts: [client.host] });
  const { reply, fast, entry } = await drawShareKeys(folder, order);
  const host = drawKeyPair();
  const gateway = drawKeyPair();
  writeReplicaKey(join(folder, FILES.key), {
    hostSeed: host.secret,
    replyShareSecret: reply.secret,
    fastShareSecret: fast?.secret,
    gatewaySeed: gateway.secret,
  });
  writeNewFile(join(folder, FILES.tlsKey), tls.keyPem, 0o600);
  const card = signCard(
    {
      format: 1,
      ...purpose,
      ...(administrator !== undefined && { administrator }),
      ...(organisation && {
        organisation: { ...organisation, auditor: createClientKey(join(folder, FILES.auditorKey)) },
      }),
      mesh,
      client,
      http,
      status,
      certificate: { fingerprint: tls.fingerprint, pem: tls.certPem },
      hostKey: host.publicKey,
      signer: entry.signer,
      gatewayKey: gateway.publicKey,
      commitKey: entry.commitKey,
      replyKey: reply.publicPart,
      fastKey: fast?.publicPart ?? null,
    },
    host.secret,
  );
  writeNewFile(join(folder, CARD_FILE), toJsonText(card), 0o644);
  return card;
}

/** Throws {@link ConfigurationError} for an id that is no sound public key. */
export function checkAdministratorId(id: string | undefined): void {
  if (id === undefined || (/^[0-9a-f]{64}$/.test(id) && isSoundPoint(fromHex(id)))) return;
  throw new ConfigurationError(
    "the administrator's id is no public key: destiny key show FILE prints the id",
  );
}

async function drawShareKeys(
  folder: string,
  order: KeyPlan,
): Promise<{
  readonly entry: SignerEntry;
  readonly reply: ShareKeyPair;
  readonly fast: ShareKeyPair | undefined;
}> {
  const { kinds, signer } = order;
  let backend: BlsBackend | undefined;
  const bls = (): BlsBackend => (backend ??= openBls(() => undefined));
  // For a scheme with a threshold key, a multi-signature key is generated: the scheme becomes a multi-signature
  // when the members change.
  const draw = (kind: SchemeKind): ShareKeyPair => {
    if (kind !== "list") {
      const { secret, member } = generateMultisigKey(bls(), randomBytes);
      return { secret, publicPart: member };
    }
    const { secret, publicKey } = drawKeyPair();
    return { secret, publicPart: { publicKey, proof: "" } };
  };
  try {
    const entry =
      signer === undefined
        ? writeEmbeddedSigner(folder, order, draw(kinds.commits))
        : await copySignerCard(folder, signer, kinds.commits, bls);
    return { entry, reply: draw(kinds.replies), fast: kinds.fast && draw(kinds.fast) };
  } finally {
    await backend?.close();
  }
}

/**
 * Writes the folder of an embedded signer with new keys. A founder's signer has no cluster yet, so its folder
 * gets another name, under which no replica starts a signer.
 */
function writeEmbeddedSigner(folder: string, { purpose, kinds }: KeyPlan, commit: ShareKeyPair): SignerEntry {
  const identity = drawKeyPair();
  const bootEpoch = drawBootEpoch();
  createSignerDirectory(join(folder, purpose.cluster === null ? FILES.unboundSigner : FILES.signer), {
    preamble: { cluster: digestOfHex(purpose.cluster ?? NO_CLUSTER), configuration: 0 },
    ...UNBOUND,
    bootEpoch,
    scheme: kinds.commits,
    shareSecret: commit.secret,
    identitySeed: identity.secret,
  });
  return { signer: { identityKey: identity.publicKey, bootEpoch }, commitKey: commit.publicPart };
}

async function copySignerCard(
  folder: string,
  card: SignerCard,
  kind: SchemeKind,
  bls: () => BlsBackend,
): Promise<SignerEntry> {
  if (card.scheme !== kind) {
    throw new ConfigurationError(
      `the signer has a key for ${card.scheme} certificates, and the cluster's are ${kind}: ` +
        `make a signer with destiny signer new --certificates ${kind}`,
    );
  }
  if (kind === "multisig") {
    const key = { shareKey: fromHex(card.shareKey), shareProof: fromHex(card.shareProof) };
    if (!(await isAdmissibleKey({ backend: bls(), queue: new CheckQueue(bls()) }, kind, key)))
      throw new ConfigurationError(
        "the proof of possession in the signer's card is false: copy the card again",
      );
  }
  writeNewFile(join(folder, SIGNER_CARD_FILE), toJsonText(card), 0o644);
  return entryOfSigner(card);
}

/** An Ed25519 seed and its public key, in hex. */
export interface KeyPair {
  readonly secret: string;
  readonly publicKey: string;
}

/** Generates an Ed25519 key. */
export function drawKeyPair(): KeyPair {
  return generateListKey(randomBytes);
}

/** Generates the boot epoch of a new embedded signer. */
export function drawBootEpoch(): number {
  return randomBytes(BOOT_EPOCH_BYTES).readUIntBE(0, BOOT_EPOCH_BYTES);
}

import { randomBytes } from "node:crypto";
import { join } from "node:path";
import type { MemberAddresses } from "@destiny/client/epoch-messages";
import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import type { BlsBackend } from "@destiny/crypto/bls/backend";
import { openBls } from "@destiny/crypto/bls/open";
import {
  generateListKey,
  generateMultisigKey,
  type MultisigMember,
  type SchemeKeys,
} from "@destiny/crypto/certificates/keys";
import { createSignerDirectory, UNBOUND } from "@destiny/signer/folder/signer-directory";
import { writeReplicaKey } from "../../configuration/key-files.ts";
import { FILES } from "../../configuration/replica-files.ts";
import { toJsonText, writeNewFile } from "../../files/secret-file.ts";
import { clusterOf, type Genesis } from "../../genesis/genesis.ts";
import { createReplicaCertificate } from "../../identity/certificates.ts";
import { CARD_FILE, type MemberCard, signCard } from "./member-card.ts";

const BOOT_EPOCH_BYTES = 6;

interface ShareKey {
  readonly secret: string;
  readonly member: MultisigMember;
}

/**
 * Draws all keys of one member of the cluster that `genesis` describes, and writes them and their card into an existing folder. Throws
 * {@link ConfigurationError} if the cluster cannot take new keys.
 */
export async function drawKeys(
  folder: string,
  genesis: Genesis,
  { mesh, client, http, status }: MemberAddresses,
): Promise<MemberCard> {
  const { commit, reply, fast } = await drawShareKeys(genesis);
  const tls = await createReplicaCertificate({ cluster: genesis.name, hosts: [client.host] });
  const [host, gateway, identity] = [drawPair(), drawPair(), drawPair()];
  const bootEpoch = randomBytes(BOOT_EPOCH_BYTES).readUIntBE(0, BOOT_EPOCH_BYTES);
  const cluster = clusterOf(genesis);
  writeReplicaKey(join(folder, FILES.key), {
    hostSeed: host.secret,
    replyShareSecret: reply.secret,
    fastShareSecret: fast?.secret,
    gatewaySeed: gateway.secret,
  });
  writeNewFile(join(folder, FILES.tlsKey), tls.keyPem, 0o600);
  createSignerDirectory(join(folder, FILES.signer), {
    preamble: { cluster, configuration: 0 },
    ...UNBOUND,
    bootEpoch,
    scheme: genesis.schemes.commits.kind,
    shareSecret: commit.secret,
    identitySeed: identity.secret,
  });
  const card = signCard(
    {
      format: 1,
      cluster: Buffer.from(cluster, "latin1").toString("hex"),
      ...{ mesh, client, http, status },
      certificate: { fingerprint: tls.fingerprint, pem: tls.certPem },
      hostKey: host.publicKey,
      signer: { identityKey: identity.publicKey, bootEpoch },
      gatewayKey: gateway.publicKey,
      ...{ commitKey: commit.member, replyKey: reply.member, fastKey: fast?.member ?? null },
    },
    host.secret,
  );
  writeNewFile(join(folder, CARD_FILE), toJsonText(card), 0o644);
  return card;
}

async function drawShareKeys({ schemes }: Genesis): Promise<{
  readonly commit: ShareKey;
  readonly reply: ShareKey;
  readonly fast: ShareKey | undefined;
}> {
  if (schemes.commits.kind === "threshold") {
    throw new ConfigurationError(
      "this cluster's commits have a threshold key, so its members and their keys cannot change: " +
        "make a new cluster with destiny export and destiny init --from",
    );
  }
  let backend: BlsBackend | undefined;
  // A threshold key gives way to a multi-signature when the members change.
  const draw = ({ kind }: SchemeKeys): ShareKey => {
    if (kind === "list") {
      const { secret, publicKey } = drawPair();
      return { secret, member: { publicKey, proof: "" } };
    }
    backend ??= openBls(() => undefined);
    return generateMultisigKey(backend, randomBytes);
  };
  try {
    return {
      commit: draw(schemes.commits),
      reply: draw(schemes.replies),
      fast: schemes.fast && draw(schemes.fast),
    };
  } finally {
    await backend?.close();
  }
}

/** An Ed25519 seed and its public key. */
function drawPair(): { readonly secret: string; readonly publicKey: string } {
  return generateListKey(randomBytes);
}

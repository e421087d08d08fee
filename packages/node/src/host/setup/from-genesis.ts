import { BoundedMap } from "@destiny/core/kernel/containers/bounded-map";
import type { Digest } from "@destiny/core/kernel/ids";
import type { ExecutionStateOptions } from "@destiny/core/replica/execution/execution-state";
import type { ClientPolicy, Issuers } from "@destiny/core/replica/state/clients/client-policy";
import { fromHex } from "@destiny/core/wire/hex";
import { hashingRequestsOnce } from "@destiny/core/wire/peers/batch";
import { toDigest } from "@destiny/core/wire/reader";
import type { Hash } from "@destiny/core/wire/value";
import type { BlsBackend } from "@destiny/crypto/bls/backend";
import { CheckQueue } from "@destiny/crypto/bls/check-queue";
import { replaceKeys } from "@destiny/crypto/certificates/keys";
import type { CertificateScheme } from "@destiny/crypto/certificates/scheme";
import { digestOf } from "@destiny/crypto/hash/sha256";
import { openEd25519 } from "@destiny/crypto/signatures/ed25519";
import type { SignatureVerifier } from "@destiny/crypto/signatures/verifier";
import { readTimeZones } from "@destiny/runtime/determinism/portable/time-zones";
import { faultsOfGenesis } from "../../genesis/check-genesis.ts";
import { epochOf } from "../../genesis/epoch.ts";
import { clusterOf, type Genesis, parametersOf, preambleOf } from "../../genesis/genesis.ts";
import { isHistoryClosed, trustedReadersOf } from "../../genesis/history-readers.ts";
import { issuersOf } from "../../genesis/issuers.ts";
import { ownersIn } from "../../genesis/key-list.ts";
import { canReadmit, openSchemes } from "../../genesis/open-schemes.ts";
import { KeyTables } from "../driver/key-tables.ts";
import { ShareCertificates } from "../driver/share-certificates.ts";
import { Verifier } from "../driver/verifier.ts";
import { clientChangesAfter } from "./client-changes.ts";
import { readmissionVerifier } from "./subsystems.ts";

type OptionsFromGenesis =
  | "epoch"
  | "faults"
  | "parameters"
  | "clientPolicy"
  | "clientChangeOf"
  | "explainsFailures"
  | "findTimeZone"
  | "hash"
  | "hostKeys";

/** The options of execution that follow from the genesis. A replica and an audit must use the same ones. */
export function executionOptionsOf(genesis: Genesis): Pick<ExecutionStateOptions, OptionsFromGenesis> {
  const parameters = parametersOf(genesis);
  return {
    faults: faultsOfGenesis(genesis),
    epoch: epochOf(genesis),
    parameters,
    clientPolicy: clientPolicyOf(genesis),
    clientChangeOf: clientChangesAfter(genesis),
    explainsFailures: true,
    findTimeZone: (name) => readTimeZones()(name),
    hash: valueHash(),
    hostKeys: genesis.replicas.map(({ hostKey }) => toDigest(fromHex(hostKey))),
  };
}

/** A hash function with which replicas make and decode values. */
export function valueHash(): Hash {
  return hashingRequestsOnce(digestOf);
}

function setOf(keys: readonly string[]): Set<Digest> {
  return new Set(keys.map((key) => toDigest(fromHex(key))));
}

/** As `trustedReadersOf`, in the form that the core takes. */
export function trustedKeysOf(genesis: Genesis): Set<Digest> {
  return setOf(trustedReadersOf(genesis));
}

/** Who may submit, in the form that the core takes. */
export function clientPolicyOf(genesis: Genesis): ClientPolicy {
  const { admission, parameters } = genesis;
  const names =
    admission.names &&
    new Map(Object.entries(admission.names).map(([key, name]) => [toDigest(fromHex(key)), name]));
  const history = genesis.history && {
    isClosed: isHistoryClosed(genesis),
    trustedReaders: trustedKeysOf(genesis),
  };
  const owners = new Map<Digest, string>();
  for (const [part, name] of ownersIn(genesis))
    if (typeof part === "string" && /^[0-9a-f]{64}$/.test(part)) owners.set(toDigest(fromHex(part)), name);
  const common = { names, owners, history, issuers: admission.issuers && issuerPolicyOf(genesis) };
  if (admission.type === "list") return { type: "list", clients: setOf(admission.clients), ...common };
  const removed = admission.removed && setOf(admission.removed);
  return { type: "anyone", clientsMax: parameters.clientsMax, removed, ...common };
}

/** A certificate's two signatures come with each hello of its key, and again when its registration executes. */
const CERTIFICATE_VERDICTS_MAX = 16_384;

function issuerPolicyOf(genesis: Genesis): Issuers {
  const { verify } = openEd25519();
  const verdicts = new BoundedMap<Digest, boolean>(CERTIFICATE_VERDICTS_MAX);
  return {
    keys: new Map([...issuersOf(genesis.admission)].map(([name, key]) => [name, toDigest(fromHex(key))])),
    cluster: clusterOf(genesis),
    verify(key, message, signature) {
      const publicKey = Buffer.from(key, "latin1");
      // Keys and signatures have fixed lengths.
      const about = digestOf(publicKey, signature, message);
      const verdict = verdicts.get(about) ?? verify({ publicKey, message, signature });
      verdicts.set(about, verdict);
      return verdict;
    },
  };
}

/** A cluster's public keys, and the verifier that uses them. */
export interface KeysAndVerifier {
  readonly keys: KeyTables;
  /** The scheme of the certificates on results and checkpoints. */
  readonly pi: CertificateScheme;
  /** The scheme of the fast path's certificates; undefined if the protocol has no fast path. */
  readonly sigma: CertificateScheme | undefined;
  readonly verifier: Verifier;
}

/** Opens the public keys of a genesis. Throws `ConfigurationError` if one is invalid. */
export async function openVerifier(
  genesis: Genesis,
  backend: BlsBackend,
  signatures: SignatureVerifier,
  blsLanes?: number,
): Promise<KeysAndVerifier> {
  const queue = new CheckQueue(backend, blsLanes);
  const { commits: tau, replies: pi, fast: sigma } = await openSchemes(genesis, backend, queue);
  const keys = new KeyTables({
    tau,
    identities: signerIdentitiesOf(genesis),
    shareCertificates: tau.kind === "list" ? new ShareCertificates(preambleOf(genesis)) : undefined,
    replaced: (replaced) => replaceKeys({ backend, queue }, genesis.schemes.commits, replaced),
  });
  const readmission = canReadmit(genesis) ? readmissionVerifier(genesis, { backend, queue }) : undefined;
  const verifier = new Verifier({ preamble: preambleOf(genesis), keys, pi, sigma, signatures, readmission });
  return { keys, pi, sigma, verifier };
}

function signerIdentitiesOf(genesis: Genesis): { bootEpoch: number; publicKey: Uint8Array }[] {
  return genesis.replicas.map(({ signer: { bootEpoch, identityKey } }) => {
    return { bootEpoch, publicKey: fromHex(identityKey) };
  });
}

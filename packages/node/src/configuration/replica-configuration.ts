import { createPrivateKey, X509Certificate } from "node:crypto";
import { join, resolve } from "node:path";
import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import type { ReplicaId } from "@destiny/core/kernel/ids";
import { present } from "@destiny/core/kernel/invariant";
import { unlessFailing } from "@destiny/core/kernel/thrown";
import { fromHex, toHex } from "@destiny/core/wire/hex";
import type { Preamble } from "@destiny/core/wire/statement";
import type { BlsBackend } from "@destiny/crypto/bls/backend";
import { openShareSigner, type SchemeKeys, shareKeyOf, shareKeysOf } from "@destiny/crypto/certificates/keys";
import type { ShareSigner } from "@destiny/crypto/certificates/scheme";
import { publicKeyOf } from "@destiny/crypto/signatures/hex-keys";
import { lacksFounding } from "@destiny/runtime/program/epoch-terms";
import { readText } from "@destiny/system/files/read-text";
import { checkSecretFile } from "../files/secret-file.ts";
import { memberOf } from "../genesis/epoch.ts";
import { type Genesis, type GenesisReplica, preambleOf } from "../genesis/genesis.ts";
import { readEpochs } from "./chain-files.ts";
import { type ExternalSigner, externalSignerIn } from "./external-signer.ts";
import { type GatewayAccess, gatewayAccessOf, relaysWithoutToken } from "./gateway-access.ts";
import { type ReplicaSecrets, readReplicaKey } from "./key-files.ts";
import { standbyKeyOf } from "./machine-keys.ts";
import { listenAfterMoves } from "./moved-listeners.ts";
import { removalOf } from "./removal.ts";
import { FILES } from "./replica-files.ts";
import { type ReplicaSettings, readSettings } from "./replica-settings.ts";

export { FILES };

/** A replica's complete configuration, read from its folder and checked for consistency. */
export interface ReplicaConfiguration
  extends Pick<
    ReplicaSettings,
    "listen" | "origins" | "trustedProxies" | "logLevel" | "slowCallMillis" | "limits"
  > {
  /** The replica's folder, absolute. */
  readonly directory: string;
  /** The replica's position in `genesis`. */
  readonly id: ReplicaId;
  /**
   * The number by which operators and the store know the replica. A new machine has it from the first
   * description that names its keys.
   */
  readonly member: number;
  /**
   * The newest epoch of which the replica is a member. For a joining machine: the description of the pending
   * change.
   */
  readonly genesis: Genesis;
  /** All epochs that the folder knows, from the genesis on. */
  readonly epochs: readonly Genesis[];
  /** The prefix of all statements that are signed in this epoch. */
  readonly preamble: Preamble;
  /** This replica's entry in the genesis. */
  readonly self: GenesisReplica;
  /** As {@link ReplicaSettings.hostNames}. */
  readonly hostNames: readonly string[];
  readonly gatewayAccess: GatewayAccess;
  readonly relaysWithoutToken: boolean;
  /** As {@link ReplicaSettings.tokenFile}, absolute. */
  readonly tokenFile?: string | undefined;
  readonly dataDirectory: string;
  /** Present if the description marks this replica's signer as external. `signerDirectory` is then unused. */
  readonly externalSigner?: ExternalSigner | undefined;
  readonly signerDirectory: string;
  readonly secrets: ReplicaSecrets;
  /** The private key of the certificate in `self`. */
  readonly tlsKeyPem: string;
  /**
   * Whether a replay of the log may differ from the recorded results. Comes from a flag of one start, and is
   * never stored.
   */
  readonly acceptsChangedResults?: boolean;
}

/**
 * Reads a replica's folder, and gives the newest epoch of which the replica is a member. Throws
 * {@link ConfigurationError} that says what is wrong in which file, and what to do.
 */
export function loadReplicaConfiguration(folder: string): ReplicaConfiguration {
  const directory = resolve(folder);
  const removal = removalOf(directory);
  if (removal !== null) throw new ConfigurationError(removal);
  const epochs = readEpochs(directory);
  const configuration = configurationIn(directory, epochs);
  if (configuration !== null) return configuration;
  const { id } = readSettings(join(directory, FILES.settings));
  if (id === undefined) {
    throw new ConfigurationError(
      `the machine in ${directory} is no member yet: start it, and name its member.json in destiny add or destiny replace`,
    );
  }
  const { length } = present(epochs[0], "the genesis").replicas;
  if (epochs.length > 1 || id < length) throw wrongSecretError("hostSeed", directory);
  throw new ConfigurationError(
    `${join(directory, FILES.settings)}: "id" is ${id}, but the genesis has ` +
      `${length} replicas: give one from 0 to ${length - 1}`,
  );
}

/**
 * The configuration for the newest of `epochs` that names the folder's host key; null if none does. `pending`
 * is the description of a change that is not in force yet, and counts as the newest. `keys` is the folder of
 * the secret keys. Throws {@link ConfigurationError}.
 */
export function configurationIn(
  directory: string,
  epochs: readonly Genesis[],
  { pending, keys = directory }: { readonly pending?: Genesis | undefined; readonly keys?: string } = {},
): ReplicaConfiguration | null {
  const settings = readSettings(join(directory, FILES.settings));
  const secrets = readReplicaKey(join(keys, FILES.key));
  const hostKey = publicKeyOf(fromHex(secrets.hostSeed));
  const entryIn = ({ replicas }: Genesis): GenesisReplica | undefined =>
    replicas.find(
      (replica) => replica.hostKey === hostKey && memberOf(replica) === (settings.id ?? memberOf(replica)),
    );
  const known = pending === undefined ? epochs : [...epochs, pending];
  const genesis = known.findLast((epoch) => entryIn(epoch) !== undefined);
  const self = genesis && entryIn(genesis);
  if (genesis === undefined || self === undefined) return null;
  if (publicKeyOf(fromHex(secrets.gatewaySeed)) !== self.gatewayKey)
    throw wrongSecretError("gatewaySeed", keys);
  checkHasFounding(genesis, resolve(directory, settings.genesis));
  const entries = known
    .slice(0, known.indexOf(genesis) + 1)
    .flatMap(({ replicas }) => replicas.filter((replica) => memberOf(replica) === memberOf(self)));
  return {
    directory,
    id: self.id,
    member: memberOf(self),
    genesis,
    epochs,
    self,
    secrets,
    preamble: preambleOf(genesis),
    listen: listenAfterMoves(settings.listen, entries),
    origins: settings.origins,
    gatewayAccess: gatewayAccessOf(settings),
    relaysWithoutToken: relaysWithoutToken(settings),
    trustedProxies: settings.trustedProxies,
    hostNames: settings.hostNames ?? [],
    tokenFile: settings.tokenFile && resolve(directory, settings.tokenFile),
    dataDirectory: resolve(directory, settings.data),
    externalSigner: self.signer.external && externalSignerIn(directory, keys, settings.signerAddress),
    signerDirectory: resolve(directory, settings.signer),
    logLevel: settings.logLevel,
    slowCallMillis: settings.slowCallMillis,
    limits: settings.limits,
    tlsKeyPem: readTlsKey(join(keys, FILES.tlsKey), self),
  };
}

/** Throws {@link ConfigurationError} if a member of this epoch could not compute the cluster's first state. */
function checkHasFounding(genesis: Genesis, file: string): void {
  if ((genesis.epoch ?? genesis.start) !== undefined || !lacksFounding(genesis)) return;
  throw new ConfigurationError(`${file} lacks the founding data: copy the genesis from a founder`);
}

/**
 * Opens the signer for this replica's shares of scheme `pi`. Throws {@link ConfigurationError} if the secret
 * does not match the replica's key in the genesis.
 */
export function openReplyShares(configuration: ReplicaConfiguration, backend: BlsBackend): ShareSigner {
  const { genesis, secrets, id } = configuration;
  const scheme = genesis.schemes.replies;
  const standby = scheme.kind === "multisig" ? standbyKeyOf(secrets, backend) : undefined;
  const isStandby = standby !== undefined && standby.member.publicKey === shareKeysOf(scheme)[id];
  const secret = isStandby ? standby.secret : secrets.replyShareSecret;
  return openShares(configuration, backend, "replyShareSecret", { scheme, secret });
}

/**
 * Opens the signer for shares of scheme `sigma`; undefined if the protocol has no fast path. Throws like
 * {@link openReplyShares}.
 */
export function openFastShares(
  configuration: ReplicaConfiguration,
  backend: BlsBackend,
): ShareSigner | undefined {
  const { genesis, secrets } = configuration;
  const scheme = genesis.schemes.fast;
  if (scheme === undefined) return undefined;
  return openShares(configuration, backend, "fastShareSecret", {
    scheme,
    secret: secrets.fastShareSecret ?? "",
  });
}

function openShares(
  { id, directory }: ReplicaConfiguration,
  backend: BlsBackend,
  field: keyof ReplicaSecrets,
  { scheme, secret }: { readonly scheme: SchemeKeys; readonly secret: string },
): ShareSigner {
  if (secret === "") throw wrongSecretError(field, directory);
  const signer = openShareSigner(backend, scheme.kind, secret);
  const key = shareKeyOf(backend, scheme.kind, secret);
  if (key === undefined || toHex(key) !== shareKeysOf(scheme)[id]) {
    throw wrongSecretError(field, directory);
  }
  return signer;
}

function wrongSecretError(field: keyof ReplicaSecrets, directory: string): ConfigurationError {
  return new ConfigurationError(
    `${join(directory, FILES.key)}: "${field}" does not belong to this replica's key in the genesis: ` +
      "restore both from the same `destiny init`",
  );
}

function readTlsKey(path: string, self: GenesisReplica): string {
  const remedy = "restore it from where `destiny init` wrote it";
  checkSecretFile(path, remedy);
  const pem = readText(path, remedy);
  const key = unlessFailing(() => createPrivateKey(pem));
  if (key === undefined || !new X509Certificate(self.certificate.pem).checkPrivateKey(key)) {
    throw new ConfigurationError(
      `${path} is not the key of this replica's certificate in the genesis: ${remedy}`,
    );
  }
  return pem;
}

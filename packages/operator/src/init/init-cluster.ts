import { mkdirSync, writeFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { setImmediate } from "node:timers/promises";
import { clusterDescriptionToJson, SEALING_KEYS_MAX } from "@destiny/client/cluster-description";
import { DEFAULT_PROTOCOL, defaultReplicas } from "@destiny/core/catalogue";
import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import { NEWEST_FEATURE_LEVEL, OLDEST_FEATURE_LEVEL, rulesOf } from "@destiny/core/kernel/rules";
import { KEY_VALUE } from "@destiny/core/key-value/key-value";
import { newClusterParameters, type Parameters } from "@destiny/core/parameters";
import { fromHex } from "@destiny/core/wire/hex";
import type { BlsBackend } from "@destiny/crypto/bls/backend";
import { openBls } from "@destiny/crypto/bls/open";
import type { SchemeKeys } from "@destiny/crypto/certificates/keys";
import {
  type HttpExposure,
  hostsOf,
  planAddresses,
  type ReplicaAddresses,
} from "@destiny/node/configuration/addresses";
import { CLUSTER_FILES } from "@destiny/node/configuration/cluster-files";
import { writeClientKey, writeReplicaKey } from "@destiny/node/configuration/key-files";
import { writeProtocolMemory } from "@destiny/node/configuration/protocol-memory";
import { FILES } from "@destiny/node/configuration/replica-configuration";
import { type LogLevel, newSettings } from "@destiny/node/configuration/replica-settings";
import { localSealingKey } from "@destiny/node/configuration/sealing-file";
import { writeServiceMemory } from "@destiny/node/configuration/service-memory";
import { createTokenFile } from "@destiny/node/configuration/token-file";
import { ignoreFolder } from "@destiny/node/files/git-ignore";
import { toJsonText, writeNewFile } from "@destiny/node/files/secret-file";
import { checkParametersFit, faultsOf, protocolOf } from "@destiny/node/genesis/check-genesis";
import { namesIn } from "@destiny/node/genesis/client-names";
import { describeCluster } from "@destiny/node/genesis/describe-cluster";
import { type Genesis, instanceCountOf, preambleOf } from "@destiny/node/genesis/genesis";
import { protocolFileOf } from "@destiny/node/genesis/own-protocol";
import { parseGenesis } from "@destiny/node/genesis/read-genesis";
import { mergeSealingKeys } from "@destiny/node/genesis/sealing-keys";
import { loadNamedProtocol } from "@destiny/node/protocols/cluster-protocol";
import type { EpochStart } from "@destiny/runtime/program/epoch-terms";
import { isSameService } from "@destiny/runtime/program/program";
import { TRANSLATIONS_FILE } from "@destiny/runtime/realm/translations";
import { createSignerDirectory } from "@destiny/signer/folder/signer-directory";
import { resolveAccessRules } from "./access-file.ts";
import { type DealtReplica, dealKeys } from "./deal.ts";
import { drawKeyPair } from "./draw-keys.ts";
import { type ClusterTerms, DEFAULT_NAME, firstGenesis } from "./first-genesis.ts";
import { checkEmpty, writeNewFolder } from "./new-folder.ts";

/** Largest cluster whose certificates are lists of signatures unless the plan says otherwise. */
export const LIST_REPLICAS_MAX = 9;

/** The specification of a new cluster. Every optional field has a default. */
export interface ClusterPlan extends ClusterTerms {
  /** If absent, as many as `defaultReplicas` gives for the protocol. */
  readonly replicas?: number | undefined;
  /** The folder to create. An existing folder must be empty. */
  readonly directory: string;
  /** `DEFAULT_PROTOCOL` if absent. */
  readonly protocol?: string | undefined;
  /** The translated modules of `program`, as `describeFirstProgram` gives them. They shorten the first start. */
  readonly translations?: string | undefined;
  /** Host of each replica, `{i}` standing for its id; `127.0.0.1` if absent. */
  readonly hostTemplate?: string | undefined;
  /** First port on each host; if absent, free ones are found on this machine, and 7100 is taken on others. */
  readonly basePort?: number | undefined;
  /** Who reaches the HTTP gateways; `loopback` if absent. */
  readonly http?: HttpExposure | undefined;
  /**
   * Who can reach the status listeners. The default is `exposed`, or `off` for replicas on a loopback
   * address.
   */
  readonly status?: HttpExposure | undefined;
  /** Origins of pages that may use the HTTP gateways from a browser; none if absent, `*` for all. */
  readonly origins?: readonly string[] | undefined;
  /** With `false`, the HTTP gateways also execute the plain requests of anybody. By default they only relay. */
  readonly relayOnly?: boolean | undefined;
  /** For a cluster on one machine: generates a token into the cluster's folder, with which all gateways execute plain requests. */
  readonly drawsToken?: boolean | undefined;
  /** For a cluster on one machine: generates a sealing key for each name into the cluster's folder. */
  readonly drawsSealingKeys?: boolean | undefined;
  /**
   * The public keys that approve changes, and how many of them must. If absent, one key is generated and written
   * to `admin.key`.
   */
  readonly administrators?: Genesis["administrators"];
  /** Kinds of certificates; if absent, lists of signatures in small clusters, else BLS. */
  readonly schemes?: Partial<Record<"commits" | "replies", SchemeKeys["kind"]>> | undefined;
  readonly logLevel?: LogLevel | undefined;
  /**
   * The state with which the cluster begins, and the function that writes it into the replicas' data folders.
   */
  readonly start?:
    | { readonly at: EpochStart; write(directories: readonly string[], genesis: Genesis): Promise<void> }
    | undefined;
}

/** A cluster that was made. */
export interface InitialCluster {
  readonly directory: string;
  readonly genesis: Genesis;
  /** One folder per replica, containing all files that the replica needs. */
  readonly replicaDirectories: readonly string[];
}

/**
 * Creates a cluster: the genesis, a folder for each replica, and a description and key for clients. The files
 * are written to a temporary folder and moved into place only when complete. Throws {@link
 * ConfigurationError} for an invalid plan, and the signal's reason if aborted.
 */
export async function initCluster(
  plan: ClusterPlan,
  log: (line: string) => void,
  signal?: AbortSignal,
): Promise<InitialCluster> {
  const directory = resolve(plan.directory);
  checkEmpty(directory);
  const dealt = await dealCluster(plan, log);
  let { genesis } = dealt;
  await writeNewFolder(directory, CLUSTER_FILES.genesis, async (draft) => {
    if (plan.drawsToken) createTokenFile(join(draft, CLUSTER_FILES.token));
    if (plan.drawsSealingKeys) genesis = await withLocalSealingKeys(genesis, draft);
    await writeCluster(draft, { ...dealt, genesis }, plan, signal);
    const stores = genesis.replicas.map(({ id }) => join(draft, replicaFolderName(id), FILES.data));
    await plan.start?.write(stores, genesis);
  });
  const replicaDirectories = genesis.replicas.map(({ id }) => join(directory, replicaFolderName(id)));
  return { directory, genesis, replicaDirectories };
}

/** A new cluster with all its secrets. The seeds are in hex. */
interface DealtCluster {
  readonly genesis: Genesis;
  readonly addresses: readonly ReplicaAddresses[];
  readonly replicas: readonly DealtReplica[];
  readonly clientSeed: string;
  /** Absent if the plan names the administrators. */
  readonly adminSeed: string | undefined;
}

async function dealCluster(plan: ClusterPlan, log: (line: string) => void): Promise<DealtCluster> {
  const { protocol = DEFAULT_PROTOCOL, name = DEFAULT_NAME, schemes } = plan;
  const { replicas: n = defaultReplicas(protocol) } = plan;
  const parameters = plannedParameters(protocol, n, plan);
  const hosts = hostsOf(plan.hostTemplate ?? "127.0.0.1", n);
  const addresses = await planAddresses({
    hosts,
    basePort: plan.basePort,
    http: plan.http ?? "loopback",
    status: plan.status,
  });
  const kinds = { ...defaultSchemes(n), ...schemes };
  const usesBls = Object.values(kinds).some((kind) => kind !== "list");
  const { members, client, replicas } = await withBlsBackend(usesBls ? log : () => undefined, (backend) =>
    dealKeys({ name, protocol, parameters, addresses, schemes: kinds }, backend),
  );
  const administrator = drawKeyPair();
  const described = firstGenesis(plan, {
    ...members,
    protocol,
    parameters,
    ownClients: [client.publicKey, ...members.replicas.map(({ gatewayKey }) => gatewayKey)],
    administrators: plan.administrators ?? { keys: [administrator.publicKey], threshold: 1 },
    protocolFile: protocolFileOf(protocolOf(protocol), n, parameters.slowReplicas),
    start: plan.start?.at,
  });
  const access = plan.access && resolveAccessRules(plan.access, described, () => fromHex(client.secret));
  const genesis = { ...described, ...(access && { access }) };
  // Validate the genesis now, as every replica will at startup.
  await loadNamedProtocol(protocol);
  parseGenesis(genesis);
  const adminSeed = plan.administrators === undefined ? administrator.secret : undefined;
  return { genesis, addresses, replicas, clientSeed: client.secret, adminSeed };
}

/**
 * The parameters of a new cluster: the defaults for its size, and the chosen ones. Throws
 * `ConfigurationError` if these do not go together.
 */
export function plannedParameters(
  protocol: string,
  n: number,
  {
    parameters: chosen,
    isOutsideRealm,
    sharesGlobals,
    service = KEY_VALUE,
  }: Pick<ClusterPlan, "parameters" | "isOutsideRealm" | "sharesGlobals" | "service">,
): Parameters {
  // New clusters prove their replies under every protocol.
  const parameters = newClusterParameters(n, { ...chosen, replies: chosen?.replies ?? "proven" });
  checkNewLevel(parameters);
  if (protocol === DEFAULT_PROTOCOL && n < defaultReplicas(protocol)) {
    throw new ConfigurationError(
      `${protocol} needs ${defaultReplicas(protocol)} replicas, so that one may be taken over, and this cluster has ${n}: give it more, ` +
        "or choose --protocol destiny, which runs on 3 and survives an intruder only with external signers",
    );
  }
  faultsOf(protocol, n, parameters.slowReplicas);
  checkParametersFit(parameters);
  const { versionLevels, level } = rulesOf(parameters);
  return {
    ...(isOutsideRealm && { uncountedCollections: true }),
    ...(sharesGlobals && !versionLevels && { sharedGlobals: true }),
    ...(versionLevels && !isSameService(service, KEY_VALUE) && { versionLevel: level }),
    ...parameters,
  };
}

/** Throws `ConfigurationError` for parameters with which only a past epoch can be described. */
function checkNewLevel(parameters: Parameters): void {
  const { featureLevel = 1, treeFrom, storageLevel } = parameters;
  if (featureLevel < OLDEST_FEATURE_LEVEL || featureLevel > NEWEST_FEATURE_LEVEL) {
    throw new ConfigurationError(
      `a new cluster needs feature level ${OLDEST_FEATURE_LEVEL} or ${NEWEST_FEATURE_LEVEL}, not ${featureLevel}: leave featureLevel out`,
    );
  }
  if (treeFrom !== 0 || storageLevel !== undefined)
    throw new ConfigurationError("a new cluster cannot choose treeFrom or storageLevel: leave them out");
}

/** The default kinds of certificates for n replicas. docs/design.md#certificates has the reasons. */
function defaultSchemes(n: number): Record<"commits" | "replies", SchemeKeys["kind"]> {
  if (n <= LIST_REPLICAS_MAX) return { commits: "list", replies: "list" };
  return { commits: "multisig", replies: "threshold" };
}

async function withBlsBackend<T>(
  log: (line: string) => void,
  use: (backend: BlsBackend) => Promise<T>,
): Promise<T> {
  const backend = openBls(log);
  try {
    return await use(backend);
  } finally {
    await backend.close();
  }
}

async function writeCluster(
  directory: string,
  { genesis, addresses, replicas, clientSeed, adminSeed }: DealtCluster,
  plan: ClusterPlan,
  signal: AbortSignal | undefined,
): Promise<void> {
  const { logLevel = "info", origins = [], relayOnly, service, program, hostTemplate, translations } = plan;
  const tokenFile = plan.drawsToken ? join("..", CLUSTER_FILES.token) : undefined;
  const genesisText = toJsonText(genesis);
  ignoreFolder(directory);
  writePublicFiles(directory, genesis);
  const { source } = protocolOf(genesis.protocol);
  const writeProtocol = (folder: string): void => {
    if (source !== undefined) writeProtocolMemory(folder, source.file);
  };
  writeProtocol(directory);
  writeClientKey(join(directory, CLUSTER_FILES.clientKey), clientSeed);
  if (adminSeed !== undefined) writeClientKey(join(directory, CLUSTER_FILES.adminKey), adminSeed);
  for (const [id, replica] of replicas.entries()) {
    // Writing a replica's folder blocks on the disk several times, so yield to let a Ctrl-C be handled.
    await setImmediate();
    signal?.throwIfAborted();
    const folder = join(directory, replicaFolderName(id));
    mkdirSync(folder, { mode: 0o700 });
    ignoreFolder(folder);
    writeNewFile(join(folder, FILES.genesis), genesisText, 0o644);
    const listen = addresses[id]?.listen;
    if (listen !== undefined) {
      const text = toJsonText(newSettings({ id, listen, logLevel, origins, relayOnly, tokenFile }));
      writeNewFile(join(folder, FILES.settings), text, 0o644);
    }
    if (program !== undefined)
      writeServiceMemory(folder, { service: service ?? null, program: resolve(program) });
    // No digest covers this file, so a replica on another machine makes its own. A checksum finds a lost write.
    if (translations && hostTemplate === undefined)
      writeFileSync(join(folder, TRANSLATIONS_FILE), translations, { mode: 0o600 });
    writeProtocol(folder);
    writeSecrets(folder, genesis, id, replica);
  }
}

/** Writes `genesis.json` and `client.json` into a cluster's folder. */
export function writePublicFiles(directory: string, genesis: Genesis): void {
  writeNewFile(join(directory, CLUSTER_FILES.genesis), toJsonText(genesis), 0o644);
  const description = clusterDescriptionToJson(describeCluster(genesis));
  writeNewFile(join(directory, CLUSTER_FILES.client), toJsonText(description), 0o644);
}

function writeSecrets(folder: string, genesis: Genesis, id: number, replica: DealtReplica): void {
  writeReplicaKey(join(folder, FILES.key), replica.secrets);
  writeNewFile(join(folder, FILES.tlsKey), replica.tlsKeyPem, 0o600);
  createSignerDirectory(join(folder, FILES.signer), {
    preamble: preambleOf(genesis),
    replica: id,
    bootEpoch: genesis.replicas[id]?.signer.bootEpoch ?? 0,
    instances: instanceCountOf(genesis),
    scheme: genesis.schemes.commits.kind,
    ...replica.signer,
  });
}

function replicaFolderName(id: number): string {
  return `replica-${id}`;
}

/** Generates a key into the folder for each name of the genesis, up to the limit. Issuers come first. */
async function withLocalSealingKeys(genesis: Genesis, directory: string): Promise<Genesis> {
  const { issuers, names } = genesis.admission;
  const owners = [...new Set([...namesIn({ issuers }), ...namesIn({ names })])].slice(0, SEALING_KEYS_MAX);
  const sealingKeys = mergeSealingKeys(
    await Promise.all(owners.map((name) => localSealingKey(directory, name))),
  );
  return sealingKeys === undefined ? genesis : { ...genesis, sealingKeys };
}

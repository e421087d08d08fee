import {
  CATALOGUE,
  findProtocol,
  LOADED_PROTOCOLS,
  type Protocol,
  type ProtocolFacts,
} from "@destiny/core/catalogue";
import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import type { FaultModel } from "@destiny/core/kernel/fault-model";
import { REPLICAS_MAX } from "@destiny/core/kernel/ids";
import { InvariantViolation } from "@destiny/core/kernel/invariant";
import { nearest } from "@destiny/core/kernel/nearest";
import { checkParameters, type Parameters, repliesOf } from "@destiny/core/parameters";
import { entriesMaxOf } from "@destiny/core/replica/replies/execution-proofs";
import { ENTRIES } from "@destiny/core/replica/replies/result-comparison";
import { fromHex } from "@destiny/core/wire/hex";
import { type SchemeKeys, shareKeysOf } from "@destiny/crypto/certificates/keys";
import { isSoundPoint } from "@destiny/crypto/signatures/ed25519";
import { fingerprintOfPem } from "../identity/fingerprint.ts";
import { checkAccessRules } from "./access-rules.ts";
import { checkLevel } from "./check-level.ts";
import { checkClientNames } from "./client-names.ts";
import { checkRemovedClients } from "./client-policy.ts";
import { checkFounding } from "./founding-data.ts";
import type { Genesis, GenesisReplica } from "./genesis.ts";
import { checkHistory } from "./history-readers.ts";
import { checkIssuers } from "./issuers.ts";
import { checkProtocolFile, ownProtocolOf } from "./own-protocol.ts";
import { checkOwners } from "./owners.ts";
import { checkSealingKeys } from "./sealing-keys.ts";

/**
 * Throws {@link ConfigurationError} if the fields of a genesis are inconsistent. Scheme keys and proofs of
 * possession need curve arithmetic and are checked by `openSchemes`.
 */
export function checkGenesis(genesis: Genesis): void {
  checkProtocolFile(genesis);
  const faults = faultsOfGenesis(genesis);
  if (genesis.identity !== undefined && genesis.format !== 1 && genesis.epoch === undefined) {
    throw new ConfigurationError(
      '"identity" is for format 1 only, since later ones allow for new addresses: drop it',
    );
  }
  checkParametersFit(genesis.parameters);
  checkProvable(genesis);
  for (const [place, replica] of genesis.replicas.entries()) checkReplica(replica, place);
  checkDistinct(genesis);
  checkFastScheme(genesis, faults);
  checkScheme("schemes.commits", genesis.schemes.commits, faults.n, faults.quorum);
  checkScheme("schemes.replies", genesis.schemes.replies, faults.n, faults.oneCorrect);
  checkClientPolicy(genesis);
  checkLevel(genesis);
  checkRemovedClients(genesis);
  checkClientNames(genesis);
  checkIssuers(genesis);
  checkSealingKeys(genesis);
  checkAdministrators(genesis);
  checkExternalSigners(genesis);
  checkFounding(genesis);
  checkAccessRules(genesis);
  checkHistory(genesis);
  checkOwners(genesis);
}

/** Looks up a protocol. For an unknown name, throws a {@link ConfigurationError} listing the known names. */
export function protocolOf(name: string): ProtocolFacts {
  const found = findProtocol(name);
  if (found !== undefined) return found;
  const names = CATALOGUE.map((protocol) => protocol.name);
  const meant = nearest(name, names);
  const hint = meant === undefined ? "" : ` (did you mean "${meant}"?)`;
  throw new ConfigurationError(`no protocol is called "${name}"${hint}: choose one of ${names.join(", ")}`);
}

/** The protocol of a genesis, built in or a user's. */
export function protocolOfGenesis({ protocol, protocolFile }: Genesis): ProtocolFacts {
  return protocolFile === undefined ? protocolOf(protocol) : ownProtocolOf(protocol, protocolFile);
}

/** The protocol of a genesis with its code, which `loadClusterProtocol` has loaded. */
export function loadedProtocolOf(genesis: Genesis): Protocol {
  const loaded = LOADED_PROTOCOLS.get(genesis.protocol);
  if (loaded === protocolOfGenesis(genesis)) return loaded;
  throw new ConfigurationError(`this process has not loaded the protocol ${genesis.protocol}`);
}

/**
 * The fault model of n replicas that run this protocol and allow for `slow` slow replicas. Throws
 * {@link ConfigurationError} if the protocol does not support these numbers or would tolerate no fault.
 */
export function faultsOf(named: string | ProtocolFacts, n: number, slow: number): FaultModel {
  const protocol = typeof named === "string" ? protocolOf(named) : named;
  if (slow > 0 && protocol.fastPath !== true) {
    throw new ConfigurationError(
      `${protocol.name} has no fast path, so it makes no allowance for slow replicas: leave slowReplicas at 0`,
    );
  }
  let fewest = 1;
  while (protocol.faults(fewest, slow).f < 1) fewest += 1;
  if (n < fewest || n > REPLICAS_MAX) {
    const beside = slow === 0 ? "" : ` with ${slow} slow`;
    throw new ConfigurationError(
      `${n} ${n === 1 ? "replica" : "replicas"} cannot run ${protocol.name}${beside}: give ${fewest} to ${REPLICAS_MAX}, so that one may fail`,
    );
  }
  return protocol.faults(n, slow);
}

/** The fault model of the cluster that a genesis describes. */
export function faultsOfGenesis(genesis: Genesis): FaultModel {
  return faultsOf(protocolOfGenesis(genesis), genesis.replicas.length, genesis.parameters.slowReplicas);
}

/** Refuses, with a {@link ConfigurationError}, parameters that do not go together. */
export function checkParametersFit(parameters: Parameters): void {
  try {
    checkParameters(parameters);
  } catch (error) {
    if (!(error instanceof InvariantViolation)) throw error;
    throw new ConfigurationError(
      `the parameters break ${error.message}: change checkpointPeriod (K) or orderWindow (W_O), ` +
        "referencesPerInstanceMax (b) or disseminationWindow (W_D)",
    );
  }
}

/** Whether the cluster of this genesis answers its clients with proofs of execution. */
export function provesReplies(genesis: Genesis): boolean {
  return repliesOf(protocolOfGenesis(genesis), genesis.parameters) === "proven";
}

/** Refuses slots that are too long for a proof. The protocol's own bound counts once its code is loaded. */
export function checkProvable(genesis: Genesis): void {
  const { replicas, parameters } = genesis;
  const { ordering } = LOADED_PROTOCOLS.get(genesis.protocol) ?? {};
  const entries = entriesMaxOf(ordering ?? {}, replicas.length, parameters);
  if (entries <= ENTRIES || !provesReplies(genesis)) return;
  throw new ConfigurationError(
    `a slot could have ${entries} batches, and proofs can name ${ENTRIES}: lower disseminationWindow`,
  );
}

function checkReplica(replica: GenesisReplica, place: number): void {
  const name = `replicas[${place}]`;
  if (replica.id !== place) {
    throw new ConfigurationError(
      `${name} has the id ${replica.id}: give each its place in the list, ${place}`,
    );
  }
  if (fingerprintOfPem(replica.certificate.pem) !== replica.certificate.fingerprint) {
    throw new ConfigurationError(
      `the fingerprint of ${name} is not that of its certificate: copy both again`,
    );
  }
  for (const [field, key] of ed25519KeysOf(replica)) checkEd25519Key(`${name}.${field}`, key);
}

function ed25519KeysOf({ hostKey, signer, gatewayKey }: GenesisReplica): [string, string][] {
  return [
    ["hostKey", hostKey],
    ["signer.identityKey", signer.identityKey],
    ["gatewayKey", gatewayKey],
  ];
}

function checkEd25519Key(name: string, key: string): void {
  if (isSoundPoint(fromHex(key))) return;
  throw new ConfigurationError(
    `${name} is no sound Ed25519 key (it has small order, or an invalid encoding): make a new key`,
  );
}

/** Throws if an address, a certificate or a key occurs twice in the genesis. */
function checkDistinct({ replicas, schemes }: Genesis): void {
  const owners = new Map<string, string>();
  const reserve = (kind: string, value: string, owner: string): void => {
    const other = owners.get(`${kind} ${value}`);
    if (other !== undefined)
      throw new ConfigurationError(`${other} and ${owner} share ${kind} ${value}: give each its own`);
    owners.set(`${kind} ${value}`, owner);
  };
  for (const replica of replicas) {
    const name = `replicas[${replica.id}]`;
    for (const field of ["mesh", "client", "http", "status"] as const) {
      const address = replica[field];
      if (address !== null)
        reserve("the address", `${address.host.toLowerCase()}:${address.port}`, `${name}.${field}`);
    }
    reserve("the number", String(replica.member ?? replica.id), name);
    reserve("the certificate", replica.certificate.fingerprint, name);
    for (const [field, key] of ed25519KeysOf(replica)) reserve("the key", key, `${name}.${field}`);
  }
  for (const purpose of ["commits", "replies", "fast"] as const) {
    for (const [i, key] of keysOf(schemes[purpose]).entries())
      reserve("the key", key, `schemes.${purpose}[${i}]`);
  }
}

function keysOf(scheme: SchemeKeys | undefined): readonly string[] {
  return scheme === undefined ? [] : shareKeysOf(scheme);
}

function checkFastScheme(genesis: Genesis, faults: FaultModel): void {
  const { schemes } = genesis;
  const wanted = protocolOfGenesis(genesis).fastPath === true;
  if (wanted !== (schemes.fast !== undefined)) {
    const remedy = wanted ? "deal keys for it" : "drop it";
    throw new ConfigurationError(`schemes.fast is for protocols with a fast path only: ${remedy}`);
  }
  if (schemes.fast !== undefined) checkScheme("schemes.fast", schemes.fast, faults.n, faults.fastQuorum);
}

function checkScheme(name: string, scheme: SchemeKeys, n: number, threshold: number): void {
  const count = shareKeysOf(scheme).length;
  if (count !== n) throw new ConfigurationError(`${name} has ${count} keys for ${n} replicas: give each one`);
  if (scheme.threshold !== threshold) {
    throw new ConfigurationError(
      `${name}.threshold is ${scheme.threshold}, but with these replicas it must be ${threshold}: deal keys anew`,
    );
  }
}

function checkAdministrators({ administrators, epoch, identity }: Genesis): void {
  if (epoch !== undefined && (administrators === undefined || identity === undefined))
    throw new ConfigurationError(
      "the description of a later epoch must name its cluster and its administrators",
    );
  if (administrators === undefined) return;
  const { keys, threshold } = administrators;
  for (const [i, key] of keys.entries()) checkEd25519Key(`administrators.keys[${i}]`, key);
  if (new Set(keys).size < keys.length)
    throw new ConfigurationError("an administrator is listed twice: drop one");
  if (threshold > keys.length)
    throw new ConfigurationError(
      `${threshold} approvals are needed, but there are ${keys.length} administrators`,
    );
}

/**
 * Throws unless the genesis lets external signers protect the cluster. They would protect nothing if a
 * replica held a key that approves its signer's replacement, or if a dealer had seen the signer's share of a
 * threshold key.
 */
function checkExternalSigners({ replicas, administrators, schemes }: Genesis): void {
  if (!replicas.some(({ signer }) => signer.external)) return;
  if (schemes.commits.kind === "threshold")
    throw new ConfigurationError(
      "external signers cannot have a threshold key for commits, because a dealer knows its shares",
    );
  const held = new Set(replicas.flatMap((replica) => ed25519KeysOf(replica).map(([, key]) => key)));
  for (const scheme of Object.values(schemes)) for (const key of keysOf(scheme)) held.add(key);
  if (administrators?.keys.every((key) => !held.has(key))) return;
  throw new ConfigurationError(
    "external signers need administrators whose keys no replica holds: name such keys first, in a running cluster with destiny admins",
  );
}

function checkClientPolicy({ admission, replicas }: Genesis): void {
  if (admission.type === "anyone") return;
  const admitted = new Set<string>();
  for (const [i, client] of admission.clients.entries()) {
    checkEd25519Key(`admission.clients[${i}]`, client);
    if (admitted.has(client))
      throw new ConfigurationError(`admission.clients[${i}] is listed twice: drop it`);
    admitted.add(client);
  }
  const outside = replicas.find(({ gatewayKey }) => !admitted.has(gatewayKey));
  if (outside === undefined) return;
  throw new ConfigurationError(
    `the gateway of replica ${outside.id} may not submit: add its gatewayKey to admission.clients`,
  );
}

import { STATE_KINDS } from "@destiny/core/frames";
import { hasFeature } from "@destiny/core/kernel/features";
import type { ReplicaId } from "@destiny/core/kernel/ids";
import { present } from "@destiny/core/kernel/invariant";
import { Misbehaviour } from "@destiny/core/kernel/misbehaviour";
import type { BatchObserver } from "@destiny/core/ordering/orderer";
import { Replica, type ReplicaOptions } from "@destiny/core/replica/replica";
import type { Service } from "@destiny/core/service/service";
import { fromDigest } from "@destiny/core/wire/reader";
import { openBls } from "@destiny/crypto/bls/open";
import type { ShareSigner } from "@destiny/crypto/certificates/scheme";
import { type Ed25519Key, openEd25519 } from "@destiny/crypto/signatures/ed25519";
import { SignatureVerifier } from "@destiny/crypto/signatures/verifier";
import type { SignerBirth } from "@destiny/crypto/trusted/signer-directory";
import { type SpawnedSigner, spawnSigner } from "@destiny/crypto/trusted/spawn";
import { ClientServer } from "../clients/client-server.ts";
import { affordableConnections, openFilesMax } from "../clients/open-files.ts";
import {
  openFastShares,
  openReplyShares,
  type ReplicaConfiguration,
} from "../configuration/replica-configuration.ts";
import { ServiceVersions } from "../epochs/service-versions.ts";
import { protocolOf } from "../genesis/check-genesis.ts";
import { type Genesis, identityOf, instanceCountOf, parametersOf, preambleOf } from "../genesis/genesis.ts";
import { canReadmit, checkSubsystem } from "../genesis/open-schemes.ts";
import { Mesh } from "../mesh/mesh.ts";
import type { HostRecorder } from "../observability/host-recorder.ts";
import { Store } from "../store/store.ts";
import { clientPolicyOf, executionOptionsOf, openVerifier, type Verifying } from "./from-genesis.ts";
import { confirmSigner, originOf, pastOfSigner, refusalOfOldFolder } from "./old-folder.ts";
import { withHistory } from "./open-history.ts";
import { openReplayCheck } from "./open-replay-check.ts";
import { OverloadDetector } from "./overload-detector.ts";
import { ReplicaDriver } from "./replica-driver.ts";
import { RunningNode } from "./running-node.ts";
import { introduce, membersOf } from "./subsystems.ts";
import { timeOptionsOf } from "./time-options.ts";
import type { HostLog, RunningReplica } from "./types.ts";

/** What a replica runs with, beside its configuration. */
export interface HostOptions {
  readonly log: HostLog;
  readonly recorder: HostRecorder;
  /** The key-value store if absent. */
  readonly services?: ServiceVersions | undefined;
  /** Is notified of each batch's progress. */
  readonly observer?: BatchObserver | undefined;
}

/**
 * Starts a replica from its folder: store, trusted signer, links to its peers, and its port for clients. Throws
 * ConfigurationError for what the operator can mend; nothing is left running then.
 */
export async function startReplica(
  configuration: ReplicaConfiguration,
  options: HostOptions,
): Promise<RunningReplica> {
  const { services = new ServiceVersions(undefined, options) } = options;
  const service = services.open(configuration.genesis);
  const node = new RunningNode(configuration, options.log);
  try {
    await assemble(node, configuration, { ...options, service });
  } catch (error) {
    await node.stop();
    throw error;
  }
  return node;
}

/**
 * Starts the parts in dependency order: cryptography, signer and store, driver (which recovers from the
 * store), mesh, and last the client server. So no input arrives before its consumer exists.
 */
async function assemble(
  node: RunningNode,
  configuration: ReplicaConfiguration,
  { log, recorder, service, observer }: HostOptions & { readonly service: Service },
): Promise<void> {
  const { genesis, preamble, id, self } = configuration;
  const failed = (error: Error): void => node.fail(error);
  const { verifier, ...cryptography } = await openCryptography(node, configuration, log);
  const past = pastOfSigner(configuration);
  const { store, subsystem } = await openStore(node, configuration, { log, recorder });
  checkSubsystem(genesis, id, subsystem.description);
  const memory = originOf(configuration, store, { past, bootEpoch: subsystem.description.bootEpoch });
  const identities = await readmissionOf(genesis, subsystem);

  const checked = withHistory(openReplayCheck(node, configuration, { store, service, log }), configuration, {
    store,
    identity: identityOf(genesis),
  });
  const links: { mesh: Mesh | null } = { mesh: null };
  const replies: { server: ClientServer | null } = { server: null };
  const driver = new ReplicaDriver({
    self: id,
    create: (outbox) =>
      createReplica(configuration, log, { ...checked, outbox, identities, observer, memory }),
    store,
    separateCertificates: hasFeature(parametersOf(genesis), "separateCertificates"),
    verifier,
    links: {
      send: (to, frame) => links.mesh?.send(to, frame),
      broadcast: (frame, isUrgent) => links.mesh?.broadcast(frame, isUrgent),
      pause: (peer) => links.mesh?.pause(peer),
      resume: (peer) => links.mesh?.resume(peer),
    },
    jobs: { preamble, ...cryptography, subsystem },
    recorder,
    reply: (reply) => replies.server?.send(reply.client, reply),
    report: (peer, reason) => {
      node.report(peer, reason);
      if (reason === Misbehaviour.OldMemory) failed(refusalOfOldFolder(configuration));
    },
    failed,
  });
  node.onStop(async () => driver.stop());
  await driver.recover();

  links.mesh = await openMesh(node, configuration, driver, log);
  driver.start();
  await confirmSigner(configuration, store, subsystem.description.bootEpoch);
  replies.server = await openClientServer(node, configuration, driver);
  node.run({ driver, store, mesh: links.mesh, clients: replies.server, subsystem: subsystem.description });
  log("info", "serving", { replica: id, client: `${self.client.host}:${replies.server.port}` });
}

/** Opens the store, which starts the signer once the data folder is locked. */
async function openStore(
  node: RunningNode,
  configuration: ReplicaConfiguration,
  { log, recorder }: HostOptions,
): Promise<{ readonly store: Store; readonly subsystem: SpawnedSigner }> {
  const { preamble, id, limits } = configuration;
  let signer: SpawnedSigner | undefined;
  const store = await Store.open({
    dir: configuration.dataDirectory,
    cluster: preamble.cluster,
    replica: id,
    historyBytesMax: limits.historyBytesMax,
    keptKinds: STATE_KINDS,
    keeper: async () => {
      signer = await startSigner(node, configuration, log);
      return signer;
    },
    failed: (error) => node.fail(error),
    synced: (records, seconds) => recorder.groupSynced(records, seconds),
  });
  node.onStop(() => store.close());
  return { store, subsystem: present(signer, "the signer that keeps the store's records") };
}

/** The identities that readmission needs; undefined if the cluster has no readmission. */
async function readmissionOf(genesis: Genesis, signer: SpawnedSigner): Promise<ReplicaOptions["identities"]> {
  return canReadmit(genesis) ? { genesis: membersOf(genesis), own: await introduce(signer) } : undefined;
}

async function startSigner(
  node: RunningNode,
  { signerDirectory, signerSocketPath: socketPath, genesis, id }: ReplicaConfiguration,
  log: HostLog,
): Promise<SpawnedSigner> {
  const onLog = (text: string): void => log("warn", "signer", { text: text.trimEnd() });
  const signer = await spawnSigner(signerDirectory, { socketPath, birth: birthOf(genesis, id), onLog });
  node.onStop(() => signer.close());
  return signer;
}

/**
 * The parameters for creating a signer that replaces a lost one; undefined if the cluster has no readmission.
 */
function birthOf(genesis: Genesis, replica: ReplicaId): SignerBirth | undefined {
  if (!canReadmit(genesis)) return undefined;
  const cluster = Buffer.from(fromDigest(preambleOf(genesis).cluster)).toString("hex");
  return { cluster, replica, instances: instanceCountOf(genesis), scheme: genesis.schemes.commits.kind };
}

function createReplica(
  configuration: ReplicaConfiguration,
  log: HostLog,
  around: Pick<ReplicaOptions, "service" | "onResults" | "outbox" | "identities" | "observer" | "memory">,
): Replica {
  const { genesis, id } = configuration;
  const protocol = protocolOf(genesis.protocol);
  return new Replica({
    self: id,
    ordering: protocol.ordering,
    replies: protocol.replies,
    ...executionOptionsOf(genesis),
    ...timeOptionsOf(log),
    ...around,
  });
}

interface Cryptography extends Verifying {
  readonly hostKey: Ed25519Key;
  /** Makes this replica's shares of scheme pi. */
  readonly shareSigner: ShareSigner;
  /** Makes this replica's shares of scheme sigma. */
  readonly fastSigner: ShareSigner | undefined;
}

async function openCryptography(
  node: RunningNode,
  configuration: ReplicaConfiguration,
  log: HostLog,
): Promise<Cryptography> {
  const backend = openBls((line) => log("warn", "bls", { line }));
  node.onStop(() => backend.close());
  const signatures = new SignatureVerifier(openEd25519());
  node.onStop(() => signatures.close());
  const verifying = await openVerifier(configuration.genesis, backend, signatures);
  const hostKey = openEd25519().keyFromSeed(Buffer.from(configuration.secrets.hostSeed, "hex"));
  const shareSigner = openReplyShares(configuration, backend);
  const fastSigner = openFastShares(configuration, backend);
  return { ...verifying, hostKey, shareSigner, fastSigner };
}

async function openMesh(
  node: RunningNode,
  configuration: ReplicaConfiguration,
  driver: ReplicaDriver<Replica>,
  log: HostLog,
): Promise<Mesh> {
  const { genesis, id, self, listen, limits, preamble, tlsKeyPem } = configuration;
  const mesh = await Mesh.open({
    self: id,
    peers: genesis.replicas
      .filter((replica) => replica.id !== id)
      .map(({ id: peer, mesh: { host, port }, certificate: { fingerprint, pem } }) => {
        return { id: peer, host, port, fingerprint, certPem: pem };
      }),
    listen: listen.mesh,
    certPem: self.certificate.pem,
    keyPem: tlsKeyPem,
    cluster: preamble.cluster,
    limits: { backlogBytesMax: limits.meshBacklogBytesMax },
    onFrame: (from, frame) => driver.onFrame(from, frame),
    onLink: (peer, up) => {
      log("info", up ? "link up" : "link down", { peer });
      if (up) driver.onLink();
    },
    report: (peer, fault) => node.report(peer, fault),
    log: (event, fields) => log("debug", event, fields),
  });
  node.onStop(() => mesh.close());
  return mesh;
}

async function openClientServer(
  node: RunningNode,
  configuration: ReplicaConfiguration,
  driver: ReplicaDriver<Replica>,
): Promise<ClientServer> {
  const { id, self, listen, limits, preamble, tlsKeyPem, genesis } = configuration;
  const clientPolicy = clientPolicyOf(genesis);
  const overload = new OverloadDetector();
  const server = await ClientServer.open({
    replica: id,
    cluster: preamble.cluster,
    listen: listen.client,
    certPem: self.certificate.pem,
    keyPem: tlsKeyPem,
    limits: {
      connectionsMax: affordableConnections(limits.clientConnectionsMax, openFilesMax()),
      backlogBytesMax: limits.clientBacklogBytesMax,
    },
    coordinatorOf: (client) => driver.replica.coordinatorOf(client),
    noticeFor: (client) => {
      const { replica } = driver;
      const { assigns } = replica;
      return { client, latest: replica.latestOf(client), assigns, crowded: assigns && overload.crowded };
    },
    admits: (client) => clientPolicy.type === "anyone" || clientPolicy.clients.has(client),
    onSubmit: async (request, from) => {
      if (await driver.submit(request)) from.prove();
    },
    onAssign: async (assign, from) => {
      if (await driver.reassign(assign)) from.prove();
    },
    reads: driver.reads,
    report: (fault) => node.report(undefined, `client-${fault}`),
  });
  node.onStop(() => server.close());
  return server;
}

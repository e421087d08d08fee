import { existsSync, readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { STATE_KINDS } from "@destiny/core/frames";
import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import type { ReplicaId } from "@destiny/core/kernel/ids";
import { present } from "@destiny/core/kernel/invariant";
import { holdsState } from "@destiny/core/replica/machine/learner";
import type { DiskPorts } from "@destiny/core/replica/machine/machine-ports";
import type { SignerPast } from "@destiny/core/replica/machine/memory-origin";
import { toHex } from "@destiny/core/wire/hex";
import type { BlsBackend } from "@destiny/crypto/bls/backend";
import { digestOf } from "@destiny/crypto/hash/sha256";
import { signerCryptographyOf } from "@destiny/crypto/trusted/cryptography";
import type { SubsystemDescription, TrustedSubsystem } from "@destiny/signer/connection/subsystem";
import { bearSigner, type SignerBirth } from "@destiny/signer/folder/signer-directory";
import { replaceFile } from "@destiny/system/files/replace-file";
import type { JobThreads } from "@destiny/system/threads/job-threads";
import { defaultCacheBytes, memoryOfProcess } from "../../configuration/cache-size.ts";
import type { ReplicaConfiguration } from "../../configuration/replica-configuration.ts";
import { faultsOfGenesis } from "../../genesis/check-genesis.ts";
import { firstStateOf } from "../../genesis/epoch.ts";
import { type Genesis, instanceCountOf, preambleOf } from "../../genesis/genesis.ts";
import { bindSubsystem, canReadmit, checkOwnSigner } from "../../genesis/open-schemes.ts";
import { warnOfRemoteFileSystem } from "../../observability/file-system.ts";
import { dataPath } from "../../store/file/layout.ts";
import { releaseSpareFiles } from "../../store/file/spare-files.ts";
import { Store, type StoreOptions } from "../../store/store.ts";
import { AttachmentHost } from "../attachments/attachment-host.ts";
import { EmbeddedFolder, pastOfSigner } from "../signer/embedded-folder.ts";
import { EmbeddedSubsystem } from "../signer/embedded-subsystem.ts";
import { awaitOwnSigner } from "../signer/external-signer.ts";
import type { HostOptions } from "./host-options.ts";
import { confirmSigner, originOf } from "./old-folder.ts";
import { StopList } from "./stop-list.ts";

/** The file with the member number for which a new machine has fetched the state. */
const JOINED_AS_FILE = "joined-as";

const DAMAGE_WARNING =
  "stored data cannot be read, and is not served to others. The replica goes on: check its disk";

/** A machine's store, attachments and trusted signer, which stay open from one epoch to the next. */
export interface Disk {
  readonly store: Store;
  readonly signer: TrustedSubsystem;
  readonly past: SignerPast;
  readonly attachments: AttachmentHost;
  close(): Promise<void>;
}

interface Opening {
  readonly configuration: ReplicaConfiguration;
  readonly options: HostOptions & { readonly backend: BlsBackend; readonly threads: JobThreads };
  readonly failed: (error: Error) => void;
  readonly parts: StopList;
}

/** A signer that can say what it remembers of the store, and that signs once it has the open store. */
interface FoundSigner {
  readonly past: SignerPast;
  readonly recall: NonNullable<StoreOptions["recall"]>;
  attach(store: Store): Promise<TrustedSubsystem>;
}

/**
 * Opens the store and the signer. The store locks the data folder first, and then opens the embedded signer's
 * folder or waits for the external signer. If the promise rejects, nothing is left open.
 */
export async function openDisk(
  configuration: ReplicaConfiguration,
  options: Opening["options"],
  failed: (error: Error) => void,
): Promise<Disk> {
  const { preamble, member, limits, externalSigner, genesis, self } = configuration;
  const hosts = genesis.replicas.map(({ mesh }) => mesh.host);
  releaseSpareFiles(configuration.dataDirectory);
  claimData(configuration);
  const parts = new StopList();
  let found: FoundSigner | undefined;
  const recall: FoundSigner["recall"] = async () => {
    const find = externalSigner ? reachExternalSigner : findEmbeddedSigner;
    found = await find({ configuration, options, failed, parts });
    return found.recall();
  };
  try {
    const store = await Store.open({
      dir: configuration.dataDirectory,
      cluster: preamble.cluster,
      replica: member,
      recall,
      failed,
      historyBytesMax: limits.historyBytesMax,
      cacheBytesMax: limits.cacheBytesMax ?? defaultCacheBytes(memoryOfProcess(), self.mesh.host, hosts),
      threads: options.threads,
      keptKinds: STATE_KINDS,
      damaged: (file, reason) => options.log("warn", DAMAGE_WARNING, { file, reason }),
      synced: (records, seconds) => options.recorder.groupSynced(records, seconds),
    });
    parts.onStop(() => store.close());
    const { past, attach } = present(found, "the signer that the store has asked for");
    const { dataDirectory } = configuration;
    void warnOfRemoteFileSystem(dataDirectory, options.log);
    const attachments = new AttachmentHost({ ...options, cluster: preamble.cluster, dataDirectory, failed });
    parts.onStop(() => attachments.close());
    return { store, signer: await attach(store), past, attachments, close: () => parts.stop() };
  } catch (error) {
    await parts.stop();
    throw error;
  }
}

function findEmbeddedSigner({ configuration, options, failed, parts }: Opening): FoundSigner {
  const { genesis, id, epochs, directory, dataDirectory, signerDirectory } = configuration;
  const past = pastOfSigner(signerDirectory);
  const cryptography = signerCryptographyOf(options.backend);
  const birth = replacementSignerParameters(genesis, id);
  if (birth !== undefined && bearSigner(signerDirectory, birth, cryptography))
    options.log("warn", "the signer's folder was empty, and the new signer has to be admitted", {});
  const folder = new EmbeddedFolder(signerDirectory);
  parts.onStop(() => folder.close());
  const hasCounters = faultsOfGenesis(genesis).kind === "hybrid";
  const remedy =
    birth === undefined
      ? "leave this replica out: a cluster with threshold certificates admits no new signer"
      : `move ${signerDirectory} away too: the replica then gets a new signer`;
  const attach = (store: Store): Promise<TrustedSubsystem> => {
    refuseLaterStore(store, epochs.at(-1) ?? genesis, directory);
    const check = (found: SubsystemDescription): void => checkOwnSigner(genesis, id, found);
    const terms = { epoch: genesis.epoch ?? 0, hasCounters, remedy, check };
    return EmbeddedSubsystem.open({ ...terms, folder, store, dataDirectory, cryptography, failed });
  };
  return { past, recall: async () => folder.remembered, attach };
}

async function reachExternalSigner({ configuration, options, failed, parts }: Opening): Promise<FoundSigner> {
  const signer = await awaitOwnSigner(configuration, options);
  parts.onStop(() => signer.close());
  void signer.lost.then(failed);
  const { tier, bootEpoch } = signer.description;
  options.log("info", "connected to the external signer", { tier, bootEpoch });
  const past = signer.hasServed ? "started" : "never-started";
  // An attested signer (tier T3) has no journal, and so remembers nothing of the store.
  if (tier === "T3") return { past, recall: async () => undefined, attach: async () => signer };
  const attach = async (store: Store): Promise<TrustedSubsystem> => {
    const { run } = store;
    // The mark travels with the requests that have waited for the same group. `lost` reports a failure.
    const sendMark = (position: number): Promise<void> => signer.mark(run, position).catch(() => {});
    store.onDurable((position) => void sendMark(position));
    await sendMark(store.durablePosition);
    return signer;
  };
  return { past, recall: async () => (await signer.recall()).at(-1), attach };
}

/**
 * Records the member number for which this machine fetches the state, and deletes a store that was made under
 * another number. That happens if a cancelled change gave the machine another number. A store is valid for
 * one number only.
 */
function claimData({ directory, dataDirectory, member, epochs, genesis }: ReplicaConfiguration): void {
  const path = join(directory, JOINED_AS_FILE);
  const before = existsSync(path) ? Number(readFileSync(path, "utf8")) : null;
  if (before === member || (before === null && epochs.includes(genesis))) return;
  if (before !== null) rmSync(dataPath(dataDirectory), { force: true });
  replaceFile(path, `${member}\n`);
}

/** The operations that bring a store and a signer into `epoch`, the newest epoch that the machine knows. */
export function diskPortsOf(disk: Disk, configuration: ReplicaConfiguration, epoch: Genesis): DiskPorts {
  const { store, signer, past } = disk;
  const { genesis, id, directory } = configuration;
  const { bootEpoch } = signer.description;
  return {
    signerEpoch: () => signer.description.preamble.configuration,
    memoryOrigin: (advances) => originOf(configuration, store, { past, bootEpoch, advances }),
    confirmSigner: () => confirmSigner(configuration, store, bootEpoch),
    advanceStore() {
      refuseLaterStore(store, epoch, directory);
      return store.beginEpoch(epoch.epoch ?? 0);
    },
    advanceSigner: () => bindSubsystem(genesis, id, signer),
    holdsState: () => holdsStateOf(epoch, store),
  };
}

function holdsStateOf(epoch: Genesis, store: Store): boolean {
  const firstState = firstStateOf(epoch);
  const saved = firstState === null ? undefined : store.loadCheckpoint();
  // The first two pages tell whether the state is a tree, and name its root.
  const pages = [0, 1]
    .slice(0, saved?.pageCount ?? 0)
    .map((index) => saved?.page(index) ?? new Uint8Array(0));
  const restored = saved === undefined ? null : { seq: saved.seq, pages };
  return holdsState(restored, { firstState, hash: digestOf }, store.nodes);
}

function refuseLaterStore(store: Store, { epoch = 0 }: Genesis, directory: string): void {
  if (store.epoch <= epoch) return;
  throw new ConfigurationError(
    `the data in ${directory} is of epoch ${store.epoch}, and the handovers there lead only to epoch ${epoch}: ` +
      "copy the folder epochs/ from another replica",
  );
}

/**
 * The parameters for creating a signer that replaces a lost one; undefined if the cluster has no readmission.
 */
function replacementSignerParameters(genesis: Genesis, replica: ReplicaId): SignerBirth | undefined {
  if (!canReadmit(genesis)) return undefined;
  const cluster = toHex(preambleOf(genesis).cluster);
  const birth = {
    cluster,
    replica,
    instances: instanceCountOf(genesis),
    scheme: genesis.schemes.commits.kind,
  };
  return genesis.epoch === undefined ? birth : { ...birth, epoch: genesis.epoch };
}

import { existsSync, readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { STATE_KINDS } from "@destiny/core/frames";
import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import type { ReplicaId } from "@destiny/core/kernel/ids";
import { present } from "@destiny/core/kernel/invariant";
import type { MemoryOrigin } from "@destiny/core/replica/memory-check";
import { toHex } from "@destiny/core/wire/hex";
import { spawnSigner } from "@destiny/crypto/trusted/spawn";
import type { RecordKeeper, TrustedSubsystem } from "@destiny/signer/connection/subsystem";
import type { SignerBirth } from "@destiny/signer/folder/signer-directory";
import { replaceFile } from "@destiny/system/files/replace-file";
import type { ReplicaConfiguration } from "../../configuration/replica-configuration.ts";
import { type Genesis, instanceCountOf, preambleOf } from "../../genesis/genesis.ts";
import { bindSubsystem, canReadmit } from "../../genesis/open-schemes.ts";
import { dataPath } from "../../store/file/layout.ts";
import { Store } from "../../store/store.ts";
import { awaitOwnSigner } from "../signer/external-signer.ts";
import type { HostOptions } from "./host-options.ts";
import { confirmSigner, originOf, pastOfSigner, type SignerPast } from "./old-folder.ts";
import { StopList } from "./stop-list.ts";

/** The file with the member number for which a new machine has fetched the state. */
const JOINED_AS_FILE = "joined-as";

interface OpenedSigner {
  readonly signer: TrustedSubsystem & RecordKeeper;
  readonly past: SignerPast;
}

/** A machine's store and trusted signer, which stay open from one epoch to the next. */
export interface Disk extends OpenedSigner {
  readonly store: Store;
  close(): Promise<void>;
}

/**
 * Opens the store and the signer. The store locks the data folder first, and then starts the child signer or
 * waits for the external one. If the promise rejects, nothing is left running.
 */
export async function openDisk(
  configuration: ReplicaConfiguration,
  options: HostOptions,
  failed: (error: Error) => void,
): Promise<Disk> {
  const { preamble, member, limits, externalSigner } = configuration;
  const { recorder } = options;
  claimData(configuration);
  const parts = new StopList();
  let opened: OpenedSigner | undefined;
  const keeper = async (): Promise<RecordKeeper | undefined> => {
    opened = await (externalSigner
      ? reachExternalSigner(configuration, options, failed)
      : startChildSigner(configuration, options));
    const { signer } = opened;
    parts.onStop(() => signer.close());
    // An attested signer (tier T3) has no journal to keep records in, so the store syncs each write by
    // itself.
    return signer.tier === "T3" ? undefined : signer;
  };
  try {
    const store = await Store.open({
      ...{ dir: configuration.dataDirectory, cluster: preamble.cluster, replica: member, keeper, failed },
      historyBytesMax: limits.historyBytesMax,
      keptKinds: STATE_KINDS,
      synced: (records, seconds) => recorder.groupSynced(records, seconds),
    });
    parts.onStop(() => store.close());
    return {
      store,
      ...present(opened, "the signer that the store has asked for"),
      close: () => parts.stop(),
    };
  } catch (error) {
    await parts.stop();
    throw error;
  }
}

async function startChildSigner(
  configuration: ReplicaConfiguration,
  { log }: HostOptions,
): Promise<OpenedSigner> {
  const { genesis, id, signerDirectory, signerSocketPath: socketPath } = configuration;
  const past = pastOfSigner(configuration);
  const onLog = (text: string): void => log("warn", "signer", { text: text.trimEnd() });
  return {
    signer: await spawnSigner(signerDirectory, {
      socketPath,
      birth: replacementSignerParameters(genesis, id),
      onLog,
    }),
    past,
  };
}

async function reachExternalSigner(
  configuration: ReplicaConfiguration,
  options: HostOptions,
  failed: (error: Error) => void,
): Promise<OpenedSigner> {
  const signer = await awaitOwnSigner(configuration, options);
  void signer.lost.then(failed);
  const { tier, bootEpoch } = signer.description;
  options.log("info", "connected to the external signer", { tier, bootEpoch });
  return { signer, past: signer.hasServed ? "started" : "never-started" };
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

/** Brings a guest's store into an epoch. Each call is safe to repeat. */
export async function enterAsGuest({ store }: Disk, epoch: Genesis, directory: string): Promise<void> {
  const number = epoch.epoch ?? 0;
  if (store.epoch > number) {
    throw new ConfigurationError(
      `the data in ${directory} is of epoch ${store.epoch}, and the handovers there lead only to epoch ${number}: ` +
        "copy the folder epochs/ from another replica",
    );
  }
  await store.beginEpoch(number);
}

/**
 * Brings a member's store and signer into its epoch, and returns whether the member has lost its memory of
 * that epoch. Safe to repeat.
 */
export async function enterAsMember(disk: Disk, configuration: ReplicaConfiguration): Promise<MemoryOrigin> {
  const { store, signer, past } = disk;
  const { genesis, id, preamble, directory } = configuration;
  const { bootEpoch } = signer.description;
  const advances = signer.description.preamble.configuration < preamble.configuration;
  const memory = originOf(configuration, store, { past, bootEpoch, advances });
  // Record the signer before it advances. Otherwise, after a crash, an advanced signer beside the new epoch's
  // empty log would look like lost data.
  if (advances && !memory.lost) await confirmSigner(configuration, store, bootEpoch);
  await enterAsGuest(disk, genesis, directory);
  await bindSubsystem(genesis, id, signer);
  return memory;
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

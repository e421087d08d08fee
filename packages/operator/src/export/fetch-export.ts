import { randomInt } from "node:crypto";
import { setTimeout } from "node:timers/promises";
import { Transfers } from "@destiny/client/attachments/transfers";
import type { Client } from "@destiny/client/calls/client";
import type { ClusterDescription, ReplicaAddress } from "@destiny/client/cluster-description";
import { EpochChain } from "@destiny/client/epochs/epoch-chain";
import { extendFrom } from "@destiny/client/epochs/epoch-follower";
import { fetchEpochPage } from "@destiny/client/links/fetch-epochs";
import { TransferLinks } from "@destiny/client/links/transfer-links";
import { CertifiedReader } from "@destiny/client/reads/certified-reader";
import { digestOf } from "@destiny/crypto/hash/sha256";
import { openEd25519 } from "@destiny/crypto/signatures/ed25519";
import type { Genesis } from "@destiny/node/genesis/genesis";
import { ExportError } from "@destiny/node/host/export/format";
import { fetchVersion } from "../changes/fetch-version.ts";
import { download, type MinimumSpeed, SourceError } from "./download.ts";
import { checkTarget, type IncompleteTarget, saveExport } from "./export-file.ts";
import type { ExportFacts, OnProgress } from "./export-reader.ts";
import { AttachmentFetcher, UnreachedAttachment } from "./fetch-attachments.ts";
import type { ExportHead } from "./header-check.ts";
import { requestCheckpoint } from "./request-checkpoint.ts";

const EPOCHS_TIMEOUT_MILLIS = 2_000;
const ROUND_PAUSE_MILLIS = 1_000;

/**
 * Every replica is asked once in each round. A slow link is accepted only after no replica has been faster.
 */
const MINIMUM_SPEED_BY_ROUND: readonly MinimumSpeed[] = [
  { bytesPerSecond: 1_000_000, lagMillis: 5_000 },
  { bytesPerSecond: 100_000, lagMillis: 15_000 },
  { bytesPerSecond: 10_000, lagMillis: 35_000 },
];

/** How a running cluster is exported. */
export interface FetchExportOptions extends IncompleteTarget {
  readonly cluster: ClusterDescription;
  /** The client that requests the checkpoint. */
  readonly client: Pick<Client, "submit"> & Partial<Pick<Client, "reader">>;
  /** The seed of an administrator's or an auditor's key. */
  readonly administrator: Uint8Array;
  readonly out: string;
  /** The position of the replica that is asked first; a random one if absent. */
  readonly first?: number | undefined;
  readonly signal?: AbortSignal | undefined;
  readonly onProgress?: OnProgress | undefined;
  /** Gets a line when a replica is given up, and when a new epoch has begun. */
  readonly log?: ((line: string) => void) | undefined;
  /** Replaces the default speeds of the rounds. Only tests set this. */
  readonly rounds?: readonly MinimumSpeed[] | undefined;
}

/**
 * Writes a verified export of a running cluster, which holds everything that was acknowledged before the
 * call. Throws {@link ExportError} if no replica gives one, `ConfigurationError` if the file cannot be
 * written, `IncompleteExportError` if the cluster has lost attachments, and the client's errors.
 *
 * The function first requests a checkpoint. The export must include the slot of that request.
 * Then `download` asks one replica, whose `ExportServer` waits
 * for a stable checkpoint at or after that slot and streams its state. `saveExport` verifies the bytes while
 * it writes them. If the replica fails, is too slow or sends wrong bytes, the next replica is asked.
 */
export async function fetchExport(options: FetchExportOptions): Promise<ExportFacts> {
  const { client, signal = new AbortController().signal } = options;
  checkTarget(options.out);
  const { slot, stop } = await requestCheckpoint(client, signal);
  try {
    return await new ExportFetcher({ ...options, signal, slot, onStable: stop }).run();
  } finally {
    stop();
  }
}

interface FetchOptions extends FetchExportOptions {
  readonly signal: AbortSignal;
  /** The slot that the state must include. */
  readonly slot: number;
  readonly onStable: () => void;
}

/**
 * Asks one replica after the other. Each attempt begins anew, because replicas under load hold different
 * checkpoints.
 */
class ExportFetcher {
  readonly #options: FetchOptions;
  readonly #chain: EpochChain;
  /** The last failure of each replica of the newest epoch, by position. */
  readonly #failures = new Map<number, SourceError>();
  /** Whether a replica has sent a genesis whose digest is the cluster's identity. */
  #hasProvenGenesis = false;

  constructor(options: FetchOptions) {
    this.#options = options;
    this.#chain = new EpochChain(options.cluster);
  }

  async run(): Promise<ExportFacts> {
    const { rounds = MINIMUM_SPEED_BY_ROUND, log, signal } = this.#options;
    await this.#learnLaterEpochs();
    for (let round = 0; round < rounds.length; round += 1) {
      const facts = await this.#runRound(rounds[round] as MinimumSpeed);
      if (facts !== null) return facts;
      await setTimeout(ROUND_PAUSE_MILLIS);
      signal.throwIfAborted();
      if (!(await this.#learnLaterEpochs())) continue;
      log?.(`epoch ${this.#chain.epoch} has begun meanwhile: asking its replicas`);
      round = -1;
    }
    const reasons = [...this.#failures].map(([id, { message }]) => `replica ${id}: ${message}`);
    throw new ExportError(`no replica has given an export. ${reasons.sort().join("; ")}`);
  }

  async #runRound(patience: MinimumSpeed): Promise<ExportFacts | null> {
    const { replicas } = this.#chain.current;
    const first = (this.#options.first ?? randomInt(replicas.length)) % replicas.length;
    for (const replica of [...replicas.slice(first), ...replicas.slice(0, first)]) {
      try {
        return await this.#downloadFrom(replica, patience);
      } catch (error) {
        const isRefused = error instanceof ExportError && !(error instanceof UnreachedAttachment);
        const failure = isRefused ? new SourceError(`its export is refused: ${error.message}`) : error;
        if (!(failure instanceof SourceError)) throw error;
        this.#recordFailure(replica.id, failure);
      }
    }
    return null;
  }

  /**
   * Records why a replica has given no export. Throws once f + 1 replicas give the same final reason, because
   * one of them is correct.
   */
  #recordFailure(replica: number, failure: SourceError): void {
    this.#failures.set(replica, failure);
    if (!failure.isFinal) return this.#options.log?.(`replica ${replica} is given up: ${failure.message}`);
    const same = [...this.#failures.values()].filter(({ message }) => message === failure.message);
    if (same.length >= this.#chain.current.faults.oneCorrect) throw new ExportError(failure.message);
  }

  #downloadFrom(replica: ReplicaAddress, patience: MinimumSpeed): Promise<ExportFacts> {
    const {
      administrator,
      out,
      slot,
      signal,
      onProgress,
      log,
      rounds = MINIMUM_SPEED_BY_ROUND,
    } = this.#options;
    const cluster = this.#chain.current;
    const key = openEd25519().keyFromSeed(administrator);
    const chunks = download(replica, { cluster: cluster.cluster, key, slot, minimumSpeed: patience, signal });
    const versions = { log, textOf: (epoch: Genesis) => this.#versionTextOf(epoch) };
    const links = new TransferLinks((id) => cluster.replicas[id]);
    const ended = new AbortController();
    const fetcher = new AttachmentFetcher({
      faults: cluster.faults,
      first: replica.id,
      rounds,
      signal: AbortSignal.any([signal, ended.signal]),
      transfers: new Transfers(cluster.cluster, key, links.exchange),
    });
    return saveExport(out, chunks, {
      cluster,
      incompleteOut: this.#options.incompleteOut,
      onProgress,
      versions,
      attachments: { log, piecesOf: (name) => fetcher.piecesOf(name) },
      onHead: (head) => this.#checkHead(head),
    }).finally(() => {
      ended.abort();
      links.close();
    });
  }

  /** An open history without auditors is read with a client's key, which an administrator's need not be. */
  async #versionTextOf(epoch: Genesis): Promise<string | undefined> {
    const { client, administrator: seed, signal } = this.#options;
    const asClient = client.reader && (await fetchVersion(client.reader, epoch, signal));
    if (asClient) return asClient.text;
    const reader = new CertifiedReader({ cluster: this.#chain.current, seed });
    return (await fetchVersion(reader, epoch, signal).finally(() => reader.close()))?.text;
  }

  #checkHead({ slot, epoch, survivor, genesisDigest }: ExportHead): void {
    // A faulty replica could put the true state under a genesis with other clients or access rules.
    if (this.#hasProvenGenesis && genesisDigest !== this.#chain.current.cluster)
      throw new ExportError("it has another genesis than the cluster");
    if (survivor !== null) throw new ExportError("it has no certificate");
    if (epoch < this.#chain.epoch) throw new ExportError(`it is of epoch ${epoch}, which has ended`);
    if (slot < this.#options.slot)
      throw new ExportError(`it ends at slot ${slot}, before slot ${this.#options.slot} was acknowledged`);
    this.#options.onStable();
  }

  /** Asks all replicas for later epochs. Returns whether there is one. */
  async #learnLaterEpochs(): Promise<boolean> {
    const { epoch: after, current } = this.#chain;
    const signal = AbortSignal.timeout(EPOCHS_TIMEOUT_MILLIS);
    const ask = async ({ clientHost: host, clientPort: port }: ReplicaAddress): Promise<void> =>
      extendFrom(this.#chain, async (known) => {
        const page = await fetchEpochPage({ host, port }, { after: known, signal });
        this.#hasProvenGenesis ||= digestOf(page.identity) === current.cluster;
        return page;
      });
    await Promise.allSettled(current.replicas.map(ask));
    if (this.#chain.epoch === after) return false;
    this.#failures.clear();
    await this.#learnLaterEpochs();
    return true;
  }
}

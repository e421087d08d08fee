import { setTimeout as sleep } from "node:timers/promises";
import type { ClusterDescription } from "@destiny/client/cluster-description";
import { CertifiedReader } from "@destiny/client/reads/certified-reader";
import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import type { SequenceNumber } from "@destiny/core/kernel/ids";
import type { Genesis } from "@destiny/node/genesis/genesis";
import {
  comparePositions,
  FIRST_SLOT,
  PAGE_BYTES_MAX,
  type Position,
} from "@destiny/node/host/history/questions";
import { FollowedVersions } from "./fetch-versions.ts";
import { FollowedEpochs } from "./followed-epochs.ts";
import { keepingFree } from "./keep-free.ts";
import type { LagMetrics } from "./lag-metrics.ts";
import { HistoryGoneError, PageFetcher } from "./page-fetcher.ts";
import { PageWriter } from "./page-writer.ts";

/**
 * The pause after a page that is not full. A trickle of commands then costs the cluster at most one
 * certificate a second.
 */
const PAUSE_MILLIS = 1_000;
/** How often a follower checks whether something keeps pages from coming, to report the reason. */
const WATCH_MILLIS = 2_000;

/** What a follower uses of a {@link PageFetcher}. */
export type Fetcher = Pick<PageFetcher, "end" | "page" | "obstacle">;

/** The progress of a follower. */
export interface FollowProgress {
  /** The last slot that the folder has completely. */
  readonly slot: SequenceNumber;
  /** Pages and bytes of records that this run has added. */
  readonly pages: number;
  readonly bytes: number;
}

export interface FollowOptions {
  readonly cluster: ClusterDescription;
  /** The seed of the follower's key; a new key if absent. */
  readonly seed?: Uint8Array | undefined;
  readonly dir: string;
  /** The first slot of a new folder. By default the first slot that the cluster has recorded. */
  readonly from?: SequenceNumber | undefined;
  /** Ends the run, which then resolves with its progress. */
  readonly signal: AbortSignal;
  /**
   * If present, the run ends at the slot that the cluster had executed when the run began, and fails if no
   * page comes for `deadlineMillis`.
   */
  readonly once?: { readonly deadlineMillis: number } | undefined;
  /** The follower waits while its disk has fewer free bytes. */
  readonly keepFree?: number | undefined;
  readonly metrics?: LagMetrics | undefined;
  /** Called at the start and after each page is durable. */
  readonly onProgress?: ((progress: FollowProgress) => void) | undefined;
  /** Called when the reason for which no page can come has changed; with null when there is none any more. */
  readonly onObstacle?: ((obstacle: string | null) => void) | undefined;
  /** Called with the first epoch of each version whose file the replicas do not give. */
  readonly onMissingCode?: ((epoch: Genesis) => void) | undefined;
}

/**
 * Appends a cluster's certified history to a folder, from where the folder ends and through all epochs.
 * Rejects with `HistoryGoneError`, with `ReadRefusedError`, and with `ConfigurationError` for a folder that
 * cannot be used.
 */
export async function followHistory(options: FollowOptions): Promise<FollowProgress> {
  const { cluster, seed, dir } = options;
  const epochs = new FollowedEpochs(dir, cluster);
  const writer = await PageWriter.open(dir, (last) => epochs.resume(last));
  let reader: CertifiedReader | undefined;
  try {
    checkFirstSlot(writer.end, options);
    // A cluster whose replies had no proofs may have been raised to a level that has a history.
    if (epochs.description.replyScheme.kind === "plain") await lookForEpochs(epochs, options);
    reader = new CertifiedReader({ cluster: epochs.description, seed });
    const firstSlot = (): SequenceNumber => {
      const recorded = epochs.firstSlot(); // Also reads the genesis, which names the first version.
      return options.from ?? recorded;
    };
    const versions = new FollowedVersions(reader, dir, options.onMissingCode);
    watchLag(new PageFetcher(reader), writer, options);
    const beforeAppend = (signal: AbortSignal): Promise<void> => versions.updatePrepared(epochs.all, signal);
    const plain = withEpochs(reader, epochs, versions);
    const fetcher = options.keepFree === undefined ? plain : keepingFree(plain, dir, options.keepFree);
    const progress = await copyPages(fetcher, writer, { ...options, firstSlot, beforeAppend });
    // A history without slots has had no page after its genesis.
    if (!options.signal.aborted) await versions.update(epochs.all, options.signal);
    return progress;
  } finally {
    writer.close();
    await reader?.close();
  }
}

function watchLag(fetcher: Fetcher, writer: PageWriter, { metrics }: FollowOptions): void {
  metrics?.watch(
    // The run's signal would keep each signal derived from it. Closing the reader ends a question.
    { peek: async () => lastSlotBefore(await fetcher.end(new AbortController().signal)) },
    {
      get slot() {
        return lastSlotBefore(writer.end);
      },
    },
  );
}

/** Asks the members for later epochs. Without `once`, waits until a member answers. */
export async function lookForEpochs(epochs: FollowedEpochs, options: FollowOptions): Promise<void> {
  const { signal, once, onObstacle } = options;
  if ((await epochs.look(signal)) || once !== undefined) return;
  onObstacle?.("no replica can be reached");
  do await sleep(PAUSE_MILLIS, undefined, { signal });
  while (!(await epochs.look(signal)));
  onObstacle?.(null);
}

function checkFirstSlot(end: Position, { dir, from = 1 }: FollowOptions): void {
  if (comparePositions(end, FIRST_SLOT) <= 0 || from <= end.slot) return;
  throw new ConfigurationError(
    `${dir} ends with slot ${end.slot - 1}, and a history has no gaps: to begin at slot ${from}, choose a new folder`,
  );
}

/**
 * Wraps a page fetcher so that the handovers and version files up to the reader's epoch are stored before
 * each answer is returned. An audit needs them to verify the page. The reader learns of new epochs by itself.
 */
export function withEpochs(
  reader: CertifiedReader,
  epochs: FollowedEpochs,
  versions: FollowedVersions,
): Fetcher {
  const fetcher = new PageFetcher(reader);
  const reached = async <T>(answer: T, signal: AbortSignal): Promise<T> => {
    await epochs.reach(reader.cluster, signal);
    await versions.update(epochs.all, signal);
    return answer;
  };
  return {
    get obstacle() {
      return epochs.obstacle ?? fetcher.obstacle;
    },
    end: async (signal) => reached(await fetcher.end(signal), signal),
    async page(from, signal) {
      try {
        return await reached(await fetcher.page(from, signal), signal);
      } catch (error) {
        if (!(error instanceof HistoryGoneError)) throw error;
        await epochs.reach(reader.cluster, signal);
        throw new HistoryGoneError(from.slot, epochs.lossOf(from.slot));
      }
    },
  };
}

/** The loop of {@link followHistory}. */
export async function copyPages(
  fetcher: Fetcher,
  writer: Pick<PageWriter, "end" | "append" | "beginAt">,
  options: Omit<FollowOptions, "cluster" | "seed" | "dir" | "from"> & {
    readonly firstSlot: () => SequenceNumber;
    /** Awaited before a page is stored that reaches the end of the history, or of this run. */
    readonly beforeAppend?: (signal: AbortSignal) => Promise<void>;
  },
): Promise<FollowProgress> {
  const { once, onProgress } = options;
  const watch = new ProgressMonitor(fetcher, options);
  const signal = AbortSignal.any([options.signal, watch.timeoutSignal]);
  let progress = { slot: lastSlotBefore(writer.end), pages: 0, bytes: 0 };
  const passGenesis = (): void => {
    if (comparePositions(writer.end, FIRST_SLOT) === 0) writer.beginAt(options.firstSlot());
  };
  try {
    onProgress?.(progress);
    const end = once === undefined ? null : await fetcher.end(signal);
    for (passGenesis(); !reaches(writer.end, end); passGenesis()) {
      const page = await fetcher.page(writer.end, signal);
      const isAtEnd = isNewest(page);
      if (isAtEnd || reaches(page.to, end)) await options.beforeAppend?.(signal);
      writer.append(page);
      const bytes = progress.bytes + page.answer.length;
      progress = { slot: lastSlotBefore(page.to), pages: progress.pages + 1, bytes };
      watch.onPage();
      onProgress?.(progress);
      if (isAtEnd && end === null) await sleep(PAUSE_MILLIS, undefined, { signal });
    }
  } catch (error) {
    if (!options.signal.aborted) throw error;
  } finally {
    watch.stop();
  }
  return progress;
}

function isNewest({ from, answer }: { readonly from: Position; readonly answer: Uint8Array }): boolean {
  return from.slot > 0 && answer.length < PAGE_BYTES_MAX;
}

function reaches(position: Position, end: Position | null): boolean {
  return end !== null && comparePositions(position, end) >= 0;
}

function lastSlotBefore({ slot }: Position): SequenceNumber {
  return Math.max(0, slot - 1);
}

/** Reports why no pages come, and aborts a run with `once` that gets no page before its deadline. */
class ProgressMonitor {
  readonly #timeout = new AbortController();
  readonly #deadline: NodeJS.Timeout | undefined;
  readonly #obstacleTimer: NodeJS.Timeout;

  constructor(
    fetcher: Pick<PageFetcher, "obstacle">,
    { once, onObstacle }: Pick<FollowOptions, "once" | "onObstacle">,
  ) {
    let reportedObstacle: string | null = null;
    this.#obstacleTimer = setInterval(() => {
      if (fetcher.obstacle !== reportedObstacle) onObstacle?.(fetcher.obstacle);
      reportedObstacle = fetcher.obstacle;
    }, WATCH_MILLIS);
    if (once === undefined) return;
    this.#deadline = setTimeout(() => {
      const reason = fetcher.obstacle ?? "the replicas do not answer, or cannot reach each other";
      this.#timeout.abort(new Error(`no page has come for ${once.deadlineMillis / 1_000} s: ${reason}`));
    }, once.deadlineMillis);
  }

  get timeoutSignal(): AbortSignal {
    return this.#timeout.signal;
  }

  onPage(): void {
    this.#deadline?.refresh();
  }

  stop(): void {
    clearTimeout(this.#deadline);
    clearInterval(this.#obstacleTimer);
  }
}

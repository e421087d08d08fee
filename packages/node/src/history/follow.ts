import { setTimeout as sleep } from "node:timers/promises";
import { CertifiedReader, verifyRead } from "@destiny/client/certified-reader";
import type { ClusterDescription } from "@destiny/client/cluster-description";
import type { SequenceNumber } from "@destiny/core/kernel/ids";
import { ReadTopic } from "@destiny/core/replica/reads/read-source";
import { PageFetcher } from "./page-fetcher.ts";
import { PageWriter } from "./page-writer.ts";
import { comparePositions, encodeSpan, PAGE_BYTES_MAX, type Position } from "./questions.ts";

/** The pause after a page that is not full. A trickle of commands then costs the cluster at most one certificate a second. */
const PAUSE_MILLIS = 1_000;
/** How often a follower that waits looks for the reason. */
const WATCH_MILLIS = 2_000;

/** How far a follower has come. */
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
  /** Ends the run, which then resolves with its progress. */
  readonly signal: AbortSignal;
  /** If present, the run ends at the slot that the cluster has executed at its start, and fails after so long without a page. */
  readonly once?: { readonly deadlineMillis: number } | undefined;
  /** Called at the start and after each page is durable. */
  readonly onProgress?: ((progress: FollowProgress) => void) | undefined;
  /** Called when the reason for which no page can come has changed; with null when there is none any more. */
  readonly onObstacle?: ((obstacle: string | null) => void) | undefined;
}

/**
 * Appends a cluster's certified history to a folder, from where the folder ends. Rejects with `HistoryGoneError`, with `ReadRefusedError`,
 * and with `ConfigurationError` for a folder that cannot be used.
 */
export async function followHistory(options: FollowOptions): Promise<FollowProgress> {
  const { cluster, seed, dir } = options;
  const writer = await PageWriter.open(dir, (page) =>
    verifyRead(cluster, { ...page, topic: ReadTopic.History, question: encodeSpan(page) }),
  );
  const reader = new CertifiedReader({ cluster, seed });
  try {
    return await copyPages(new PageFetcher(reader), writer, options);
  } finally {
    writer.close();
    await reader.close();
  }
}

/** The loop of {@link followHistory}. */
export async function copyPages(
  fetcher: Pick<PageFetcher, "end" | "page" | "obstacle">,
  writer: Pick<PageWriter, "end" | "append">,
  options: Omit<FollowOptions, "cluster" | "seed" | "dir">,
): Promise<FollowProgress> {
  const { once, onProgress } = options;
  const watch = new Watch(fetcher, options);
  const signal = AbortSignal.any([options.signal, watch.late]);
  let progress = { slot: lastSlotBefore(writer.end), pages: 0, bytes: 0 };
  try {
    onProgress?.(progress);
    const end = once === undefined ? null : await fetcher.end(signal);
    while (end === null || comparePositions(writer.end, end) < 0) {
      const page = await fetcher.page(writer.end, signal);
      writer.append(page);
      const bytes = progress.bytes + page.answer.length;
      progress = { slot: lastSlotBefore(page.to), pages: progress.pages + 1, bytes };
      watch.onPage();
      onProgress?.(progress);
      const isAtEnd = page.from.slot > 0 && page.answer.length < PAGE_BYTES_MAX;
      if (isAtEnd && end === null) await sleep(PAUSE_MILLIS, undefined, { signal });
    }
  } catch (error) {
    if (!options.signal.aborted) throw error;
  } finally {
    watch.stop();
  }
  return progress;
}

function lastSlotBefore({ slot }: Position): SequenceNumber {
  return Math.max(0, slot - 1);
}

/** Reports what keeps pages from coming, and ends a single run that gets none. */
class Watch {
  readonly #late = new AbortController();
  readonly #deadline: NodeJS.Timeout | undefined;
  readonly #looking: NodeJS.Timeout;

  constructor(
    fetcher: Pick<PageFetcher, "obstacle">,
    { once, onObstacle }: Pick<FollowOptions, "once" | "onObstacle">,
  ) {
    let told: string | null = null;
    this.#looking = setInterval(() => {
      if (fetcher.obstacle !== told) onObstacle?.(fetcher.obstacle);
      told = fetcher.obstacle;
    }, WATCH_MILLIS);
    if (once === undefined) return;
    this.#deadline = setTimeout(() => {
      const reason = fetcher.obstacle ?? "the replicas do not answer, or cannot reach each other";
      this.#late.abort(new Error(`no page has come for ${once.deadlineMillis / 1_000} s: ${reason}`));
    }, once.deadlineMillis);
  }

  get late(): AbortSignal {
    return this.#late.signal;
  }

  onPage(): void {
    this.#deadline?.refresh();
  }

  stop(): void {
    clearTimeout(this.#deadline);
    clearInterval(this.#looking);
  }
}

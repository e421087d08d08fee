import { setTimeout as sleep } from "node:timers/promises";
import type { ClusterDescription } from "@destiny/client/cluster-description";
import { CertifiedReader } from "@destiny/client/reads/certified-reader";
import type { SequenceNumber } from "@destiny/core/kernel/ids";
import { invariant } from "@destiny/core/kernel/invariant";
import type { Genesis } from "@destiny/node/genesis/genesis";
import { PAGE_BYTES_MAX } from "@destiny/node/host/history/questions";
import {
  decodeRecord,
  type GenesisRecord,
  type HistoryRecord,
  slotOfRecord,
} from "@destiny/node/host/history/records";
import { bodyAt, frameEnd } from "@destiny/node/store/audit/frame";
import { readBeginning } from "../history/beginning.ts";
import { FollowedVersions } from "../history/fetch-versions.ts";
import { type Fetcher, lookForEpochs, withEpochs } from "../history/follow.ts";
import { FollowedEpochs } from "../history/followed-epochs.ts";
import type { HistoryEpochs } from "../history/history-epochs.ts";
import { HistoryGoneError, PageFetcher } from "../history/page-fetcher.ts";
import { PageWriter } from "../history/page-writer.ts";

/** A mirror that has caught up asks for at most four pages a second, as each costs the cluster a certificate. */
const PAGE_PERIOD_MILLIS = 250;
const WATCH_MILLIS = 2_000;

export interface FeedOptions {
  readonly cluster: ClusterDescription;
  readonly seed?: Uint8Array | undefined;
  /** Gets the genesis, the handovers and the versions. */
  readonly dir: string;
  /** If present, an answer that takes longer fails the run. */
  readonly once?: { readonly deadlineMillis: number } | undefined;
  readonly signal: AbortSignal;
  readonly log: (line: string) => void;
}

/** The records of whole slots, up to the slot `through`. */
export interface Slots {
  readonly records: readonly HistoryRecord[];
  readonly through: SequenceNumber;
}

/** A follower that keeps no pages after the genesis. f + 1 replicas have certified everything that it gives. */
export class HistoryFeed {
  readonly #options: FeedOptions;
  readonly #followed: FollowedEpochs;
  readonly #pages: PageWriter;
  readonly #reader: CertifiedReader;
  readonly #fetcher: Fetcher;
  readonly #watch: NodeJS.Timeout;

  private constructor(options: FeedOptions, followed: FollowedEpochs, pages: PageWriter) {
    this.#pages = pages;
    this.#options = options;
    this.#followed = followed;
    this.#reader = new CertifiedReader({ cluster: followed.description, seed: options.seed });
    this.#fetcher = withEpochs(this.#reader, followed, new FollowedVersions(this.#reader, options.dir));
    let reported: string | null = null;
    this.#watch = setInterval(() => {
      const { obstacle } = this.#fetcher;
      if (obstacle !== reported) options.log(obstacle === null ? "following again" : `waiting: ${obstacle}`);
      reported = obstacle;
    }, WATCH_MILLIS);
  }

  /** Connects to the members of the newest epoch that `client.json` or the folder knows. */
  static async open(options: FeedOptions): Promise<HistoryFeed> {
    const { dir, cluster } = options;
    const followed = new FollowedEpochs(dir, cluster);
    const pages = await PageWriter.open(dir, (last) => followed.resume(last));
    try {
      if (followed.description.replyScheme.kind === "plain") await lookForEpochs(followed, options);
      return new HistoryFeed(options, followed, pages);
    } catch (error) {
      pages.close();
      throw error;
    }
  }

  /** Fetches the genesis. The feed adds each later handover to the returned epochs. */
  async beginning(): Promise<{ epochs: HistoryEpochs } & Pick<GenesisRecord, "isPartitioned">> {
    const { dir, cluster } = this.#options;
    const pages = this.#pages;
    while (pages.end.slot === 0)
      pages.append(await this.#inTime((signal) => this.#fetcher.page(pages.end, signal)));
    return {
      epochs: this.#followed.known(),
      isPartitioned: readBeginning(dir, cluster.cluster).isPartitioned,
    };
  }

  /** The last slot that the cluster has executed. */
  async lastSlot(): Promise<SequenceNumber> {
    return (await this.#inTime((signal) => this.#fetcher.end(signal))).slot - 1;
  }

  /** As {@link lastSlot}, but fetches no handovers, and so may run beside the other methods. */
  async peek(): Promise<SequenceNumber> {
    return (await this.#inTime((signal) => new PageFetcher(this.#reader).end(signal))).slot - 1;
  }

  /** Throws `HistoryGoneError` unless the history begins with an empty state. `last` is the last slot. */
  async checkFirstSlot(last: SequenceNumber): Promise<void> {
    if (this.#followed.firstSlot() > 1) throw new HistoryGoneError(1);
    if (last > 0) await this.slotsAfter(0).next();
  }

  /** Saves the code of a pending change in the folder, if the replicas keep it. */
  fetchPrepared(next: Genesis): Promise<void> {
    const versions = new FollowedVersions(this.#reader, this.#options.dir);
    return this.#inTime((signal) => versions.fetchPrepared(next, signal));
  }

  /** Waits until a condition on the cluster's last slot or its epochs holds. */
  until(holds: (lastSlot: SequenceNumber) => boolean): Promise<void> {
    return this.#inTime(async (signal) => {
      while (!holds(await this.lastSlot())) await sleep(PAGE_PERIOD_MILLIS, undefined, { signal });
    });
  }

  /** The history after a slot, without an end, and without the slots of a later feature level. Throws `HistoryGoneError`. */
  async *slotsAfter(slot: SequenceNumber): AsyncGenerator<Slots, never> {
    const { signal } = this.#options;
    let parts: Uint8Array[] = [];
    for (let from = { slot: slot + 1, offset: 0 }; ;) {
      const { to, answer } = await this.#inTime((within) => this.#fetcher.page(from, within));
      const nextAt = performance.now() + (answer.length < PAGE_BYTES_MAX ? PAGE_PERIOD_MILLIS : 0);
      parts.push(answer);
      if (to.slot > from.slot) {
        const bytes = Buffer.concat(parts);
        parts = [bytes.subarray(bytes.length - to.offset)];
        const through = Math.min(to.slot - 1, this.#followed.known().lastExecutable);
        yield { records: recordsIn(bytes.subarray(0, bytes.length - to.offset), through), through };
      }
      from = to;
      await sleep(Math.max(0, nextAt - performance.now()), undefined, { signal });
    }
  }

  async close(): Promise<void> {
    clearInterval(this.#watch);
    this.#pages.close();
    await this.#reader.close();
  }

  async #inTime<Result>(ask: (signal: AbortSignal) => Promise<Result>): Promise<Result> {
    const { signal, once } = this.#options;
    signal.throwIfAborted();
    // A signal that lives as long as the mirror would keep each signal that `AbortSignal.any` derives from it.
    const own = new AbortController();
    const abort = (): void => own.abort(signal.reason);
    const giveUp = (): void =>
      own.abort(
        new Error(
          `the deadline has passed: ${this.#fetcher.obstacle ?? "the replicas do not answer, or cannot reach each other"}`,
        ),
      );
    const timer = once && setTimeout(giveUp, once.deadlineMillis);
    signal.addEventListener("abort", abort);
    try {
      return await ask(own.signal);
    } catch (error) {
      throw own.signal.reason ?? error;
    } finally {
      clearTimeout(timer);
      signal.removeEventListener("abort", abort);
    }
  }
}

/** Decodes the records of whole slots, up to the slot `through`. */
export function recordsIn(bytes: Buffer, through: SequenceNumber): HistoryRecord[] {
  const records: HistoryRecord[] = [];
  for (let at = 0; at < bytes.length; at = frameEnd(bytes, at)) {
    const body = bodyAt(bytes, at);
    invariant(typeof body !== "string", "certified slots must consist of whole records");
    if (slotOfRecord(body) > through) break;
    records.push(decodeRecord(body));
  }
  return records;
}

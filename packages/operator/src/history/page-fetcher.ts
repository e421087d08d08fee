import { setTimeout as sleep } from "node:timers/promises";
import type { CertifiedReader } from "@destiny/client/reads/certified-reader";
import { readNewest } from "@destiny/client/reads/read-newest";
import type { ReplicaId } from "@destiny/core/kernel/ids";
import { ReadTopic } from "@destiny/core/replica/base/read-source";
import { ReadRefusal } from "@destiny/core/wire/clients/client-reads";
import {
  comparePositions,
  decodeSpan,
  encodeRequest,
  type Position,
} from "@destiny/node/host/history/questions";
import { runningMillis } from "@destiny/system/time/running-time";
import type { Page } from "./page-files.ts";

/** The replicas have deleted a part of the history, or have never had it. */
export class HistoryGoneError extends Error {
  override readonly name = "HistoryGoneError";

  /** `cause` says in sentences why the replicas lack the slot, if that is known. */
  constructor(slot: number, cause: string | null = null) {
    const what = slot <= 1 ? "the start of the history" : `slot ${slot}, so this history cannot be continued`;
    super(
      `the replicas no longer have ${what}. ${cause === null ? "" : `${cause} `}Each replica keeps limits.auditBytesMax bytes, and lacks the ` +
        "slots that a state transfer has skipped. Continue with a copy of another follower's folder, or follow " +
        "into a new folder with --from oldest. Replicas whose results differ refuse in the same way: see destiny status",
    );
  }
}

/**
 * How many times all replicas must refuse a page before the page counts as gone. One round can fail because
 * of an overload.
 */
const REFUSAL_ROUNDS = 2;
/**
 * For this long after a change of epoch no page counts as gone. All links close at the end of an epoch, which
 * looks like a refusal, and new members still fetch the last slots of the ended epoch.
 */
const NEW_EPOCH_MILLIS = 25_000;
const RETRY_MILLIS = 500;
/** The most replicas that the text of {@link PageFetcher.obstacle} names. */
const LISTED_REPLICAS_MAX = 3;

type Reader = Pick<CertifiedReader, "cluster" | "read" | "troubles">;

/** Gets certified pages of the history from a cluster, and notices when the replicas do not have them. */
export class PageFetcher {
  readonly #reader: Reader;
  /** The replicas whose latest answer to the requested page was a refusal. */
  readonly #refusingReplicas = new Set<ReplicaId>();
  #requestedSlot = 0;
  #epoch: number | undefined;
  #patientUntil = 0;

  constructor(reader: Reader) {
    this.#reader = reader;
    this.#epoch = reader.cluster.epoch;
  }

  /** Why a running call cannot succeed at present, as a clause; null if no reason is known. */
  get obstacle(): string | null {
    const { cluster, troubles } = this.#reader;
    const { n, oneCorrect } = cluster.faults;
    const unreachable = [...troubles].map(([id, reason]) => `replica ${id} cannot be reached (${reason})`);
    if (new Set([...troubles.keys(), ...this.#refusingReplicas]).size <= n - oneCorrect) return null;
    const refusing = [...this.#refusingReplicas]
      .filter((id) => !troubles.has(id))
      .map((id) => `replica ${id} cannot have slot ${this.#requestedSlot} certified`);
    const reasons = [...refusing, ...unreachable];
    const more = reasons.length - LISTED_REPLICAS_MAX;
    return `${oneCorrect} replicas must sign each page, but ${reasons.slice(0, LISTED_REPLICAS_MAX).join(", ")}${more > 0 ? `, and ${more} more` : ""}`;
  }

  /** The end of the history. All replicas are asked, because a replica may be behind. */
  async end(signal: AbortSignal): Promise<Position> {
    const slot = await readNewest(this.#reader, ReadTopic.History, encodeRequest("end"), {
      signal,
      accepts: (question) => decodeSpan(question).to.offset === 0,
      positionOf: (question) => decodeSpan(question).to.slot,
    });
    return { slot, offset: 0 };
  }

  /**
   * The page that begins at a position, as soon as the cluster has executed so far. Rejects with
   * {@link HistoryGoneError}.
   */
  async page(from: Position, signal: AbortSignal): Promise<Page> {
    this.#requestedSlot = from.slot;
    try {
      for (let rounds = 0; rounds < REFUSAL_ROUNDS;) {
        this.#noteEpoch();
        const page = await this.#fetchUnlessAllRefuse(from, signal);
        if (page !== null) return page;
        rounds = (await this.#doRefusalsCount(from, signal)) ? rounds + 1 : 0;
        if (rounds === 0) await sleep(RETRY_MILLIS, undefined, { signal });
      }
    } finally {
      this.#refusingReplicas.clear();
    }
    throw new HistoryGoneError(from.slot);
  }

  /**
   * Whether the refusals of all replicas mean that the page is gone, rather than that the cluster is
   * disturbed.
   */
  async #doRefusalsCount(from: Position, signal: AbortSignal): Promise<boolean> {
    // A link that is down looks like a refusal, but that replica may have the page.
    if (this.#reader.troubles.size > 0) return false;
    // Replicas also refuse when they cannot reach each other. Reading the end of the history succeeds only
    // when they can, so wait for that.
    const end = await this.end(signal);
    this.#noteEpoch();
    return comparePositions(from, end) < 0 && runningMillis() >= this.#patientUntil;
  }

  #noteEpoch(): void {
    const { epoch } = this.#reader.cluster;
    if (epoch === this.#epoch) return;
    this.#epoch = epoch;
    this.#patientUntil = runningMillis() + NEW_EPOCH_MILLIS;
    this.#refusingReplicas.clear();
  }

  async #fetchUnlessAllRefuse(from: Position, signal: AbortSignal): Promise<Page | null> {
    signal.throwIfAborted();
    const stop = new AbortController();
    const refusedInRound = new Set<ReplicaId>();
    const abort = (): void => stop.abort(signal.reason);
    signal.addEventListener("abort", abort);
    try {
      const { question, ...rest } = await this.#reader.read(ReadTopic.History, encodeRequest(from), {
        signal: stop.signal,
        accepts: (asked) => {
          const span = decodeSpan(asked);
          return comparePositions(span.from, from) === 0 && comparePositions(span.to, from) > 0;
        },
        onRefusal: (replica, refusal) => {
          for (const refusing of [refusedInRound, this.#refusingReplicas])
            if (refusal === ReadRefusal.Unavailable) refusing.add(replica);
            else refusing.delete(replica);
          if (refusedInRound.size >= this.#reader.cluster.faults.n) stop.abort();
        },
      });
      return { ...decodeSpan(question), ...rest };
    } catch (error) {
      if (stop.signal.aborted && !signal.aborted) return null;
      throw error;
    } finally {
      signal.removeEventListener("abort", abort);
    }
  }
}

import type { Digest, ReplicaId } from "@destiny/core/kernel/ids";
import { pause } from "@destiny/system/time/waits";
import { type Content, lentChunksOf } from "./content.ts";
import { atMinimumRate } from "./minimum-rate.ts";
import {
  CHUNK_BYTES,
  describeContent,
  type ObjectHead,
  type ObjectName,
  ObjectVerifier,
  pieceCount,
} from "./object.ts";
import { onAbort } from "./on-abort.ts";
import { type Members, ReplicaRounds, type TransferLimits } from "./replica-rounds.ts";
import { ONWARD_MAX } from "./transfer-messages.ts";
import { type ReadableObject, TransferError, type Transfers } from "./transfers.ts";

/** The pauses before each question whether an attachment is available. Then another replica gets the bytes. */
const POLL_MILLIS = [0, 15, 30, 60, 120, 250, 500, 1_000];

/** A download takes so many further pieces from a slow replica, which on a slow link would otherwise travel twice. */
const LATE_PIECES_MAX = 3;

/** How far an upload or a download is. The bytes of a sealed attachment are counted as they are stored. */
interface TransferProgress {
  readonly bytes: number;
  readonly total: number;
}

/** The bytes from `start`, and before `end`. */
export interface ByteRange {
  readonly start: number;
  readonly end: number;
}

/** Of one upload or download. */
export interface TransferOptions extends TransferLimits {
  /** Whether a download begins with the head, and so gives the whole object. */
  readonly withHead?: boolean;
  /** The part of the content that a download gives. It fetches the head, and the chunks of that part. */
  readonly range?: ByteRange;
  readonly onProgress?: ((progress: TransferProgress) => void) | undefined;
}

/** Of an upload. */
export interface UploadOptions extends TransferOptions {
  /** Whether the user has said that the bytes are sealed, or that they are plain. */
  readonly statesKind?: boolean;
}

type Announcement = ObjectName & { readonly type: string };

/** The ordered operations of uploads. */
export interface Claims {
  /** Has an upload announced. Gives the object with the id that the caller has got, whose salt may be new. */
  claim(object: ObjectHead, type: string, options: UploadOptions): Promise<ObjectHead>;
  /** Gives the cluster's proven word. Once that is true, the upload is no longer cancelled. */
  isAvailable(announcement: Announcement, limits: TransferLimits): Promise<boolean>;
  /** Gives an unfinished upload up, in the background. */
  cancel(id: Digest): void;
}

/** What uploads and downloads need of a client. */
export interface AttachmentPort extends Members {
  readonly transfers: Transfers;
  /** Aborts when the client closes. */
  readonly lifetime: AbortSignal;
  readonly claims: Claims;
}

/** Uploads and downloads. A replica that refuses, stalls or lies is passed over for another. */
export class AttachmentClient {
  readonly #port: AttachmentPort;
  readonly #suspects = new Map<ReplicaId, number>();

  constructor(port: AttachmentPort) {
    this.#port = port;
  }

  /** Resolves when a command can take the attachment. An upload that fails is cancelled. */
  async upload(content: Content, type: string, given: UploadOptions): Promise<ObjectName> {
    const { options, release } = this.#whileOpen(given);
    try {
      options.onProgress?.({ bytes: 0, total: content.size });
      const object = await describeContent(lentChunksOf(content, options.signal));
      const { id, size, head } = await this.#port.claims.claim(object, type, { ...given, ...options });
      await this.#deliver({ id, size, type, head, read: content.read }, options).catch((error: unknown) => {
        this.#port.claims.cancel(id);
        throw error;
      });
      return { id, size };
    } finally {
      release();
    }
  }

  /** Gives the content's verified chunks. Another replica continues where one has failed. */
  async *download(name: ObjectName, given: TransferOptions): AsyncGenerator<Uint8Array> {
    const { options, release } = this.#whileOpen(given);
    const { start, end } = options.range ?? { start: 0, end: name.size };
    const first = 1 + Math.floor(start / CHUNK_BYTES);
    try {
      for await (const [number, piece] of this.#pieces(name, first, pieceCount(end), options)) {
        options.signal?.throwIfAborted();
        const at = (number - 1) * CHUNK_BYTES;
        options.onProgress?.({ bytes: number === 0 ? 0 : at + piece.length, total: name.size });
        if (number > 0) yield piece.subarray(Math.max(0, start - at), end - at);
        else if (options.withHead) yield piece;
      }
    } finally {
      release();
    }
  }

  /** Gives the head, and the pieces from `first` and before `until`, each with its number. */
  async *#pieces(
    name: ObjectName,
    first: number,
    until: number,
    limits: TransferLimits,
  ): AsyncGenerator<[number, Uint8Array]> {
    const { transfers } = this.#port;
    const rounds = new ReplicaRounds(this.#port, this.#suspects, limits);
    const verifier = new ObjectVerifier(name);
    let from = 0;
    let lateFrom = Number.POSITIVE_INFINITY;
    async function* remaining(replica: ReplicaId): AsyncGenerator<Uint8Array> {
      const attempt = { ...rounds.attempt, verifier, isEnding: () => from >= lateFrom };
      if (from === 0 && first > 1) yield* transfers.get(replica, name, { ...attempt, until: 1 });
      yield* transfers.get(replica, name, { ...attempt, from, until });
    }
    for (;;) {
      const replica = await rounds.next();
      lateFrom = Number.POSITIVE_INFINITY;
      const rate = { ...rounds.rate, onLate: () => (lateFrom = Math.min(lateFrom, from)) };
      try {
        for await (const piece of atMinimumRate(replica, remaining(replica), rate)) {
          yield [from, piece];
          from = Math.max(from + 1, first);
          rounds.onProgress();
          if (from > lateFrom + LATE_PIECES_MAX && from < until - 1) break;
        }
        if (from >= lateFrom && from < until) throw new TransferError(replica, "slow");
        return void this.#suspects.delete(replica);
      } catch (error) {
        rounds.onFailure(replica, error);
      }
    }
  }

  async #deliver(object: Announcement & ReadableObject, options: TransferOptions): Promise<void> {
    const rounds = new ReplicaRounds(this.#port, this.#suspects, options);
    const taken = new Map<ReplicaId, number>();
    let holders: readonly ReplicaId[] = [];
    const onTaken = (replica: ReplicaId, bytes: number): void => {
      if (bytes <= (taken.get(replica) ?? 0)) return;
      if (bytes > Math.max(...taken.values())) options.onProgress?.({ bytes, total: object.size });
      taken.set(replica, bytes);
      rounds.onProgress();
    };
    for (;;) {
      const replica = await rounds.next();
      // The client's own link may have failed. So a replica that has pieces gets the further ones, at the chain's end.
      const chain = new Set([...rounds.fresh, ...holders]);
      chain.delete(replica);
      const attempt = { ...rounds.attempt, onward: [...chain].slice(0, ONWARD_MAX) };
      try {
        for await (const bytes of this.#port.transfers.put(replica, object, attempt)) {
          onTaken(replica, bytes);
          if (bytes > 0 && bytes < object.size) holders = [...attempt.onward, replica];
        }
        if (await this.#becomesAvailable(object, options)) return void this.#suspects.delete(replica);
        throw new TransferError(replica, "unconfirmed");
      } catch (error) {
        rounds.onFailure(replica, error);
      }
    }
  }

  async #becomesAvailable(announcement: Announcement, limits: TransferLimits): Promise<boolean> {
    for (const millis of POLL_MILLIS) {
      if (millis > 0) await pause(this.#port.timing, millis);
      if (await this.#port.claims.isAvailable(announcement, limits)) return true;
    }
    return false;
  }

  #whileOpen(given: TransferOptions): { options: TransferOptions; release(): void } {
    const own = new AbortController();
    const stops = [given.signal, this.#port.lifetime].map((each) =>
      onAbort(each, () => own.abort(each?.reason)),
    );
    const release = (): void => {
      for (const stop of stops) stop();
      // Requests to a replica that was passed over may still be waiting.
      own.abort();
    };
    return { options: { ...given, signal: own.signal }, release };
  }
}

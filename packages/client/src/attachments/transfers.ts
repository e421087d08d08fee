import type { Digest, ReplicaId } from "@destiny/core/kernel/ids";
import { errorText } from "@destiny/core/kernel/thrown";
import type { OrderPosition } from "@destiny/core/replica/base/order-position";
import { Writer } from "@destiny/core/wire/writer";
import { REAL_TIMING, type Timing } from "@destiny/system/time/running-time";
import { discard } from "./discard.ts";
import {
  CHUNK_BYTES,
  FalseBytesError,
  type ObjectHead,
  type ObjectName,
  ObjectVerifier,
  pieceCount,
  pieceOffset,
} from "./object.ts";
import { onAbort } from "./on-abort.ts";
import {
  decodeFirstLacking,
  decodeTransferAnswer,
  type Exchange,
  encodeTransferRequest,
  isLackOfRoom,
  positionOfRefusal,
  signTicket,
  type TicketKey,
  type TransferAnswer,
  type TransferRequest,
  type TransferStatus,
} from "./transfer-messages.ts";
import { TransferWindow } from "./transfer-window.ts";

const PATIENCE_MILLIS = 10_000;
const NO_BYTES = new Uint8Array(0);

/** Why a transfer with one replica has failed: its refusal, or what the client has observed. */
export type TransferFault =
  | Exclude<TransferStatus, "ok" | "complete">
  | "full"
  | "silent"
  | "slow"
  | "unreachable"
  | "false"
  | "unconfirmed";

const FAULT_TEXTS: Readonly<Record<TransferFault, string>> = {
  unknown: "does not know the attachment",
  missing: "lacks the bytes",
  forbidden: "refuses this caller",
  invalid: "says that the bytes do not match their digest",
  busy: "is busy",
  full: "has no room on its disk",
  silent: "did not answer in time",
  slow: "sends slowly",
  unreachable: "cannot be reached",
  false: "sent false bytes",
  unconfirmed: "has taken the bytes, but too few replicas report them",
};

/** A transfer with one replica has failed. Another replica may succeed. */
export class TransferError extends Error {
  override readonly name = "TransferError";
  readonly fault: TransferFault;
  /** Of the state from which a refusal follows. */
  position: OrderPosition | undefined;

  constructor(replica: ReplicaId, fault: TransferFault, cause?: unknown) {
    super(`replica ${replica} ${FAULT_TEXTS[fault]}${cause === undefined ? "" : ` (${errorText(cause)})`}`);
    this.fault = fault;
  }
}

/** Of a transfer with one replica. */
export interface Attempt {
  readonly signal?: AbortSignal | undefined;
  /** The time for each answer. */
  readonly patienceMillis?: number;
  /** Once this is true, the transfer ends with the answers that it has asked for. */
  readonly isEnding?: () => boolean;
}

/** An object whose content can be read again. */
export interface ReadableObject extends ObjectHead {
  /** Gives a buffer of its own, which is discarded. */
  read(start: number, end: number): Promise<Uint8Array>;
}

interface Run extends Attempt {
  readonly replica: ReplicaId;
  readonly size: number;
  readonly from: number;
  readonly until?: number;
  request(first: number, count: number): Promise<TransferRequest>;
  /** The piece after an answer. By default, none is left out. */
  next?(answer: Answered): number;
}

type Answered = TransferAnswer & { readonly first: number; readonly count: number };

/** Moves objects to and from single replicas, under one key. Failures are {@link TransferError}s. */
export class Transfers {
  readonly #cluster: Digest;
  readonly #key: TicketKey;
  readonly #exchange: Exchange;
  readonly #line: Timing;
  readonly #windows = new Map<ReplicaId, { window: TransferWindow; runs: number }>();

  /** `line` times the waits for answers. */
  constructor(cluster: Digest, key: TicketKey, exchange: Exchange, line: Timing = REAL_TIMING) {
    this.#line = line;
    this.#cluster = cluster;
    this.#key = key;
    this.#exchange = exchange;
  }

  /** Gives an object's verified pieces in order, before number `until`. To continue at a later piece, pass the same verifier again. */
  async *get(
    replica: ReplicaId,
    name: ObjectName,
    options: Attempt & {
      readonly from?: number;
      readonly until?: number;
      readonly verifier?: ObjectVerifier;
    } = {},
  ): AsyncGenerator<Uint8Array> {
    const { from = 0, verifier = new ObjectVerifier(name) } = options;
    const ticket = await signTicket(this.#cluster, this.#key, { kind: "get", id: name.id });
    const request: Run["request"] = async (first, count) => ({
      ...ticket,
      first,
      count,
      onward: [],
      bytes: NO_BYTES,
    });
    try {
      for await (const answer of this.#run({ ...options, replica, size: name.size, from, request })) {
        const pieces = verifier.verify(answer.first, answer.bytes);
        if (pieces.length !== answer.count) throw new FalseBytesError();
        for (const piece of pieces) yield new Uint8Array(piece);
        discard(answer.bytes);
      }
    } catch (error) {
      throw error instanceof FalseBytesError ? new TransferError(replica, "false") : error;
    }
  }

  /** Sends the pieces that the replica lacks, and gives the number of the content's bytes that the replica has taken so far. */
  async *put(
    replica: ReplicaId,
    object: ReadableObject,
    options: Attempt & { readonly onward?: readonly ReplicaId[] } = {},
  ): AsyncGenerator<number> {
    const { id, size, head } = object;
    const { onward = [] } = options;
    const ticket = await signTicket(this.#cluster, this.#key, { kind: "put", id });
    const before = (piece: number): number => Math.min(size, Math.max(0, piece - 1) * CHUNK_BYTES);
    const request: Run["request"] = async (first, count) => {
      const chunks = await object.read(before(first), before(first + count));
      const bytes = first === 0 ? new Writer().raw(head).raw(chunks).finish() : chunks;
      return { ...ticket, first, count, onward, bytes };
    };
    const next = ({ first, count, bytes }: Answered): number =>
      Math.max(first + count, first === 0 ? decodeFirstLacking(bytes) : 0);
    for await (const answer of this.#run({ ...options, replica, size, from: 0, request, next })) {
      if (answer.status === "complete") return yield size;
      yield before(next(answer));
    }
  }

  /** The first request goes alone, because a replica can verify no chunk before the head. */
  async *#run(run: Run): AsyncGenerator<Answered> {
    const shared = this.#windows.get(run.replica) ?? { window: new TransferWindow(), runs: 0 };
    this.#windows.set(run.replica, shared);
    shared.runs += 1;
    const { window } = shared;
    const end = run.until ?? pieceCount(run.size);
    const flying = [] as Promise<Answered>[];
    let asked = run.from;
    const ask = (wanted: number): void => {
      const count = Math.min(wanted, end - asked);
      const answer = this.#ask(run, window, asked, count);
      // The loop below throws the first failure.
      answer.catch(() => undefined);
      flying.push(answer);
      asked += count;
    };
    try {
      if (asked < end) ask(end === 2 ? 2 : 1);
      for (let next = flying.shift(); next !== undefined; next = flying.shift()) {
        const answer = await next;
        run.signal?.throwIfAborted();
        const reached = run.next?.(answer) ?? answer.first + answer.count;
        asked = Math.max(asked, reached);
        const limit = Math.min(end, reached + window.chunks / shared.runs);
        while (asked < limit && run.isEnding?.() !== true) ask(window.piecesPerRequest);
        yield answer;
      }
    } finally {
      shared.runs -= 1;
      if (shared.runs === 0) this.#windows.delete(run.replica);
    }
  }

  #ask(run: Run, window: TransferWindow, first: number, count: number): Promise<Answered> {
    return window.run(pieceOffset(run.size, first + count) - pieceOffset(run.size, first), async () => {
      const given = await run.request(first, count);
      const request = encodeTransferRequest(given);
      discard(given.bytes);
      const { status, bytes } = await this.#exchangeInTime(run, window, request);
      if (isLackOfRoom({ status, bytes })) throw new TransferError(run.replica, "full");
      if (status !== "ok" && status !== "complete")
        throw Object.assign(new TransferError(run.replica, status), { position: positionOfRefusal(bytes) });
      discard(request);
      return { status, bytes, first, count };
    });
  }

  async #exchangeInTime(run: Run, window: TransferWindow, request: Uint8Array): Promise<TransferAnswer> {
    const { replica, signal, patienceMillis = PATIENCE_MILLIS } = run;
    signal?.throwIfAborted();
    const own = new AbortController();
    const forget = onAbort(signal, () => own.abort());
    const deadline = new this.#line.Countdown(patienceMillis, () => own.abort());
    try {
      return decodeTransferAnswer(await this.#exchange(replica, request, own.signal));
    } catch (cause) {
      signal?.throwIfAborted();
      const error = own.signal.aborted
        ? new TransferError(replica, "silent")
        : new TransferError(replica, "unreachable", cause);
      window.fail(error);
      throw error;
    } finally {
      deadline.stop();
      forget();
    }
  }
}

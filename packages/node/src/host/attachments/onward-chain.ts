import {
  decodeTransferAnswer,
  type Exchange,
  encodeTransferRequest,
  type TransferRequest,
} from "@destiny/client/attachments/transfer-messages";
import type { Digest, ReplicaId } from "@destiny/core/kernel/ids";
import { Countdown } from "@destiny/system/time/running-time";

/** A replica waits longer than its successors do, so that only the one before a silent replica gives up. A client waits 3 s. */
const ANSWER_MILLIS = { last: 1_250, perSuccessor: 250, most: 2_750 } as const;
/** For this long, new uploads pass by a replica that has not answered. */
const SILENT_MILLIS = 10_000;
const REMEMBERED_UPLOADS_MAX = 1_024;

/**
 * Passes an upload's pieces to the next replica as they arrive, so that each link carries the upload once and
 * all links work at the same time. A replica that is left out fetches the attachment afterwards.
 */
export class OnwardChain {
  readonly #exchange: Exchange;
  readonly #silentUntil = new Map<ReplicaId, number>();
  /** The replicas that have missed a piece of an upload. */
  readonly #leftOut = new Map<Digest, Set<ReplicaId>>();

  constructor(exchange: Exchange) {
    this.#exchange = exchange;
  }

  /** Sends a verified `put` to the first of its `onward` among `peers` that takes it. Never rejects. */
  async pass(request: TransferRequest, peers: readonly ReplicaId[]): Promise<void> {
    const { id, first } = request;
    const onward = request.onward.filter((replica) => peers.includes(replica));
    for (const [index, next] of onward.entries()) {
      if (this.#leftOut.get(id)?.has(next)) continue;
      const isSilent = first === 0 && performance.now() < (this.#silentUntil.get(next) ?? 0);
      if (!isSilent && (await this.#send(next, { ...request, onward: onward.slice(index + 1) }))) return;
      this.#leftOut.set(id, (this.#leftOut.get(id) ?? new Set<ReplicaId>()).add(next));
      const [oldest = id] = this.#leftOut.keys();
      if (this.#leftOut.size > REMEMBERED_UPLOADS_MAX) this.#leftOut.delete(oldest);
    }
  }

  async #send(replica: ReplicaId, request: TransferRequest): Promise<boolean> {
    const late = new AbortController();
    const millis = ANSWER_MILLIS.last + ANSWER_MILLIS.perSuccessor * request.onward.length;
    const deadline = new Countdown(Math.min(millis, ANSWER_MILLIS.most), () => late.abort());
    try {
      const answer = await this.#exchange(replica, encodeTransferRequest(request), late.signal);
      return ["ok", "complete"].includes(decodeTransferAnswer(answer).status);
    } catch {
      this.#silentUntil.set(replica, performance.now() + SILENT_MILLIS);
      return false;
    } finally {
      deadline.stop();
    }
  }
}

import type { Duplex } from "node:stream";
import { CHUNK_BYTES } from "@destiny/client/attachments/object";
import { decodeTransferRequest, type Exchange } from "@destiny/client/attachments/transfer-messages";
import type { ReplicaId } from "@destiny/core/kernel/ids";
import { unlessMalformed } from "@destiny/core/wire/reader";
import { countSpentBuffers } from "@destiny/system/process/spent-buffers";
import { AddressQuotas } from "../http/address-quotas.ts";
import { HttpError, RETRY_HEADERS } from "../http/http-error.ts";

/** The bytes of the pieces that the pages of one address may have asked for or sent, and that have no answer yet. */
const UNDER_WAY_BYTES_MAX = 16 * 1_048_576;
const ANSWER_MILLIS = 30_000;

/** Passes pages' requests for pieces of attachments to the replicas, which check each request's signature. */
export class RelayedTransfers {
  readonly #exchange: Exchange;
  readonly #underWay = new AddressQuotas(UNDER_WAY_BYTES_MAX);

  constructor(exchange: Exchange) {
    this.#exchange = exchange;
  }

  /** Gives the replica's answer, unless the page closes its socket. Rejects with an {@link HttpError}. */
  async pass(replica: ReplicaId, request: Uint8Array, socket: Duplex, address?: string): Promise<Uint8Array> {
    const bytes = unlessMalformed(() => decodeTransferRequest(request).count * CHUNK_BYTES);
    if (bytes === null) throw new HttpError(400, "bad-frame", "The body is no request of a transfer.");
    if (!this.#underWay.hasRoom(address, bytes)) {
      const message = `This address has reached its share of the gateway's limit of ${UNDER_WAY_BYTES_MAX} relayed bytes under way.`;
      throw new HttpError(503, "busy", message, RETRY_HEADERS);
    }
    const free = this.#underWay.take(address, bytes);
    const given = new AbortController();
    const giveUp = (): void => given.abort();
    const late = setTimeout(giveUp, ANSWER_MILLIS);
    socket.once("close", giveUp);
    try {
      return await this.#exchange(replica, request, given.signal);
    } catch {
      throw new HttpError(502, "transfer-failed", `Replica ${replica} cannot be reached.`);
    } finally {
      socket.off("close", giveUp);
      clearTimeout(late);
      free();
      countSpentBuffers(bytes);
    }
  }
}

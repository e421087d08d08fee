import { partsOf } from "@destiny/client/attachments/content";
import {
  type Exchange,
  TRANSFER_BYTES_MAX,
  TRANSFER_PATH,
} from "@destiny/client/attachments/transfer-messages";
import { gatewayHeaders } from "@destiny/client/epochs/gateway-pages";
import type { Line } from "@destiny/client/links/line";
import type { ReplicaId } from "@destiny/core/kernel/ids";
import { Writer } from "@destiny/core/wire/writer";

/** Carries the requests of transfers through gateways. After a failure, a replica is reached through the next. */
export class GatewayTransfers {
  readonly #gateways: readonly string[];
  readonly #token: string | undefined;
  readonly #line: Line;
  readonly #chosen = new Map<ReplicaId, number>();
  readonly #doubted = new Set<ReplicaId>();

  constructor(gateways: readonly string[], token: string | undefined, line: Line) {
    this.#line = line;
    this.#gateways = gateways.map((url) => url.replace(/\/+$/, ""));
    this.#token = token;
  }

  readonly exchange: Exchange = async (replica, request, signal) => {
    const chosen = (this.#chosen.get(replica) ?? replica) + Number(this.#doubted.delete(replica));
    this.#chosen.set(replica, chosen);
    const gateway = this.#gateways[chosen % this.#gateways.length];
    // Chromium frees finished requests only in a full collection, which the garbage of these copies brings about.
    const init = { method: "POST", body: new Blob([request.slice()]), signal };
    const url = `${gateway}${TRANSFER_PATH}${replica}`;
    const { ok, status, body, headers } = await fetch(url, { ...init, headers: gatewayHeaders(this.#token) });
    const answer = new Writer(Math.min(TRANSFER_BYTES_MAX, Number(headers.get("Content-Length")) >>> 0));
    for await (const part of body === null ? [] : partsOf<Uint8Array>(body)) {
      if (answer.raw(part).length > TRANSFER_BYTES_MAX)
        throw new Error(`${gateway} sends too long an answer`);
      this.#line.onBytes(answer, part.length, true);
    }
    this.#line.onBytes(answer, 0, false);
    if (!ok) throw new Error(`${gateway} answers with status ${status}`);
    return answer.finish();
  };

  doubt(replica: ReplicaId): void {
    this.#doubted.add(replica);
  }
}

import type { Digest } from "@destiny/core/kernel/ids";
import { END_OF_SLOT, type OrderPosition } from "@destiny/core/replica/base/order-position";
import { toHex } from "@destiny/core/wire/hex";
import { HttpError } from "../http/http-error.ts";

/** A token begins with this many bytes of the cluster's identity. */
const IDENTITY_BYTES = 8;
const TOKEN = /^([\da-f]{16})-(\d{1,15})-(\d{1,5})$/;

/**
 * The values of the header `Destiny-Token`. A token names a cluster and a position in its order. Positions
 * count through all epochs, and a restored cluster has another identity.
 */
export class WriteTokens {
  readonly #cluster: string;

  constructor(cluster: Digest) {
    this.#cluster = toHex(cluster.slice(0, IDENTITY_BYTES));
  }

  format({ seq, entry }: OrderPosition): string {
    return `${this.#cluster}-${seq}-${entry}`;
  }

  /** Throws an {@link HttpError} unless the text is a token of this cluster. */
  parse(token: string): OrderPosition {
    const [, cluster, seq, entry] = TOKEN.exec(token.trim().toLowerCase()) ?? [];
    if (cluster === undefined || Number(entry) > END_OF_SLOT)
      throw new HttpError(
        400,
        "bad-token",
        "The parameter token must be the header Destiny-Token of an answer.",
      );
    if (cluster !== this.#cluster) {
      const message =
        "The token is from another cluster, or from before a restore, which may have lost its write.";
      throw new HttpError(400, "bad-token", message);
    }
    return { seq: Number(seq), entry: Number(entry) };
  }
}

import { Bundler, type BundlerOptions } from "@destiny/client/calls/bundler";
import type { Client } from "@destiny/client/calls/client";
import { SupersededError } from "@destiny/client/client-errors";
import type { Executed } from "@destiny/client/proofs/verified-reply";
import type { Digest } from "@destiny/core/kernel/ids";
import { present } from "@destiny/core/kernel/invariant";
import { LIMITS } from "@destiny/core/wire/limits";
import { OutcomeCode } from "@destiny/core/wire/reply";
import type { GatewayReply, Reads } from "./backend.ts";
import { WriteTokens } from "./write-tokens.ts";

/** The smallest estimate of a result's size. About a thousand such results fit into a reply. */
const ESTIMATE_BYTES_MIN = 2_048;
/** Each smaller result lowers the estimate by this factor. */
const ESTIMATE_DECAY = 0.99;

/** One operation's part of a verified reply. */
export function replyOf({ reply, position }: Executed): GatewayReply {
  return { outcome: present(reply.outcomes[position], "an outcome"), seq: reply.seq, entry: reply.entry };
}

/**
 * The reads of a gateway that has no replica. Every read is ordered and its reply is verified, so a local read
 * gets a linearizable answer. Only eleven results of the largest size fit into a reply, so requests are packed by
 * the size of recent results, and a query whose result did not fit is repeated. Such requests have no commands,
 * whose results would be lost.
 */
export class VerifiedReads implements Reads {
  readonly tokens: WriteTokens;
  readonly #bundler: Bundler;
  #estimate = ESTIMATE_BYTES_MIN;

  constructor(client: Pick<Client, "submit">, cluster: Digest, options: BundlerOptions) {
    this.tokens = new WriteTokens(cluster);
    this.#bundler = new Bundler(client, options);
  }

  read(operation: Uint8Array, deadlineMillis: number): Promise<GatewayReply> {
    const deadline = performance.now() + deadlineMillis;
    const repeat = (): Promise<GatewayReply> =>
      this.#bundler.execute(operation, { deadlineMillis: deadline - performance.now() }).then(replyOf);
    return this.#bundler.execute(operation, { deadlineMillis, resultBytesMax: this.#estimate }).then(
      (executed) => {
        const reply = replyOf(executed);
        const { outcome } = reply;
        if (!outcome.ok) return outcome.code === OutcomeCode.ResultTooLarge ? repeat() : reply;
        const decayed = Math.floor(this.#estimate * ESTIMATE_DECAY);
        const bundledBytes = Math.min(outcome.result.length, LIMITS.resultBytesMax);
        this.#estimate = Math.max(ESTIMATE_BYTES_MIN, bundledBytes, decayed);
        return reply;
      },
      // Replicas discard a client's reply when later results are large.
      (error: unknown) => (error instanceof SupersededError ? repeat() : Promise.reject(error)),
    );
  }

  alsoAsBarrier<Reply>(reply: Promise<Reply>): Promise<Reply> {
    return reply;
  }
}

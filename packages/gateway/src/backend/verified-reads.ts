import { Bundler, type BundlerOptions } from "@destiny/client/calls/bundler";
import type { Client } from "@destiny/client/calls/client";
import { SupersededError } from "@destiny/client/client-errors";
import type { Executed } from "@destiny/client/proofs/verified-reply";
import type { Digest } from "@destiny/core/kernel/ids";
import { present } from "@destiny/core/kernel/invariant";
import type { Rules } from "@destiny/core/kernel/rules";
import { encodeOperation, OperationKind } from "@destiny/core/service/operation";
import { LIMITS } from "@destiny/core/wire/limits";
import { OutcomeCode } from "@destiny/core/wire/reply";
import type { GatewayReply, Reads } from "./backend.ts";
import { WriteTokens } from "./write-tokens.ts";

/** The smallest estimate of a result's size. About a thousand such results fit into a reply. */
const ESTIMATE_BYTES_MIN = 2_048;
/** Each smaller result lowers the estimate by this factor. */
const ESTIMATE_DECAY = 0.99;

/** Longer queries are not compared with each other. */
const SHARED_BYTES_MAX = 4_096;

/** The large reads in flight. The replicas execute one while the gateway verifies the other. */
const LARGE_READS_MAX = 2;

type Submitter = Pick<Client, "submit">;

interface VerifiedReadsOptions extends BundlerOptions {
  readonly rules: () => Rules;
  /** Whether the service is the key-value store. Equal queries of another service may draw different ids. */
  readonly isStore: () => boolean;
}

/** One operation's part of a verified reply. */
export function replyOf({ reply, position }: Executed): GatewayReply {
  return { outcome: present(reply.outcomes[position], "an outcome"), seq: reply.seq, entry: reply.entry };
}

/**
 * The reads of a gateway that has no replica. Every read is ordered and its reply is verified, so a local
 * read gets a linearizable answer. Only eleven results of the largest size fit into a reply, so requests are
 * packed by the size of recent results, and a query whose result did not fit is repeated. Such requests have
 * no commands, whose results would be lost. The queries of a request share its proof
 * (docs/adr/gateway-cost.md).
 */
export class VerifiedReads implements Reads {
  readonly tokens: WriteTokens;
  readonly #bundler: Bundler;
  /**
   * Repeats a read whose reply was lost. Replicas keep these results, so that a coordinator cannot withhold
   * them again.
   */
  readonly #keeping: Bundler;
  /** Each sends one large read at a time. Other reads do not wait in these queues. */
  readonly #large: readonly Bundler[];
  #largeReads = 0;
  #estimate = ESTIMATE_BYTES_MIN;

  constructor(client: Submitter, cluster: Digest, options: VerifiedReadsOptions) {
    this.tokens = new WriteTokens(cluster);
    this.#bundler = new Bundler(readerOf(client, options), options);
    this.#keeping = new Bundler(client, options);
    this.#large = Array.from(
      { length: LARGE_READS_MAX },
      () => new Bundler(readerOf(client, options), options),
    );
  }

  read(operation: Uint8Array, deadlineMillis: number): Promise<GatewayReply> {
    const deadline = performance.now() + deadlineMillis;
    const repeat = (bundler: Bundler): Promise<GatewayReply> =>
      bundler.execute(operation, { deadlineMillis: deadline - performance.now() }).then(replyOf);
    const recover = (error: unknown): Promise<GatewayReply> =>
      error instanceof SupersededError ? repeat(this.#keeping) : Promise.reject(error);
    return this.#bundler
      .execute(operation, { deadlineMillis, resultBytesMax: this.#estimate })
      .then((executed) => {
        const reply = replyOf(executed);
        const { outcome } = reply;
        if (!outcome.ok)
          return outcome.code === OutcomeCode.ResultTooLarge ? repeat(this.#bundler).catch(recover) : reply;
        const decayed = Math.floor(this.#estimate * ESTIMATE_DECAY);
        const bundledBytes = Math.min(outcome.result.length, LIMITS.resultBytesMax);
        this.#estimate = Math.max(ESTIMATE_BYTES_MIN, bundledBytes, decayed);
        return reply;
      }, recover);
  }

  readLarge(operation: Uint8Array, deadlineMillis: number, isUrgent = false): Promise<GatewayReply> {
    const deadline = performance.now() + deadlineMillis;
    const send = (bundler: Bundler): Promise<Executed> =>
      bundler.execute(operation, {
        deadlineMillis: deadline - performance.now(),
        resultBytesMax: LIMITS.largeBytesMax,
        sequencing: { isUrgent },
      });
    this.#largeReads += 1;
    return send(this.#large[this.#largeReads % LARGE_READS_MAX] as Bundler)
      .catch((error: unknown) =>
        error instanceof SupersededError ? send(this.#keeping) : Promise.reject(error),
      )
      .then(replyOf);
  }

  alsoAsBarrier<Reply>(reply: Promise<Reply>): Promise<Reply> {
    return reply;
  }
}

/**
 * Submits queries so that replicas keep no results. Equal queries of the store in one request are sent once.
 */
function readerOf(client: Submitter, { rules, isStore }: VerifiedReadsOptions): Submitter {
  return {
    async submit(queries, options) {
      const kind = rules().unkeptReads ? OperationKind.Read : OperationKind.Query;
      const sharedBytesMax = isStore() ? SHARED_BYTES_MAX : 0;
      const sent: Uint8Array[] = [];
      const known = new Map<string | number, number>();
      const positions = (queries instanceof Uint8Array ? [queries] : queries).map((query, index) => {
        const name = query.length > sharedBytesMax ? index : Reflect.apply(String.fromCharCode, null, query);
        const position = known.get(name) ?? sent.push(encodeOperation(kind, query.subarray(1))) - 1;
        known.set(name, position);
        return position;
      });
      const reply = await client.submit(sent, options);
      const { outcomes } = reply;
      return { ...reply, outcomes: positions.map((position) => present(outcomes[position], "an outcome")) };
    },
  };
}

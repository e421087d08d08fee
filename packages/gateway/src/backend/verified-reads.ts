import type { Calls, ExecuteOptions } from "@destiny/client/calls/calls";
import { SupersededError } from "@destiny/client/client-errors";
import type { Executed } from "@destiny/client/proofs/verified-reply";
import type { Pack } from "@destiny/client/session/queue/call";
import type { Digest } from "@destiny/core/kernel/ids";
import { present } from "@destiny/core/kernel/invariant";
import { isImportStep } from "@destiny/core/key-value/etcd/import-step";
import { type EtcdRequest, etcdTypeOf } from "@destiny/core/key-value/etcd/requests";
import { asRead } from "@destiny/core/service/interface/operation";
import { OutcomeCode } from "@destiny/core/wire/clients/reply";
import { LIMITS } from "@destiny/core/wire/limits";
import { REAL_TIMING, type Timing } from "@destiny/system/time/running-time";
import type { GatewayReply, Reads } from "./backend.ts";
import { WriteTokens } from "./write-tokens.ts";

/** Longer queries are not compared with each other. */
const SHARED_BYTES_MAX = 4_096;
/** The results of these requests depend on the time or change with every write, so members seldom agree. */
const ALWAYS_ORDERED = new Set<EtcdRequest["type"] | undefined>([
  "lease",
  "size",
  "locate",
  "changes",
  "feed",
  "largeFeed",
]);

interface VerifiedReadsOptions {
  readonly timing?: Timing;
  /** Whether the service is the key-value store. Equal queries of another service may generate different ids. */
  readonly isStore: () => boolean;
}

/** One operation's part of a verified reply. */
export function replyOf({ reply, position, times }: Executed): GatewayReply {
  const { outcomes, seq, entry } = reply;
  return { outcome: present(outcomes[position], "an outcome"), seq, entry, times };
}

/**
 * The reads of a gateway that has no replica. All members vouch for a read, or else it is ordered, so a local
 * read gets a linearizable answer. Only eleven results of the largest size fit into a reply, so requests are
 * packed by the size of recent results, and a query whose result did not fit is repeated. Such requests have
 * no commands, whose results would be lost. The queries of a request share its proof
 * (docs/design.md#gateways).
 */
export class VerifiedReads implements Reads {
  readonly tokens: WriteTokens;
  readonly #calls: Pick<Calls, "execute">;
  readonly #pack: Pack;
  readonly #timing: Timing;

  constructor(calls: Pick<Calls, "execute">, cluster: Digest, options: VerifiedReadsOptions) {
    this.tokens = new WriteTokens(cluster);
    this.#calls = calls;
    this.#pack = (queries) => packReads(queries, options);
    this.#timing = options.timing ?? REAL_TIMING;
  }

  read(operation: Uint8Array, deadlineMillis: number): Promise<GatewayReply> {
    const mayBeUnanimous = suitsVouches(operation);
    return this.#read(operation, { deadlineMillis, lane: "reads", pack: this.#pack, mayBeUnanimous });
  }

  readLarge(operation: Uint8Array, deadlineMillis: number, isUrgent = false): Promise<GatewayReply> {
    const large = {
      resultBytesMax: LIMITS.largeBytesMax,
      sequencing: { isUrgent },
      mayBeUnanimous: suitsVouches(operation),
    };
    return this.#read(operation, { ...large, deadlineMillis, lane: "largeReads", pack: this.#pack });
  }

  alsoAsBarrier<Reply>(reply: Promise<Reply>): Promise<Reply> {
    return reply;
  }

  #read(operation: Uint8Array, options: ExecuteOptions): Promise<GatewayReply> {
    const { resultBytesMax, sequencing } = options;
    const deadline = this.#timing.runningMillis() + options.deadlineMillis;
    const left = (): number => deadline - this.#timing.runningMillis();
    return this.#calls.execute(operation, options).then(
      (executed) => {
        const reply = replyOf(executed);
        const { outcome } = reply;
        if (outcome.ok || outcome.code !== OutcomeCode.ResultTooLarge || resultBytesMax !== undefined)
          return reply;
        return this.#read(operation, {
          ...options,
          mayBeUnanimous: undefined,
          deadlineMillis: left(),
          resultBytesMax: LIMITS.resultBytesMax,
        });
      },
      (error: unknown) => {
        if (!(error instanceof SupersededError)) throw error;
        // The reply was lost. Replicas keep the result of an ordinary query, so a coordinator cannot withhold it again.
        return this.#calls
          .execute(operation, { deadlineMillis: left(), resultBytesMax, sequencing })
          .then(replyOf);
      },
    );
  }
}

/** A step of an import may wrap any request. */
function suitsVouches(query: Uint8Array): boolean {
  const body = query.subarray(1);
  return !isImportStep(body) && !ALWAYS_ORDERED.has(etcdTypeOf(body));
}

/** Encodes queries so that replicas keep no results. Equal queries of the store are sent once. */
function packReads(queries: readonly Uint8Array[], { isStore }: VerifiedReadsOptions): ReturnType<Pack> {
  const sharedBytesMax = isStore() ? SHARED_BYTES_MAX : 0;
  const operations: Uint8Array[] = [];
  const known = new Map<string | number, number>();
  const positions = queries.map((query, index) => {
    const name = query.length > sharedBytesMax ? index : Reflect.apply(String.fromCharCode, null, query);
    const position = known.get(name) ?? operations.push(asRead(query)) - 1;
    known.set(name, position);
    return position;
  });
  return { operations, positions };
}

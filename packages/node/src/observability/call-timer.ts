import { STALE_MICROS } from "@destiny/core/kernel/flow";
import type { ClientRead } from "@destiny/core/replica/base/read-source";
import type { RequestObserver, RunObserver } from "@destiny/core/replica/base/request-observer";
import type { ObservedCall } from "@destiny/core/replica/execution/operation-runner";
import type { ReplicaOptions } from "@destiny/core/replica/replica";
import { callIdOf } from "@destiny/core/service/interface/call-id";
import { type ClientId, hasSession } from "@destiny/core/wire/clients/client-id";
import type { Inquiry } from "@destiny/core/wire/clients/client-protocol";
import type { PlainReply, Reply } from "@destiny/core/wire/clients/reply";
import type { ReplyTimes } from "@destiny/core/wire/clients/reply-times";
import type { Request } from "@destiny/core/wire/clients/request";
import { decodeBundle } from "@destiny/core/wire/clients/unanimous-reads";
import { toHex } from "@destiny/core/wire/hex";
import { CallStopwatch, type StopwatchHost } from "./call-stopwatch.ts";
import type { SlowCallLog } from "./slow-call-log.ts";

/** Beyond these limits, the oldest requests are forgotten, and their answers have no times. */
export const TIMED_LIMITS = { requests: 65_536, bytes: 33_554_432, millis: 120_000 } as const;
/** A call that runs this long gets a time of its own. The other calls of its request share a mean. */
const LONG_RUN_MILLIS = 1;

interface TimedRequest {
  readonly stopwatch: CallStopwatch;
  /** For the log. Undefined if the client has not sent the request here. */
  readonly request: Request | undefined;
}

/**
 * Measures where calls spend their time at this replica, adds the times to their answers, and logs slow calls
 * (docs/monitoring.md). It outlasts an epoch, as a call does.
 */
export class CallTimer implements RequestObserver, StopwatchHost {
  readonly now: () => number;
  running: CallStopwatch | undefined;
  /** Whether this replica answers all requests, also those that clients have sent to other replicas. */
  answersAll = false;
  readonly #slow: SlowCallLog;
  /** The requests that have no answer yet, oldest first. */
  readonly #requests = new Map<string, TimedRequest>();
  #bytes = 0;
  /** The clients that wait for a credit. */
  readonly #asking = new Map<ClientId, { readonly since: number; last: number }>();

  constructor(slow: SlowCallLog, now: () => number = () => performance.now()) {
    this.#slow = slow;
    this.now = now;
  }

  /** The wait for a credit counts as the admission of the client's next request. */
  onInquiry({ client, uploadBytes }: Inquiry): void {
    if (uploadBytes === undefined) return;
    if (uploadBytes === 0) return void this.#asking.delete(client);
    const now = this.now();
    const known = this.#asking.get(client);
    if (known !== undefined) known.last = now;
    else if (this.#asking.size < TIMED_LIMITS.requests) this.#asking.set(client, { since: now, last: now });
  }

  /** Called when a client has sent a request. A repeat keeps the time of the first arrival. */
  onArrived(request: Request): void {
    const key = keyOf(request);
    if (this.#requests.has(key)) return;
    const now = this.now();
    const asked = this.#asking.size === 0 ? undefined : this.#asking.get(request.client);
    if (asked !== undefined) this.#asking.delete(request.client);
    this.#add(key, { stopwatch: new CallStopwatch(this, now, asked?.since ?? now), request });
  }

  onTaken(requests: readonly Request[]): void {
    const now = this.now();
    for (const request of requests) {
      const stopwatch = this.runOf(request);
      if (stopwatch !== undefined) stopwatch.takenAt ??= now;
    }
  }

  onOrdered(requests: readonly Request[]): void {
    const now = this.now();
    for (const request of requests) {
      const stopwatch = this.runOf(request) ?? this.#addUnseen(request, now);
      if (stopwatch !== undefined) stopwatch.orderedAt ??= now;
    }
  }

  runOf(request: Request): CallStopwatch | undefined {
    return this.#requests.size === 0 ? undefined : this.#requests.get(keyOf(request))?.stopwatch;
  }

  onFinished(finished: readonly { readonly request: Request }[]): void {
    const now = this.now();
    for (const { request } of finished) {
      const stopwatch = this.runOf(request);
      if (stopwatch !== undefined) stopwatch.finishedAt = now;
    }
  }

  /** Adds this timer to a replica's options. The store has no `onCall`, and no time is taken for each of its calls. */
  observing<Options extends Pick<ReplicaOptions, "onCall">>(
    options: Options | undefined,
  ): Partial<Options> & Pick<ReplicaOptions, "onCall" | "requestObserver"> {
    const given = options?.onCall;
    const onCall = (call: ObservedCall): void => {
      given?.(call);
      this.#onCall(call);
    };
    return Object.assign({}, options, { requestObserver: this }, given && { onCall });
  }

  /** Takes each run of a service's function, whose time the runtime has measured. */
  #onCall({ usage, occasion, operation, outcome }: ObservedCall): void {
    if (usage === undefined || usage.millis < LONG_RUN_MILLIS || this.running?.isShared !== true) return;
    const callId = callIdOf(toHex(occasion.caller), operation.subarray(1));
    this.running.addLongRun(callId, usage.millis, outcome !== null);
  }

  /** Adds the times to the first answer to a request. */
  timedReply(reply: Reply): Reply {
    if (reply.type === "refusal") return reply;
    const key = keyOf(reply);
    const timed = this.#requests.get(key);
    if (timed === undefined) return reply;
    this.#forget(key, timed);
    const { stopwatch, request } = timed;
    const times = stopwatch.times();
    if (times === undefined) return reply;
    if (request !== undefined && this.#slow.isSlow(times))
      this.#slow.add(stopwatch.caller, request.operations, times);
    // V8 is slow at adding a new property after a spread.
    return { times, ...reply };
  }

  /** The same read without a slot, which is measured from now on. */
  timedBundle({ client, topic, request, reply }: ClientRead): ClientRead {
    const { observer, end } = this.beginRead(() => decodeBundle(request).queries);
    return {
      client,
      topic,
      request,
      observer,
      reply: (outcome) => reply(typeof outcome === "number" ? outcome : { times: end(), ...outcome }),
    };
  }

  /** Measures queries that take no slot, until `end` is called for their answer. */
  beginRead(queries: () => readonly Uint8Array[]): { observer: RunObserver; end(): ReplyTimes | undefined } {
    const now = this.now();
    const stopwatch = new CallStopwatch(this, now, now);
    const end = (): ReplyTimes | undefined => {
      const times = stopwatch.times();
      if (times !== undefined && this.#slow.isSlow(times)) this.#slow.add(stopwatch.caller, queries(), times);
      return times;
    };
    return { observer: stopwatch, end };
  }

  /** To be called once a second. Forgets the requests that this replica has refused, or that another has answered. */
  sweep(): void {
    const now = this.now();
    for (const [key, timed] of this.#requests) {
      if (now - timed.stopwatch.createdAt < TIMED_LIMITS.millis) break;
      this.#forget(key, timed);
    }
    for (const [client, { last }] of this.#asking)
      if (now - last > STALE_MICROS / 1_000) this.#asking.delete(client);
    this.#slow.renew();
  }

  #addUnseen(request: Request, now: number): CallStopwatch | undefined {
    if (!this.answersAll || request.mayBeControl) return undefined;
    const stopwatch = new CallStopwatch(this, now, undefined);
    this.#add(keyOf(request), { stopwatch, request: undefined });
    return stopwatch;
  }

  #add(key: string, timed: TimedRequest): void {
    this.#requests.set(key, timed);
    this.#bytes += timed.request?.bytes.length ?? 0;
    if (this.#isWithin(1)) return;
    // An eighth is freed at once, because finding the oldest entry of a map is slow after deletions.
    for (const oldest of this.#requests) {
      this.#forget(...oldest);
      if (this.#isWithin(7 / 8)) return;
    }
  }

  #isWithin(part: number): boolean {
    return this.#requests.size <= part * TIMED_LIMITS.requests && this.#bytes <= part * TIMED_LIMITS.bytes;
  }

  #forget(key: string, { request }: TimedRequest): void {
    this.#requests.delete(key);
    this.#bytes -= request?.bytes.length ?? 0;
  }
}

/** Only the reply to a client session has its request's digest. */
function keyOf({ client, timestamp, digest }: Pick<PlainReply, "client" | "timestamp" | "digest">): string {
  return hasSession(client) ? (digest ?? "") : `${client}${timestamp}`;
}

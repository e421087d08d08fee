import type { Bundler } from "@destiny/client/calls/bundler";
import { CONNECT_DEFAULTS } from "@destiny/client/calls/connect-options";
import { LOCK_TTL_MILLIS, renewalOf } from "@destiny/client/store/lease-renewal";
import {
  encodeRequest,
  SHORT_RESULT_BYTES,
  type StoreRequest,
} from "@destiny/core/service/key-value/requests";
import { decodeResult } from "@destiny/core/service/key-value/results";
import { encodeOperation, OperationKind } from "@destiny/core/service/operation";
import type { VirtualTiming } from "../links/virtual-timing.ts";

/** The lease of a lock with the default time to live, renewed in virtual time on the library's schedule. */
export class HeldLease {
  readonly #connection: Bundler;
  readonly #timing: VirtualTiming;
  #safeUntil: number;

  constructor(connection: Bundler, timing: VirtualTiming) {
    this.#connection = connection;
    this.#timing = timing;
    this.#safeUntil = timing.runningMillis() + LOCK_TTL_MILLIS;
    void this.#ask({ type: "grant", ttlMillis: LOCK_TTL_MILLIS });
  }

  /** Whether the library would have told the holder that the lock is lost. */
  get isLost(): boolean {
    return this.#timing.runningMillis() >= this.#safeUntil;
  }

  async #ask(request: StoreRequest): Promise<void> {
    const timing = this.#timing;
    const { renewAt, safeUntil } = renewalOf(timing.runningMillis(), LOCK_TTL_MILLIS);
    const operation = encodeOperation(OperationKind.Command, encodeRequest(request));
    const options = { deadlineMillis: CONNECT_DEFAULTS.deadlineMillis, resultBytesMax: SHORT_RESULT_BYTES };
    const executed = await this.#connection
      .execute(operation, { ...options, sequencing: { isUrgent: true } })
      .catch(() => null);
    const outcome = executed?.reply.outcomes[executed.position];
    const result = outcome?.ok === true ? decodeResult(outcome.result) : null;
    if (this.isLost || result?.type !== "lease") return;
    this.#safeUntil = safeUntil;
    const renew = (): void => void this.#ask({ type: "keepAlive", lease: result.lease });
    timing.after(Math.max(0, renewAt - timing.runningMillis()), renew);
  }
}

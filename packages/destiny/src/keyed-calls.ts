import { DeadlineError, RemovedError } from "@destiny/client/client-errors";
import {
  ATTEMPTS_MAX,
  digestOfKey,
  KEY_LENGTH_MAX,
  keepingOf,
  parseIdempotencyKey,
} from "@destiny/client/idempotency-key";
import type { Executed } from "@destiny/client/proofs/verified-reply";
import type { Level } from "@destiny/core/kernel/rules";
import {
  encodeKeyedCommand,
  LIBRARY_FINGERPRINT,
} from "@destiny/core/replica/state/idempotency/keyed-command";
import { OperationKind } from "@destiny/core/service/interface/operation";
import { type Outcome, OutcomeCode } from "@destiny/core/wire/clients/reply";
import { badArgument, DestinyError } from "./errors.ts";
import type { Transport } from "./transport.ts";

/** The longest time in which one attempt may execute. The replicas keep a key this long beyond the longest age. */
const VALID_MILLIS_MAX = 86_400_000;

const BAD_KEY = `idempotencyKey must be a text of 1 to ${KEY_LENGTH_MAX} printable ASCII characters, such as a UUID. Nothing was sent`;
const NEEDS_KEY =
  "an idempotency key belongs to the client's key, and this connection has drawn one that a restart would lose: give connect the option key. Nothing was sent";
const TOO_OLD =
  "the command was ordered after its deadline by the replicas' clocks, so this machine's clock may be behind. This attempt has not executed: repeat it with the same idempotency key";

type Execute = Transport["execute"];

/** What a connection's calls with idempotency keys depend on. */
export interface KeyedSettings {
  /** Undefined if the connection has generated its key. */
  readonly salt: string | undefined;
  readonly timeoutMillis: number;
  readonly ageMillis: number | undefined;
  readonly isOrdered: boolean;
  /** The newest epoch that the connection knows. */
  readonly epoch: () => Level;
}

/** Sends a connection's commands together with their idempotency keys (docs/design.md#idempotency-keys). */
export class KeyedCalls {
  readonly #send: Execute;
  readonly #settings: KeyedSettings;
  #calls = 0;
  /** The agreed time at which `performance.now()` was 0, as far as the replicas have told it. */
  #agreedOrigin = Number.NEGATIVE_INFINITY;

  constructor(send: Execute, settings: KeyedSettings) {
    this.#send = send;
    this.#settings = settings;
  }

  /** As `Transport.execute`. Reads, and calls without a key, pass unchanged. */
  readonly execute: Execute = (operation, options, receipt) => {
    this.#calls += 1;
    const writes = operation.bytes[0] === OperationKind.Command && operation.onlyReads !== true;
    return writes && options.idempotencyKey !== undefined
      ? this.#executeOnce(operation, options, receipt).catch(rethrowAdvised)
      : this.#send(operation, options, receipt);
  };

  async #executeOnce(...[operation, options, receipt]: Parameters<Execute>): Promise<Executed> {
    const key = this.#digestOf(options.idempotencyKey);
    const number = this.#calls;
    let timeoutMillis = options.timeoutMillis ?? this.#settings.timeoutMillis;
    const end = performance.now() + timeoutMillis;
    for (let attempt = 0; attempt < ATTEMPTS_MAX; attempt += 1) {
      const bytes = this.#encode(key, operation.bytes.subarray(1), timeoutMillis);
      const executed = await this.#send({ ...operation, bytes }, { ...options, timeoutMillis }, receipt);
      const outcome = executed.reply.outcomes[executed.position];
      if (outcome?.ok !== false) return executed;
      throwIfKeyRefused(outcome, options.idempotencyKey);
      if (outcome.code !== OutcomeCode.AttemptTooOld) return executed;
      this.#agreedOrigin = Number(outcome.text) - performance.now();
      timeoutMillis = Math.floor(end - performance.now());
      // A further attempt would execute after the connection's later calls.
      if (timeoutMillis <= 0 || (this.#settings.isOrdered && this.#calls !== number)) break;
    }
    throw new DestinyError("TIMEOUT", TOO_OLD);
  }

  #digestOf(given: unknown): Uint8Array {
    const key = typeof given === "string" ? parseIdempotencyKey(given) : undefined;
    if (key === undefined) throw badArgument(BAD_KEY);
    if (this.#settings.salt === undefined) throw new DestinyError("BAD_CONFIGURATION", NEEDS_KEY);
    return digestOfKey(this.#settings.salt, key);
  }

  #encode(key: Uint8Array, body: Uint8Array, timeoutMillis: number): Uint8Array {
    const validMillis = timeoutMillis > 0 ? Math.min(timeoutMillis, VALID_MILLIS_MAX) : 0;
    const notAfter = Math.ceil(Math.max(Date.now(), this.#agreedOrigin + performance.now()) + validMillis);
    return encodeKeyedCommand({
      key,
      former: [],
      ...keepingOf(this.#settings.ageMillis, validMillis, this.#settings.epoch()),
      notAfter,
      fingerprint: LIBRARY_FINGERPRINT,
      body,
    });
  }
}

function throwIfKeyRefused({ code, text }: Outcome & { readonly ok: false }, key: unknown): void {
  if (code === OutcomeCode.KeyReused) {
    throw new DestinyError(
      "IDEMPOTENCY_KEY_REUSED",
      `the idempotency key ${JSON.stringify(key)} was used for a call that differs in its command, its argument, the service's version, withReceipt() or its form over HTTP. That call keeps its outcome, and this one has not executed`,
    );
  }
  if (code !== OutcomeCode.KeysFull) return;
  throw new DestinyError(
    "LIMIT_EXCEEDED",
    `this client has used up its room for idempotency keys, for ${text} seconds. The call has not executed`,
    { retryAfterMillis: 1_000 * Number(text) },
  );
}

function rethrowAdvised(cause: unknown): never {
  if (!(cause instanceof DeadlineError) || cause instanceof RemovedError) throw cause;
  const message = `${cause.message}. Repeat the call with the same idempotency key`;
  throw new DestinyError("TIMEOUT", message, { cause, mayHaveExecuted: cause.sent });
}

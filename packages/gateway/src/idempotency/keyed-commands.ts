import { ATTEMPTS_MAX, digestOfKey } from "@destiny/client/idempotency-key";
import { FORMER_RECEIPT } from "@destiny/core/replica/execution/keyed-runner";
import type { Keeping } from "@destiny/core/replica/state/idempotency/key-groups";
import { encodeKeyedCommand, KEY_DIGEST_BYTES } from "@destiny/core/replica/state/idempotency/keyed-command";
import { type Outcome, OutcomeCode, sameBytes } from "@destiny/core/wire/clients/reply";
import { fromHex } from "@destiny/core/wire/hex";
import { toDigest } from "@destiny/core/wire/reader";
import { HttpError } from "../http/http-error.ts";
import type { KeyOwner } from "./identities.ts";
import { type KeyedRequest, keyReusedError } from "./keyed-request.ts";

/** Submits an encoded operation to the cluster. */
type Send<Reply> = (operation: Uint8Array, deadlineMillis: number) => Promise<Reply>;

interface KeyedOptions {
  readonly owner: Pick<KeyOwner, "salt">;
  readonly former: readonly KeyOwner[];
  /** How long the cluster keeps a key. */
  readonly keeping: Keeping;
  readonly now: () => number;
  readonly onFull: (message: string) => void;
}

/**
 * Submits the commands of one request with its idempotency key. A request can take several commands, such as
 * one for each entity tag. Each has a record of its own, so a repeat gets the same outcomes and its route
 * takes the same steps.
 */
export class KeyedCommands {
  /** Whether the last outcome was that of an earlier request. */
  isRepeat = false;
  /** Whether a command was submitted for a receipt. */
  isForReceipt = false;
  readonly #request: KeyedRequest;
  readonly #options: KeyedOptions;
  #step = 0;
  #lastBody: Uint8Array | undefined;

  constructor(request: KeyedRequest, options: KeyedOptions) {
    this.#request = request;
    this.#options = options;
  }

  async submit<Reply extends { readonly outcome: Outcome }>(
    body: Uint8Array,
    deadlineMillis: number,
    send: Send<Reply>,
    isForReceipt = false,
  ): Promise<Reply> {
    // A route sends the same command again while the store builds its index. That is one step.
    if (this.#lastBody !== undefined && !sameBytes(body, this.#lastBody)) this.#step += 1;
    this.#lastBody = body;
    this.isRepeat = false;
    this.isForReceipt = isForReceipt;
    const end = performance.now() + deadlineMillis;
    let now = this.#options.now();
    let left = Math.ceil(deadlineMillis);
    for (let attempt = 0; attempt < ATTEMPTS_MAX && left > 0; attempt += 1) {
      const reply = await send(this.#encode(body, now + left, isForReceipt), left);
      const { outcome } = reply;
      if (outcome.ok || outcome.code !== OutcomeCode.AttemptTooOld) {
        this.#throwIfRefused(outcome);
        this.isRepeat = outcome.first !== undefined && !outcome.first.isNew;
        return { ...reply, ...outcome.first };
      }
      now = Number(outcome.text);
      left = Math.floor(end - performance.now());
    }
    const message =
      "The command was ordered after its deadline, by the replicas' clocks. It has not executed.";
    throw new HttpError(503, "busy", message, { "Retry-After": "1" });
  }

  #encode(body: Uint8Array, notAfter: number, isForReceipt: boolean): Uint8Array {
    const { owner, former, keeping } = this.#options;
    const keyOf = ({ salt }: typeof owner): Uint8Array => digestOfKey(salt, this.#request.key, this.#step);
    return encodeKeyedCommand({
      key: keyOf(owner),
      former: former.map((each) => ({ identity: toDigest(fromHex(each.identity)), key: keyOf(each) })),
      ...keeping,
      notAfter,
      fingerprint: Buffer.from(this.#request.digest, "base64").subarray(0, KEY_DIGEST_BYTES),
      // A call for a receipt has a request of its own, so its reply names its slot.
      asksPosition: !isForReceipt,
      body,
    });
  }

  #throwIfRefused(outcome: Outcome): void {
    if (outcome.ok) return;
    const { code, text = "" } = outcome;
    if (code === OutcomeCode.KeysFull) {
      const message = `This gateway's identity has used up its share of the room for idempotency keys, for ${text} seconds.`;
      this.#options.onFull(message);
      throw new HttpError(503, "busy", `${message} This request has not executed.`, { "Retry-After": text });
    }
    if (code !== OutcomeCode.KeyReused) return;
    if (text !== FORMER_RECEIPT) throw keyReusedError();
    const message =
      "The first request with this Idempotency-Key was answered under the gateway's former key, and only that key can get its receipt. " +
      "The request is not executed again.";
    throw new HttpError(409, "outcome-lost", message);
  }
}

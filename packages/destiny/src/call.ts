import type { Receipt } from "@destiny/client/evidence/receipt";
import { callIdOf } from "@destiny/core/service/interface/call-id";
import { type CallTiming, type ReplyTimes, timingOf } from "@destiny/core/wire/clients/reply-times";
import type { Proof } from "./proof.ts";
import { ReceiptOrder } from "./receipt.ts";

/** What a call gave, with the proof that it is what the cluster answered. */
export interface Proven<T> {
  readonly value: T;
  /** Plain data: keep it as JSON, and let anybody check it with `verifyProof`. */
  readonly proof: Proof;
}

/** What a call gave, with what explains its duration. */
export interface Timed<T> {
  readonly value: T;
  /** Finds the call in the replicas' logs. */
  readonly callId: string;
  /** Undefined if no replica has told its times, and under `testService`. */
  readonly timing: CallTiming | undefined;
}

/** What a call settles with inside. */
export interface Answer<T> {
  readonly value: T;
  /** The slot of the global order in which the call executed. */
  readonly seq: number;
  readonly replayed?: boolean;
  /** What the call's id is computed from, when somebody asks for it. */
  readonly caller: string;
  readonly operation: Uint8Array;
  readonly times: ReplyTimes | undefined;
  prove(): Proof | Promise<Proof>;
}

// biome-ignore lint/suspicious/noExplicitAny: what a promise rejects with has this type in every other promise.
type Reason = any;

/**
 * A call under way: a promise of its value, and of the proof for whoever asks. Every answer was verified
 * before it arrives here.
 */
export class Call<T> implements Promise<T> {
  readonly [Symbol.toStringTag] = "Call";
  readonly #answer: Promise<Answer<T>>;
  readonly #order: ReceiptOrder;

  constructor(answer: Promise<Answer<T>>, order: ReceiptOrder = new ReceiptOrder(undefined)) {
    this.#answer = answer;
    this.#order = order;
  }

  /**
   * The value together with its proof. Rejects with the code `NO_PROOF` if the reply has none. Call this
   * before any `await`, so that the replicas are asked again for a proof that a broken connection has lost.
   */
  async withProof(): Promise<Proven<T>> {
    this.#order.needsProof = true;
    const answer = await this.#inSlot();
    return { value: answer.value, proof: await answer.prove() };
  }

  /**
   * The value together with `seq`, the slot of the global order in which the call executed. Needs no proof.
   * For a query that was already answered without a slot, `seq` is the slot whose state it has read.
   */
  async withSlot(): Promise<{ readonly value: T; readonly seq: number }> {
    const { value, seq } = await this.#inSlot();
    return { value, seq };
  }

  /** The value together with `replayed`: whether it is that of an earlier call with this idempotency key. */
  async withReplayed(): Promise<{ readonly value: T; readonly replayed: boolean }> {
    const { value, replayed = false } = await this.#answer;
    return { value, replayed };
  }

  /** The value together with the call's id, and with how long the call has waited and run. An error has both too. */
  async withTiming(): Promise<Timed<T>> {
    const { value, caller, operation, times } = await this.#answer;
    const callId = callIdOf(caller, operation.subarray(1));
    return { value, callId, timing: times && timingOf(times, callId) };
  }

  #inSlot(): Promise<Answer<T>> {
    this.#order.needsSlot = true;
    return this.#answer;
  }

  /**
   * The receipt of this call, also if the service refuses the call: plain data that `verifyReceipt` checks.
   * Call this before any `await`, as a call that has been sent cannot get a receipt.
   */
  withReceipt(): Promise<Receipt> {
    return this.#order.receipt(this.#answer);
  }

  // biome-ignore lint/suspicious/noThenProperty: a call is a promise, and has what a promise has.
  then<A = T, B = never>(
    onValue?: ((value: T) => A | PromiseLike<A>) | null,
    onError?: ((reason: Reason) => B | PromiseLike<B>) | null,
  ): Promise<A | B> {
    return this.#answer.then(({ value }) => value).then(onValue, onError);
  }

  catch<B = never>(onError?: ((reason: Reason) => B | PromiseLike<B>) | null): Promise<T | B> {
    return this.then(undefined, onError);
  }

  finally(onEnd?: (() => void) | null): Promise<T> {
    return this.then().finally(onEnd);
  }
}

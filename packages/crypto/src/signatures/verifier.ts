import { availableParallelism } from "node:os";
import type { MaybePromise } from "@destiny/system/time/maybe-promise";
import { TimeSlices } from "@destiny/system/time/time-slices";
import { Thread } from "../threads/thread.ts";
import { type Ed25519, openEd25519, PUBLIC_KEY_BYTES, SIGNATURE_BYTES, type Signed } from "./ed25519.ts";

/**
 * Signatures that are verified at once in one turn of the event loop, without and with a worker thread. The
 * first number takes about as long as a slice. Further signatures are queued.
 */
const AT_ONCE_MAX = 64;
const AT_ONCE_WITH_THREAD_MAX = 16;
/** Up to this many queued signatures are verified inline, because the round trip to the thread costs more. */
const INLINE_MAX = 8;
/** The maximum number of signatures in one batch for the worker thread, which takes about 10 ms for them. */
const BATCH_MAX = 256;
/** Maximum batches in the thread: one being verified and one queued. */
const BATCHES_MAX = 2;

/**
 * A batch for the worker thread. `bytes` holds the key, signature and message of each item, and `ends` holds
 * the end offset of each item.
 */
export interface PackedSigned {
  readonly bytes: Uint8Array;
  readonly ends: Uint32Array;
}

interface QueuedSignature {
  readonly signed: Signed;
  readonly resolve: (good: boolean) => void;
}

/**
 * Verifies signatures without blocking the event loop for long. The first signatures of a turn are verified
 * at once. Further ones are taken from a FIFO queue and verified inline in time slices, or in a worker thread
 * if one is enabled and more than a few wait. Callers must bound the length of the queue.
 */
export class SignatureVerifier {
  readonly #ed25519: Ed25519;
  readonly #thread: Thread<PackedSigned, Uint8Array> | undefined;
  readonly #waiting: QueuedSignature[] = [];
  readonly #sliceTime = new TimeSlices();
  readonly #atOnceMax: number;
  #atOnceCount = 0;
  #scheduled = false;

  /**
   * `threaded` enables the worker thread. The thread relieves the event loop but saves no CPU time, so the
   * default requires three cores: one each for the event loop, BLS and this thread.
   */
  constructor(ed25519: Ed25519 = openEd25519(), threaded: boolean = availableParallelism() > 2) {
    this.#ed25519 = ed25519;
    this.#thread = threaded ? new Thread("signatures/verifier-worker") : undefined;
    this.#atOnceMax = threaded ? AT_ONCE_WITH_THREAD_MAX : AT_ONCE_MAX;
  }

  /** Returns one verdict per item. Never throws for malformed bytes. */
  verifyMany(items: readonly Signed[]): MaybePromise<boolean[]> {
    if (this.#takeAllowance(items.length)) return items.map(this.#ed25519.verify);
    return new Promise((resolve) => {
      const verdicts = new Array<boolean>(items.length).fill(false);
      let left = items.length;
      if (left === 0) resolve(verdicts);
      for (const [index, signed] of items.entries()) {
        this.#enqueue(signed, (good) => {
          verdicts[index] = good;
          left -= 1;
          if (left === 0) resolve(verdicts);
        });
      }
    });
  }

  /** Like {@link verifyMany}, for one signature. */
  verify(signed: Signed): MaybePromise<boolean> {
    if (this.#takeAllowance(1)) return this.#ed25519.verify(signed);
    return new Promise((resolve) => this.#enqueue(signed, resolve));
  }

  async close(): Promise<void> {
    await this.#thread?.close();
  }

  /**
   * Whether so many signatures may be verified at once. The allowance is renewed in the turn in which half of
   * it is spent, so light traffic needs no callback in most turns.
   */
  #takeAllowance(count: number): boolean {
    const before = this.#atOnceCount;
    if (this.#waiting.length > 0 || before + count > this.#atOnceMax) return false;
    this.#atOnceCount += count;
    const half = this.#atOnceMax / 2;
    if (before <= half && this.#atOnceCount > half) setImmediate(this.#renewAllowance);
    return true;
  }

  readonly #renewAllowance = (): void => {
    this.#atOnceCount = 0;
  };

  #enqueue(signed: Signed, resolve: QueuedSignature["resolve"]): void {
    this.#waiting.push({ signed, resolve });
    if (this.#scheduled) return;
    this.#scheduled = true;
    queueMicrotask(this.#drain);
  }

  readonly #drain = (): void => {
    const thread = this.#thread;
    if (thread !== undefined && this.#waiting.length > INLINE_MAX && thread.busy < BATCHES_MAX) {
      void this.#send(thread, this.#waiting.splice(0, BATCH_MAX));
    } else this.#verifySlice();
    this.#scheduled = this.#waiting.length > 0;
    if (this.#scheduled) setImmediate(this.#drain);
  };

  #verifySlice(): void {
    this.#sliceTime.begin();
    let done = 0;
    for (const { signed, resolve } of this.#waiting) {
      resolve(this.#ed25519.verify(signed));
      done += 1;
      if (done % INLINE_MAX === 0 && done < this.#waiting.length && this.#sliceTime.interrupts()) break;
    }
    this.#waiting.splice(0, done);
  }

  async #send(thread: Thread<PackedSigned, Uint8Array>, batch: readonly QueuedSignature[]): Promise<void> {
    try {
      const verdicts = await thread.ask(pack(batch));
      for (const [i, { resolve }] of batch.entries()) resolve(verdicts[i] === 1);
    } catch {
      // The worker thread has ended, so verify on the calling thread.
      for (const { signed, resolve } of batch) resolve(this.#ed25519.verify(signed));
    }
  }
}

/** Verifies a packed batch in the worker thread. Returns one byte per signature: 1 if valid, 0 if not. */
export function verifyPacked(ed25519: Ed25519, { bytes, ends }: PackedSigned): Uint8Array {
  let at = 0;
  return Uint8Array.from(ends, (end) => {
    const signatureAt = at + PUBLIC_KEY_BYTES;
    const messageAt = signatureAt + SIGNATURE_BYTES;
    const publicKey = bytes.subarray(at, signatureAt);
    const signature = bytes.subarray(signatureAt, messageAt);
    const message = bytes.subarray(messageAt, end);
    at = end;
    return ed25519.verify({ publicKey, signature, message }) ? 1 : 0;
  });
}

/**
 * Packs a batch for the worker thread. A key or signature of the wrong length is replaced by zeros, which
 * fail too.
 */
function pack(batch: readonly QueuedSignature[]): PackedSigned {
  const ends = new Uint32Array(batch.length);
  let length = 0;
  for (const [i, { signed }] of batch.entries()) {
    length += PUBLIC_KEY_BYTES + SIGNATURE_BYTES + signed.message.length;
    ends[i] = length;
  }
  const bytes = new Uint8Array(length);
  let at = 0;
  for (const [i, { signed }] of batch.entries()) {
    const { publicKey, signature, message } = signed;
    if (publicKey.length === PUBLIC_KEY_BYTES && signature.length === SIGNATURE_BYTES) {
      bytes.set(publicKey, at);
      bytes.set(signature, at + PUBLIC_KEY_BYTES);
    }
    bytes.set(message, at + PUBLIC_KEY_BYTES + SIGNATURE_BYTES);
    at = ends[i] ?? at;
  }
  return { bytes, ends };
}

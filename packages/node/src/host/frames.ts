import { encodeFrame, instanceIn } from "@destiny/core/frames";
import type { InstanceId } from "@destiny/core/kernel/ids";
import type { Message } from "@destiny/core/wire/messages";

/** A shorter frame is made again in less time than it takes to remember it. */
const SHORT_BYTES = 256;

/**
 * The bytes of messages, made once: a proposal is stored, sent and kept for peers who ask again, and one that came from a
 * peer is stored as it came, since an encoding is canonical.
 */
export class Frames {
  readonly #known: WeakMap<Message, Uint8Array> = new WeakMap();

  of(instance: InstanceId, message: Message): Uint8Array {
    const known = this.#known.get(message);
    if (known !== undefined && instanceIn(known) === instance) return known;
    const bytes = encodeFrame(instance, message);
    this.remember(message, bytes);
    return bytes;
  }

  /** A message and the frame that it came in. */
  remember(message: Message, bytes: Uint8Array): void {
    if (bytes.length >= SHORT_BYTES) this.#known.set(message, bytes);
  }
}

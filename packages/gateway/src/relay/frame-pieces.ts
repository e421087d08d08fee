import { REPLY_BYTES_MAX } from "@destiny/core/wire/clients/client-protocol";
import { millisAtLeastRate } from "@destiny/core/wire/clients/least-rate";
import { RELAY_SOCKET, RELAYED_OVERHEAD_BYTES } from "@destiny/core/wire/clients/relayed";
import { FrameParser } from "@destiny/core/wire/frame-parser";
import type { AddressQuotas } from "../http/address-quotas.ts";

/** The bytes of long frames that may have arrived in part from one address. */
export const UNFINISHED_BYTES_MAX = 33_554_432;
/** The longest time from a long frame's first piece to its last, besides the time of its bytes at the least rate. */
const FRAME_MILLIS_MAX = 30_000;

interface FrameReceiver {
  take(frame: Uint8Array): void;
  end(reason: string): void;
}

/** Joins the messages of a page's WebSocket into frames, within the memory that all pages share. */
export class FramePieces {
  readonly #room: AddressQuotas;
  readonly #address: string;
  readonly #receiver: FrameReceiver;
  readonly #parser = new FrameParser(REPLY_BYTES_MAX + RELAYED_OVERHEAD_BYTES, (frame) => {
    this.#release();
    this.#receiver.take(frame);
  });
  /** `bytes` have arrived since the timer was set. */
  #held: { readonly free: () => void; timer: NodeJS.Timeout; bytes: number } | undefined;

  constructor(room: AddressQuotas, address: string, receiver: FrameReceiver) {
    this.#room = room;
    this.#address = address;
    this.#receiver = receiver;
  }

  /** Returns false for an invalid length, and after {@link close}. Throws what the receiver throws. */
  push(piece: Uint8Array): boolean {
    if (this.#held !== undefined) this.#held.bytes += piece.length;
    if (!this.#parser.push(piece)) return false;
    const bytes = this.#parser.pendingBytes;
    if (this.#held !== undefined || bytes <= RELAY_SOCKET.messageBytesMax) return true;
    const { end } = this.#receiver;
    if (this.#room.hasRoom(this.#address, bytes)) {
      const timer = setTimeout(this.#onTimer, FRAME_MILLIS_MAX);
      this.#held = { timer, bytes: 0, free: this.#room.take(this.#address, bytes) };
    } else end("this address has used up its share of the memory for long messages");
    return true;
  }

  close(): void {
    this.#parser.stop();
    this.#release();
  }

  readonly #onTimer = (): void => {
    const held = this.#held;
    if (held === undefined || held.bytes === 0)
      return this.#receiver.end("a long message has not arrived in time");
    held.timer = setTimeout(this.#onTimer, millisAtLeastRate(held.bytes));
    held.bytes = 0;
  };

  #release(): void {
    clearTimeout(this.#held?.timer);
    this.#held?.free();
    this.#held = undefined;
  }
}

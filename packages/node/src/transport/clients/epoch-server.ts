import type { TLSSocket } from "node:tls";
import type { EpochSource } from "@destiny/client/epochs/epoch-messages";
import { QUESTION_BYTES, writeEpochPage } from "@destiny/client/epochs/epoch-page";
import { encodeFrame, FrameParser } from "@destiny/core/wire/frame-parser";
import { Reader } from "@destiny/core/wire/reader";
import { Countdown } from "@destiny/system/time/running-time";
import type { ClientFault, ClientLimits } from "./options.ts";

/**
 * Answers requests for the handovers between epochs. Each connection sends one question, gets one page, and
 * is closed. The connection has a deadline, and counts against the limit of pending connections until it
 * closes.
 */
export class EpochServer {
  readonly #source: EpochSource;
  readonly #limits: ClientLimits;
  readonly #report: (fault: ClientFault) => void;
  /** The connections that have been given a page, oldest first, each with the page's length. */
  readonly #pageBytesBySocket = new Map<TLSSocket, number>();
  #unreadBytes = 0;

  constructor(source: EpochSource, limits: ClientLimits, report: (fault: ClientFault) => void) {
    this.#source = source;
    this.#limits = limits;
    this.#report = report;
  }

  answer(socket: TLSSocket): void {
    const refuse = (fault: ClientFault): void => {
      socket.destroy();
      this.#report(fault);
    };
    let deadline = new Countdown(this.#limits.handshakeTimeoutMillis, () => refuse("deadline"));
    let isAsked = false;
    const parser = new FrameParser(QUESTION_BYTES, (frame) => {
      parser.stop();
      if (frame.length < QUESTION_BYTES) return;
      isAsked = true;
      deadline.stop();
      deadline = new Countdown(this.#limits.stallTimeoutMillis, () => refuse("stalled"));
      this.#send(socket, new Reader(frame).u32());
    });
    socket.setNoDelay(true);
    socket.on("data", (chunk: Buffer) => {
      if (isAsked || (!parser.push(chunk) && !isAsked)) refuse("malformed");
    });
    socket.once("close", () => {
      deadline.stop();
      this.#forget(socket);
    });
  }

  #send(socket: TLSSocket, after: number): void {
    const page = encodeFrame(Buffer.from(writeEpochPage(this.#source, after)));
    for (const oldest of this.#pageBytesBySocket.keys()) {
      if (this.#unreadBytes + page.length <= this.#limits.epochBytesMax) break;
      this.#forget(oldest);
      oldest.destroy();
      this.#report("slow-reader");
    }
    this.#pageBytesBySocket.set(socket, page.length);
    this.#unreadBytes += page.length;
    socket.end(page);
  }

  #forget(socket: TLSSocket): void {
    this.#unreadBytes -= this.#pageBytesBySocket.get(socket) ?? 0;
    this.#pageBytesBySocket.delete(socket);
  }
}

import type { Duplex } from "node:stream";
import { encodeFrame, encodeFrames } from "@destiny/core/wire/frame-parser";
import { DecodeError } from "@destiny/core/wire/reader";
import type { Binding } from "../counters/binding.ts";
import type { CertifyOutcome, CertifyRequest } from "../counters/request.ts";
import type { KeepFrame, KeptRecord } from "../journal/kept-records.ts";
import { FrameCutter } from "./frames.ts";
import {
  decodeHostFrame,
  encodeAdvanced,
  encodeAttested,
  encodeCertified,
  encodeHello,
  encodeKept,
  encodeRecalled,
  type HostFrame,
} from "./protocol.ts";
import { type Attestation, SignerUnavailable, type SubsystemDescription } from "./subsystem.ts";

/** The signer operations that the server exposes. */
export interface ServedSigner {
  readonly description: SubsystemDescription;
  certify(requests: readonly CertifyRequest[]): Promise<readonly CertifyOutcome[]>;
  /** Resolves when the records are durable. */
  keep(frame: KeepFrame): Promise<void>;
  /** Returns the kept records, starting at index `first`. */
  recall(first: number): readonly KeptRecord[];
  /** Resolves to whether the signer has this binding durably. */
  advance(binding: Binding): Promise<boolean>;
  attest(nonce: Uint8Array): Attestation;
}

/** Most frames of a host that the signer works on at once. */
export const FRAMES_WAITING_MAX = 64;

/** What a lane says in its hello, and where it reports a host that breaks the protocol. */
export interface LaneOptions {
  readonly hasServed: boolean;
  readonly log: (line: string) => void;
}

/**
 * One connection: frames in, answers out in the same order. The lane reads no more while
 * {@link FRAMES_WAITING_MAX} frames wait for their answers, or while the host does not read. The owner of the
 * socket handles its errors.
 */
export class Lane {
  readonly #socket: Duplex;
  readonly #signer: ServedSigner;
  readonly #log: (line: string) => void;
  readonly #cutter = new FrameCutter();
  /** Frames of the last chunk that are not begun, the next one last. */
  #unread: Uint8Array[] = [];
  #last: Promise<void> = Promise.resolve();
  /** Frames that are begun, and whose answers are not written. */
  #waiting = 0;
  /** Answers buffered for a single write, so that the host wakes up only once. */
  readonly #answers: Uint8Array[] = [];

  constructor(socket: Duplex, signer: ServedSigner, { hasServed, log }: LaneOptions) {
    this.#socket = socket;
    this.#signer = signer;
    this.#log = log;
    socket.write(encodeFrame(encodeHello({ description: signer.description, hasServed })));
    socket.on("data", (chunk: Uint8Array) => this.#read(chunk)).on("drain", () => this.#read());
  }

  /** Ends the connection, and resolves when the signer has finished all frames that were begun. */
  close(): Promise<void> {
    this.#socket.destroy();
    return this.#last;
  }

  /**
   * Begins as many frames as the limits allow. The socket is paused while frames remain, so no chunk comes
   * before they are begun.
   */
  #read(chunk?: Uint8Array): void {
    const socket = this.#socket;
    try {
      if (chunk !== undefined) this.#unread = this.#cutter.cut(chunk).reverse();
      while (this.#waiting < FRAMES_WAITING_MAX && !socket.writableNeedDrain && !socket.destroyed) {
        const payload = this.#unread.pop();
        if (payload === undefined) break;
        this.#last = this.#answerAfter(this.#last, this.#answer(decodeHostFrame(payload)));
        this.#waiting += 1;
      }
    } catch (error) {
      this.#refuse(error);
    }
    if (this.#unread.length > 0) socket.pause();
    else if (socket.isPaused()) socket.resume();
  }

  async #answer(asked: HostFrame): Promise<Uint8Array> {
    if (asked.kind === "keep") {
      await this.#signer.keep(asked);
      return encodeKept();
    }
    if (asked.kind === "recall") return encodeRecalled(this.#signer.recall(asked.first));
    if (asked.kind === "advance") return encodeAdvanced(await this.#signer.advance(asked.binding));
    if (asked.kind === "attest") return encodeAttested(this.#signer.attest(asked.nonce));
    return encodeCertified(await this.#signer.certify(asked.requests));
  }

  async #answerAfter(earlier: Promise<void>, answer: Promise<Uint8Array>): Promise<void> {
    const settled = answer.catch((error: unknown) => error);
    await earlier;
    const bytes = await settled;
    if (!(bytes instanceof Uint8Array)) return this.#refuse(bytes);
    this.#answers.push(bytes);
    // Write after the pending promise callbacks have run, so that one write has all answers of a group.
    if (this.#answers.length === 1) process.nextTick(() => this.#write());
  }

  #write(): void {
    const answers = this.#answers.splice(0);
    if (this.#socket.destroyed) return;
    this.#waiting -= answers.length;
    this.#socket.write(encodeFrames(answers));
    // Signals and other connections get their turn before the next frames.
    if (this.#unread.length > 0) setImmediate(() => this.#read());
  }

  /** Closes the connection after a malformed frame or a signer failure. Rethrows any other error. */
  #refuse(error: unknown): void {
    if (error instanceof DecodeError && !this.#socket.destroyed)
      this.#log(`a malformed frame: ${error.message}`);
    this.#socket.destroy();
    if (!(error instanceof DecodeError || error instanceof SignerUnavailable)) throw error;
  }
}

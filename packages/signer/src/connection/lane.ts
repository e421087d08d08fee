import type { Socket } from "node:net";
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

/** Most frames of a host that wait for an answer before no more are read. */
const FRAMES_WAITING_MAX = 64;

/** One connection: frames in, answers out in the same order. */
export class Lane {
  readonly #socket: Socket;
  readonly #signer: ServedSigner;
  readonly #cutter = new FrameCutter();
  #last: Promise<void> = Promise.resolve();
  #waiting = 0;
  /** Answers buffered for a single write, so that the host wakes up only once. */
  readonly #answers: Uint8Array[] = [];

  constructor(socket: Socket, signer: ServedSigner, hasServed = false) {
    this.#socket = socket;
    this.#signer = signer;
    socket.write(encodeFrame(encodeHello({ description: signer.description, hasServed })));
  }

  take(chunk: Uint8Array): void {
    for (const payload of this.#cutter.cut(chunk)) {
      this.#waiting += 1;
      this.#last = this.#answerAfter(this.#last, this.#answer(payload));
    }
    if (this.#waiting > FRAMES_WAITING_MAX) this.#socket.pause();
  }

  async #answer(payload: Uint8Array): Promise<Uint8Array> {
    const asked = decodeHostFrame(payload);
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
    const settled = answer.catch((error: unknown) => error as Error);
    await earlier;
    const bytes = await settled;
    this.#waiting -= 1;
    if (bytes instanceof Uint8Array) this.#send(bytes);
    else this.#refuse(bytes);
    if (this.#socket.isPaused() && this.#waiting <= FRAMES_WAITING_MAX / 2) this.#socket.resume();
  }

  #send(bytes: Uint8Array): void {
    this.#answers.push(bytes);
    // Write after the pending promise callbacks have run, so that one write has all answers of a group.
    if (this.#answers.length === 1)
      process.nextTick(() => this.#socket.write(encodeFrames(this.#answers.splice(0))));
  }

  /** Closes the connection after a malformed frame or a signer failure. Rethrows any other error. */
  #refuse(error: Error): void {
    this.#socket.destroy();
    if (!(error instanceof DecodeError || error instanceof SignerUnavailable)) throw error;
  }
}

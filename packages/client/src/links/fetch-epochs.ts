import type { TLSSocket } from "node:tls";
import { encodeFrame, FrameParser } from "@destiny/core/wire/frame-parser";
import { DecodeError } from "@destiny/core/wire/reader";
import { Writer } from "@destiny/core/wire/writer";
import {
  EPOCH_PROTOCOL,
  type EpochPage,
  PAGE_BYTES_MAX,
  QUESTION_BYTES,
  readEpochPage,
} from "../epochs/epoch-page.ts";
import { OtherCertificateError } from "../epochs/errors.ts";
import type { Line } from "./line.ts";
import type { Target } from "./open-socket.ts";
import { fingerprintOf, openTls, type TlsAttempt, tlsOptionsFor } from "./open-tls.ts";

/** Options of {@link fetchEpochPage}. */
export interface FetchEpochsOptions extends TlsAttempt {
  /** The epoch that the caller knows. The first handover of the answer ends this epoch. */
  readonly after: number;
  /**
   * The fingerprint of the TLS certificate that the machine must show. Handovers carry their own proof, but
   * the machine's report can be trusted only with this check.
   */
  readonly fingerprint?: string | undefined;
  /** Counts the bytes that arrive. */
  readonly line?: Line | undefined;
}

/**
 * Asks the machine at a client port for the cluster's identity, one page of the handovers after an epoch, and
 * its report. `extendFrom` fetches and verifies all pages. Rejects with `OldEngineError`,
 * {@link OtherCertificateError}, `DecodeError`, an error of the network, or the signal's reason.
 */
export function fetchEpochPage(address: Target, options: FetchEpochsOptions): Promise<EpochPage> {
  const tls = tlsOptionsFor(address.host, [EPOCH_PROTOCOL]);
  return new Promise<string>((resolve, reject) => {
    openTls(address, tls, options, {
      failed: reject,
      secured: (socket) => void requestPage(socket, options).then(resolve, reject),
    });
  }).then(readEpochPage);
}

function requestPage(
  socket: TLSSocket,
  { after, fingerprint, signal, line }: FetchEpochsOptions,
): Promise<string> {
  const abort = (): void => void socket.destroy(signal.reason);
  signal.addEventListener("abort", abort, { once: true });
  return new Promise<string>((resolve, reject) => {
    socket.on("error", reject);
    socket.once("close", () => reject(new Error("the machine closed the connection without an answer")));
    if (fingerprint !== undefined && fingerprintOf(socket) !== fingerprint) throw new OtherCertificateError();
    const parser = new FrameParser(PAGE_BYTES_MAX, (frame) => resolve(new TextDecoder().decode(frame)));
    socket.on("data", (chunk: Buffer) => {
      if (!parser.push(chunk)) reject(new DecodeError("the answer is no list of epochs"));
      line?.onBytes(socket, chunk.length, parser.pendingBytes > 0);
    });
    socket.setNoDelay(true);
    socket.write(encodeFrame(new Writer(QUESTION_BYTES).u32(after).finish()));
  }).finally(() => {
    signal.removeEventListener("abort", abort);
    socket.destroy();
  });
}

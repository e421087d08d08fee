import { unlessFailing } from "@destiny/core/kernel/thrown";
import { DecodeError } from "@destiny/core/wire/reader";
import type { EpochSource, MachineReport } from "./epoch-messages.ts";
import { readMachineReport } from "./report-shape.ts";

/**
 * The ALPN name of a connection to the client port that carries one question for handovers, and one page in
 * answer.
 */
export const EPOCH_PROTOCOL = "destiny-epochs/1";
/**
 * The length of the question: the epoch that the asker knows, as an unsigned 32-bit little-endian integer.
 */
export const QUESTION_BYTES = 4;
/** The longest page that a client reads. */
export const PAGE_BYTES_MAX: number = 16 * 1_048_576;
/** A page ends with the handover that brings its handovers above this size. */
const HANDOVER_BYTES_PER_PAGE = 262_144;
/** The most commas and opening brackets of a page. Parsing millions of tiny values would take seconds. */
const VALUES_MAX = 65_536;
/** More handovers than a correct machine puts into one page: each handover has hundreds of bytes. */
const HANDOVERS_PER_PAGE_MAX = 4_096;

/**
 * A machine's answer to a request for handovers, the proofs that epochs have ended. Nothing in the page has
 * been verified.
 */
export interface EpochPage {
  /** The bytes whose digest is the cluster's identity. */
  readonly identity: Uint8Array;
  /** The number of handovers that the machine has, which is the newest epoch that it knows. */
  readonly epoch: number;
  /** Encoded handovers, beginning with the one that ends the epoch `after`. */
  readonly handovers: readonly Uint8Array[];
  readonly report: MachineReport;
}

/** Encodes the page with the handovers that follow the epoch `after`, as JSON with bytes in base64. */
export function writeEpochPage(source: EpochSource, after: number): string {
  const all = source.handovers();
  const handovers: string[] = [];
  let bytes = 0;
  for (const handover of all.slice(after)) {
    handovers.push(toBase64(handover));
    bytes += handover.length;
    if (bytes > HANDOVER_BYTES_PER_PAGE) break;
  }
  const identity = toBase64(source.identity);
  return `${JSON.stringify({ epoch: all.length, report: source.report(), handovers, identity })}\n`;
}

/** Decodes the output of {@link writeEpochPage}. Throws `DecodeError`. */
export function readEpochPage(text: string): EpochPage {
  const { epoch, report, handovers, identity }: Record<string, unknown> =
    (hasFewValues(text) ? unlessFailing(() => JSON.parse(text)) : null) ?? {};
  const isList =
    Array.isArray(handovers) &&
    handovers.length <= HANDOVERS_PER_PAGE_MAX &&
    handovers.every((each) => typeof each === "string");
  if (!isList || typeof identity !== "string" || !Number.isSafeInteger(epoch))
    throw new DecodeError("the answer is no list of epochs");
  return {
    identity: fromBase64(identity),
    epoch: epoch as number,
    handovers: handovers.map(fromBase64),
    report: readMachineReport(report),
  };
}

function hasFewValues(text: string): boolean {
  const separators = /[,[{]/g;
  for (let count = 0; count <= VALUES_MAX; count += 1) if (!separators.test(text)) return true;
  return false;
}

export function toBase64(bytes: Uint8Array): string {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString("base64");
}

export function fromBase64(text: string): Uint8Array {
  return new Uint8Array(Buffer.from(text, "base64"));
}

import { readdirSync } from "node:fs";
import { crc32 } from "node:zlib";
import { Reader, unlessMalformed } from "@destiny/core/wire/reader";
import { Writer } from "@destiny/core/wire/writer";
import { type Position, readPosition, type Span, writePosition } from "@destiny/node/host/history/questions";
import { bodyAt, frameEnd, frameOf } from "@destiny/node/store/audit/frame";

/** The file that says how far a follower has written, so that the loss of the last pages is noticed. */
export const HEAD_FILE = "head";
const FORMAT_VERSION = 1;
const FILE_NAME_PATTERN = /^(\d{6,})\.pages$/;

/** The bytes of the history in a span, with the certificate of f + 1 replicas. */
export interface Page extends Span {
  readonly answer: Uint8Array;
  readonly certificate: Uint8Array;
}

/** A page as it was read from a file. */
export interface StoredPage extends Page {
  /** The offset of the page in its file. */
  readonly start: number;
  /** The offset in the file at which `answer` begins. */
  readonly answerOffset: number;
  /** The offset after the page. */
  readonly end: number;
  /** False if the page's bytes (`answer`) are truncated or do not match their checksum. */
  readonly isIntact: boolean;
}

/**
 * The content of the head file: the end of the durable pages, and the number of the file that has the last of
 * them.
 */
export interface Head {
  readonly end: Position;
  readonly file: number;
}

/** The name of a file of pages. The first file has the number 1. */
export function fileName(number: number): string {
  return `${String(number).padStart(6, "0")}.pages`;
}

/** The numbers of the files of pages in a folder, ascending. */
export function fileNumbersIn(dir: string): number[] {
  return readdirSync(dir)
    .flatMap((name) => {
      const number = Number(FILE_NAME_PATTERN.exec(name)?.[1]);
      return number > 0 && fileName(number) === name ? [number] : [];
    })
    .sort((a, b) => a - b);
}

/**
 * Encodes a page for its file: a checksummed frame with the span, the answer's length and checksum, and the
 * certificate, followed by the answer.
 */
export function encodePage({ from, to, answer, certificate }: Page): Buffer {
  const out = writePosition(to, writePosition(from, new Writer(28)));
  const fields = out.u32(answer.length).u32(crc32(answer)).finish();
  return Buffer.concat([...frameOf(fields, certificate), answer]);
}

/** The page at an offset of a file; null if its frame is cut short or damaged. */
export function pageAt(bytes: Buffer, offset: number): StoredPage | null {
  return decodeFrame(bytes, offset, (input) => {
    const span = { from: readPosition(input), to: readPosition(input) };
    const length = input.u32();
    const checksum = input.u32();
    const certificate = input.raw(input.remaining);
    const answerOffset = frameEnd(bytes, offset);
    const answer = bytes.subarray(answerOffset, answerOffset + length);
    const isIntact = answer.length === length && crc32(answer) === checksum;
    return {
      ...span,
      answer,
      certificate,
      start: offset,
      answerOffset,
      end: answerOffset + length,
      isIntact,
    };
  });
}

/**
 * Encodes the head file. Its length is fixed and less than a disk sector, so it can be overwritten in place
 * atomically.
 */
export function encodeHead({ end, file }: Head): Buffer {
  return Buffer.concat(frameOf(writePosition(end, new Writer(15).u8(FORMAT_VERSION)).u32(file).finish()));
}

/** Decodes the head file; null if its checksum, format or length is wrong. */
export function decodeHead(bytes: Buffer): Head | null {
  return decodeFrame(bytes, 0, (input) => {
    const format = input.u8();
    const end = readPosition(input);
    const file = input.u32();
    input.end();
    return format === FORMAT_VERSION && frameEnd(bytes, 0) === bytes.length ? { end, file } : null;
  });
}

function decodeFrame<T>(bytes: Buffer, offset: number, decode: (input: Reader) => T): T | null {
  const body = bodyAt(bytes, offset);
  return typeof body === "string" ? null : unlessMalformed(() => decode(new Reader(body)));
}

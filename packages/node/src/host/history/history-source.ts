import type { Digest } from "@destiny/core/kernel/ids";
import { type ReadSource, ReadTopic } from "@destiny/core/replica/base/read-source";
import type { AuditLog, SlotExtent } from "../../store/audit/audit-log.ts";
import {
  comparePositions,
  decodeRequest,
  decodeSpan,
  encodeSpan,
  lastSlotIn,
  PAGE_BYTES_MAX,
  type Position,
  type Span,
} from "./questions.ts";

export interface HistorySourceOptions {
  readonly log: Pick<AuditLog, "end" | "extents" | "read">;
  /** The record of slot 0. */
  readonly genesis: () => Uint8Array;
  readonly allows: (client: Digest) => boolean;
  readonly pageBytesMax?: number;
}

/** Consecutive bytes of one segment. */
interface Piece {
  readonly path: string;
  readonly start: number;
  length: number;
}

/** Serves the history from a replica's audit log, in pages. The genesis has pages of its own. */
export class HistorySource implements ReadSource {
  readonly topic: ReadTopic = ReadTopic.History;
  readonly #options: HistorySourceOptions;
  readonly #pageBytesMax: number;

  constructor(options: HistorySourceOptions) {
    this.#options = options;
    this.#pageBytesMax = options.pageBytesMax ?? PAGE_BYTES_MAX;
  }

  allows(client: Digest): boolean {
    return this.#options.allows(client);
  }

  resolve(request: Uint8Array): Uint8Array | null {
    const from = decodeRequest(request);
    const end = { slot: this.#options.log.end, offset: 0 };
    if (from === "end") return encodeSpan({ from: end, to: end });
    return from.slot < end.slot ? encodeSpan({ from, to: this.#endOfPage(from) }) : null;
  }

  answer(question: Uint8Array): Uint8Array | "later" | "unknown" {
    const span = decodeSpan(question);
    const order = comparePositions(span.from, span.to);
    if (order > 0) return "unknown";
    if (comparePositions(span.to, { slot: this.#options.log.end, offset: 0 }) > 0) return "later";
    if (order === 0) return new Uint8Array(0);
    return (span.from.slot === 0 ? this.#readGenesisSpan(span) : this.#readLogSpan(span)) ?? "unknown";
  }

  /**
   * The end of the page that begins at `from`. If the log lacks that slot, the page ends at the next slot,
   * and `answer` says `unknown` for it.
   */
  #endOfPage(from: Position): Position {
    const { log, genesis } = this.#options;
    const extents = from.slot === 0 ? [{ slot: 0, length: genesis().length }] : log.extents(from.slot);
    let room = this.#pageBytesMax + from.offset;
    let next = from.slot + 1;
    for (const { slot, length } of extents) {
      if (length > room) return { slot, offset: room };
      room -= length;
      next = slot + 1;
    }
    return { slot: next, offset: 0 };
  }

  #readGenesisSpan({ from, to }: Span): Uint8Array | null {
    const record = this.#options.genesis();
    const isWhole = to.slot === 1 && to.offset === 0;
    const end = isWhole ? record.length : to.offset;
    const isInside = (isWhole || (to.slot === 0 && end < record.length)) && from.offset < end;
    return isInside && end - from.offset <= this.#pageBytesMax ? record.subarray(from.offset, end) : null;
  }

  #readLogSpan(span: Span): Uint8Array | null {
    const pieces = this.#piecesOf(span);
    if (pieces === null) return null;
    const bytes = new Uint8Array(pieces.reduce((sum, { length }) => sum + length, 0));
    let at = 0;
    for (const { path, start, length } of pieces) {
      if (!this.#options.log.read(path, start, bytes.subarray(at, at + length))) return null;
      at += length;
    }
    return bytes;
  }

  /**
   * The ranges in the audit log's files that hold a span. Null if the log lacks a slot of the span, if the
   * span is longer than a page, or if an offset lies outside its slot.
   */
  #piecesOf(span: Span): Piece[] | null {
    const pieces: Piece[] = [];
    const last = lastSlotIn(span);
    let bytes = 0;
    for (const extent of this.#options.log.extents(span.from.slot)) {
      const piece = pieceOf(extent, span, bytes === 0);
      if (piece === null) return null;
      bytes += piece.length;
      if (bytes > this.#pageBytesMax) return null;
      const previous = pieces.at(-1);
      if (previous?.path === piece.path) previous.length += piece.length;
      else pieces.push(piece);
      if (extent.slot >= last) return pieces;
    }
    return null;
  }
}

/** The part of a slot's records that lies in a span; null if one of the span's offsets names no byte. */
function pieceOf({ slot, path, start, length }: SlotExtent, span: Span, isFirst: boolean): Piece | null {
  const { from, to } = span;
  if (isFirst && from.offset > 0 && (slot !== from.slot || from.offset >= length)) return null;
  if (slot >= to.slot && to.offset > 0 && (slot !== to.slot || to.offset >= length)) return null;
  const skipped = isFirst ? from.offset : 0;
  return { path, start: start + skipped, length: (slot < to.slot ? length : to.offset) - skipped };
}

// How a branch of the ordered tree is encoded.
import type { Digest } from "../../../kernel/ids.ts";
import { Leaf } from "../../../wire/merkle.ts";
import { DecodeError, type Reader } from "../../../wire/reader.ts";
import { Writer } from "../../../wire/writer.ts";
import { charactersOf } from "../../node.ts";
import { NO_SUMS, type Sums } from "../../totals.ts";

/** The cell of the state tree's root that holds the root of the ordered tree, from its first write on. */
export const ORDERED_CELL = 15;
/** The `depth` of all other nodes of the ordered tree. Their real depth changes when the tree grows. */
export const ORDERED_DEPTH = 1_000;
/** With keys of this size a branch still fits into one answer of a state transfer. */
export const ORDERED_KEY_BYTES_MAX = 16_384;

/** What a branch of the ordered tree says about one child. */
export interface OrderedSummary {
  readonly digest: Digest | null;
  readonly length: number;
  readonly pages: number;
  /** The size of the child's own encoding if the child is a branch, and 0 for a page. */
  readonly branchBytes: number;
  /** No key below the child is lower. One character stands for each byte. A first child has its parent's bound. */
  readonly bound: string;
  readonly count: number;
  readonly sums: Sums;
}

type OrderedChild = OrderedSummary & { digest: Digest; cell: number; depth: number; isBranch: boolean };

export function writeOrderedBranch(children: readonly OrderedSummary[]): Writer {
  const out = Writer.pooled(children.reduce((sum, { bound }) => sum + 61 + bound.length, 2));
  out.u8(Leaf.OrderedBranch).u8(children.length);
  for (const { digest, length, pages, branchBytes, bound, count, sums } of children) {
    out
      .digest(digest as Digest)
      .u48(length)
      .u32(pages)
      .u32(branchBytes)
      .u48(count);
    writeCharacters(out, bound).u8(sums.length);
    for (const sum of sums) writeCharacters(out, String(sum));
  }
  return out;
}

/** Reads what follows the branch's tag. Throws {@link DecodeError}. */
export function readOrderedBranch(input: Reader): OrderedChild[] {
  const children: OrderedChild[] = [];
  for (let cell = 0, cells = input.u8(); cell < cells; cell += 1) {
    const digest = input.digest();
    const length = input.u48();
    const pages = input.u32();
    const branchBytes = input.u32();
    const count = input.u48();
    const bound = charactersOf(input.raw(input.u16()));
    const sums = readSums(input);
    const isBranch = branchBytes > 0;
    children.push({
      cell,
      depth: ORDERED_DEPTH,
      isBranch,
      digest,
      length,
      pages,
      branchBytes,
      bound,
      count,
      sums,
    });
  }
  if (children.length === 0) throw new DecodeError("a branch without children");
  return children;
}

function writeCharacters(out: Writer, text: string): Writer {
  out.u16(text.length);
  for (let at = 0; at < text.length; at += 1) out.u8(text.charCodeAt(at));
  return out;
}

function readSums(input: Reader): Sums {
  const length = input.u8();
  if (length === 0) return NO_SUMS;
  return Array.from({ length }, () => {
    const text = charactersOf(input.raw(input.u16()));
    if (!/^-?\d{1,80}$/.test(text)) throw new DecodeError("a sum that is no number");
    return BigInt(text);
  });
}

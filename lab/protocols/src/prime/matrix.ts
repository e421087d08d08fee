import type { FaultModel } from "@destiny/core/kernel/fault-model";
import { LIMITS } from "@destiny/core/wire/limits";
import { DecodeError, Reader, unlessMalformed } from "@destiny/core/wire/reader";
import { type Hash, Value } from "@destiny/core/wire/value";
import { Writer } from "@destiny/core/wire/writer";
import { eligibleBy, joined, type Numbers, zeros } from "./eligibility.ts";
import { PrimeSummary } from "./messages.ts";

const TAG = 0x504d; // "PM"
/** Differences below this value take one byte. Others are written as this marker followed by six bytes. */
const LARGE = 0xff;
const ROW_BYTES_MIN = 12;

/** The value that the primary proposes: at most one signed summary per replica (prime.md 5). */
export class Matrix {
  /** The summaries, sorted by signer. */
  readonly rows: readonly PrimeSummary[];
  readonly #faults: FaultModel;
  #eligible: Numbers | null = null;

  constructor(rows: readonly PrimeSummary[], faults: FaultModel) {
    this.rows = rows;
    this.#faults = faults;
  }

  /** The last batch of each coordinator that this matrix makes eligible, ignoring earlier matrices. */
  get eligible(): Numbers {
    this.#eligible ??= eligibleBy(this.rows, this.#faults);
    return this.#eligible;
  }
}

/**
 * Encodes summaries as a value to propose. Each batch number is written as its difference from the largest
 * number in its coordinator's column. Most differences take one byte, so a matrix of 1024 replicas stays
 * below the size limit of a value.
 */
export function encodeMatrix(rows: readonly PrimeSummary[], faults: FaultModel, hash: Hash): Value {
  const tops = rows.reduce((numbers, { reached }) => joined(numbers, reached), zeros(faults.n));
  const out = new Writer(8 + 6 * faults.n + rows.length * (faults.n + 96)).u16(TAG).u32(rows.length);
  for (const top of tops) out.u48(top);
  for (const { signer, start, reached, signature } of rows) {
    out.u16(signer).u48(start);
    for (const [coordinator, number] of reached.entries()) {
      const behind = (tops[coordinator] ?? 0) - number;
      if (behind < LARGE) out.u8(behind);
      else out.u8(LARGE).u48(behind);
    }
    out.bytes(signature);
  }
  const value = Value.of(out.finish(), hash);
  value.meaning = new Matrix(rows, faults);
  return value;
}

/** Decodes the matrix in a value and caches it there. A no-op yields no rows; malformed bytes yield null. */
export function matrixOf(value: Value, faults: FaultModel): Matrix | null {
  if (value.meaning instanceof Matrix) return value.meaning;
  return unlessMalformed(() => {
    const matrix = new Matrix(value.bytes.length === 0 ? [] : readRows(value.bytes, faults.n), faults);
    value.meaning = matrix;
    return matrix;
  });
}

function readRows(bytes: Uint8Array, n: number): readonly PrimeSummary[] {
  const input = new Reader(bytes);
  if (input.u16() !== TAG) throw new DecodeError("no matrix");
  const count = input.count(n, ROW_BYTES_MIN);
  const tops = Array.from({ length: n }, () => input.u48());
  let last = -1;
  const rows = Array.from({ length: count }, () => {
    const signer = input.u16();
    const start = input.u48();
    if (signer <= last || signer >= n) throw new DecodeError("rows out of their order");
    last = signer;
    const reached = tops.map((top) => top - readDifference(input));
    if (reached.some((number) => number < 0)) throw new DecodeError("a negative number");
    return new PrimeSummary({
      signer,
      start,
      reached,
      signature: input.bytes(LIMITS.certificateBytesMax).slice(),
    });
  });
  input.end();
  return rows;
}

function readDifference(input: Reader): number {
  const behind = input.u8();
  return behind === LARGE ? input.u48() : behind;
}

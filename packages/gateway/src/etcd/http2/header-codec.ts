// HPACK, the compression of headers in HTTP/2 (RFC 7541).
import { GRPC_LIMITS } from "../limits.ts";
import { ErrorCode, Http2Error } from "./frames.ts";
import { type HeaderKind, isAllowedName, kindOf } from "./header-rules.ts";
import { CODE_BITS, STATIC_FIELDS } from "./header-tables.ts";

const TABLE_BYTES_MAX = 4_096;
/** A field counts these bytes beside its name and value. */
const FIELD_OVERHEAD_BYTES = 32;
const CODE_BITS_MAX = 30;
/** For each length, the bytes whose Huffman codes have it, in the order of their codes. */
const BYTES_BY_CODE_BITS = Array.from({ length: CODE_BITS_MAX + 1 }, (_, bits) =>
  [...CODE_BITS.keys()].filter((byte) => CODE_BITS[byte] === bits),
);

/** A header is judged once, so that a request whose headers are in the tables pays for no checks. */
interface Field {
  readonly name: string;
  /** Kept, because two bytes can repeat a name of 4 KiB with another value. */
  readonly hasAllowedName: boolean;
  readonly value: string;
  readonly kind: HeaderKind;
  readonly bytes: number;
}

const STATIC_TABLE = STATIC_FIELDS.map(([name, value]) => fieldOf(name, value));

/** The headers of a block, or why its request is refused. */
export type DecodedHeaders = Record<string, string> | "too large" | "malformed";

/**
 * Encodes headers as literals, so the same bytes are valid on every connection. Names must be in lower case.
 */
export function encodeHeaders(headers: Readonly<Record<string, string>>): Uint8Array {
  const literalOf = (text: string): number[] => {
    const length = [Math.min(text.length, 127)];
    for (let rest = text.length - 127; rest >= 0; rest = rest < 128 ? -1 : rest >> 7)
      length.push(rest < 128 ? rest : 128 | (rest & 127));
    return [...length, ...Buffer.from(text, "latin1")];
  };
  return Uint8Array.from(Object.entries(headers).flatMap((field) => [0, ...field.flatMap(literalOf)]));
}

/**
 * Decodes the header blocks of one connection. It must get every block, because each may change the table.
 */
export class HeaderDecoder {
  /** The dynamic table, newest first. */
  readonly #table: Field[] = [];
  #tableBytes = 0;
  #tableBytesMax = TABLE_BYTES_MAX;
  #at = 0;

  /** Of a repeated header, the first value counts, as in etcd. Throws an {@link Http2Error}. */
  decode(block: Buffer): DecodedHeaders {
    const headers: Record<string, string> = Object.create(null);
    let room: number = GRPC_LIMITS.headerBytesMax;
    let isMalformed = false;
    let previous: HeaderKind = "pseudo";
    this.#at = 0;
    while ((block[this.#at] as number) >> 5 === 1) this.#resize(this.#integer(block, 31));
    while (this.#at < block.length) {
      const { name, value, kind, bytes } = this.#field(block);
      room -= bytes;
      if (room < 0) continue;
      if (headers[name] === undefined) headers[name] = value;
      else isMalformed ||= kind !== "repeatable";
      isMalformed ||= kind === "forbidden" || (kind === "pseudo" && previous !== "pseudo");
      previous = kind;
    }
    if (room < 0) return "too large";
    return isMalformed ? "malformed" : headers;
  }

  #field(block: Buffer): Field {
    const first = block[this.#at] as number;
    if (first >= 128) return this.#fieldAt(this.#integer(block, 127));
    if (first >> 5 === 1) throw malformed("the table's size follows a header");
    const entersTable = first >= 64;
    const index = this.#integer(block, entersTable ? 63 : 15);
    const known = index === 0 ? undefined : this.#fieldAt(index);
    const field = fieldOf(known?.name ?? this.#text(block), this.#text(block), known?.hasAllowedName);
    if (!entersTable) return field;
    this.#table.unshift(field);
    this.#tableBytes += field.bytes;
    this.#resize(this.#tableBytesMax);
    return field;
  }

  #fieldAt(index: number): Field {
    const { length } = STATIC_TABLE;
    const field = index <= length ? STATIC_TABLE[index - 1] : this.#table[index - length - 1];
    if (field === undefined) throw malformed(`the table has no index ${index}`);
    return field;
  }

  #resize(bytesMax: number): void {
    if (bytesMax > TABLE_BYTES_MAX) throw malformed(`the table may have ${TABLE_BYTES_MAX} bytes`);
    this.#tableBytesMax = bytesMax;
    while (this.#tableBytes > bytesMax) this.#tableBytes -= (this.#table.pop() as Field).bytes;
  }

  /** Reads an integer that begins in the bits of `mask`. */
  #integer(block: Buffer, mask: number): number {
    let value = (block[this.#at++] ?? mask) & mask;
    if (value < mask) return value;
    for (let shift = 0; shift <= 21 && this.#at < block.length; shift += 7) {
      const byte = block[this.#at++] as number;
      value += (byte & 127) << shift;
      if (byte < 128) return value;
    }
    throw malformed("a number is incomplete or too large");
  }

  #text(block: Buffer): string {
    const isCoded = (block[this.#at] ?? 0) >= 128;
    const length = this.#integer(block, 127);
    const start = this.#at;
    this.#at += length;
    if (this.#at > block.length) throw malformed("a text is incomplete");
    return isCoded ? decodeHuffman(block, start, this.#at) : block.toString("latin1", start, this.#at);
  }
}

function decodeHuffman(block: Buffer, start: number, end: number): string {
  let text = "";
  let bits = 0;
  // The value of the present code's bits, less the first code of that length.
  let rank = 0;
  for (let at = 8 * start; at < 8 * end; at += 1) {
    bits += 1;
    if (bits > CODE_BITS_MAX) break;
    rank = 2 * rank + (((block[at >> 3] as number) >> (~at & 7)) & 1);
    const bytes = BYTES_BY_CODE_BITS[bits] as number[];
    if (rank >= bytes.length) rank -= bytes.length;
    else {
      text += String.fromCharCode(bytes[rank] as number);
      bits = 0;
      rank = 0;
    }
  }
  // Up to seven ones fill the last byte.
  if (bits > 7 || (~(block[end - 1] as number) & ((1 << bits) - 1)) !== 0)
    throw malformed("a text is no Huffman code");
  return text;
}

function fieldOf(name: string, value: string, hasAllowedName = isAllowedName(name)): Field {
  const kind = hasAllowedName ? kindOf(name, value) : "forbidden";
  return { name, hasAllowedName, value, kind, bytes: name.length + value.length + FIELD_OVERHEAD_BYTES };
}

function malformed(reason: string): Http2Error {
  return new Http2Error(ErrorCode.Compression, `the headers cannot be decoded: ${reason}`);
}

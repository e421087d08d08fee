import type { Digest } from "../../kernel/ids.ts";
import { PATH_MAX } from "../merkle.ts";
import { DecodeError, type Reader } from "../reader.ts";
import type { Writer } from "../writer.ts";

/** The way from a request's results to the root over the results of its entry. */
export interface ReplyPlace {
  /** The position of the request among the `count` answered requests of the entry. */
  readonly index: number;
  readonly count: number;
  readonly path: readonly Digest[];
  /** Set if the results are hashed as one, and not each as a leaf (packages/client/README.md#joined-results). */
  readonly isJoined?: true | undefined;
}

/** This bit of the encoded index is `isJoined`. The reply's format is thus that of 0.9.0, whose gateways relay it. */
const JOINED = 2 ** 31;

export function writePlace({ index, count, path, isJoined }: ReplyPlace, out: Writer): Writer {
  out.u32(isJoined ? index + JOINED : index).u32(count);
  return out.u8(path.length).digests(path);
}

/** Throws {@link DecodeError}. */
export function readPlace(input: Reader): ReplyPlace {
  const index = input.u32();
  const count = input.u32();
  const length = input.u8();
  if (length > PATH_MAX) throw new DecodeError("a path that no tree has");
  const path: Digest[] = [];
  for (let i = 0; i < length; i += 1) path.push(input.digest());
  return index < JOINED ? { index, count, path } : { index: index - JOINED, count, path, isJoined: true };
}

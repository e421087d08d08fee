import type { InstanceId, SequenceNumber } from "@destiny/core/kernel/ids";
import { type Anchor, readAnchor } from "@destiny/core/wire/peers/anchor";
import { DecodeError, Reader } from "@destiny/core/wire/reader";
import type { Hash } from "@destiny/core/wire/value";
import { Writer } from "@destiny/core/wire/writer";
import type { Round } from "./lane.ts";

/** RCC's part of the replicated state: how far the order and each instance are executed (rcc.md 6). */
export interface RccPart {
  readonly executed: SequenceNumber;
  /** Last executed slot of every instance. */
  readonly cut: readonly SequenceNumber[];
  /** For each instance, the first round that its next slot covers. */
  readonly rounds: readonly Round[];
}

export function encodePart({ executed, cut, rounds }: RccPart): Uint8Array {
  const out = new Writer(10 + cut.length * 12).u48(executed).u32(cut.length);
  for (const number of [...cut, ...rounds]) out.u48(number);
  return out.finish();
}

/** Decodes RCC's part of the state for a cluster of n replicas. Throws {@link DecodeError}. */
export function decodePart(part: Uint8Array, n: number): RccPart {
  const input = new Reader(part);
  const executed = input.u48();
  if (input.u32() !== n) throw new DecodeError("a checkpoint of another cluster size");
  const [cut, rounds] = [0, 0].map(() => Array.from({ length: n }, () => input.u48()));
  input.end();
  return { executed, cut: cut ?? [], rounds: rounds ?? [] };
}

/**
 * The last slot of an instance that a stable checkpoint (the anchor) covers; null if the anchor is invalid.
 */
export function lowIn(anchor: Anchor, instance: InstanceId, n: number, hash: Hash): SequenceNumber | null {
  return readAnchor(anchor, hash, (part) => decodePart(part, n).cut[instance] ?? null);
}

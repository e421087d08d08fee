import type { ReplicaId } from "../../kernel/ids.ts";
import type { Signed } from "../../wire/pbft.ts";
import { Writer } from "../../wire/writer.ts";

/** A signed vote's share: who signed, and the signature. It can be passed on, so it cannot rely on its channel. */
export function makeShare(signer: ReplicaId, signature: Uint8Array): Uint8Array {
  return new Writer(2 + signature.length).u16(signer).raw(signature).finish();
}

/** What {@link makeShare} made; null if it is none. */
export function openShare(share: Uint8Array): Signed | null {
  const signer = signerOf(share);
  return signer === null ? null : { signer, signature: share.subarray(2) };
}

/** The signer alone, which allocates nothing. */
export function signerOf(share: Uint8Array): ReplicaId | null {
  return share.length < 2 ? null : (share[0] as number) | ((share[1] as number) << 8);
}

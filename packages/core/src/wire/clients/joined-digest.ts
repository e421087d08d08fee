import { DIGEST_BYTES, type Digest } from "../../kernel/ids.ts";
import type { Hash } from "../value.ts";
import { Writer } from "../writer.ts";

/** The digest of a live query's outcomes, from the digest of each. Both sides know how many there are. */
export function joinedDigest(digests: readonly Digest[], hash: Hash): Digest {
  if (digests.length === 1) return digests[0] as Digest;
  const out = new Writer(DIGEST_BYTES * digests.length);
  for (const digest of digests) out.digest(digest);
  return hash(out.finish());
}

import { DIGEST_BYTES, type Digest } from "../../kernel/ids.ts";
import type { Hash } from "../value.ts";
import { Writer } from "../writer.ts";
import { encodeOutcome, OutcomeCode } from "./reply.ts";

/** Of a query's operations, none runs after those before it have given these bytes, or counted this work. */
export const JOINED_MAX = { bytes: 2_097_152, units: 250_000 } as const;

/** The encoded outcome of each operation that follows those which have reached a limit. */
export const BEYOND_LIMITS: Uint8Array = encodeOutcome({
  ok: false,
  code: OutcomeCode.ResultTooLarge,
  text: `the pages of a live list may have ${JOINED_MAX.bytes} bytes and ${JOINED_MAX.units} units of work together`,
});

/** The digest of a live query's outcomes, from the digest of each. Both sides know how many there are. */
export function joinedDigest(digests: readonly Digest[], hash: Hash): Digest {
  if (digests.length === 1) return digests[0] as Digest;
  const out = new Writer(DIGEST_BYTES * digests.length);
  for (const digest of digests) out.digest(digest);
  return hash(out.finish());
}

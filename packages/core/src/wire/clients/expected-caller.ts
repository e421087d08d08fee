import { DIGEST_BYTES, type Digest } from "../../kernel/ids.ts";
import type { Reader } from "../reader.ts";
import type { Writer } from "../writer.ts";

/**
 * For whom a key means to act. It is among the signed bytes of a call, because whoever
 * passes on a hello can withhold its certificate (docs/design.md#users).
 */
export interface ExpectedCaller {
  /** The id of the certificate's user, or the key if it has no certificate. */
  readonly caller: Digest;
  /** The call does not run under a certificate that was issued earlier. 0 without a certificate. */
  readonly issuedAt: number;
}

/** The size of an encoded {@link ExpectedCaller}. */
export const EXPECTED_CALLER_BYTES: number = DIGEST_BYTES + 6;

/** Writes nothing for undefined. */
export function writeExpectedCaller(out: Writer, expected: ExpectedCaller | undefined): Writer {
  return expected === undefined ? out : out.digest(expected.caller).u48(expected.issuedAt);
}

/** Throws `DecodeError`. */
export function readExpectedCaller(input: Reader): ExpectedCaller {
  return { caller: input.digest(), issuedAt: input.u48() };
}

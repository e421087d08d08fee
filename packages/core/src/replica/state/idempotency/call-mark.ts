import { versionOf, withoutVersion } from "../../../service/interface/version-tag.ts";
import { type Outcome, sameBytes } from "../../../wire/clients/reply.ts";
import { encodeUtf8 } from "../../../wire/utf8.ts";
import type { Hash } from "../../../wire/value.ts";
import { Writer } from "../../../wire/writer.ts";
import { type KeyedCommand, LIBRARY_FINGERPRINT } from "./keyed-command.ts";

const REQUEST_BYTES = 16;
const CALL_BYTES = 12;
const ANY_VERSION = "\0\0\0\0";
/** The first byte of a call of a defined service, and of no operation of the store. */
const OPEN_BRACKET = 0x5b;

/**
 * The 32 bytes by which a key's record recognizes a repeat. The first half is from the digest of the request. The
 * second has digests of the call and of its version, by which a call of the library repeats an HTTP request, or
 * the reverse. A record from before feature level 6 has the whole digest of the request.
 */
export class CallMark {
  readonly #hash: Hash;
  readonly #request: string;
  readonly #isOfLibrary: boolean;
  readonly #isForReceipt: boolean;
  readonly #body: Uint8Array;
  /** False for a receipt, which certifies the call's bytes together with their version tag. */
  readonly #separatesVersion: boolean;

  constructor({ fingerprint, body }: KeyedCommand, isForReceipt: boolean, hash: Hash) {
    const request = Writer.pooled(1 + fingerprint.length + body.length).u8(Number(isForReceipt));
    this.#request = hash(request.raw(fingerprint).raw(body).finish());
    this.#hash = hash;
    this.#isOfLibrary = sameBytes(fingerprint, LIBRARY_FINGERPRINT);
    this.#isForReceipt = isForReceipt;
    this.#body = body;
    this.#separatesVersion = !isForReceipt && body[0] === OPEN_BRACKET;
  }

  /** The mark to record. A call that states no version is of the version of its result. */
  after(outcome: Outcome): string {
    const stated = this.#versionIn(this.#body);
    const version = stated === ANY_VERSION && outcome.ok ? this.#versionIn(outcome.result) : stated;
    return this.#request.slice(0, REQUEST_BYTES) + this.#callFrom(this.#isOfLibrary) + version;
  }

  /** Whether this command repeats the one with the recorded mark. */
  repeats(recorded: string): boolean {
    if (recorded.startsWith(this.#request.slice(0, REQUEST_BYTES))) return true;
    if (!recorded.startsWith(this.#callFrom(!this.#isOfLibrary), REQUEST_BYTES)) return false;
    const version = this.#versionIn(this.#body);
    return version === ANY_VERSION || recorded.endsWith(ANY_VERSION) || recorded.endsWith(version);
  }

  #callFrom(isOfLibrary: boolean): string {
    const call = this.#separatesVersion ? withoutVersion(this.#body) : this.#body;
    const out = Writer.pooled(2 + call.length).u8(Number(this.#isForReceipt));
    return this.#hash(out.u8(Number(isOfLibrary)).raw(call).finish()).slice(0, CALL_BYTES);
  }

  #versionIn(tagged: Uint8Array): string {
    const version = this.#separatesVersion && versionOf(tagged);
    return version ? this.#hash(encodeUtf8(version)).slice(0, ANY_VERSION.length) : ANY_VERSION;
  }
}

import type { Digest } from "../../../kernel/ids.ts";
import { OperationKind } from "../../../service/interface/operation.ts";
import { DecodeError, Reader } from "../../../wire/reader.ts";
import { Writer } from "../../../wire/writer.ts";
import { KEY_LIMITS } from "../retention/key-limits.ts";

/** The size of the digest of an idempotency key, and of a fingerprint. */
export const KEY_DIGEST_BYTES = 16;
/** The fingerprint of a call of the library, whose body is its whole request. */
export const LIBRARY_FINGERPRINT: Uint8Array = new Uint8Array(KEY_DIGEST_BYTES);
/** These bits are in the byte that counts the former identities. */
const ASKS_POSITION = 128;
const STAYS_AS_SPARE = 32;

/** An idempotency key of one identity. */
export interface OwnedKey {
  readonly identity: Digest;
  readonly key: Uint8Array;
}

/** A command that executes at most once for its key. */
export interface KeyedCommand {
  /**
   * A digest of the idempotency key and of a secret, so that other clients cannot name the key in `former`.
   */
  readonly key: Uint8Array;
  /** The same idempotency key under the identities that the caller had before. */
  readonly former: readonly OwnedKey[];
  readonly keepSeconds: number;
  /** Whether the key stays `KEY_LIMITS.spareSeconds` longer where there is room. It needs the rule `spareKeys`. */
  readonly staysAsSpare?: boolean;
  /**
   * The agreed time after which this attempt does not execute. A replica could otherwise withhold it until
   * its key has expired.
   */
  readonly notAfter: number;
  /** A digest of the HTTP request, or {@link LIBRARY_FINGERPRINT}. `CallMark` decides what is a repeat. */
  readonly fingerprint: Uint8Array;
  /**
   * Whether the first outcome names where the command has executed. A reply names only where its request has
   * ended, which is later if another of its commands had to wait.
   */
  readonly asksPosition?: boolean;
  /** What the service gets. */
  readonly body: Uint8Array;
}

/** Encodes an operation of the kind `Keyed`. */
export function encodeKeyedCommand(command: KeyedCommand): Uint8Array {
  const out = new Writer(64 + command.body.length).u8(OperationKind.Keyed);
  const flags = (command.asksPosition ? ASKS_POSITION : 0) | (command.staysAsSpare ? STAYS_AS_SPARE : 0);
  out.raw(command.key).u8(command.former.length | flags);
  for (const { identity, key } of command.former) out.digest(identity).raw(key);
  return out
    .u32(command.keepSeconds)
    .u48(command.notAfter)
    .raw(command.fingerprint)
    .raw(command.body)
    .finish();
}

/** Decodes an operation of the kind `Keyed`. Throws {@link DecodeError}. */
export function decodeKeyedCommand(operation: Uint8Array): KeyedCommand {
  const input = new Reader(operation.subarray(1));
  const key = input.raw(KEY_DIGEST_BYTES);
  const head = input.u8();
  const length = head & ~(ASKS_POSITION | STAYS_AS_SPARE);
  const staysAsSpare = (head & STAYS_AS_SPARE) > 0;
  const asksPosition = head >= ASKS_POSITION;
  if (length > KEY_LIMITS.formerMax) throw new DecodeError("too many former identities");
  const former = Array.from({ length }, () => ({
    identity: input.digest(),
    key: input.raw(KEY_DIGEST_BYTES),
  }));
  const keepSeconds = input.u32();
  const notAfter = input.u48();
  if (keepSeconds > KEY_LIMITS.keepSecondsMax) throw new DecodeError("a key that is kept for too long");
  const fingerprint = input.raw(KEY_DIGEST_BYTES);
  const body = input.raw(input.remaining);
  return { key, former, keepSeconds, staysAsSpare, notAfter, fingerprint, asksPosition, body };
}

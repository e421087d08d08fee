import type { Digest } from "../../kernel/ids.ts";
import { DecodeError, Reader } from "../reader.ts";
import { decodeUtf8, encodeUtf8 } from "../utf8.ts";
import { Writer } from "../writer.ts";
import { type Registration, readRegistration, writeRegistration } from "./user-certificate.ts";
import { readName, readUser, type User, writeName, writeUser } from "./user-id.ts";

/** The first byte of every {@link UserOperation}: `OperationKind.Users`. */
export const USERS_KIND = 13;

/** What only an organisation's issuing key may ask. The result is an {@link IssuerStatus}. */
export type IssuerOperation = { readonly organisation: string } & (
  | { readonly type: "revoke"; readonly user: string }
  /** Certificates that were issued before `since`, by the issuer's clock, stay invalid. */
  | { readonly type: "reinstate"; readonly user: string; readonly since: number }
  /** With `keepsUsers`, registered keys stay valid until their expiry. */
  | { readonly type: "replace"; readonly key: Digest; readonly keepsUsers: boolean }
  | { readonly type: "status"; readonly user?: string | undefined }
);

/** An operation on the table of users. `register` and `signOut` have an empty result. */
export type UserOperation =
  | { readonly type: "register"; readonly registration: Registration }
  | { readonly type: "signOut" }
  /** Asks for the {@link KeyHolder} of the caller's key, or of a key of its organisation. */
  | { readonly type: "identify"; readonly key: Digest }
  | IssuerOperation;

/** The user of a valid certified key, the name of another key, or null for a key without a name. */
export type KeyHolder = User | string | null;

/** The state directly before an {@link IssuerOperation}. */
export interface IssuerStatus {
  /** The valid keys of the operation's user, or else of the organisation. */
  readonly keys: number;
  /** Whether the operation's user was revoked. */
  readonly isRevoked: boolean;
  /** The revoked users of the organisation. */
  readonly revokedUsers: number;
}

const TYPES = ["register", "signOut", "revoke", "reinstate", "replace", "status", "identify"] as const;

/** The whole operation, with its kind. Throws `RangeError` for a name beyond `USER_SIZES`. */
export function encodeUserOperation(operation: UserOperation): Uint8Array {
  const out = new Writer(384).u8(USERS_KIND).u8(TYPES.indexOf(operation.type));
  if (operation.type === "register") return writeRegistration(out, operation.registration).finish();
  if (operation.type === "signOut") return out.finish();
  if (operation.type === "identify") return out.digest(operation.key).finish();
  writeName(out, "organisation", operation.organisation);
  if (operation.type === "replace")
    return out.digest(operation.key).u8(Number(operation.keepsUsers)).finish();
  if (operation.user !== undefined) writeName(out, "user", operation.user);
  return (operation.type === "reinstate" ? out.u48(operation.since) : out).finish();
}

/** Decodes an operation that begins with {@link USERS_KIND}. Throws {@link DecodeError}. */
export function decodeUserOperation(bytes: Uint8Array): UserOperation {
  const input = new Reader(bytes.subarray(1));
  const operation = readOperation(input);
  input.end();
  return operation;
}

function readOperation(input: Reader): UserOperation {
  const type = TYPES[input.u8()];
  if (type === undefined) throw new DecodeError("an unknown operation on users");
  if (type === "register") return { type, registration: readRegistration(input) };
  if (type === "signOut") return { type };
  if (type === "identify") return { type, key: input.digest() };
  const organisation = readName(input, "organisation");
  if (type === "replace") return { type, organisation, key: input.digest(), keepsUsers: input.flag() };
  if (type === "status" && input.remaining === 0) return { type, organisation };
  const user = readName(input, "user");
  return type === "reinstate"
    ? { type, organisation, user, since: input.u48() }
    : { type, organisation, user };
}

export function encodeIssuerStatus({ keys, isRevoked, revokedUsers }: IssuerStatus): Uint8Array {
  return new Writer(9).u32(keys).u8(Number(isRevoked)).u32(revokedUsers).finish();
}

/** Throws {@link DecodeError}. */
export function decodeIssuerStatus(result: Uint8Array): IssuerStatus {
  const input = new Reader(result);
  return { keys: input.u32(), isRevoked: input.flag(), revokedUsers: input.u32() };
}

export function encodeKeyHolder(holder: KeyHolder): Uint8Array {
  if (holder === null || typeof holder === "string")
    return new Writer()
      .u8(0)
      .raw(encodeUtf8(holder ?? ""))
      .finish();
  return writeUser(new Writer().u8(1), holder).finish();
}

/** Throws {@link DecodeError}. */
export function decodeKeyHolder(result: Uint8Array): KeyHolder {
  const input = new Reader(result);
  return input.flag() ? readUser(input) : decodeUtf8(input.raw(input.remaining)) || null;
}

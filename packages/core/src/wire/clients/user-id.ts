import type { Digest } from "../../kernel/ids.ts";
import { DecodeError, type Reader } from "../reader.ts";
import { decodeUtf8, encodeUtf8 } from "../utf8.ts";
import type { Hash } from "../value.ts";
import { Writer } from "../writer.ts";

/** A person or program, as an organisation's issuer has certified it (docs/design.md#users). */
export interface User {
  readonly organisation: string;
  /** The issuer's id for the user, which is unique only within the organisation. */
  readonly user: string;
  readonly roles: readonly string[];
}

/** The sizes of a {@link User}. Texts are counted in bytes of UTF-8, and none may be empty. */
export const USER_SIZES = {
  organisationBytesMax: 192,
  userBytesMax: 128,
  rolesMax: 32,
  roleBytesMax: 64,
} as const;

/** The size of the largest encoded {@link User}. */
export const USER_BYTES_MAX: number =
  3 +
  USER_SIZES.organisationBytesMax +
  USER_SIZES.userBytesMax +
  USER_SIZES.rolesMax * (1 + USER_SIZES.roleBytesMax);

/** The end of every id of a user or organisation. Nobody can find the secret of a key that ends so. */
const MARK = "\xffcertified\xff\xff";
const USER_BYTES = 12;
const ORGANISATION_BYTES = 8;
const NO_USER = "\0".repeat(USER_BYTES);

/** The id under which all users of an organisation share limits. It has the size of a key. */
export function organisationIdOf(organisation: string, hash: Hash): Digest {
  return NO_USER + hash(encodeUtf8(organisation)).slice(0, ORGANISATION_BYTES) + MARK;
}

/** The caller that a service sees for every key of a user. It has the size of a key. */
export function userIdOf(organisation: string, user: string, hash: Hash): Digest {
  const id = organisationIdOf(organisation, hash);
  const digest = hash(new Writer(96).digest(id).raw(encodeUtf8(user)).finish());
  return digest.slice(0, USER_BYTES) + id.slice(USER_BYTES);
}

/** Whether the id is that of a user or organisation, and no key. */
export function isUserOrOrganisation(id: Digest): boolean {
  return id.endsWith(MARK);
}

/** The id against whose limits a caller counts: a user's organisation, and otherwise the caller itself. */
export function accountOf(caller: Digest): Digest {
  return isUserOrOrganisation(caller) ? NO_USER + caller.slice(USER_BYTES) : caller;
}

/** Throws `RangeError` for a user beyond {@link USER_SIZES}. */
export function writeUser(out: Writer, { organisation, user, roles }: User): Writer {
  if (roles.length > USER_SIZES.rolesMax)
    throw new RangeError(`a user can have at most ${USER_SIZES.rolesMax} roles, not ${roles.length}`);
  return writeRoles(writeName(writeName(out, "organisation", organisation), "user", user), roles);
}

/** Writes the roles of a {@link User}. */
export function writeRoles(out: Writer, roles: readonly string[]): Writer {
  out.u8(roles.length);
  for (const role of roles) writeName(out, "role", role);
  return out;
}

/** Returns a frozen user. Throws {@link DecodeError}. */
export function readUser(input: Reader): User {
  const organisation = readName(input, "organisation");
  const user = readName(input, "user");
  return Object.freeze({ organisation, user, roles: readRoles(input) });
}

/** Returns a frozen list. Throws {@link DecodeError}. */
export function readRoles(input: Reader): readonly string[] {
  const count = input.u8();
  if (count > USER_SIZES.rolesMax) throw new DecodeError("more roles than allowed");
  return Object.freeze(Array.from({ length: count }, () => readName(input, "role")));
}

type NameKind = "organisation" | "user" | "role";

/** Throws `RangeError` for a name beyond {@link USER_SIZES}. */
export function writeName(out: Writer, kind: NameKind, name: string): Writer {
  const bytes = encodeUtf8(name);
  const bytesMax = USER_SIZES[`${kind}BytesMax`];
  if (bytes.length === 0 || bytes.length > bytesMax)
    throw new RangeError(`the ${kind} must have 1 to ${bytesMax} bytes, not ${bytes.length}`);
  return out.u8(bytes.length).raw(bytes);
}

/** Throws {@link DecodeError}. */
export function readName(input: Reader, kind: NameKind): string {
  const length = input.u8();
  if (length === 0 || length > USER_SIZES[`${kind}BytesMax`]) throw new DecodeError(`an invalid ${kind}`);
  return decodeUtf8(input.raw(length));
}

import { utf8Length } from "../../../wire/utf8.ts";
import type { JsonSchema } from "../standard-schema.ts";

/** The users of an organisation who have a role, or without `role` all its users. */
export interface SealedReader {
  readonly organisation: string;
  readonly role?: string;
}

/** What everybody sees of a sealed value. The encrypted file repeats the label, so a changed label opens nothing. */
export interface SealedLabel {
  /** The name in the declaration, such as "price". */
  readonly name: string;
  /** What the value belongs to, such as the id of a tender. */
  readonly entry: string;
  /** The `callerName` of the client that has sealed the value. */
  readonly writer: string;
  readonly readers: readonly SealedReader[];
}

/** Each organisation's present public key, which begins with `age1`. */
export type PublicKeys = ReadonlyMap<string, string>;

/** Lets further readers open a sealed value: the value's file key, sealed for them. */
export type SealedGrant = {
  readonly name: string;
  readonly entry: string;
  readonly writer: string;
  readonly readers: { readonly organisation: string; readonly role?: string }[];
  /** A file in the format age, in base64. */
  readonly sealed: string;
};

declare const CONTENT: unique symbol;

/** An encrypted value with its {@link SealedLabel}, as plain data. */
export type Sealed<Content = unknown> = SealedGrant & {
  /** The grants for readers who were added later. */
  readonly added?: SealedGrant[];
  /** Only a type: no value has this member. */
  readonly [CONTENT]?: Content;
};

/** The limits of a sealed value. Lengths are in UTF-16 code units. */
export const SEALED_LIMITS = {
  readersMax: 32,
  grantsMax: 16,
  nameLengthMax: 128,
  entryLengthMax: 256,
  paddedBytesMin: 128,
  contentBytesMax: 32_768,
  headerBytesMax: 16_384,
  fileLengthMax: 66_000,
} as const;

/** The first stanza of a file, which holds the label. */
export const LABEL_STANZA = "destiny-label";
/** "age-encryption.org/v1" in base64. */
const FILE_START = "YWdlLWVuY3J5cHRpb24ub3JnL3Yx";
/** What a file needs beside its label and its content, and for each reader. */
const FRAME_BYTES = 128;
const STANZA_BYTES = 98;
const MEMBERS = ["name", "entry", "writer", "readers", "sealed"];

/** A label as JSON, with its members in a fixed order. */
export function textOfLabel({ name, entry, writer, readers }: SealedLabel): string {
  const ordered = readers.map(({ organisation, role }) => ({ organisation, role }));
  return JSON.stringify({ name, entry, writer, readers: ordered });
}

/** Whether a value has the members of a label, within the limits. */
export function isLabel(value: unknown): value is SealedLabel {
  const { name, entry, writer, readers } = Object(value);
  return (
    isName(name) &&
    isName(writer) &&
    typeof entry === "string" &&
    entry.length <= SEALED_LIMITS.entryLengthMax &&
    isListOf(readers, SEALED_LIMITS.readersMax, isReader)
  );
}

/** Whether a value has the form of a sealed value, and no other members. Only a reader can tell whether it opens. */
export function isSealed(value: unknown): value is Sealed {
  const { added } = Object(value);
  if (added === undefined) return isLabelledFile(value, 0);
  return (
    isLabelledFile(value, 1) && isListOf(added, SEALED_LIMITS.grantsMax, (each) => isLabelledFile(each, 0))
  );
}

/** Whether a value has the form of a sealed value without its file, as a sealed attachment's label does. */
export function isAttachmentLabel(value: unknown): boolean {
  return isLabel(value) && !("sealed" in value) && isSealed({ ...value, sealed: FILE_START });
}

function isLabelledFile(value: unknown, furtherMembers: number): boolean {
  const { sealed } = Object(value);
  if (typeof sealed !== "string" || sealed.length > SEALED_LIMITS.fileLengthMax || !isLabel(value))
    return false;
  return sealed.startsWith(FILE_START) && Object.keys(value).length === MEMBERS.length + furtherMembers;
}

function isReader(value: unknown): boolean {
  const { organisation, role, ...others } = Object(typeof value === "object" ? value : null);
  return isName(organisation) && (role === undefined || isName(role)) && Object.keys(others).length === 0;
}

function isName(value: unknown): boolean {
  return typeof value === "string" && value !== "" && value.length <= SEALED_LIMITS.nameLengthMax;
}

function isListOf(value: unknown, lengthMax: number, isItem: (item: unknown) => boolean): boolean {
  return Array.isArray(value) && value.length > 0 && value.length <= lengthMax && value.every(isItem);
}

/** The size to which a content is padded: the next power of two, from a minimum on. */
export function paddedBytes(contentBytes: number): number {
  let size: number = SEALED_LIMITS.paddedBytesMin;
  while (size < contentBytes) size *= 2;
  return size;
}

/** Whether a value is longer than its label and a content of this size can make it. */
export function isOversized(
  { name, entry, writer, readers, sealed }: SealedGrant,
  contentBytes: number,
): boolean {
  // A stanza has a line of 65 characters for each 48 bytes.
  const labelBytes = Math.ceil((utf8Length(JSON.stringify({ name, entry, writer, readers })) * 65) / 48);
  const fileBytes = FRAME_BYTES + labelBytes + STANZA_BYTES * readers.length + paddedBytes(contentBytes);
  return 3 * sealed.length > 4 * fileBytes;
}

/** Whether a label names a user as a reader. */
export function mayRead(
  { readers }: SealedLabel,
  user: { readonly organisation: string; readonly roles: readonly string[] | "all" },
): boolean {
  return readers.some(
    ({ organisation, role }) =>
      organisation === user.organisation &&
      (role === undefined || user.roles === "all" || user.roles.includes(role)),
  );
}

/** What a label must say. */
export interface ExpectedLabel {
  /** What the value must belong to. Take it from the place where the value is stored, not from the value. */
  readonly entry: string;
  readonly writer?: string | undefined;
  /** Exactly the readers that the writer must have named, in any order. */
  readonly readers?: readonly SealedReader[] | undefined;
}

/** How a label differs from what is expected; undefined if it does not. */
export function mismatchOf(
  label: SealedLabel,
  { entry, writer, readers }: ExpectedLabel,
): string | undefined {
  const subject = `the sealed ${label.name}`;
  if (label.entry !== entry)
    return `${subject} belongs to the entry ${JSON.stringify(label.entry)}, not to ${JSON.stringify(entry)}`;
  if (writer !== undefined && label.writer !== writer)
    return `${subject} names the writer ${label.writer}, not ${writer}`;
  if (readers === undefined || (includesAll(readers, label.readers) && includesAll(label.readers, readers)))
    return undefined;
  return `${subject} must be for ${describeReaders(readers)}, but is for ${describeReaders(label.readers)}`;
}

function includesAll(list: readonly SealedReader[], others: readonly SealedReader[]): boolean {
  return others.every(({ organisation, role }) =>
    list.some((each) => each.organisation === organisation && each.role === role),
  );
}

/** As in "acme (buyer) and globex". */
export function describeReaders(readers: readonly SealedReader[]): string {
  return readers
    .map(({ organisation, role }) => (role ? `${organisation} (${role})` : organisation))
    .join(" and ");
}

/** The name in the label of a grant. No declared name has a colon. */
export function grantNameOf(name: string): string {
  return `${name}:grant`;
}

/** The JSON Schema of the sealed values with this name. */
export function sealedJsonSchema(name: string): JsonSchema {
  const text = { type: "string" };
  const reader = {
    type: "object",
    properties: { organisation: text, role: text },
    required: ["organisation"],
  };
  const properties = {
    name: { ...text, const: name },
    entry: text,
    writer: text,
    sealed: text,
    readers: { type: "array", items: reader },
    added: { type: "array", items: { type: "object" } },
  };
  return { type: "object", description: `A sealed ${name}`, properties, required: MEMBERS };
}

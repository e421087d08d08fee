import { ATTACHMENT_LIMITS, type Attachment } from "../../wire/attachments.ts";
import { type DeclaredSchema, declaredSchema } from "../values/declared/declared-schema.ts";
import {
  type ExpectedLabel,
  isAttachmentLabel,
  SEALED_LIMITS,
  type SealedGrant,
  type SealedReader,
} from "../values/declared/sealed-value.ts";
import { type AttachmentOptions, attachmentDeclaration } from "./attachment.ts";
import { addReaders, checkSealedName, grantSchemaOf, readersOf, requireLabel } from "./sealed.ts";

/** The reference to an encrypted attachment. `size` counts the encrypted bytes. */
export type SealedAttachment = Attachment & {
  readonly label: Omit<SealedGrant, "sealed"> & { readonly added?: SealedGrant[] };
};

/** The schema of a sealed attachment, as {@link sealedAttachment} makes it. */
export interface SealedAttachmentSchema extends DeclaredSchema<SealedAttachment> {
  readonly name: string;
  /** The schema of what `db.grantAttachment` makes. */
  readonly grant: DeclaredSchema<SealedGrant>;
  /**
   * Fails the command with `BAD_ARGUMENT` unless the label of a reference or of a grant is as expected. A command
   * that stores, emits or schedules a sealed argument without this check fails too.
   */
  require(value: SealedAttachment | SealedGrant, expected: ExpectedLabel): void;
  /** The reference with a grant's readers. Fails the command unless a reader has made the grant for this entry. */
  addReaders(reference: SealedAttachment, grant: SealedGrant): SealedAttachment;
  /** The readers that the writer has named, and then those who were added. */
  readersOf(reference: SealedAttachment): SealedReader[];
}

/** The limit is meant for the content. Sealing adds a header, padding, and 16 bytes for each 64 KiB. */
function withRoomForSealing(options: AttachmentOptions): AttachmentOptions {
  const maxBytes = options?.maxBytes ?? -1;
  const { bytesMax } = ATTACHMENT_LIMITS;
  if (!Number.isInteger(maxBytes) || maxBytes < 0 || maxBytes > bytesMax) return options;
  const room = SEALED_LIMITS.headerBytesMax + 2_048 + (maxBytes >> 12);
  return { ...options, maxBytes: Math.min(bytesMax, maxBytes + room) };
}

/**
 * As `attachment`, for bytes that only the organisations in their label can read. As with `sealed`, give each
 * field a name of its own, and keep it in later versions.
 */
export function sealedAttachment(name: string, options: AttachmentOptions = {}): SealedAttachmentSchema {
  checkSealedName(name, "sealedAttachment");
  const plain = attachmentDeclaration(withRoomForSealing(options), "sealedAttachment");
  const label = { type: "object", description: `The label of a sealed ${name}` };
  const properties = { ...(plain.jsonSchema["properties"] as object), label };
  const schema = declaredSchema<SealedAttachment>({
    kind: "attachment",
    upload: plain.upload && { ...plain.upload, sealed: name },
    jsonSchema: { ...plain.jsonSchema, properties, required: Object.keys(properties) },
    sealed: { name, labelOf: (value) => (value as SealedAttachment).label },
    flawOf(value) {
      if (!isAttachmentLabel(Object(value).label))
        return `expected a sealed ${name}, as db.upload returns it with the option seal`;
      const { label: given, ...reference } = value as SealedAttachment;
      return given.name === name
        ? plain.flawOf(reference)
        : `expected a sealed ${name}, not a sealed ${given.name}`;
    },
  });
  return {
    ...schema,
    name,
    grant: grantSchemaOf(name, "db.grantAttachment"),
    require: (value, expected) => requireLabel("label" in value ? value.label : value, expected, value),
    addReaders: (reference, grant) => ({ ...reference, label: addReaders(reference.label, grant) }),
    readersOf: (reference) => readersOf(reference.label),
  };
}

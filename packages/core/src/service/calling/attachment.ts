import { checkOptionNames } from "../../kernel/options.ts";
import { ATTACHMENT_LIMITS, type Attachment } from "../../wire/attachments.ts";
import { type Invocation, isGuarded, withAttachments } from "../interface/invocation.ts";
import { InvalidArguments } from "../interface/service.ts";
import {
  type Declaration,
  type DeclaredSchema,
  type DeclaredValue,
  declaredSchema,
} from "../values/declared/declared-schema.ts";
import { copyOf, isOfType, isReference } from "../values/declared/references.ts";
import { countSize } from "../values/function-guard.ts";
import { SIZE_STEPS } from "../values/work.ts";

/** Which attachments a schema accepts. */
export interface AttachmentOptions {
  readonly maxBytes?: number;
  /** Media types, such as `"application/pdf"` or `"image/*"`. The uploader states the type, and nothing compares it with the bytes. */
  readonly types?: readonly string[];
}

const MEMBERS = ["attachment", "size", "type"];

/**
 * The schema of a reference that `db.upload` has returned. A command takes each reference in its argument: it runs
 * only if its caller has uploaded the bytes, enough replicas have them, and no command has taken them before.
 *
 * With `{ taken: true }`, the command takes nothing, and any caller can name any attachment. That is for a command
 * that erases the attachment.
 */
export function attachment(
  options: AttachmentOptions | { readonly taken: true } = {},
): DeclaredSchema<Attachment> {
  const { taken } = Object(options);
  if (taken === undefined) return declaredSchema(attachmentDeclaration(options as AttachmentOptions));
  if (taken !== true || Object.keys(options).length > 1)
    throw new TypeError("attachment(): taken must be true, and the only option");
  return declaredSchema(takenDeclaration());
}

/** Further members are allowed, because a sealed reference has a label, and an operator's list the uploader. */
function takenDeclaration(): Declaration {
  const { additionalProperties: _, ...jsonSchema } = attachmentDeclaration({}).jsonSchema;
  return {
    kind: "taken attachment",
    jsonSchema,
    flawOf: (value) => (isReference(value) ? undefined : "expected the reference to an attachment"),
  };
}

/** Throws a TypeError for a mistake in the options. */
export function attachmentDeclaration(options: AttachmentOptions, maker = "attachment"): Declaration {
  countSize(SIZE_STEPS.definition);
  checkOptionNames(options, { maxBytes: true, types: true }, (text) => new TypeError(`${maker}(): ${text}`));
  const { maxBytes = ATTACHMENT_LIMITS.bytesMax, types } = options;
  if (!Number.isInteger(maxBytes) || maxBytes < 0 || maxBytes > ATTACHMENT_LIMITS.bytesMax)
    throw new TypeError(`${maker}(): maxBytes must be a whole number up to ${ATTACHMENT_LIMITS.bytesMax}`);
  if (types !== undefined && !(Array.isArray(types) && types.length > 0 && types.every(isTypePattern)))
    throw new TypeError(`${maker}(): types must list media types, such as ["application/pdf", "image/*"]`);
  const properties = {
    attachment: { type: "string", pattern: "^[0-9a-f]{64}$" },
    size: { type: "integer", minimum: 0, maximum: maxBytes },
    type: { type: "string", ...(types && { description: types.join(", ") }) },
  };
  return {
    kind: "attachment",
    upload: { maxBytes, ...(types && { types }) },
    jsonSchema: { type: "object", properties, required: [...MEMBERS], additionalProperties: false },
    flawOf(value) {
      countSize(SIZE_STEPS.container);
      if (!isReference(value) || Object.keys(value).length !== MEMBERS.length)
        return "expected the reference to an attachment, as db.upload returns it";
      if (value.size > maxBytes) return `the attachment has ${value.size} bytes, and may have ${maxBytes}`;
      if (types === undefined || types.some((pattern) => isOfType(value.type, pattern))) return undefined;
      return `the attachment has the type ${value.type}, and must have ${types.join(" or ")}`;
    },
  };
}

function isTypePattern(pattern: unknown): boolean {
  return typeof pattern === "string" && /^[^\s/;*]+\/([^\s/;*]+|\*)$/.test(pattern);
}

function nameOf({ attachment: id, size, type }: Attachment): string {
  return `${id} ${size} ${type}`;
}

/**
 * The `sent` references without those that the schema has `found` as taken. Each is left out only once, so that a
 * copy at another place is still checked.
 */
export function withoutTaken(
  sent: readonly Attachment[],
  found: readonly DeclaredValue[],
): readonly Attachment[] {
  const taken = found.filter(({ declaration }) => declaration.kind === "taken attachment");
  if (taken.length === 0) return sent;
  const names = new Set(taken.map(({ value }) => nameOf(value as Attachment)));
  return sent.filter((reference) => !names.delete(nameOf(reference)));
}

/**
 * Takes the references that a client has `sent`, and those that the command's schema has `found`. Without `found`,
 * every place takes one. So no reference reaches a command unchecked, and none is kept that the schema has dropped.
 */
export function takeReferences(
  sent: readonly Attachment[],
  found: readonly DeclaredValue[] | undefined,
  invocation: Invocation | undefined,
): void {
  const declared = new Map<string, Attachment>();
  for (const { declaration, value } of found ?? [])
    if (declaration.kind === "attachment")
      declared.set(nameOf(value as Attachment), copyOf(value as Attachment));
  const stray = found && sent.find((reference) => !declared.has(nameOf(reference)));
  if (stray) throw strayError(stray, invocation);
  for (const reference of sent) declared.delete(nameOf(reference));
  for (const reference of [...sent, ...declared.values()]) {
    if (invocation === undefined)
      throw new Error("in a unit test, attachments need testService of destiny/testing");
    countSize(SIZE_STEPS.cancellation);
    const refusal = withAttachments(invocation).takeAttachment(reference);
    if (refusal !== null) throw new InvalidArguments(`the attachment ${reference.attachment} ${refusal}`);
  }
}

function strayError({ attachment: id }: Attachment, invocation: Invocation | undefined): Error {
  const step = isGuarded(invocation) ? ": a command takes only what it declares with attachment()" : "";
  return new InvalidArguments(`the attachment ${id} is at a place where the schema declares none${step}`);
}

/** Implements `context.erase`. */
export function eraseReference(reference: unknown, invocation: Invocation): boolean {
  countSize(SIZE_STEPS.cancellation);
  const copy = copyOf(Object(reference));
  if (!isReference(copy)) throw new Error("erase: the argument must be the reference to an attachment");
  return withAttachments(invocation).eraseAttachment(copy.attachment);
}

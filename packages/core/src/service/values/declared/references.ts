// References to attachments in plain data, and the uploads that a declared schema takes.
import { type Attachment, KIND_NEEDED } from "../../../wire/attachments.ts";
import { countValue } from "../function-guard.ts";

/** The uploads that a declared schema takes. */
export interface UploadRule {
  /** The name under which they are sealed. Absent for plain ones. */
  readonly sealed?: string;
  readonly maxBytes: number;
  readonly types?: readonly string[];
}

/** What a service demands of uploads. */
export interface UploadChecks {
  /** The uploads that commands take. Absent if the service has no attachments, or a command may take any. */
  readonly uploads?: readonly UploadRule[] | undefined;
  /** Present if the service takes sealed attachments. An upload then says whether it is sealed or plain. */
  readonly needsUploadKind?: true | undefined;
}

/** An upload that has not begun. A size that is not yet known counts as 0. */
export interface PlannedUpload {
  readonly sealed: string | undefined;
  /** Whether the uploader has said that the bytes are not to be sealed. */
  readonly isPlain: boolean;
  readonly size: number;
  readonly type: string;
}

/** Why an upload must not begin; undefined if it may. */
export function flawOfPlanned(
  { uploads, needsUploadKind }: UploadChecks,
  planned: PlannedUpload,
): string | undefined {
  if (needsUploadKind && planned.sealed === undefined && !planned.isPlain) return KIND_NEEDED;
  return uploads && whyNoneTakes(uploads, planned);
}

function whyNoneTakes(
  rules: readonly UploadRule[],
  { sealed, size, type }: Omit<PlannedUpload, "isPlain">,
): string | undefined {
  // A plain place takes sealed bytes too, if the program leaves the label out.
  if (sealed !== undefined && !whyNoneTakes(rules, { sealed: undefined, size, type })) return undefined;
  const start = "no command of the service takes";
  if (rules.length === 0)
    return `${start} an attachment: declare one with attachment() in a command's schema`;
  const named = rules.filter((rule) => rule.sealed === sealed);
  if (named.length === 0)
    return `${start} ${kindOf(sealed)}, only ${listOf(rules.map((rule) => kindOf(rule.sealed)))}`;
  const subject = `${start} ${sealed === undefined ? "a plain attachment" : kindOf(sealed)}`;
  const typed = named.filter(({ types }) => types?.some((pattern) => isOfType(type, pattern)) ?? true);
  if (typed.length === 0)
    return `${subject} of the type ${type}, only ${listOf(named.flatMap(({ types = [] }) => types))}`;
  const maxBytes = Math.max(...typed.map((rule) => rule.maxBytes));
  return size > maxBytes ? `${subject} of the type ${type} with more than ${maxBytes} bytes` : undefined;
}

function kindOf(sealed: string | undefined): string {
  return sealed === undefined ? "an attachment that is not sealed" : `an attachment sealed as ${sealed}`;
}

function listOf(texts: readonly string[]): string {
  return [...new Set(texts)].join(" or ");
}

/** Whether a media type fits a pattern such as "image/*". */
export function isOfType(type: string, pattern: string): boolean {
  countValue([type, pattern]);
  const wanted = pattern.toLowerCase();
  const essence = (type.split(";", 1)[0] as string).trim();
  // No later character can change the outcome.
  const given = essence.slice(0, wanted.length + 1).toLowerCase();
  return wanted.endsWith("*") ? given.startsWith(wanted.slice(0, -1)) : given === wanted;
}

function isId(id: unknown): id is string {
  return typeof id === "string" && id.length === 64 && !/[^0-9a-f]/.test(id);
}

/** Whether a value has the members of a reference. It may have others. */
export function isReference(value: unknown): value is Attachment {
  if (typeof value !== "object" || value === null) return false;
  const { attachment: id, size, type } = value as Attachment;
  return isId(id) && Number.isInteger(size) && size >= 0 && typeof type === "string";
}

/** Copies of the references in plain data, at any depth. */
export function referencesIn(data: unknown): Attachment[] {
  const references: Attachment[] = [];
  const values: unknown[] = [data];
  for (const value of values) {
    if (typeof value !== "object" || value === null) continue;
    if (isReference(value)) references.push(copyOf(value));
    for (const member of Object.values(value)) if (typeof member === "object") values.push(member);
  }
  return references;
}

/** A reference without its further members. */
export function copyOf({ attachment: id, size, type }: Attachment): Attachment {
  return { attachment: id, size, type };
}

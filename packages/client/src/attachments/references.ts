// Between what users have and what replicas store: sources, references and sealing.
import {
  flawOfPlanned,
  type PlannedUpload,
  type UploadChecks,
} from "@destiny/core/service/values/declared/references";
import {
  isAttachmentLabel,
  isLabel,
  type PublicKeys,
  type Sealed,
  type SealedGrant,
  type SealedLabel,
  textOfLabel,
} from "@destiny/core/service/values/declared/sealed-value";
import { ATTACHMENT_LIMITS, type Attachment, flawOfUpload } from "@destiny/core/wire/attachments";
import { fromHex, toHex } from "@destiny/core/wire/hex";
import { toDigest } from "@destiny/core/wire/reader";
import type { KeyOpener } from "../sealed/key-opener.ts";
import { SealedError } from "../sealed/sealed-error.ts";
import type { SealingAccess } from "../sealed/sealing-access.ts";
import { fileKeyOfStream, openStream, sealStream } from "../sealed/streams.ts";
import { sealGrant } from "../sealed/values.ts";
import type { AttachmentClient, TransferOptions } from "./attachment-client.ts";
import { AttachmentError } from "./attachment-error.ts";
import { type Content, chunksOf, partsOf, streamOf, unchanging } from "./content.ts";
import { discard } from "./discard.ts";
import { spool } from "./local-files.ts";
import { padded, unpadded } from "./padding.ts";

/** The way to a cluster's attachments, and to the keys of sealed ones. */
export interface AttachmentAccess {
  readonly attachments: Pick<AttachmentClient, "upload" | "download">;
  readonly sealing?: SealingAccess | undefined;
  /** What the running service demands of uploads, as far as that is known. Only a fresh answer refuses one. */
  uploads?(isFresh: boolean): Promise<UploadChecks | undefined>;
}

/** The reference to a plain or a sealed attachment. */
export type Reference = Attachment & { readonly label?: SealedLabel & Pick<Sealed, "added"> };

type Seal = Omit<SealedLabel, "writer">;
type Source = Content | AsyncIterable<Uint8Array>;

interface Upload extends TransferOptions {
  readonly type: string;
  readonly seal?: Seal | undefined;
  /** Says that the bytes are not to be sealed. */
  readonly plain?: boolean | undefined;
}

/** Uploads bytes, sealed or as they are. */
export async function uploadSource(
  access: AttachmentAccess,
  source: Source,
  options: Upload,
): Promise<Reference> {
  const { type, seal, signal } = options;
  const isPlain = options.plain === true;
  if (isPlain && seal) throw new AttachmentError("invalid", "an upload is either sealed or plain");
  const planned = { sealed: seal?.name, isPlain, size: "size" in source ? source.size : 0, type };
  checkUpload(planned.size, type);
  await checkTaken(access, planned);
  const sealed = seal && (await labelAndKeys(seal, access.sealing));
  const given = "size" in source ? await unchanging(source) : source;
  const stored = sealed ? sealedParts(given, ...sealed, signal) : given;
  const content = "size" in stored ? stored : await spool(limited(stored));
  try {
    if (content.size !== planned.size) await checkTaken(access, { ...planned, size: content.size });
    const { id, size } = await access.attachments.upload(content, type, {
      ...options,
      statesKind: isPlain || seal !== undefined,
    });
    return { attachment: toHex(id), size, type, ...(sealed && { label: sealed[0] }) };
  } finally {
    await content.close?.();
  }
}

/** Encrypts without leaving garbage: a part is valid until the next one is asked for. */
async function* sealedParts(
  source: Source,
  label: SealedLabel,
  keys: PublicKeys,
  signal: AbortSignal | undefined,
): AsyncGenerator<Uint8Array> {
  const given: { readonly chunk: Uint8Array; readonly end: number }[] = [];
  let read = 0;
  let written = 0;
  async function* plain(): AsyncGenerator<Uint8Array> {
    if (!("size" in source)) return yield* limited(source);
    for await (const chunk of chunksOf(source)) {
      read += chunk.length;
      given.push({ chunk, end: read });
      yield chunk;
    }
  }
  const stream = await sealStream(streamOf(padded(plain())), label, keys);
  for await (const part of partsOf(stream, signal)) {
    written += part.length;
    yield part;
    discard(part);
    // The library reads ahead, so only its output shows which chunks it no longer needs.
    for (; given[0] !== undefined && stream.size(given[0].end) <= written; given.shift())
      discard(given[0].chunk);
  }
}

/** Throws an {@link AttachmentError} for what the replicas would refuse. */
export function checkUpload(size: number, type: string): void {
  const flaw = flawOfUpload({ size, type });
  if (flaw !== null)
    throw new AttachmentError(size > ATTACHMENT_LIMITS.bytesMax ? "too-large" : "invalid", flaw);
}

/** Throws an {@link AttachmentError} if an upload lacks its kind, or if no command could take it. */
export async function checkTaken({ uploads }: AttachmentAccess, upload: PlannedUpload): Promise<void> {
  const flawBy = async (isFresh: boolean) => flawOfPlanned((await uploads?.(isFresh)) ?? {}, upload);
  const flaw = (await flawBy(false)) && (await flawBy(true));
  if (flaw !== undefined) throw new AttachmentError("untaken", flaw);
}

/** Completes a label with its writer, and finds its readers' keys. */
async function labelAndKeys(
  seal: Seal,
  sealing: SealingAccess | undefined,
): Promise<[SealedLabel, PublicKeys]> {
  if (sealing === undefined) throw new SealedError("no-key", "only the library and destiny gateway can seal");
  const label = { ...seal, writer: await sealing.writer() };
  if (!isLabel(label))
    throw new AttachmentError(
      "invalid",
      'sealing needs a name, an entry as text, and readers such as [{ "organisation": "acme", "role": "buyer" }]',
    );
  return [
    JSON.parse(textOfLabel(label)),
    await sealing.publicKeys(label.readers.map((each) => each.organisation)),
  ];
}

async function* limited(parts: AsyncIterable<unknown>): AsyncGenerator<Uint8Array> {
  const { bytesMax } = ATTACHMENT_LIMITS;
  let size = 0;
  for await (const part of parts) {
    if (!(part instanceof Uint8Array))
      throw new AttachmentError("invalid", "a stream must give bytes: open it without an encoding");
    size += part.length;
    if (size > bytesMax) throw new AttachmentError("too-large", `an attachment may have ${bytesMax} bytes`);
    yield part;
  }
}

/** Whether a value has the form of a reference. */
export function isReference(value: unknown): value is Reference {
  const { attachment, size, type, label } = Object(value);
  const isSize = Number.isInteger(size) && size >= 0 && size <= ATTACHMENT_LIMITS.bytesMax;
  const isId = typeof attachment === "string" && /^[0-9a-f]{64}$/.test(attachment);
  return isId && isSize && typeof type === "string" && (label === undefined || isAttachmentLabel(label));
}

/** Returns the value if it has the form of a reference. Otherwise throws an {@link AttachmentError}. */
export function checkReference(value: unknown): Reference {
  if (isReference(value)) return value;
  throw new AttachmentError(
    "invalid",
    "a reference is an object with attachment (64 hexadecimal digits), size and type, as an upload gives it",
  );
}

/** Gives an attachment's verified bytes, opened if the reference has a label. */
export async function* downloadReference(
  { attachments, sealing }: AttachmentAccess,
  { attachment, size, label }: Reference,
  options: TransferOptions,
): AsyncGenerator<Uint8Array> {
  const stored = attachments.download({ id: toDigest(fromHex(attachment)), size }, options);
  yield* label === undefined ? stored : openStored(stored, label, openerOf(sealing));
}

/** Decrypts the stored bytes of a sealed attachment. */
export async function* openStored(
  stored: AsyncIterable<Uint8Array>,
  label: SealedLabel,
  opener: KeyOpener,
): AsyncGenerator<Uint8Array> {
  yield* unpadded(partsOf(await openStream(streamOf(stored), label, opener)));
}

/** Downloads only the header of a sealed attachment. */
export function fileKeyOfReference(
  access: AttachmentAccess,
  { label, ...plain }: Required<Reference>,
  options: TransferOptions,
): Promise<Uint8Array> {
  return fileKeyOfStream(
    streamOf(downloadReference(access, plain, options)),
    label,
    openerOf(access.sealing),
  );
}

/** Seals the key of a sealed attachment for further readers. */
export async function grantReference(
  access: AttachmentAccess,
  { label, ...plain }: Reference,
  readers: Seal["readers"],
  options: TransferOptions,
): Promise<SealedGrant> {
  if (label === undefined) throw new AttachmentError("invalid", "the attachment is not sealed");
  const fileKey = await fileKeyOfReference(access, { ...plain, label }, options);
  return sealGrant(fileKey, ...(await labelAndKeys({ ...label, readers }, access.sealing)));
}

/** Throws a {@link SealedError} if the caller can open nothing. */
export function openerOf(sealing: SealingAccess | undefined): KeyOpener {
  if (sealing?.opener !== undefined) return sealing.opener;
  throw new SealedError(
    "no-key",
    "the attachment is sealed: opening it needs a reader's sealing key, or a sign-in at a reader's gateway",
  );
}

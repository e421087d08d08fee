// The disclosure of an attachment is one line of JSON, with a receipt and a sealed attachment's file key, and
// then the stored object. The receipt proves the reference, and the reference proves the object.
import { fromHex, toHex } from "@destiny/core/wire/hex";
import { toDigest } from "@destiny/core/wire/reader";
import { encodeUtf8 } from "@destiny/core/wire/utf8";
import type { ClusterDescription } from "../cluster-description.ts";
import {
  checkReceipt,
  InvalidReceiptError,
  type Receipt,
  type VerifiedReceipt,
} from "../evidence/receipt.ts";
import { SealedError } from "../sealed/sealed-error.ts";
import { parseFileKey } from "../sealed/values.ts";
import type { TransferOptions } from "./attachment-client.ts";
import { AttachmentError } from "./attachment-error.ts";
import { chunksOf } from "./content.ts";
import { contentOfBlob } from "./local-files.ts";
import { FalseBytesError, verifiedPieces } from "./object.ts";
import {
  type AttachmentAccess,
  downloadReference,
  fileKeyOfReference,
  isReference,
  openStored,
  type Reference,
} from "./references.ts";

const START = '{"attachmentDisclosure":1,';
const LINE_BYTES_MAX = 8 * 1_048_576;
const NEWLINE = 10;

/** Gives the bytes of a disclosure. */
export async function* discloseReference(
  access: AttachmentAccess,
  reference: Reference,
  receipt: Receipt,
  options: TransferOptions,
): AsyncGenerator<Uint8Array> {
  const { label, ...plain } = reference;
  if (referenceIn(Object(receipt), plain.attachment) === undefined)
    throw new AttachmentError(
      "invalid",
      "a disclosure needs the receipt of a successful call whose argument or result has the reference",
    );
  const fileKey = label && toHex(await fileKeyOfReference(access, { ...plain, label }, options));
  yield encodeUtf8(
    `${JSON.stringify({ attachmentDisclosure: 1, attachment: plain.attachment, fileKey, receipt })}\n`,
  );
  yield* downloadReference(access, plain, { ...options, withHead: true });
}

/** Whether a file claims to be such a disclosure. */
export async function looksLikeAttachmentDisclosure(file: Blob): Promise<boolean> {
  return (await file.slice(0, START.length).text()) === START;
}

/** Checks a disclosure offline. It is valid only if `content` ends too. Both throw {@link InvalidReceiptError}. */
export async function openAttachmentDisclosure(
  file: Blob,
  cluster: ClusterDescription,
): Promise<{
  given: unknown;
  receipt: VerifiedReceipt;
  reference: Reference;
  content(): AsyncIterable<Uint8Array>;
}> {
  const end = (await contentOfBlob(file).read(0, LINE_BYTES_MAX)).indexOf(NEWLINE) + 1;
  const line = await file
    .slice(0, end)
    .text()
    .then(JSON.parse)
    .catch(() => ({}));
  const receipt = await checkReceipt(line.receipt, cluster);
  const reference = referenceIn(receipt, line.attachment);
  if (reference === undefined)
    throw new InvalidReceiptError("the receipt's call has failed, or lacks the attachment");
  return {
    given: line.receipt,
    receipt,
    reference,
    content: () => contentOf(reference, file.slice(end), line.fileKey),
  };
}

async function* contentOf(
  { attachment, size, label }: Reference,
  object: Blob,
  fileKey: unknown,
): AsyncGenerator<Uint8Array> {
  try {
    const pieces = verifiedPieces(
      { id: toDigest(fromHex(attachment)), size },
      chunksOf(contentOfBlob(object)),
    );
    // The first piece is the head.
    await pieces.next();
    yield* label === undefined
      ? pieces
      : openStored(pieces, label, { fileKeys: async () => [parseFileKey(fileKey)] });
  } catch (error) {
    throw error instanceof FalseBytesError || error instanceof SealedError
      ? new InvalidReceiptError(error.message)
      : error;
  }
}

function referenceIn({ args, outcome }: VerifiedReceipt, attachment: unknown): Reference | undefined {
  const values: unknown[] = outcome?.ok === true ? [args, outcome] : [];
  for (const value of values) {
    if (isReference(value) && value.attachment === attachment) return value;
    for (const member of Object.values(Object(value))) if (typeof member === "object") values.push(member);
  }
  return undefined;
}

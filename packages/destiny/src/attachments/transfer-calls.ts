import { discloseReference } from "@destiny/client/attachments/attachment-disclosure";
import { blobOf, contentOfBytes, partsOf, streamOf } from "@destiny/client/attachments/content";
import { contentOfBlob, saveAs } from "@destiny/client/attachments/local-files";
import { harmlessType, UNKNOWN_TYPE } from "@destiny/client/attachments/media-types";
import {
  type AttachmentAccess,
  checkReference,
  downloadReference,
  grantReference,
  type Reference,
  uploadSource,
} from "@destiny/client/attachments/references";
import { ReadRefusedError } from "@destiny/client/client-errors";
import type { Receipt } from "@destiny/client/evidence/receipt";
import { SealedError } from "@destiny/client/sealed/sealed-error";
import { checkOptionNames } from "@destiny/core/kernel/options";
import { mismatchOf, type SealedGrant } from "@destiny/core/service/values/declared/sealed-value";
import { unlessMalformed } from "@destiny/core/wire/reader";
import { decodeUtf8 } from "@destiny/core/wire/utf8";
import { Writer } from "@destiny/core/wire/writer";
import { badArgument, DestinyError, toDestinyError } from "../errors.ts";
import type { Transport } from "../transport.ts";
import type {
  Download,
  DownloadOptions,
  SealedUploadOptions,
  TransferOptions,
  UploadSource,
} from "./types.ts";

const TRANSFER_NAMES = { onProgress: true, signal: true, timeoutMillis: true } as const;
const usedSources = new WeakSet<object>();

/** As `Connection.upload`. */
export async function upload(
  transport: Transport,
  source: UploadSource,
  options: Partial<SealedUploadOptions> = {},
): Promise<Reference> {
  try {
    checkOptionNames(options, { ...TRANSFER_NAMES, type: true, seal: true, plain: true }, badArgument);
    if (typeof (options.plain ?? false) !== "boolean") throw badArgument("plain must be true or false");
    const { access, timeoutMillis } = prepare(transport, options);
    const ownType = typeof source === "string" ? "text/plain" : source instanceof Blob && source.type;
    const type = options.type || ownType || UNKNOWN_TYPE;
    const seal = options.seal === undefined ? undefined : labelOf(options.seal);
    return await uploadSource(access, bytesOf(source, options), { ...options, timeoutMillis, type, seal });
  } catch (error) {
    throw toDestinyError(error);
  }
}

function labelOf(seal: SealedUploadOptions["seal"]): Parameters<typeof uploadSource>[2]["seal"] {
  const name = typeof seal?.as === "string" ? seal.as : seal?.as?.name;
  if (typeof name === "string") return { name, entry: seal.entry, readers: seal.readers };
  throw badArgument("seal must be { as, entry, readers }, where as is the result of sealedAttachment()");
}

function bytesOf(source: UploadSource, { signal }: TransferOptions): Parameters<typeof uploadSource>[1] {
  if (typeof source === "string") return contentOfBytes(new TextEncoder().encode(source));
  if (source instanceof Uint8Array) return contentOfBytes(source);
  if (source instanceof ArrayBuffer) return contentOfBytes(new Uint8Array(source));
  if (source instanceof Blob) return contentOfBlob(source);
  if (source instanceof ReadableStream) return partsOf(source, signal);
  if (Symbol.asyncIterator in Object(source)) return partsOf(streamOf(unused(source)), signal);
  throw badArgument("upload takes text, bytes, a Blob, a File or a stream");
}

/** A stream of Node or a generator that was read before would give the rest of its bytes as the whole. */
function unused(source: AsyncIterable<Uint8Array>): AsyncIterable<Uint8Array> {
  if (usedSources.has(source) || Object(source).readableEnded === true)
    throw badArgument("the stream was already read: open it again");
  if ("next" in source || "readableEnded" in source) usedSources.add(source);
  return source;
}

/** As `Connection.download`. */
export function download(
  transport: Transport,
  reference: Reference,
  options: DownloadOptions = {},
): Download {
  return downloadOf(reference, () => partsOfReference(transport, reference, options));
}

/** As `Connection.discloseAttachment`. */
export function discloseAttachment(transport: Transport, reference: Reference, receipt: Receipt): Download {
  const fetch: typeof downloadReference = (access, _, options) =>
    discloseReference(access, reference, receipt, options);
  return downloadOf({ ...reference, type: UNKNOWN_TYPE }, () =>
    partsOfReference(transport, reference, {}, fetch),
  );
}

function downloadOf(reference: Reference, parts: () => AsyncGenerator<Uint8Array>): Download {
  const bytes = async (): Promise<Uint8Array> => {
    const out = new Writer(0);
    for await (const part of parts()) out.reserve(reference.size - out.length).raw(part);
    // The buffer has the size of the reference, which counts what sealing has added.
    return out.length === reference.size ? out.finish() : out.finish().slice();
  };
  return {
    [Symbol.asyncIterator]: parts,
    bytes,
    text: async () => textOf(await bytes()),
    blob: () => blobOf(parts(), harmlessType(String(reference?.type))),
    stream: () => streamOf(parts()),
    save: (name) => saveAs(name, parts()),
  };
}

async function* partsOfReference(
  transport: Transport,
  reference: Reference,
  options: DownloadOptions,
  fetch: typeof downloadReference = downloadReference,
): AsyncGenerator<Uint8Array> {
  try {
    checkOptionNames(options, { ...TRANSFER_NAMES, expect: true }, badArgument);
    const { access, timeoutMillis } = prepare(transport, options);
    checkExpected(reference, options.expect);
    yield* fetch(access, reference, { ...options, timeoutMillis });
  } catch (error) {
    throw toDestinyError(error);
  }
}

/** As `Connection.grantAttachment`. */
export async function grantAttachment(
  transport: Transport,
  reference: Reference,
  options: Omit<SealedUploadOptions["seal"], "as">,
): Promise<SealedGrant> {
  try {
    checkOptionNames(options, { entry: true, readers: true }, badArgument);
    const { access, timeoutMillis } = prepare(transport, {});
    checkExpected(reference, { entry: options?.entry });
    return await grantReference(access, reference, options.readers, { timeoutMillis });
  } catch (error) {
    throw toDestinyError(error);
  }
}

function checkExpected(reference: Reference, expected: DownloadOptions["expect"]): void {
  checkOptionNames(expected, { entry: true, writer: true, readers: true }, badArgument);
  const { label } = checkReference(reference);
  const mismatch = expected && (label ? mismatchOf(label, expected) : "the attachment is not sealed");
  if (mismatch !== undefined) throw new SealedError("invalid", mismatch);
}

function textOf(bytes: Uint8Array): string {
  const text = unlessMalformed(() => decodeUtf8(bytes));
  if (text !== null) return text;
  throw new DestinyError("NOT_TEXT", "the attachment is no text in UTF-8: read it with bytes()");
}

function prepare(
  { attachments, sealing }: Transport,
  options: TransferOptions,
): { access: AttachmentAccess; timeoutMillis: number } {
  if (attachments === undefined) throw new DestinyError("UNSUPPORTED", "this connection has no attachments");
  const { timeoutMillis = attachments.timeoutMillis } = options;
  if (!(typeof timeoutMillis === "number" && timeoutMillis > 0))
    throw badArgument("timeoutMillis must be a positive number");
  const uploads = async (isFresh: boolean) =>
    sealing?.checks?.(isFresh, { timeoutMillis, signal: options.signal }).catch(unlessRefused);
  return { access: { attachments: attachments.client(), sealing, uploads }, timeoutMillis };
}

/** Replicas that refuse the read cannot describe their service, or will give the announcement the same refusal. */
function unlessRefused(error: unknown): undefined {
  if (!(error instanceof ReadRefusedError)) throw error;
  return undefined;
}

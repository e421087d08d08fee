import { blobOf, type Content } from "@destiny/client/attachments/content";
import { UNKNOWN_TYPE } from "@destiny/client/attachments/media-types";
import { blobOfBytes, bytesOfBlob } from "../blob-bytes.ts";

/** Some browsers read the address only after the user has confirmed the download. */
const ADDRESS_MILLIS = 60_000;

/** As in `client/attachments/local-files`. */
export function contentOfBlob(blob: Blob): Content {
  return { size: blob.size, read: (start, end) => bytesOfBlob(blob.slice(start, end)) };
}

/** As in `client/attachments/local-files`, in a Blob. */
export async function spool(parts: AsyncIterable<Uint8Array>): Promise<Content> {
  const copies: Blob[] = [];
  for await (const part of parts) copies.push(blobOfBytes(part));
  return contentOfBlob(new Blob(copies));
}

/** As in `client/attachments/local-files`, as a download of the browser. */
export async function saveAs(name: string, parts: AsyncIterable<Uint8Array>): Promise<void> {
  const { document } = globalThis as { document?: { createElement(name: "a"): { click(): void } } };
  if (document === undefined)
    throw new TypeError("save() needs a document: in a worker, use blob() or stream()");
  const href = URL.createObjectURL(await blobOf(parts, UNKNOWN_TYPE));
  Object.assign(document.createElement("a"), { href, download: name }).click();
  setTimeout(() => URL.revokeObjectURL(href), ADDRESS_MILLIS);
}

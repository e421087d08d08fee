import type { SealedAttachmentSchema } from "@destiny/core/service/calling/sealed-attachment";
import type { ExpectedLabel, SealedReader } from "@destiny/core/service/values/declared/sealed-value";

/** What `upload` takes. Text is stored as UTF-8. A `File` is a `Blob`. */
export type UploadSource =
  string | Uint8Array | ArrayBuffer | Blob | ReadableStream<Uint8Array> | AsyncIterable<Uint8Array>;

/** Of an upload or a download. */
export interface TransferOptions {
  /** Called as the transfer advances. `total` is the `size` of the reference. */
  readonly onProgress?: ((progress: { readonly bytes: number; readonly total: number }) => void) | undefined;
  /** Gives the transfer up: it rejects with the signal's reason. */
  readonly signal?: AbortSignal | undefined;
  /** The longest time without progress; 30,000 unless `connect` was told otherwise. */
  readonly timeoutMillis?: number | undefined;
}

/** Of an upload. */
export interface UploadOptions extends TransferOptions {
  /** The media type. By default a Blob's own, `text/plain` for text, and otherwise `application/octet-stream`. */
  readonly type?: string | undefined;
  /**
   * Says that every replica's operator may read the file. If the service takes sealed attachments, each upload needs
   * this option or `seal`.
   */
  readonly plain?: boolean | undefined;
}

/** Of an upload that is encrypted before it leaves. */
export interface SealedUploadOptions extends UploadOptions {
  readonly seal: {
    /** The declaration that `sealedAttachment` has made, or its name. */
    readonly as: SealedAttachmentSchema | string;
    /** What the attachment belongs to, such as the id of a tender. */
    readonly entry: string;
    readonly readers: readonly SealedReader[];
  };
}

/** Of a download. */
export interface DownloadOptions extends TransferOptions {
  /** Demands a sealed attachment with this label. */
  readonly expect?: ExpectedLabel | undefined;
}

/** The ways to read an attachment. Each use fetches it anew, and gives only verified bytes. */
export interface Download extends AsyncIterable<Uint8Array> {
  bytes(): Promise<Uint8Array>;
  /** Rejects with `NOT_TEXT` unless the bytes are UTF-8. */
  text(): Promise<string>;
  /** Safe for `URL.createObjectURL`: a type that could run script becomes `application/octet-stream`. */
  blob(): Promise<Blob>;
  stream(): ReadableStream<Uint8Array>;
  /** In Node, writes the file at this path. In a page, has the browser save a file of this name. */
  save(name: string): Promise<void>;
}

import { setTimeout as sleep } from "node:timers/promises";
import {
  FalseBytesError,
  type ObjectName,
  ObjectVerifier,
  pieceCount,
  pieceOffset,
} from "@destiny/client/attachments/object";
import type { TransferRequest, TransferStatus } from "@destiny/client/attachments/transfer-messages";
import type { Digest } from "@destiny/core/kernel/ids";
import { Quotas } from "@destiny/core/kernel/quotas";
import type { AttachmentFiles } from "../../store/attachments/attachment-files.ts";
import type { Draft } from "../../store/attachments/draft.ts";

/** One owner's share of the uploads that a replica receives at once, each with its head in memory, and how long one may pause. */
const UPLOAD_LIMITS = { perOwner: 512, idleMillis: 60_000 } as const;
const LAST_PIECES_MILLIS = 500;

interface Announced extends ObjectName {
  readonly owner: Digest;
}

interface Upload extends ObjectName {
  readonly verifier: ObjectVerifier;
  readonly draft: Draft;
  /** The numbers of the pieces that are written. */
  readonly pieces: Set<number>;
  readonly idle: NodeJS.Timeout;
  readonly freePlace: () => void;
  stored?: Promise<boolean>;
}

interface UploadParts {
  readonly files: AttachmentFiles;
  readonly hasRoomFor: (bytes: number) => boolean;
  /** Commits the draft, unless the attachment is erased meanwhile. */
  readonly store: (id: Digest, draft: Draft) => Promise<boolean>;
  readonly onFailure: (error: unknown) => void;
}

/** Assembles objects whose pieces arrive after the head in any order, also twice and on any connection. */
export class Uploads {
  readonly #parts: UploadParts;
  readonly #uploads = new Map<Digest, Upload>();
  readonly #places = new Quotas(UPLOAD_LIMITS.perOwner);

  constructor(parts: UploadParts) {
    this.#parts = parts;
  }

  /** Returns a status if it does not take the pieces. Otherwise they are verified, and the promise is of their write. */
  put(
    announced: Announced,
    { first, bytes }: Pick<TransferRequest, "first" | "bytes">,
  ): TransferStatus | "full" | Promise<TransferStatus> {
    const begun = this.#uploads.get(announced.id);
    const refusal = begun === undefined ? this.#whyNotBegin(announced, first) : null;
    if (refusal !== null) return refusal;
    const verifier = begun?.verifier ?? new ObjectVerifier(announced);
    try {
      const { length } = verifier.verify(first, bytes);
      return this.#write(begun ?? this.#begin(announced, verifier), first, length, bytes);
    } catch (error) {
      if (error instanceof FalseBytesError) return "invalid";
      throw error;
    }
  }

  /** The number of the first piece that an unfinished upload lacks. */
  firstLacking(id: Digest): number {
    const pieces = this.#uploads.get(id)?.pieces;
    let piece = 0;
    while (pieces?.has(piece)) piece += 1;
    return piece;
  }

  /** Waits a moment for an upload under way. Returns whether that has stored the object. */
  async endsSoon(id: Digest): Promise<boolean> {
    const upload = this.#uploads.get(id);
    if (upload !== undefined && upload.stored === undefined) await sleep(LAST_PIECES_MILLIS);
    return upload?.stored ?? false;
  }

  /** Forgets an unfinished upload. */
  drop(id: Digest): void {
    const upload = this.#uploads.get(id);
    if (upload !== undefined) this.#end(upload);
  }

  #whyNotBegin({ id, size, owner }: Announced, first: number): TransferStatus | "full" | null {
    if (this.#parts.files.has(id)) return "complete";
    if (first > 0) return "missing";
    if (!this.#parts.hasRoomFor(size)) return "full";
    return this.#places.hasRoom(owner) ? null : "busy";
  }

  #begin({ id, size, owner }: Announced, verifier: ObjectVerifier): Upload {
    const draft = this.#parts.files.draft(id);
    const idle = setTimeout(() => this.drop(id), UPLOAD_LIMITS.idleMillis).unref();
    const freePlace = this.#places.take(owner);
    const upload = { id, size, verifier, draft, idle, freePlace, pieces: new Set<number>() };
    this.#uploads.set(id, upload);
    return upload;
  }

  async #write(upload: Upload, first: number, count: number, bytes: Uint8Array): Promise<TransferStatus> {
    const { id, size, draft, pieces } = upload;
    upload.idle.refresh();
    try {
      if (upload.stored === undefined) await draft.write(bytes, pieceOffset(size, first));
    } catch (error) {
      this.#end(upload);
      throw error;
    }
    for (let piece = first; piece < first + count; piece += 1) pieces.add(piece);
    if (pieces.size < pieceCount(size)) return "ok";
    upload.stored ??= this.#parts.store(id, draft).finally(() => this.#end(upload));
    return (await upload.stored) ? "complete" : "busy";
  }

  #end(upload: Upload): void {
    if (this.#uploads.get(upload.id) !== upload) return;
    this.#uploads.delete(upload.id);
    upload.freePlace();
    clearTimeout(upload.idle);
    upload.draft.discard().catch(this.#parts.onFailure);
  }
}

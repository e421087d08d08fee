import type { Digest } from "@destiny/core/kernel/ids";
import {
  ANNOUNCE_KIND,
  type Announcement,
  CANCEL_KIND,
  commitmentOf,
  decodeUploadStatus,
  encodeAnnouncement,
  KIND_REFUSAL,
  lockOf,
  RESERVE_KIND,
} from "@destiny/core/wire/attachments";
import { type Outcome, OutcomeCode } from "@destiny/core/wire/clients/reply";
import { digestOf } from "@destiny/crypto/hash/sha256";
import type { Claims, UploadOptions } from "../attachments/attachment-client.ts";
import { AttachmentError } from "../attachments/attachment-error.ts";
import { type ObjectHead, withNewSalt } from "../attachments/object.ts";
import type { TransferLimits } from "../attachments/replica-rounds.ts";
import { resultOf } from "./operation-result.ts";

const UNSUPPORTED = 'attachments need a service whose definition has "attachments"';
/** An upload whose cancellation does not arrive expires. */
const CANCELLATION: TransferLimits = { timeoutMillis: 60_000 };

type Execute = (operation: Uint8Array, limits: TransferLimits) => Promise<Outcome | undefined>;

/** Gets ids for one caller's uploads, and cancels those that do not finish (docs/design.md#attachments). */
export class UploadClaims implements Claims {
  readonly #caller: Digest;
  readonly #execute: Execute;
  readonly #unfinished = new Map<Digest, Announcement>();
  readonly #cancelling = new Set<Promise<unknown>>();
  /** Whether the replicas have asked for an upload's kind. Before that, they may not know its mark. */
  #isKindAsked = false;

  constructor(caller: Digest, execute: Execute) {
    this.#caller = caller;
    this.#execute = execute;
  }

  /** Whoever sees an announcement can claim its id first. Then the content gets another id, which is reserved. */
  async claim(first: ObjectHead, type: string, options: UploadOptions): Promise<ObjectHead> {
    let object = first;
    let outcome = await this.#announce(object, type, options);
    if (hasCode(outcome, OutcomeCode.InvalidArguments) && !needsKind(outcome)) {
      object = withNewSalt(first);
      await this.#reserve(object, type, options);
      outcome = await this.#announce(object, type, options);
    }
    if (hasCode(outcome, OutcomeCode.Malformed)) throw new AttachmentError("unsupported", UNSUPPORTED);
    resultOf(outcome);
    return object;
  }

  async isAvailable(announcement: Announcement, limits: TransferLimits): Promise<boolean> {
    const outcome = await this.#execute(encodeAnnouncement(announcement), limits);
    // A client that closes has cancelled the upload meanwhile.
    limits.signal?.throwIfAborted();
    if (decodeUploadStatus(resultOf(outcome)).state === "announced") return false;
    this.#unfinished.delete(announcement.id);
    return true;
  }

  cancel(id: Digest): void {
    const announcement = this.#unfinished.get(id);
    if (announcement === undefined) return;
    this.#unfinished.delete(id);
    const done: Promise<unknown> = this.#execute(encodeAnnouncement(announcement, CANCEL_KIND), CANCELLATION)
      .catch(() => undefined)
      .then(() => this.#cancelling.delete(done));
    this.#cancelling.add(done);
  }

  /** Cancels the unfinished uploads. Gives the cancellations that have no answer yet, which never reject. */
  cancelAll(): Promise<unknown>[] {
    for (const id of this.#unfinished.keys()) this.cancel(id);
    return [...this.#cancelling];
  }

  async #announce(
    { id, size }: ObjectHead,
    type: string,
    options: UploadOptions,
  ): Promise<Outcome | undefined> {
    options.signal?.throwIfAborted();
    this.#unfinished.set(id, { id, size, type });
    try {
      const outcome = await this.#ask({ id, size, type }, ANNOUNCE_KIND, options);
      if (outcome?.ok !== true) this.#unfinished.delete(id);
      return outcome;
    } catch (error) {
      // The announcement may still execute.
      this.cancel(id);
      throw error;
    }
  }

  /** Each step must have executed before the next one shows its digest. */
  async #reserve({ id, size }: ObjectHead, type: string, options: UploadOptions): Promise<void> {
    const lock = lockOf(id, digestOf);
    for (const digest of [commitmentOf(lock, this.#caller, digestOf), lock])
      resultOf(await this.#ask({ id: digest, size, type }, RESERVE_KIND, options));
  }

  /** Executes an announcement or a reservation, and repeats it with the upload's kind if the replicas ask for that. */
  async #ask(upload: Announcement, kind: number, options: UploadOptions): Promise<Outcome | undefined> {
    const statesKind = options.statesKind === true && this.#isKindAsked;
    const outcome = await this.#execute(encodeAnnouncement({ ...upload, statesKind }, kind), options);
    if (statesKind || options.statesKind !== true || !needsKind(outcome)) return outcome;
    this.#isKindAsked = true;
    return this.#ask(upload, kind, options);
  }
}

function needsKind(outcome: Outcome | undefined): boolean {
  return outcome?.ok === false && outcome.text === KIND_REFUSAL;
}

function hasCode(outcome: Outcome | undefined, code: OutcomeCode): boolean {
  return outcome?.ok === false && outcome.code === code;
}

import type { Digest } from "../../kernel/ids.ts";
import { versionLevelOf } from "../../parameters.ts";
import { ATTACHMENT_ANSWERS, ATTACHMENT_QUESTIONS } from "../../service/interface/attachment-questions.ts";
import { isGuarded } from "../../service/interface/invocation.ts";
import { encodeOperation, OperationKind } from "../../service/interface/operation.ts";
import {
  type Announcement,
  ATTACHMENT_LIMITS,
  decodeAnnouncement,
  encodeUploadStatus,
  flawOfUpload,
  KIND_REFUSAL,
} from "../../wire/attachments.ts";
import { type Outcome, OutcomeCode, sameBytes } from "../../wire/clients/reply.ts";
import { toHex } from "../../wire/hex.ts";
import { unlessMalformed } from "../../wire/reader.ts";
import { encodeUtf8 } from "../../wire/utf8.ts";
import { type AttachmentRecord, isGone } from "../state/attachments/attachment-records.ts";
import type { AttachmentTable } from "../state/attachments/attachment-table.ts";
import type { InvocationOptions, Occasion } from "./invocation/occasion.ts";

/** Why a replica does not give out an attachment. "erased" includes an expired upload. */
export type DownloadRefusal = "unknown" | "erased" | "forbidden";

type Options = Pick<InvocationOptions, "quota" | "parameters">;
type RunQuery = (query: Uint8Array, occasion: Occasion) => Outcome | null;

const YES = encodeUtf8(JSON.stringify(ATTACHMENT_ANSWERS.yes));
const NO = encodeUtf8(JSON.stringify(ATTACHMENT_ANSWERS.no));
const NEEDS_KIND = encodeUtf8(JSON.stringify(ATTACHMENT_ANSWERS.needsKind));
const DONE: Outcome = { ok: true, result: new Uint8Array(0) };
const TOO_MANY: Outcome = {
  ok: false,
  code: OutcomeCode.QuotaExceeded,
  text: "the organisation or the cluster has cancelled or reserved too many uploads in this hour",
};
const NOT_DECLARED = "the service takes no attachments: its definition lacks the member attachments";

/** Whether the operation announces, reserves or cancels an upload. */
export function isAboutUpload(operation: Uint8Array): boolean {
  const kind = operation[0];
  return kind === OperationKind.Announce || kind === OperationKind.Reserve || kind === OperationKind.Cancel;
}

/** Executes announcements, reservations and cancellations, and asks the service who may upload and download. */
export class AttachmentRunner {
  readonly #table: AttachmentTable;
  readonly #options: Options;
  readonly #runQuery: RunQuery;

  constructor(table: AttachmentTable, options: Options, runQuery: RunQuery) {
    this.#table = table;
    this.#options = options;
    this.#runQuery = runQuery;
  }

  /** Returns null if the operation must wait for the agreed time. */
  run(operation: Uint8Array, occasion: Occasion): Outcome | null {
    const announcement = unlessMalformed(() => decodeAnnouncement(operation));
    if (announcement === null) return { ok: false, code: OutcomeCode.Malformed };
    // To a version that is not guarded, the mark is a part of an invalid type.
    const isMarkUnknown = announcement.statesKind === true && !this.#isGuarded;
    const flaw = flawOfUpload(isMarkUnknown ? { ...announcement, type: "" } : announcement);
    if (flaw !== null) return { ok: false, code: OutcomeCode.InvalidArguments, text: flaw };

    if (operation[0] === OperationKind.Announce) return this.#announce(announcement, occasion);
    if (operation[0] === OperationKind.Reserve)
      return this.#ifPermitted(announcement, occasion, (now) => {
        if (!this.#table.countLeftover(occasion.caller, now)) return TOO_MANY;
        this.#table.reserve(announcement.id, occasion.caller);
        return DONE;
      });
    this.#table.cancel(announcement.id, occasion.caller);
    return DONE;
  }

  /** Null if the service lets the caller download. `nameOf` gives the uploader's `context.caller`. */
  refusalOfDownload(
    id: Digest,
    occasion: Occasion,
    nameOf: (caller: Digest) => string = toHex,
  ): DownloadRefusal | null {
    const record = this.#table.get(id);
    if (record !== undefined && isGone(record)) return "erased";
    if (record?.state !== "taken") return "unknown";
    const { size, type, uploader } = record;
    const subject = { attachment: toHex(id), size, type, uploader: nameOf(uploader) };
    const answer = this.#ask(ATTACHMENT_QUESTIONS.mayDownload, subject, occasion);
    return answer?.ok === true && sameBytes(answer.result, YES) ? null : "forbidden";
  }

  get #isGuarded(): boolean {
    return isGuarded({ versionLevel: versionLevelOf(this.#options.parameters ?? {}) });
  }

  #announce(announcement: Announcement, occasion: Occasion): Outcome | null {
    const { caller } = occasion;
    const known = this.#table.get(announcement.id);
    if (known !== undefined) return outcomeOfRepeat(known, announcement, caller);
    if (this.#table.isReservedAgainst(announcement.id, caller))
      return refusalOfId(announcement.id, "is reserved by another caller");

    return this.#ifPermitted(announcement, occasion, (now) => {
      this.#options.quota?.commitUpload();
      return { ok: true, result: encodeUploadStatus(this.#table.announce(announcement, caller, now)) };
    });
  }

  /** Acts if the service and the limits permit an upload of this size and type. */
  #ifPermitted(upload: Announcement, occasion: Occasion, act: (now: number) => Outcome): Outcome | null {
    const { caller, time } = occasion;
    if (time === null) return null;
    if (typeof time === "string") return { ok: false, code: OutcomeCode.Overloaded };
    return this.#refusalOfService(upload, occasion) ?? this.#lackOfRoom(upload, caller) ?? act(time);
  }

  #refusalOfService({ size, type, statesKind }: Announcement, occasion: Occasion): Outcome | null {
    const doubt = this.#isGuarded && statesKind !== true && { lacksKind: true };
    const answer = this.#ask(ATTACHMENT_QUESTIONS.mayUpload, { size, type, ...doubt }, occasion);
    if (answer?.ok === true && sameBytes(answer.result, NEEDS_KIND))
      return { ok: false, code: OutcomeCode.InvalidArguments, text: KIND_REFUSAL };
    if (answer?.ok === false && answer.code !== OutcomeCode.Malformed) return answer;
    if (answer?.ok === true && sameBytes(answer.result, YES)) return null;
    const isDeclared = answer?.ok === true && sameBytes(answer.result, NO);
    const text = isDeclared
      ? `the service does not let this caller upload ${size} bytes of ${type}`
      : NOT_DECLARED;
    return { ok: false, code: OutcomeCode.Forbidden, text };
  }

  #lackOfRoom({ id, size }: Announcement, caller: Digest): Outcome | null {
    const text = this.#table.excessOf(caller, size);
    if (text !== null) return { ok: false, code: OutcomeCode.QuotaExceeded, text };
    return this.#options.quota?.refusalOfUpload(caller, id, size + ATTACHMENT_LIMITS.recordBytes) ?? null;
  }

  /** Like a scheduled command, the question comes from no client, and so may name an internal function. */
  #ask(name: string, subject: object, occasion: Occasion): Outcome | null {
    const query = encodeOperation(OperationKind.Query, encodeUtf8(JSON.stringify([name, subject])));
    return this.#runQuery(query, { ...occasion, isScheduled: true });
  }
}

function outcomeOfRepeat(known: AttachmentRecord, { size, type }: Announcement, caller: Digest): Outcome {
  if (!isGone(known) && known.uploader === caller && known.size === size && known.type === type)
    return { ok: true, result: encodeUploadStatus(known) };
  const reason = isGone(known) ? `is ${known.state}` : "was announced with another caller, size or type";
  return refusalOfId(known.id, reason);
}

function refusalOfId(id: Digest, reason: string): Outcome {
  const text = `the attachment ${toHex(id)} ${reason}: upload the bytes again`;
  return { ok: false, code: OutcomeCode.InvalidArguments, text };
}

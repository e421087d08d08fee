import type { Digest } from "../../../kernel/ids.ts";
import type { Attachment } from "../../../wire/attachments.ts";
import { fromHex } from "../../../wire/hex.ts";
import { toDigest } from "../../../wire/reader.ts";
import type { AttachmentRecord } from "../../state/attachments/attachment-records.ts";
import type { AttachmentTable } from "../../state/attachments/attachment-table.ts";

const NOT_AVAILABLE = {
  announced: "is not yet on enough replicas: wait for the end of its upload",
  taken:
    "has been taken by a command already: upload the bytes again. A command that is to erase it must declare it as attachment({ taken: true })",
  erased: "has been erased",
  expired: "has expired, because no command took it in time: upload the bytes again",
} as const;

/** The attachments that the running command takes and erases. The table changes only if the command returns. */
export class AttachmentChanges {
  readonly #table: AttachmentTable;
  readonly #changes = new Map<string, readonly [AttachmentRecord, "taken" | "erased"]>();

  constructor(table: AttachmentTable) {
    this.#table = table;
  }

  /** Implements `Invocation.takeAttachment`. */
  take({ attachment, size, type }: Attachment, caller: Digest): string | null {
    const record = this.#table.get(toDigest(fromHex(attachment)));
    if (record === undefined || record.uploader !== caller) return "was not uploaded by this caller";
    if (record.state !== "available") return NOT_AVAILABLE[record.state];
    if (this.#changes.has(attachment)) return "occurs twice in the argument";
    if (record.size !== size || record.type !== type)
      return `was uploaded with ${record.size} bytes and the type ${record.type}, which its reference must state`;
    this.#changes.set(attachment, [record, "taken"]);
    return null;
  }

  /** Implements `Invocation.eraseAttachment`. An upload that no command has taken is not the service's. */
  erase(attachment: string): boolean {
    const record = this.#table.get(toDigest(fromHex(attachment)));
    if (record === undefined || (this.#changes.get(attachment)?.[1] ?? record.state) !== "taken")
      return false;
    this.#changes.set(attachment, [record, "erased"]);
    return true;
  }

  commit(): void {
    for (const [record, state] of this.#changes.values()) this.#table.advance(record, state);
  }
}

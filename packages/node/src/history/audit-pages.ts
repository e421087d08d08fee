import { setImmediate } from "node:timers/promises";
import type { SequenceNumber } from "@destiny/core/kernel/ids";
import { requestsOf } from "@destiny/core/wire/batch";
import type { Check } from "@destiny/core/wire/check";
import { addRequestChecks, assignCheck } from "@destiny/core/wire/client-checks";
import { unlessMalformed } from "@destiny/core/wire/reader";
import { digestOf } from "@destiny/crypto/hash/sha256";
import { type Finding, FindingError } from "./finding.ts";
import type { Page } from "./page-files.ts";
import { PageReader, type ReadPage, type StoredRecord } from "./page-reader.ts";
import { decodeRecord, type HistoryRecord } from "./records.ts";
import type { Replay } from "./replay.ts";

/** How far an audit has come. */
export interface AuditProgress {
  /** Up to and including this slot the history is certified and complete, and all results are equal. */
  readonly holdsThrough: SequenceNumber;
  /** The slot of the last checkpoint whose state is equal; 0 if there was none. */
  readonly stateThrough: SequenceNumber;
  readonly commands: number;
  readonly checkpoints: number;
  readonly certificates: number;
}

export interface AuditPagesOptions {
  readonly dir: string;
  readonly replay: Replay;
  readonly isCertified: (page: Page) => Promise<boolean>;
  /** Verifies clients' signatures, and stores each verdict in the check's subject. */
  readonly verify: (checks: readonly Check[]) => Promise<void>;
  readonly signal?: AbortSignal | undefined;
  readonly onProgress?: ((progress: AuditProgress) => void) | undefined;
}

/** Verifies and executes the pages in a follower's folder, up to the first finding. */
export async function auditPages(
  options: AuditPagesOptions,
): Promise<AuditProgress & { readonly finding: Finding | null }> {
  const { dir, replay, signal, onProgress } = options;
  let [holdsThrough, certificates] = [0, 0];
  const progress = (): AuditProgress => {
    const { commands, checkpoints } = replay;
    const state = { stateThrough: checkpoints.last, checkpoints: checkpoints.count };
    return { holdsThrough, ...state, commands, certificates };
  };
  try {
    for (const page of new PageReader(dir).pages()) {
      await auditPage(page, options);
      holdsThrough = Math.max(0, page.to.slot - 1);
      certificates += 1;
      onProgress?.(progress());
      await setImmediate(); // Lets a signal arrive.
      signal?.throwIfAborted();
    }
    return { ...progress(), finding: null };
  } catch (error) {
    if (!(error instanceof FindingError)) throw error;
    const { finding } = error;
    if (finding.kind === "result") holdsThrough = (finding.slot ?? 1) - 1;
    if (finding.kind === "state") holdsThrough = replay.checkpoints.last;
    return { ...progress(), finding };
  }
}

async function auditPage(page: ReadPage, { replay, isCertified, verify }: AuditPagesOptions): Promise<void> {
  if (!(await isCertified(page))) {
    const message =
      "The checksums of this page match, but its certificate does not: the page was changed on purpose, or is of another cluster.";
    throw new FindingError({ kind: "uncertified", message, ...page.place, slot: page.from.slot });
  }
  const records = page.records.map((stored) => ({ stored, record: recordIn(stored) }));
  const checks: Check[] = [];
  for (const { record } of records) {
    if (record.type === "assignment") checks.push(assignCheck(record.request));
    if (record.type !== "entry") continue;
    for (const request of requestsOf(record.value, digestOf)) addRequestChecks(request, checks);
  }
  await verify(checks);
  for (const { stored, record } of records) {
    const difference = replay.apply(record);
    const { body: _, ...place } = stored;
    if (difference !== null) throw new FindingError({ ...difference, ...place });
  }
}

/** Decodes a record. Throws {@link FindingError}. */
export function recordIn({ body, ...place }: StoredRecord): HistoryRecord {
  const record = unlessMalformed(() => decodeRecord(body));
  if (record !== null) return record;
  const message =
    "This record cannot be read: it was changed on purpose, or a later version of Destiny wrote it.";
  throw new FindingError({ kind: "damaged", message, ...place });
}

import { setImmediate } from "node:timers/promises";
import type { SequenceNumber } from "@destiny/core/kernel/ids";
import { unlessMalformed } from "@destiny/core/wire/reader";
import { handoverFile } from "@destiny/node/configuration/chain-files";
import { decodeRecord, type HistoryRecord, slotOfRecord } from "@destiny/node/host/history/records";
import type { EpochKeys } from "./epoch-keys.ts";
import type { EpochReplay } from "./epoch-replay.ts";
import { executeRecords } from "./execute-records.ts";
import { type Finding, FindingError } from "./finding.ts";
import type { HistoryEpochs } from "./history-epochs.ts";
import { PageReader, type ReadPage, type StoredRecord } from "./page-reader.ts";

/** How far an audit has come. */
export interface AuditProgress {
  /** Up to and including this slot the history is certified and complete, and all results are equal. */
  readonly holdsThrough: SequenceNumber;
  /** The slot of the last checkpoint whose state is equal, or of the state with which the audit began. */
  readonly stateThrough: SequenceNumber;
  readonly commands: number;
  readonly checkpoints: number;
  readonly certificates: number;
}

export interface AuditPagesOptions {
  readonly dir: string;
  readonly epochs: HistoryEpochs;
  readonly keys: EpochKeys;
  readonly replay: EpochReplay;
  /** The last slot that the replay's initial state includes. */
  readonly after: SequenceNumber;
  readonly signal?: AbortSignal | undefined;
  readonly onProgress?: ((progress: AuditProgress) => void) | undefined;
}

/** Verifies and executes the pages in a follower's folder, up to the first finding or a later feature level. */
export async function auditPages(
  options: AuditPagesOptions,
): Promise<AuditProgress & { readonly finding: Finding | null }> {
  const { dir, epochs, after, signal, onProgress } = options;
  const { replay } = options.replay;
  let holdsThrough = 0;
  let certificates = 0;
  /**
   * The finding about the first invalid handover, if any. The audit goes on, because pages before that
   * handover's epoch can still be verified.
   */
  let handoverFinding: Finding | null = null;
  const progress = (): AuditProgress => {
    const { commands, checkpoints } = replay;
    const state = { stateThrough: checkpoints.last, checkpoints: checkpoints.count };
    return { holdsThrough, ...state, commands, certificates };
  };
  try {
    for (const page of new PageReader(dir, after + 1).pages()) {
      handoverFinding ??= await epochs.read(dir); // A running follower adds handovers.
      await checkCertificate(page, options);
      holdsThrough = await executePage(page, options);
      certificates += 1;
      onProgress?.(progress());
      // What follows is for a later version to judge, also the later handovers.
      if (options.replay.hasReachedLaterLevel) return { ...progress(), finding: null };
      await setImmediate(); // Lets a signal arrive.
      signal?.throwIfAborted();
    }
    return { ...progress(), finding: handoverFinding };
  } catch (error) {
    if (!(error instanceof FindingError)) throw error;
    const { finding } = error;
    if (finding.kind === "result" || finding.kind === "handover")
      holdsThrough = (finding.slot ?? holdsThrough + 1) - 1;
    if (finding.kind === "state") holdsThrough = replay.checkpoints.last;
    return { ...progress(), finding: chooseFinding(finding, handoverFinding) };
  }
}

/** Returns the last slot that the page completes and this version can execute. */
async function executePage(page: ReadPage, options: AuditPagesOptions): Promise<SequenceNumber> {
  const last = options.epochs.lastExecutable;
  const isLater = ({ body }: StoredRecord): boolean =>
    (unlessMalformed(() => slotOfRecord(body)) ?? 0) > last;
  const records = page.records.filter((record) => !isLater(record));
  const places = records.map(({ file, offset, length }) => ({ file, offset, length }));
  const through = Math.min(page.to.slot - 1, last);
  await executeRecords(options, records.map(decodeStoredRecord), through, places);
  return Math.max(0, through);
}

/**
 * Chooses the finding to report. An invalid handover (`handoverFinding`) makes the next epoch's pages look
 * uncertified, or its own file look missing, so it is reported in place of such a finding.
 */
function chooseFinding(finding: Finding, handoverFinding: Finding | null): Finding {
  const mayFollow = finding.kind === "uncertified" || finding.file === handoverFinding?.file;
  return mayFollow ? (handoverFinding ?? finding) : finding;
}

async function checkCertificate(page: ReadPage, { epochs, keys }: AuditPagesOptions): Promise<void> {
  if (await keys.isCertified(page)) return;
  const newest = epochs.handovers.length;
  const message =
    epochs.vouchersOf(page).length === 0
      ? `client.json says that epoch ${newest} has ended before this page does: retired keys have signed the page, or ${handoverFile(newest + 1)} is missing.`
      : "The checksums of this page match, but no epoch that may vouch for its slots has signed it: the page was changed on purpose, " +
        `or is of another cluster, or ${handoverFile(newest + 1)} is missing.`;
  throw new FindingError({ kind: "uncertified", message, ...page.place, slot: page.from.slot });
}

/** Decodes a record. Throws {@link FindingError}. */
export function decodeStoredRecord({ body, ...place }: StoredRecord): HistoryRecord {
  const record = unlessMalformed(() => decodeRecord(body));
  if (record !== null) return record;
  const message =
    "This record cannot be read: it was changed on purpose, or a later version of Destiny wrote it.";
  throw new FindingError({ kind: "damaged", message, ...place });
}

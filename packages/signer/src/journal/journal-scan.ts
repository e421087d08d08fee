import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import { DIGEST_BYTES, type Digest } from "@destiny/core/kernel/ids";
import { DecodeError } from "@destiny/core/wire/reader";
import type { CounterEntry } from "../counters/request.ts";
import {
  decodeHeader,
  decodeRecord,
  HEADER_BYTES,
  type JournalHeader,
  RECORD_BYTES,
  type Slot,
  slotsOfKept,
} from "./journal-record.ts";
import type { KeptRecord } from "./kept-records.ts";
import { decodeContent } from "./record-content.ts";
import type { JournalMark } from "./rollback-guard.ts";

const ADVICE =
  "This signer must not sign again: move its folder away and start the replica, to be admitted under a new identity";

/** The decoded contents of a journal file. */
export interface ScannedJournal {
  readonly header: JournalHeader;
  /** In the order in which they were written. */
  readonly entries: readonly CounterEntry[];
  /** The host's records, in the same order. */
  readonly kept: readonly KeptRecord[];
}

/**
 * Decodes a journal file after a possible crash. Only the last group of records may be incomplete: no
 * certificate was released for that group, so its records from the first gap on are dropped. Throws
 * `ConfigurationError` for any other damage, and if the journal ends before the guard's `mark`.
 */
export function scanJournal(file: Uint8Array, owner: Digest, mark: JournalMark): ScannedJournal {
  const header = headerOf(file, owner);
  if (header.epoch < mark.epoch)
    throw refused(`epoch ${header.epoch} is an old copy, the rollback guard knows ${mark.epoch}`);
  if (header.epoch > mark.epoch + 1)
    throw refused(`epoch ${header.epoch} is far ahead of the rollback guard's ${mark.epoch}`);

  const { entries, kept, slots } = contentsOf(file, header);
  const least = Math.max(header.snapshot, header.epoch === mark.epoch ? mark.records : 0);
  if (slots < least) throw refused(`an old or cut copy: ${slots} of at least ${least} records`);
  return { header, entries, kept };
}

function headerOf(file: Uint8Array, owner: Digest): JournalHeader {
  try {
    const header = decodeHeader(file);
    if (header.owner !== owner || owner.length !== DIGEST_BYTES)
      throw refused("it belongs to another signer");
    return header;
  } catch (error) {
    if (error instanceof DecodeError) throw refused(error.message);
    throw error;
  }
}

/** The result of reading one record: its content if it is complete, and the number of slots it takes. */
interface Found {
  readonly slots: number;
  readonly entry?: CounterEntry;
  readonly kept?: KeptRecord;
  readonly isWhole: boolean;
}

/** Reads all records before the first gap, and counts their slots. */
function contentsOf(
  file: Uint8Array,
  header: JournalHeader,
): Pick<ScannedJournal, "entries" | "kept"> & { readonly slots: number } {
  const count = Math.ceil((file.length - HEADER_BYTES) / RECORD_BYTES);
  const entries: CounterEntry[] = [];
  const kept: KeptRecord[] = [];
  const slotAt = (index: number): Slot =>
    decodeRecord(slotsOf(file, index, 1), { epoch: header.epoch, index });
  let gap = 0;
  let found = recordAt(file, 0, slotAt(0));
  while (found.isWhole) {
    if (found.entry !== undefined) entries.push(found.entry);
    if (found.kept !== undefined) kept.push(found.kept);
    gap += found.slots;
    found = recordAt(file, gap, slotAt(gap));
  }
  // Skip the slots of an incomplete kept record, since any of them may be torn. Check all later slots.
  for (let index = gap + found.slots; index < count; index += 1) refuseLoss(slotAt(index), index, gap);
  return { entries, kept, slots: gap };
}

function recordAt(file: Uint8Array, index: number, slot: Slot): Found {
  if (slot.state === "valid") return { slots: 1, entry: slot.entry, isWhole: true };
  if (slot.state !== "kept") return { slots: 0, isWhole: false };
  const { run, position, length } = slot.head;
  const slots = slotsOfKept({ length });
  const bytes = decodeContent(slot.head, slotsOf(file, index + 1, slots - 1));
  if (bytes === "corrupt") throw refused(`record ${index} is damaged`);
  return bytes === "incomplete"
    ? { slots, isWhole: false }
    : { slots, kept: { run, position, bytes }, isWhole: true };
}

/** Throws unless an interrupted write of the last group explains this slot at or after the first gap. */
function refuseLoss(slot: Slot, index: number, gap: number): void {
  if (slot.state === "corrupt") throw refused(`record ${index} is damaged`);
  if (slot.state === "incomplete" && index > gap) throw refused(`record ${index} is cut, after a gap`);
  const isWhole = slot.state === "valid" || slot.state === "kept";
  if (isWhole && slot.group > gap) throw refused(`record ${gap} is missing from the middle`);
}

/** A file that was cut within a slot reads as if zeros followed, as a file with reserved space does. */
function slotsOf(file: Uint8Array, index: number, count: number): Uint8Array {
  const at = HEADER_BYTES + index * RECORD_BYTES;
  const slots = file.subarray(at, at + count * RECORD_BYTES);
  if (slots.length === count * RECORD_BYTES) return slots;
  const whole = new Uint8Array(count * RECORD_BYTES);
  whole.set(slots);
  return whole;
}

function refused(why: string): ConfigurationError {
  return new ConfigurationError(`the signer's journal is refused: ${why}. ${ADVICE}`);
}

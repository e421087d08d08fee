import type { Rules } from "../../../../kernel/rules.ts";
import { type EventRecords, type RecordsOptions, SegmentedRecords } from "../event-records.ts";
import type { SegmentEntries } from "../segments.ts";
import { GroupedRecords } from "./grouped-records.ts";

/**
 * Opens records whose oldest event has the number `first`. The events from before a raise of the level stay in
 * their groups until they are deleted.
 */
export function openRecords(
  entries: SegmentEntries,
  options: RecordsOptions,
  first: number,
  rules: Rules,
): EventRecords {
  const grouped = new GroupedRecords(entries, options);
  if (!rules.eventSegments) return grouped;
  const segmented = new SegmentedRecords(entries, options);
  if (first === segmented.first) return segmented;
  const holderOf = (number: number): EventRecords => (number < segmented.first ? grouped : segmented);
  return {
    add: (event, label) => segmented.add(event, label),
    header: (number) => holderOf(number).header(number),
    read: (number, header) => holderOf(number).read(number, header),
    deleteOldest: (number, header) => holderOf(number).deleteOldest(number, header),
    eraseBefore: (number) => holderOf(number).eraseBefore(number),
    flush: () => segmented.flush(),
  };
}

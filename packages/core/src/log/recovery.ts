import {
  DamagedRecordError,
  type Entry,
  type Group,
  groupsFrom,
  hasGroupAfter,
  readValue,
  type SaltedDevice,
  tryReadValue,
} from "./log-format.ts";
import { decodeHead, LogIndex, type SegmentHead } from "./log-index.ts";

/**
 * Reads a log after a crash or a stop, and changes nothing. A group is begun only when the group before it is
 * durable. So only the last group may be incomplete, and that group is left out. A fault anywhere else in the
 * segments with live records is damage, and throws {@link DamagedRecordError}.
 */
export function recoverLog(log: SaltedDevice, keptKinds: readonly number[]): LogIndex {
  const index = new LogIndex(keptKinds);
  const { names, newest } = finishedSegments(log);
  const replayFrom = oldestLiveSegment(log, names);
  const valueAt = (entry: Entry): Uint8Array => readValue(log.device, entry);
  const replay = (name: number, groups: readonly Group[]): void => {
    index.segments.push({ name, spans: new Map() });
    for (const group of groups) {
      for (const entry of group.entries) index.apply(entry, valueAt);
      index.position = group.position;
      index.end = name + group.end;
    }
  };
  for (const [at, name] of names.entries()) {
    const next = names[at + 1];
    if (next === undefined) replay(name, newest);
    else if (name >= replayFrom) replay(name, closedGroupsOf(log, name, next));
    // Older segments belong only to the retained log. One whose spans cannot be read is not served.
    else index.segments.push({ name, spans: spansBefore(log, next) });
  }
  return index;
}

/**
 * Cuts the newest segment after the `length` bytes that a recovery has accepted, and makes its last group
 * durable. Throws {@link DamagedRecordError} if that group was only in the system's cache, and has left the
 * cache since.
 */
export function confirmSegment(log: SaltedDevice, segment: number, length: number): void {
  let offset = 0;
  for (const { end } of groupsFrom(log, { segment, offset: 0 })) if (end < length) offset = end;
  log.device.cut(segment, length, offset);
  const [last] = groupsFrom(log, { segment, offset });
  if (last?.end !== length) throw damaged(`its segment ${segment} has changed from byte ${offset} on`);
  for (const entry of last.entries) readValue(log.device, entry);
}

/** The segments that have a whole group, and the whole groups of the newest of them. */
function finishedSegments(log: SaltedDevice): { readonly names: number[]; readonly newest: Group[] } {
  const names = log.device.segments();
  const newest = wholeGroupsOf(log, names.at(-1));
  // Without a whole group, the crash came during the first write to the newest segment.
  const unfinished = newest.length === 0 ? names.pop() : undefined;
  if (unfinished === undefined || unfinished === 0) return { names, newest };
  const last = names.at(-1);
  if (last === undefined) throw damaged("its older segments are missing");
  return { names, newest: closedGroupsOf(log, last, unfinished) };
}

function oldestLiveSegment(log: SaltedDevice, names: readonly number[]): number {
  const last = names.at(-1);
  if (last === undefined) return 0;
  const replayFrom = headOf(log, last)?.replayFrom;
  if (replayFrom === undefined) throw damaged(`the head of its segment ${last} cannot be read`);
  if (!names.includes(replayFrom)) throw damaged(`its segment ${replayFrom} is missing`);
  return replayFrom;
}

/** The groups of the newest segment, without an incomplete last one. */
function wholeGroupsOf(log: SaltedDevice, segment: number | undefined): Group[] {
  if (segment === undefined) return [];
  const groups = [...groupsFrom(log, { segment, offset: 0 })];
  if (groups.at(-1)?.entries.some((entry) => tryReadValue(log.device, entry) === null)) groups.pop();
  const offset = groups.at(-1)?.end ?? 0;
  if (hasGroupAfter(log, { segment, offset }))
    throw damaged(`its segment ${segment} cannot be read from byte ${offset} on`);
  return groups;
}

/** The groups of a segment that must reach up to the segment `next`. */
function closedGroupsOf(log: SaltedDevice, segment: number, next: number): Group[] {
  const groups = [...groupsFrom(log, { segment, offset: 0 })];
  const end = groups.at(-1)?.end ?? 0;
  if (segment + end !== next) throw damaged(`its segment ${segment} cannot be read from byte ${end} on`);
  return groups;
}

function spansBefore(log: SaltedDevice, segment: number): SegmentHead["spans"] {
  try {
    return headOf(log, segment)?.spans ?? new Map();
  } catch {
    return new Map(); // The disk cannot read the head. If the segment has live records, its replay throws.
  }
}

function headOf(log: SaltedDevice, segment: number): SegmentHead | undefined {
  const [group] = groupsFrom(log, { segment, offset: 0 });
  const entry = group?.entries[0];
  const value = entry === undefined ? null : tryReadValue(log.device, entry);
  return value === null ? undefined : decodeHead(value);
}

function damaged(what: string): DamagedRecordError {
  return new DamagedRecordError(`The log is damaged: ${what}.`, null);
}

import { compareBytes } from "@destiny/core/kernel/bytes";
import type { EtcdRange } from "@destiny/core/key-value/etcd/requests";
import { CHOSEN_ID_BYTES } from "@destiny/core/key-value/lease-id";
import { LISTED_BYTES, type Listed } from "@destiny/core/key-value/results";

/** The keys and values of a section fit into one page: 1.5 MiB, or one larger entry. */
export const SECTION_BYTES = 1_572_864;
/** With smaller entries, a page of sizes covers fewer than three pages of values, and saves no round trip. */
const ENTRY_BYTES_MIN = 512;

/** The most that entries take in a page. */
export function pageBytesOf({ entries }: { readonly entries: readonly Listed[] }): number {
  return entries.reduce((sum, entry) => sum + bytesOf(entry), 0);
}

/** Whether a range with entries of this size is read sooner in sections. */
export function isWorthDividing({ withValues, take }: EtcdRange, entryBytes: number): boolean {
  return withValues === true && entryBytes >= ENTRY_BYTES_MIN && take * entryBytes > 2 * SECTION_BYTES;
}

/**
 * Divides a range into adjacent sections of one page each. `sized` lists consecutive keys at the range's
 * revision, from its start or before. The last section has all further keys.
 */
export function sectionsOf(range: EtcdRange, sized: readonly Listed[]): EtcdRange[] {
  const sections: EtcdRange[] = [];
  const entries = sized.filter(({ key }) => compareBytes(key, range.keys.start) >= 0);
  let [rest, bytes] = [range, 0];
  for (const [index, entry] of entries.entries()) {
    if (bytes > 0 && bytes + bytesOf(entry) > SECTION_BYTES) {
      const cut = new Uint8Array(entry.key);
      sections.push({ ...rest, keys: { start: rest.keys.start, end: cut } });
      rest = { ...range, keys: { start: cut, end: range.keys.end }, take: range.take - index };
      bytes = 0;
    }
    bytes += bytesOf(entry);
  }
  return [...sections, rest];
}

/** Divides a range at those of the ascending `cuts` that are within it. Each section may take all wanted keys. */
export function sectionsAt(range: EtcdRange, cuts: readonly Uint8Array[]): EtcdRange[] {
  const { start, end } = range.keys;
  const inner = cuts.filter((cut) => compareBytes(start, cut) < 0 && compareBytes(cut, end) < 0);
  return [start, ...inner].map((from, index) => ({
    ...range,
    keys: { start: from, end: inner[index] ?? end },
  }));
}

/** The most that an entry takes in a page. */
export function bytesOf({ key, value }: Listed): number {
  return LISTED_BYTES + CHOSEN_ID_BYTES + key.length + value.length;
}

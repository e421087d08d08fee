import { BoundedMap } from "@destiny/core/kernel/bounded-map";
import { type EtcdRange, NUMBER_MAX } from "@destiny/core/key-value/etcd/requests";
import { ETCD_LIMITS } from "@destiny/core/key-value/limits";
import type { Listed } from "@destiny/core/key-value/results";
import { toHex } from "@destiny/core/wire/hex";
import { GRPC_LIMITS } from "./limits.ts";
import { bytesOf, SECTION_BYTES } from "./range-sections.ts";

/** Notes where the first sections of a range end, while the pages after its first one are read. */
export class RangeCuts {
  readonly cuts: Uint8Array[] = [];
  /** The time that the read has taken for each section's bytes. */
  pageMillis: number = Number.POSITIVE_INFINITY;
  readonly #began: number;
  #keys = 0;
  #sectionBytes = 0;
  #bytes = 0;

  constructor(now: number) {
    this.#began = now;
  }

  onPage(entries: readonly Listed[], now: number): void {
    for (const entry of entries) {
      if (this.cuts.length === GRPC_LIMITS.pagesAheadMax || this.#keys === ETCD_LIMITS.visitedKeysMax) return;
      const bytes = bytesOf(entry);
      if (this.#sectionBytes > 0 && this.#sectionBytes + bytes > SECTION_BYTES) {
        this.cuts.push(new Uint8Array(entry.key));
        this.#sectionBytes = 0;
      }
      this.#keys += 1;
      this.#sectionBytes += bytes;
      this.#bytes += bytes;
      this.pageMillis = ((now - this.#began) * SECTION_BYTES) / this.#bytes;
    }
  }
}

/**
 * The cuts of recent long ranges with values and without a limit. Such a range is read again without a page of
 * sizes. Outdated cuts cost only time.
 */
export class KnownCuts {
  readonly #byRange = new BoundedMap<string, RangeCuts | undefined>(GRPC_LIMITS.knownRangesMax);

  /** Forgets the cuts, so that a read that fails with them is repeated without them. */
  take(range: EtcdRange): RangeCuts | undefined {
    if (!isWhole(range)) return undefined;
    const name = nameOf(range);
    const known = this.#byRange.get(name);
    if (known !== undefined) this.#byRange.set(name, undefined);
    return known;
  }

  keep(range: EtcdRange, found: RangeCuts): void {
    if (isWhole(range) && found.cuts.length > 0) this.#byRange.set(nameOf(range), found);
  }
}

function isWhole({ take, withValues }: EtcdRange): boolean {
  return take === NUMBER_MAX && withValues === true;
}

function nameOf({ keys }: EtcdRange): string {
  return `${toHex(keys.start)} ${toHex(keys.end)}`;
}

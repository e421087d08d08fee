import { StreamMemory } from "../../http/stream-memory.ts";
import type { WatchEvent } from "../messages.ts";
import { memoryOf } from "./change-reader.ts";

/** The events that a watch selects from a large revision. Equal names stand for equal events. */
export interface LargeRevision {
  readonly name: string;
  readonly events: readonly WatchEvent[];
}

interface Kept {
  readonly events: readonly WatchEvent[];
  readonly bytes: number;
  /** The address of each stream that sends the events. They count against the first address. */
  readonly addresses: string[];
  free: () => void;
}

/** The memory of all watches. A large revision is kept and counted once for all streams that send it. */
export class WatchMemory extends StreamMemory {
  readonly #kept = new Map<string, Kept>();
  readonly #revisionBytesMax: number;

  constructor(perAddressMax: number) {
    super(perAddressMax);
    this.#revisionBytesMax = perAddressMax / 2;
  }

  /** The room that `keep` would take. It is at most half of a quota, so that any revision can pass. */
  costOf({ name, events }: LargeRevision): number {
    if (this.#kept.has(name)) return 0;
    return Math.min(
      this.#revisionBytesMax,
      events.reduce((sum, event) => sum + memoryOf(event), 0),
    );
  }

  /** Returns the shared copy of the events, and the function that ends this use of them. */
  keep(address: string, revision: LargeRevision): Pick<Kept, "events" | "free"> {
    const { name, events } = revision;
    const bytes = this.costOf(revision);
    const kept: Kept = this.#kept.get(name) ?? {
      events,
      bytes,
      addresses: [],
      free: this.take(address, bytes),
    };
    this.#kept.set(name, kept);
    kept.addresses.push(address);
    return { events: kept.events, free: this.#release.bind(this, name, kept, address) };
  }

  #release(name: string, kept: Kept, address: string): void {
    const { addresses, bytes, free } = kept;
    addresses.splice(addresses.indexOf(address), 1);
    if (addresses.length === 0) this.#kept.delete(name);
    else kept.free = this.take(addresses[0], bytes);
    free();
  }
}

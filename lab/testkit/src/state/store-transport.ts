import type { EventStreamOptions } from "@destiny/client/events/stream-options";
import type { Executed } from "@destiny/client/proofs/verified-reply";
import type { Digest } from "@destiny/core/kernel/ids";
import { ALL_EVENTS, passes } from "@destiny/core/replica/state/events/event-questions";
import { toHex } from "@destiny/core/wire/hex";
import type { StoreInMemory } from "./store-in-memory.ts";

const POLL_MILLIS = 5;

/** What the library's `Connection` takes, for one client of a store in memory. */
export class StoreTransport {
  readonly id: string;
  readonly events: {
    readonly cluster: string;
    stream<T>(options: EventStreamOptions<T>): AsyncIterableIterator<T>;
  };
  /** While set, operations fail with this error and do not execute. */
  failure: Error | null = null;
  readonly #store: StoreInMemory;
  readonly #client: Digest;
  #isClosed = false;

  constructor(store: StoreInMemory, client: Digest) {
    this.#store = store;
    this.#client = client;
    this.id = toHex(client);
    this.events = { cluster: client, stream: (options) => this.#stream(options) };
  }

  async execute(
    { bytes }: { readonly bytes: Uint8Array },
    options: { readonly signal?: AbortSignal },
  ): Promise<Executed> {
    options.signal?.throwIfAborted();
    if (this.failure !== null) throw this.failure;
    const outcomes = [this.#store.execute(bytes, this.#client)];
    return {
      reply: { client: this.#client, timestamp: 1, seq: 1, entry: 0, outcomes, proof: null },
      position: 0,
    };
  }

  async close(): Promise<void> {
    this.#isClosed = true;
  }

  async *#stream<T>({
    after = 0,
    filter = ALL_EVENTS,
    signal,
    present,
    selects = () => true,
  }: EventStreamOptions<T>): AsyncGenerator<T> {
    for (let number = after === "oldest" ? 0 : Number(after); !this.#isClosed && signal?.aborted !== true;) {
      const event = this.#store.events[number];
      if (event === undefined) {
        await new Promise((resolve) => setTimeout(resolve, POLL_MILLIS));
        continue;
      }
      number += 1;
      const numbered = { ...event, number };
      if (passes(filter, event.key) && selects(numbered)) yield present(numbered);
    }
  }
}

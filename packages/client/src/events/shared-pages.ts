import type { Audience } from "@destiny/core/replica/state/events/event-questions";
import type { EventFilter } from "@destiny/core/service/interface/invocation";
import type { Timing } from "@destiny/system/time/running-time";
import { clusterDescriptionToJson } from "../cluster-description.ts";
import type { CertifiedReader } from "../reads/certified-reader.ts";
import type { PageReader } from "../reads/page-reader.ts";
import { type EventPage, readEventPage, readLogFacts } from "./read-log.ts";
import { SharedWork, type Waiter } from "./shared-work.ts";

const KEPT_PAGES_MAX = 64;
const KEPT_BYTES_MAX = 4_194_304;

/** An event filter with a name that serves as its key in maps. The name covers filter and audience. */
export interface NamedFilter extends EventFilter {
  readonly name: string;
  readonly audience?: Audience | undefined;
}

interface CachedPage {
  readonly filter: string;
  readonly page: EventPage;
}

/** The service's name, whether its events are public, and the number of the newest event. */
type EventLogFacts = Awaited<ReturnType<typeof readLogFacts>>;

const cachesByReader = new WeakMap<CertifiedReader, SharedPages>();
/** A simulation has many processes, each with a `Timing` of its own. */
const cachesByProcess = new WeakMap<Timing, Map<string, WeakRef<SharedPages>>>();

/**
 * Fetches and verifies each page once for all streams that need it, and keeps the newest pages for streams
 * that are a little behind.
 */
export class SharedPages {
  readonly #logFactReads = new SharedWork<EventLogFacts>();
  readonly #fetches = new SharedWork<EventPage>();
  /** The cached pages, newest first. */
  readonly #cache: CachedPage[] = [];
  #cachedBytes = 0;

  /** Returns the cache for the streams that use this reader, and therefore the same client key. */
  static ofReader(reader: CertifiedReader): SharedPages {
    const pages = cachesByReader.get(reader) ?? new SharedPages();
    cachesByReader.set(reader, pages);
    return pages;
  }

  /**
   * Returns the cache for all streams in this process that trust the same cluster description. Use this cache
   * only for events that every client may read, and only while the reader stays in its present epoch.
   */
  static ofCluster({ cluster, timing }: Pick<CertifiedReader, "cluster" | "timing">): SharedPages {
    const cachesByCluster = cachesByProcess.get(timing) ?? new Map<string, WeakRef<SharedPages>>();
    cachesByProcess.set(timing, cachesByCluster);
    const name = JSON.stringify(clusterDescriptionToJson(cluster));
    const known = cachesByCluster.get(name)?.deref();
    if (known !== undefined) return known;
    for (const [other, pages] of cachesByCluster)
      if (pages.deref() === undefined) cachesByCluster.delete(other);
    const pages = new SharedPages();
    cachesByCluster.set(name, new WeakRef(pages));
    return pages;
  }

  /**
   * Asks the cluster for the service's name, whether its events are public, and the number of the newest
   * event. Concurrent waiters with the same filter share one request. Returns the function that cancels this
   * waiter's wait.
   */
  awaitFacts(reader: CertifiedReader, filter: NamedFilter, waiter: Waiter<EventLogFacts>): () => void {
    return this.#logFactReads.join(filter.name, (signal) => readLogFacts(reader, filter, signal), waiter);
  }

  /** Returns a cached page that covers the event numbered `after` + 1, if there is one. */
  find(filter: NamedFilter, after: number): EventPage | undefined {
    const covers = ({ filter: name, page }: CachedPage) =>
      after < page.last && page.after <= after && name === filter.name;
    return this.#cache.find(covers)?.page;
  }

  /**
   * Fetches the page after an event through this reader, or joins a fetch of the same page that is already
   * running. Returns the function that cancels this waiter's wait. A fetch fails with `EpochEndedError` when
   * its epoch ends, because the next epoch may have other clients, names and access rules.
   */
  awaitPage(reader: PageReader, filter: NamedFilter, after: number, waiter: Waiter<EventPage>): () => void {
    const within = reader.cluster;
    const fetch = async (signal: AbortSignal): Promise<EventPage> => {
      const page = await readEventPage(
        reader,
        { filter, after, audience: filter.audience },
        { signal, within },
      );
      if (page.events !== null) this.#addToCache({ filter: filter.name, page });
      return page;
    };
    return this.#fetches.join(`${after} ${filter.name}`, fetch, waiter);
  }

  #addToCache(kept: CachedPage): void {
    this.#cache.unshift(kept);
    this.#cachedBytes += kept.page.bytes;
    while (this.#cache.length > KEPT_PAGES_MAX || this.#cachedBytes > KEPT_BYTES_MAX) {
      this.#cachedBytes -= this.#cache.pop()?.page.bytes ?? 0;
    }
  }
}

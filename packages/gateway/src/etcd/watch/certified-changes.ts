import type { Interval } from "@destiny/core/key-value/bytes";
import { decodeChanges, FULL_PAGE } from "@destiny/core/key-value/etcd/past-changes";
import type { WholeChange } from "@destiny/core/key-value/etcd/results";
import type { ChangePage } from "@destiny/core/service/interface/service-traits";
import { pause } from "@destiny/system/time/waits";
import type { GatewayEvents } from "../../backend/gateway-events.ts";
import { etcdError } from "../errors.ts";
import type { EtcdStore } from "../etcd-store.ts";
import { RETRY_MILLIS } from "../repeat.ts";
import { filterOf, type Scope } from "./watch-scope.ts";

/** A faulty replica can send true but short pages. After this time, a query reads up to a wanted revision. */
const WANTED_MILLIS = 1_000;

/** The selected changes up to the event `last`, and so all of them up to the revision `through`. */
interface NewPage {
  readonly changes: readonly WholeChange[];
  readonly last: number;
  readonly through: number;
  /** Whether the reader is probably behind. */
  readonly isFull: boolean;
}

/** How far a reader has read, and how far it must read even if none of its keys has changed. */
export interface ReaderPosition {
  /** The number of an event. */
  examined: number;
  /** Revisions. */
  through: number;
  wanted: number;
}

/** Gets the new changes of one key or prefix as certified pages, which need no slot. */
export class CertifiedChanges {
  readonly #store: EtcdStore;
  readonly #scope: Scope;
  readonly #position: Readonly<ReaderPosition>;
  readonly #read: ReturnType<GatewayEvents["changes"]>;
  #waiting = new AbortController();
  /** The revision that the newest request has asked for, or 0. */
  #asked = 0;
  /** The oldest wanted revision that the reader has not reached, and the time by which it should. */
  #due: { readonly revision: number; readonly at: number } | undefined;
  #wasRefused = false;
  #isClosed = false;

  constructor(
    store: EtcdStore,
    { keys, withValues }: { keys: Interval; withValues: boolean },
    position: Readonly<ReaderPosition>,
  ) {
    this.#store = store;
    this.#scope = { ...filterOf(keys), withValues };
    this.#position = position;
    this.#read = store.events.changes();
  }

  /** True at most once in each period, because a query may not reach the revision either. */
  #isOverdue(): boolean {
    const { through, wanted } = this.#position;
    const now = this.#store.timing.runningMillis();
    const due = this.#due !== undefined && through < this.#due.revision ? this.#due : undefined;
    if (due !== undefined && now < due.at) return false;
    this.#due = wanted > through ? { revision: wanted, at: now + WANTED_MILLIS } : undefined;
    return due !== undefined;
  }

  /** Waits for the page after the reader's position. Resolves with null if a query must read that page. */
  async next(): Promise<NewPage | null> {
    if (this.#isOverdue()) return null;
    const page = await this.#awaitPage();
    // A lasting cause must not make a busy loop of queries.
    if (page === null && this.#wasRefused) await pause(this.#store.timing, RETRY_MILLIS);
    this.#wasRefused = page === null;
    if (page === null) return null;
    const { last, through, encoded } = page;
    const isFull = encoded.length >= FULL_PAGE.bytes || last - this.#position.examined >= FULL_PAGE.changes;
    return { changes: decodeChanges(encoded), last, through, isFull };
  }

  /** Called when the reader wants a later revision. */
  onWanted(): void {
    if (this.#asked === 0) this.#waiting.abort();
  }

  close(): void {
    this.#isClosed = true;
    this.#waiting.abort();
  }

  async #awaitPage(): Promise<ChangePage | null> {
    const { withValues, ...filter } = this.#scope;
    while (!this.#isClosed) {
      const { examined: after, through, wanted } = this.#position;
      if (this.#waiting.signal.aborted) this.#waiting = new AbortController();
      const { signal } = this.#waiting;
      this.#asked = wanted > through ? wanted : 0;
      try {
        return await this.#read({ filter, withValues, after, wanted: this.#asked }, signal);
      } catch (error) {
        if (!signal.aborted) throw error;
      }
    }
    throw etcdError("stopped");
  }
}

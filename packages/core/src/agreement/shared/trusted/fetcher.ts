import type { Port } from "../../../effects/port.ts";
import type { Digest, ReplicaId, View } from "../../../kernel/ids.ts";
import { FetchBodies, FetchNewView } from "../../../wire/catch-up.ts";
import { type Message, type Proposal, Pull } from "../../../wire/messages.ts";

/** Maximum number of NewViews requested at a time. */
const VIEWS_MAX = 32;
/** Maximum number of values requested from one replica at a time, so that they fit into one answer. */
const UNDER_WAY_MAX = 4;

interface MissingItem {
  /** The replica whose message referred to the item, and which should therefore have it. */
  readonly source: ReplicaId;
  tries: number;
}

interface MissingValue extends MissingItem {
  /** The headers that name this value. */
  readonly headers: Proposal[];
}

/** Fetches missing NewViews and values, first from the replica that referred to them and then from all. */
export class Fetcher {
  readonly #port: Port;
  readonly #self: ReplicaId;
  readonly #triesMax: number;
  readonly #views = new Map<View, MissingItem>();
  #bodies = new Map<Digest, MissingValue>();
  /** The digests of the values that were requested since the last tick. */
  readonly #requestedDigests = new Set<Digest>();
  /** The missing values listed so far in the current pass. `finishListing` moves them to `#bodies`. */
  #listedBodies = new Map<Digest, MissingValue>();

  constructor(port: Port, self: ReplicaId, n: number) {
    this.#port = port;
    this.#self = self;
    this.#triesMax = 2 * n;
  }

  get any(): boolean {
    const [first] = this.#bodies.values();
    return this.#views.size > 0 || (first !== undefined && first.tries <= this.#triesMax);
  }

  wantsView(view: View): boolean {
    return this.#views.has(view);
  }

  /** Requests a NewView at the next tick, since it may still arrive unrequested. */
  view(view: View, source: ReplicaId): void {
    if (this.#views.size < VIEWS_MAX && !this.#views.has(view)) this.#views.set(view, { source, tries: 0 });
  }

  /** Requests a NewView immediately, unless it is already wanted. */
  requestViewNow(view: View, source: ReplicaId): void {
    const known = this.#views.has(view);
    this.view(view, source);
    if (!known) this.#send(source, new FetchNewView(view));
  }

  onViewReceived(view: View): void {
    this.#views.delete(view);
  }

  /** Drops the requests for NewViews up to `upTo`. Any that are still needed will be requested again. */
  forgetViews(upTo: View): void {
    for (const view of this.#views.keys()) if (view <= upTo) this.#views.delete(view);
  }

  /**
   * Lists a missing value in the current pass. A value that is still missing must be listed in every pass,
   * because {@link finishListing} forgets the others.
   */
  body(header: Proposal, source: ReplicaId): void {
    const { digest } = header;
    const listed = this.#listedBodies.get(digest);
    if (listed !== undefined) return void listed.headers.push(header);
    const tries = this.#bodies.get(digest)?.tries ?? 0;
    this.#listedBodies.set(digest, { source, tries, headers: [header] });
  }

  /** Ends the pass that lists missing values: requests the new ones and forgets those no longer listed. */
  finishListing(): void {
    this.#bodies = this.#listedBodies;
    this.#listedBodies = new Map();
    for (const digest of this.#requestedDigests)
      if (!this.#bodies.has(digest)) this.#requestedDigests.delete(digest);
    this.#requestFromSources();
  }

  /** Returns the headers that were waiting for a received value, and requests the next missing values. */
  onBodyReceived(digest: Digest): readonly Proposal[] {
    const want = this.#bodies.get(digest);
    if (want === undefined) return [];
    this.#bodies.delete(digest);
    this.#requestedDigests.delete(digest);
    for (const other of this.#bodies.values()) other.tries = 0;
    this.#requestFromSources();
    return want.headers;
  }

  /**
   * Retries the requests, first at the source and then at all replicas. Gives up after 2n ticks: the source
   * lied, or no replica has the item any more.
   */
  tick(): void {
    for (const [view, want] of this.#views) {
      want.tries += 1;
      if (want.tries > this.#triesMax) this.#views.delete(view);
      else if (want.tries <= 2) this.#send(want.source, new FetchNewView(view));
      else this.#port.broadcast(new FetchNewView(view));
    }
    this.#requestedDigests.clear();
    for (const want of this.#bodies.values()) want.tries += 1;
    const [first] = this.#bodies.values();
    if (first === undefined || first.tries > this.#triesMax) return;
    if (first.tries % 2 === 1) this.#requestFromSources();
    else this.#requestFromAll();
  }

  #requestFromSources(): void {
    const bySource = new Map<ReplicaId, Digest[]>();
    const busy = new Map<ReplicaId, number>();
    for (const [digest, { source }] of this.#bodies) {
      const underWay = busy.get(source) ?? 0;
      if (underWay >= UNDER_WAY_MAX) continue;
      busy.set(source, underWay + 1);
      if (this.#requestedDigests.has(digest)) continue;
      this.#requestedDigests.add(digest);
      bySource.set(source, [...(bySource.get(source) ?? []), digest]);
    }
    for (const [source, digests] of bySource) this.#send(source, new FetchBodies(digests));
  }

  #send(to: ReplicaId, message: Message): void {
    if (to === this.#self) this.#port.broadcast(message);
    else this.#port.send(to, message);
  }

  /**
   * Asks all replicas for the first few values, by digest and also by slot: a value may be decided and remain
   * only in their logs.
   */
  #requestFromAll(): void {
    const some = [...this.#bodies].slice(0, UNDER_WAY_MAX);
    this.#port.broadcast(new FetchBodies(some.map(([digest]) => digest)));
    for (const [, { headers }] of some) {
      for (const { seq } of headers) this.#port.broadcast(new Pull(seq, seq, true));
    }
  }
}

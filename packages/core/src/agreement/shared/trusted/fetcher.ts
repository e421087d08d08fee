import type { Port } from "../../../effects/port.ts";
import type { Digest, ReplicaId, View } from "../../../kernel/ids.ts";
import type { Transit } from "../../../kernel/transit.ts";
import { Postponement } from "../../../kernel/transit-waits.ts";
import { FetchBodies, FetchNewView } from "../../../wire/peers/catch-up.ts";
import { type Message, type Proposal, Pull } from "../../../wire/peers/messages.ts";

/** Maximum number of NewViews requested at a time. */
const VIEWS_MAX = 32;
/** Maximum number of values requested from one replica at a time, so that they fit into one answer. */
const UNDER_WAY_MAX = 4;
/** A value is not requested again for this many ticks while its source is sending. */
const SENDING_TICKS_MAX = 3;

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
  /** The outlet for effects: the driver sends the messages, sets the timers and writes the log records. */
  readonly #port: Port;
  readonly #self: ReplicaId;
  readonly #triesMax: number;
  readonly #postponement = new Postponement(SENDING_TICKS_MAX);
  readonly #missingViews = new Map<View, MissingItem>();
  #missingValues = new Map<Digest, MissingValue>();
  /** The digests of the values that were requested since the last tick. */
  readonly #requestedDigests = new Set<Digest>();
  /** The missing values listed so far in the current pass. `finishListing` moves them to `#missingValues`. */
  #listedBodies = new Map<Digest, MissingValue>();

  constructor(port: Port, self: ReplicaId, n: number) {
    this.#port = port;
    this.#self = self;
    this.#triesMax = 2 * n;
  }

  get isFetching(): boolean {
    const [first] = this.#missingValues.values();
    return this.#missingViews.size > 0 || (first !== undefined && first.tries <= this.#triesMax);
  }

  wantsView(view: View): boolean {
    return this.#missingViews.has(view);
  }

  /** Requests a NewView at the next tick, since it may still arrive unrequested. */
  view(view: View, source: ReplicaId): void {
    if (this.#missingViews.size < VIEWS_MAX && !this.#missingViews.has(view))
      this.#missingViews.set(view, { source, tries: 0 });
  }

  /** Requests a NewView immediately, unless it is already wanted. */
  requestViewNow(view: View, source: ReplicaId): void {
    const known = this.#missingViews.has(view);
    this.view(view, source);
    if (!known) this.#send(source, new FetchNewView({ view }));
  }

  onViewReceived(view: View): void {
    this.#missingViews.delete(view);
  }

  /** Drops the requests for NewViews up to `upTo`. Any that are still needed will be requested again. */
  forgetViews(upTo: View): void {
    for (const view of this.#missingViews.keys()) if (view <= upTo) this.#missingViews.delete(view);
  }

  /**
   * Lists a missing value in the current pass. A value that is still missing must be listed in every pass,
   * because {@link finishListing} forgets the others.
   */
  body(header: Proposal, source: ReplicaId): void {
    const { digest } = header;
    const listed = this.#listedBodies.get(digest);
    if (listed !== undefined) return void listed.headers.push(header);
    const tries = this.#missingValues.get(digest)?.tries ?? 0;
    this.#listedBodies.set(digest, { source, tries, headers: [header] });
  }

  /** Ends the pass that lists missing values: requests the new ones and forgets those no longer listed. */
  finishListing(): void {
    this.#missingValues = this.#listedBodies;
    this.#listedBodies = new Map();
    for (const digest of this.#requestedDigests)
      if (!this.#missingValues.has(digest)) this.#requestedDigests.delete(digest);
    this.#requestFromSources();
  }

  /** Returns the headers that were waiting for a received value, and requests the next missing values. */
  onBodyReceived(digest: Digest): readonly Proposal[] {
    const want = this.#missingValues.get(digest);
    if (want === undefined) return [];
    this.#missingValues.delete(digest);
    this.#requestedDigests.delete(digest);
    for (const other of this.#missingValues.values()) other.tries = 0;
    this.#requestFromSources();
    return want.headers;
  }

  /**
   * Retries the requests, first at the source and then at all replicas. Gives up after 2n ticks: the source
   * lied, or no replica has the item any more.
   *
   * `waiting` are the views of received NewViews that cannot be validated yet. Peers drop the NewViews on which
   * an established one depends, so these views are requested too: the answers have their acks (hybster.md 6.2).
   */
  tick(transit?: Transit, waiting: readonly View[] = []): void {
    const overdue: View[] = [];
    for (const [view, want] of this.#missingViews) {
      want.tries += 1;
      if (want.tries > this.#triesMax) this.#missingViews.delete(view);
      else if (want.tries <= 2) this.#send(want.source, new FetchNewView({ view }));
      else overdue.push(view);
    }
    const dependants = waiting.filter((view) => overdue.some((missing) => missing < view));
    for (const view of [...overdue, ...dependants]) this.#port.broadcast(new FetchNewView({ view }));
    this.#retryValues(transit);
  }

  #retryValues(transit: Transit | undefined): void {
    const [first] = this.#missingValues.values();
    if (this.#postponement.skips(first && transit?.isSending(first.source))) return;
    this.#requestedDigests.clear();
    for (const want of this.#missingValues.values()) want.tries += 1;
    if (first === undefined || first.tries > this.#triesMax) return;
    if (first.tries % 2 === 1) this.#requestFromSources();
    else this.#requestFromAll();
  }

  #requestFromSources(): void {
    const bySource = new Map<ReplicaId, Digest[]>();
    const busy = new Map<ReplicaId, number>();
    for (const [digest, { source }] of this.#missingValues) {
      const underWay = busy.get(source) ?? 0;
      if (underWay >= UNDER_WAY_MAX) continue;
      busy.set(source, underWay + 1);
      if (this.#requestedDigests.has(digest)) continue;
      this.#requestedDigests.add(digest);
      bySource.set(source, [...(bySource.get(source) ?? []), digest]);
    }
    for (const [source, digests] of bySource) this.#send(source, new FetchBodies({ digests }));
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
    const some = [...this.#missingValues].slice(0, UNDER_WAY_MAX);
    this.#port.broadcast(new FetchBodies({ digests: some.map(([digest]) => digest) }));
    for (const [, { headers }] of some) {
      for (const { seq } of headers) this.#port.broadcast(new Pull(seq, seq, true));
    }
  }
}

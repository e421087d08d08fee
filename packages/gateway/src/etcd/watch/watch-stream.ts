import { compareBytes } from "@destiny/core/kernel/bytes";
import type { AddressQuotas } from "../../http/address-quotas.ts";
import { etcdError, GrpcError, grpcErrorOf, Status } from "../errors.ts";
import type { EtcdStore } from "../etcd-store.ts";
import type { CallStream } from "../grpc/grpc-server.ts";
import { GRPC_LIMITS } from "../limits.ts";
import { type Int64, numberOf, type WatchCreate, type WatchEvent, type WatchRequest } from "../messages.ts";
import { Notifier } from "../notifier.ts";
import type { QuorumProbe } from "../quorum-probe.ts";
import { repeated } from "../repeat.ts";
import { intervalOfRange } from "../store-steps.ts";
import { CompactedError } from "./change-reader.ts";
import type { OpenStreams } from "./open-streams.ts";
import { Watch, type WatchPlan } from "./watch.ts";
import type { WatchFeeds } from "./watch-feeds.ts";
import type { WatchMemory } from "./watch-memory.ts";
import { type Recipient, WatchOutbox } from "./watch-outbox.ts";

/** The id in a response that concerns no watch, or all watches of the stream. */
const NO_WATCH = -1;
const LOWEST_KEY = Uint8Array.of(0);
/** A repetition would not help a watch whose creation has failed with one of these. */
const LASTING: readonly number[] = [Status.InvalidArgument, Status.Unimplemented, Status.ResourceExhausted];

/** What the streams of watches share. */
export interface WatchSettings {
  readonly store: EtcdStore;
  readonly feeds: WatchFeeds;
  readonly quorum: QuorumProbe;
  readonly places: AddressQuotas;
  readonly memory: WatchMemory;
  readonly streams: OpenStreams;
  readonly unexpected: (error: unknown) => void;
}

interface OpenWatch extends Recipient {
  readonly id: Int64 | number;
  readonly watch: Watch;
  readonly wantsProgress: boolean;
  readonly firstRevision: number;
  /** Whether a notification of progress waits for the cluster or for the watch. */
  isNotifying: boolean;
  /** Whether the watch has had no event in the present interval of progress. */
  isQuiet: boolean;
}

/**
 * One call of etcd's method `Watch`, which carries any number of watches. Its requests are handled in their
 * order. While the cluster is busy or silent, a request waits, because an error would end all watches.
 */
export class WatchStream {
  readonly #stream: CallStream<WatchRequest>;
  readonly #settings: WatchSettings;
  readonly #watches = new Map<string, OpenWatch>();
  #nextId = 0;
  /** The highest revision in any response. */
  #newestSent = 0;
  /** No event above this revision is sent until a report of progress has been sent. */
  #heldAbove = Number.POSITIVE_INFINITY;
  readonly #reported = new Notifier();
  readonly #outbox: WatchOutbox;

  constructor(stream: CallStream<WatchRequest>, settings: WatchSettings) {
    this.#stream = stream;
    this.#settings = settings;
    this.#outbox = new WatchOutbox(stream, settings.memory, this.#fail);
  }

  get watches(): Watch[] {
    return [...this.#watches.values()].map(({ watch }) => watch);
  }

  /** Settles when the call is over. As in etcd, the watches go on after the client's last request. */
  async run(): Promise<void> {
    const { call, requests } = this.#stream;
    if (call.requiresLeader)
      call.onClose(this.#settings.quorum.onLost(() => call.end(etcdError("no leader"))));
    this.#settings.streams.add(this);
    const endAll = (): void => {
      this.#settings.streams.delete(this);
      for (const { watch } of this.#watches.values()) watch.end();
    };
    const closed = new Promise<void>((resolve) => call.onClose(resolve)).then(endAll);
    try {
      for await (const request of requests) {
        await this.#handle(request).catch(this.#fail);
        await this.#outbox.drained();
      }
      await closed;
    } finally {
      endAll();
    }
  }

  /** Sends the store's revision to the watches that have asked for it, and have had no event since the last call. */
  notifyQuietWatches(): void {
    const all = [...this.#watches.values()];
    const quiet = all.filter(
      ({ wantsProgress, isQuiet, isNotifying }) => wantsProgress && isQuiet && !isNotifying,
    );
    for (const open of all) open.isQuiet = true;
    if (quiet.length === 0 || this.#outbox.drained() !== undefined) return;
    const revision = this.#revision();
    for (const open of quiet) this.#notify(open, revision).catch(this.#fail);
  }

  async #handle({ create, cancel, progress }: WatchRequest): Promise<void> {
    if (create) await this.#create(create);
    else if (cancel) await this.#cancel(cancel.watchId);
    else if (progress) await this.#reportProgress();
  }

  async #create(request: WatchCreate): Promise<void> {
    const { call } = this.#stream;
    const located = await this.#locate(request).catch((error: unknown) => this.#refuseFor(error));
    if (located === undefined) return;
    const { revision, compacted, plan } = located;
    const refusal = this.#refusalOf(request);
    if (refusal !== null) return this.#refuse(revision, refusal);
    const id = numberOf(request.watchId) === 0 ? this.#newId() : request.watchId;
    this.#send(revision, { watchId: id, created: true });
    if (plan.firstRevision < compacted) {
      this.#send(0, { watchId: id, canceled: true, compactRevision: compacted });
    } else if (!call.isOver) void this.#runWatch(id, request, plan, this.#settings.places.take(call.address));
  }

  #newId(): number {
    while (this.#watches.has(`${this.#nextId}`)) this.#nextId += 1;
    return this.#nextId++;
  }

  /**
   * Refuses a watch that a repetition would not help. Other errors end the stream, and the client then
   * repeats its watches.
   */
  #refuseFor(error: unknown): undefined {
    const known = grpcErrorOf(error);
    if (known?.status === Status.PermissionDenied) this.#refuse(0, reasonOf(known));
    else if (known !== undefined && LASTING.includes(known.status)) this.#refuse(0, known.message);
    else throw error;
  }

  async #locate(request: WatchCreate): Promise<{ revision: number; compacted: number; plan: WatchPlan }> {
    const { start, end } = intervalOfRange({ key: startOf(request), rangeEnd: request.rangeEnd });
    // The request's bytes are views of a large buffer.
    const keys = { start: new Uint8Array(start), end: new Uint8Array(end) };
    const wanted = Math.max(0, numberOf(request.startRevision));
    const { revision, answer } = await repeated(
      this.#settings.store.timing,
      () => this.#settings.store.ask({ type: "locate", keys, revision: wanted }, "located"),
      this.#isOver,
    );
    const { after, compacted } = answer;
    // etcd has no previous values for the changes of the compacted revision.
    const previousAfter = request.prevKv ? compacted : Number.POSITIVE_INFINITY;
    const filters = [0, 1].filter((type) => request.filters.includes(type));
    const firstRevision = wanted || revision + 1;
    return {
      revision,
      compacted,
      plan: { keys, after, firstRevision, isCurrent: firstRevision > revision, previousAfter, filters },
    };
  }

  #refusalOf(request: WatchCreate): string | null {
    const { rangeEnd, watchId, startRevision } = request;
    if (numberOf(startRevision) < 0) return etcdError("compacted").message;
    const isBounded = rangeEnd.length > 0 && compareBytes(rangeEnd, LOWEST_KEY) !== 0;
    if (isBounded && compareBytes(startOf(request), rangeEnd) >= 0) return "mvcc: watcher range is empty";
    if (numberOf(watchId) !== 0 && this.#watches.has(`${watchId}`))
      return "mvcc: duplicate watch ID provided on the WatchStream";
    if (this.#settings.places.hasRoom(this.#stream.call.address)) return null;
    return etcdError("busy", `this address has reached its share of ${GRPC_LIMITS.watchesMax} watches`)
      .message;
  }

  #refuse(revision: number, cancelReason: string): void {
    this.#send(revision, { watchId: NO_WATCH, created: true, canceled: true, cancelReason });
  }

  async #runWatch(
    id: Int64 | number,
    { fragment, progressNotify }: WatchCreate,
    plan: WatchPlan,
    free: () => void,
  ): Promise<void> {
    const watch = new Watch(plan, {
      blocked: (revision) => this.#blocked(revision),
      send: (events) => this.#sendEvents(open, events),
      fail: (error) => this.#onFailure(open, error),
    });
    const { keys, filters, firstRevision } = plan;
    const open: OpenWatch = {
      id,
      watch,
      firstRevision,
      takesFragments: fragment,
      wantsProgress: progressNotify,
      isQuiet: true,
      isNotifying: false,
      selection: () => `${keys.start.join()} ${keys.end.join()} ${filters.join()}`,
    };
    this.#watches.set(`${id}`, open);
    await watch.run(this.#settings.store, this.#settings.feeds).finally(free);
  }

  #onFailure(open: OpenWatch, error: unknown): void {
    const known = grpcErrorOf(error);
    if (error instanceof CompactedError) this.#close(open, 0, { compactRevision: error.revision });
    else if (known?.status === Status.PermissionDenied)
      this.#close(open, 0, { cancelReason: reasonOf(known) });
    else if (!this.#stream.call.isOver) this.#fail(error);
  }

  #blocked(revision: number): Promise<void> | undefined {
    return revision > this.#heldAbove ? this.#reported.wait() : this.#outbox.blocked();
  }

  #sendEvents(open: OpenWatch, events: readonly WatchEvent[]): Promise<void> | undefined {
    const revision = events.at(-1)?.kv.modRevision ?? 0;
    const { store, streams } = this.#settings;
    const wait = this.#outbox.offer(events, { header: store.header(revision), watchId: open.id }, open);
    if (wait !== undefined) return wait;
    open.isQuiet = false;
    streams.sentEvents += events.length;
    this.#newestSent = Math.max(this.#newestSent, revision);
    return undefined;
  }

  async #cancel(id: Int64): Promise<void> {
    const open = this.#watches.get(`${id}`);
    open?.watch.end();
    if (open !== undefined) this.#close(open, await this.#revision(), {});
  }

  #close(open: OpenWatch, revision: number, details: object): void {
    if (this.#watches.get(`${open.id}`) !== open) return;
    this.#watches.delete(`${open.id}`);
    this.#send(revision, { watchId: open.id, canceled: true, ...details });
  }

  /**
   * A client resumes all its watches at the reported revision, so each watch must have sent all events up to
   * it and none above.
   */
  async #reportProgress(): Promise<void> {
    const newest = await this.#revision();
    const revision = Math.max(newest, this.#newestSent);
    this.#heldAbove = revision;
    await Promise.all(this.watches.map((watch) => watch.reach(revision)));
    this.#send(revision, { watchId: NO_WATCH });
    this.#heldAbove = Number.POSITIVE_INFINITY;
    this.#reported.notify();
  }

  async #notify(open: OpenWatch, newest: Promise<number>): Promise<void> {
    open.isNotifying = true;
    const revision = await newest;
    await open.watch.reach(revision);
    open.isNotifying = false;
    // A client resumes after the notified revision, which must not move a watch before its start.
    const isDue = open.watch.through >= Math.max(revision, open.firstRevision - 1);
    if (isDue && this.#watches.get(`${open.id}`) === open)
      this.#send(Math.min(open.watch.through, this.#heldAbove), { watchId: open.id });
  }

  #revision(): Promise<number> {
    return repeated(this.#settings.store.timing, () => this.#settings.store.revision(), this.#isOver);
  }

  #send(revision: number, response: object): void {
    this.#newestSent = Math.max(this.#newestSent, revision);
    this.#outbox.send({ header: this.#settings.store.header(revision), ...response });
  }

  readonly #isOver = (): boolean => this.#stream.call.isOver;

  /** etcd's clients resume their watches after `Unavailable` and `Internal`, and after no other status. */
  readonly #fail = (error: unknown): void => {
    const known = grpcErrorOf(error);
    if (known === undefined) this.#settings.unexpected(error);
    const status = known?.status === Status.Unknown ? Status.Unavailable : known?.status;
    this.#stream.call.end(new GrpcError(status ?? Status.Internal, known?.message ?? "the gateway failed"));
  };
}

/** In a watch, the empty key stands for the lowest key. */
function startOf({ key }: WatchCreate): Uint8Array {
  return key.length === 0 ? LOWEST_KEY : key;
}

/** etcd's text for a watch that access rules forbid. */
function reasonOf({ message }: GrpcError): string {
  return `rpc error: code = PermissionDenied desc = ${message}`;
}

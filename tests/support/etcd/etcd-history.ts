import { Random } from "@destiny/core/kernel/random";
import type { Etcd3, IWatchResponse } from "etcd3";
import { pause } from "../until.ts";
import { EtcdOperations } from "./etcd-operations.ts";

const LEASE_SECONDS = 3_000;
const STEPS = 250;

/** Takes the answers of a store in their order. */
export interface AnswerSink {
  /** How long the store's events may come after its answer to a request for progress. */
  readonly lagMillis: number;
  /**
   * Leaves an empty `range_end` out of the requests, which keeps their meaning. Before 3.5.37, 3.6.18 and 3.7.5,
   * etcd took the empty field as an open end.
   */
  readonly omitsEmptyEnds?: boolean;
  take(request: string, answer: unknown): void;
}

/** One stream of watches, and what it has received. */
class WatchLog {
  /** The events and the end of each watch, by the watch's id. */
  received: Record<string, unknown[]> = {};
  readonly #stream: Awaited<ReturnType<Etcd3["watchClient"]["watch"]>>;
  readonly #lastRevisions = new Map<string, string | undefined>();
  readonly #released = new Set<string>();
  #answer: ((response: IWatchResponse) => void) | undefined;

  constructor(stream: Awaited<ReturnType<Etcd3["watchClient"]["watch"]>>) {
    this.#stream = stream.on("data", (response) => this.#take(response)).on("error", () => undefined);
  }

  /** Sends a request, and resolves with the response to the request. */
  ask(request: object): Promise<IWatchResponse> {
    return new Promise((resolve) => {
      this.#answer = resolve;
      this.#stream.write(request);
    });
  }

  /** Cancels a compacted watch. etcd keeps its id in use until then, and answers; Destiny does neither. */
  release(id: string): void {
    this.#released.add(id);
    this.#stream.write({ cancel_request: { watch_id: id } });
  }

  close(): void {
    this.#stream.cancel();
  }

  #take(response: IWatchResponse): void {
    const { watch_id: id, events, compact_revision: compacted, canceled } = response;
    if (events.length === 0 && compacted === "0") {
      this.#lastRevisions.delete(id);
      if (response.created) this.#released.delete(id);
      if (canceled && this.#released.delete(id)) return;
      return this.#answer?.(response);
    }
    const items: unknown[] = events.length === 0 ? [{ canceled, compacted }] : events;
    const isDivided = events.length > 0 && events[0]?.kv.mod_revision === this.#lastRevisions.get(id);
    this.#lastRevisions.set(id, events.at(-1)?.kv.mod_revision);
    this.received[id] = [
      ...(this.received[id] ?? []),
      ...(isDivided ? ["a divided revision"] : []),
      ...items,
    ];
  }
}

/** Sends random requests to a store. The requests depend only on the seeds and on the answers so far. */
export class EtcdHistory {
  /** How often each error and each method's success has come, and the number of events. */
  readonly seen: Record<string, number> = {};
  readonly #client: Etcd3;
  readonly #sink: AnswerSink;
  readonly #known: EtcdOperations["known"] = { revision: 1, compacted: 0, leases: [] };
  #log!: WatchLog;
  #openWatches: string[] = [];
  #place = "the start";

  constructor(client: Etcd3, sink: AnswerSink) {
    this.#client = client;
    this.#sink = sink;
  }

  /** Runs the seeds from 1 on. The store must have no keys and no leases. */
  async run(seeds: number): Promise<void> {
    // The compaction hides earlier changes, which may have ids that the store chose.
    await this.#ask("put", {}, (client) => client.put("a").value("").exec());
    await this.#compact(this.#known.revision);
    for (let seed = 1; seed <= seeds; seed += 1) {
      this.#log = new WatchLog(await this.#client.watchClient.watch());
      this.#openWatches = [];
      await this.#runSeed(seed).finally(() => this.#log.close());
    }
  }

  async #runSeed(seed: number): Promise<void> {
    const random = new Random(seed);
    const draw = new EtcdOperations(random, this.#known, !this.#sink.omitsEmptyEnds);
    for (let step = 0; step < STEPS; step += 1) {
      this.#place = `seed ${seed}, step ${step}`;
      await (random.chance(0.8) ? this.#keyStep(draw) : this.#otherStep(draw));
    }
    await this.#takeEvents();
  }

  async #keyStep(draw: EtcdOperations): Promise<void> {
    const method = draw.oneOf(["put", "put", "put", "range", "range", "txn", "txn", "txn", "deleteRange"]);
    const request = draw[method]();
    await this.#ask(method, request, (client) => client.kv[method](request as never));
  }

  async #otherStep(draw: EtcdOperations): Promise<void> {
    const kind = draw.oneOf([
      "watch",
      "watch",
      "watch",
      "cancel",
      "compact",
      "grant",
      "grant",
      "revoke",
      "lease",
      "lease",
    ]);
    if (kind === "watch") return this.#watch(draw);
    if (kind === "cancel") return this.#cancel();
    if (kind === "compact") return this.#takeEvents().then(() => this.#compact(draw.revision()));
    if (kind === "grant") return this.#grant(draw.newLease());
    const request = { ID: draw.lease(), keys: draw.oneOf([true, false]) };
    if (kind === "revoke")
      return void (await this.#ask(kind, request, (client) => client.leaseClient.leaseRevoke(request)));
    await this.#ask("timeToLive", request, async (client) => {
      const { TTL, keys, ...rest } = await client.leaseClient.leaseTimeToLive(request);
      return {
        ...rest,
        keys: keys.sort(Buffer.compare),
        TTL: Number(TTL) > LEASE_SECONDS / 2 ? "long" : TTL,
      };
    });
    await this.#ask("keepAlive", request, async (client) => {
      const stream = await client.leaseClient.leaseKeepAlive();
      stream.write(request);
      stream.end();
      return new Promise((resolve, reject) => stream.on("data", resolve).on("error", reject));
    });
    await this.#ask("leases", {}, async (client) => {
      const { header, leases } = await client.leaseClient.leaseLeases();
      return { header, ids: leases.map(({ ID }) => ID).sort() };
    });
  }

  async #grant(ID: string): Promise<void> {
    await this.#ask("grant", { ID }, (client) => client.leaseClient.leaseGrant({ TTL: LEASE_SECONDS, ID }));
    this.#known.leases.push(ID);
  }

  async #compact(revision: number): Promise<void> {
    const isDone = await this.#ask("compact", { revision }, (client) => client.kv.compact({ revision }));
    if (isDone) this.#known.compacted = revision;
  }

  async #watch(draw: EtcdOperations): Promise<void> {
    const request = draw.watch();
    const created = await this.#askWatches({ create_request: request });
    if (created.canceled) return;
    const isCompacted = request.start_revision !== 0 && request.start_revision < this.#known.compacted;
    if (!isCompacted) return void this.#openWatches.push(created.watch_id);
    await this.#takeEvents();
    this.#log.release(created.watch_id);
  }

  async #cancel(): Promise<void> {
    const id = this.#openWatches.shift();
    await this.#takeEvents();
    if (id !== undefined) await this.#askWatches({ cancel_request: { watch_id: id } });
  }

  async #takeEvents(): Promise<void> {
    await pause(this.#sink.lagMillis);
    await this.#askWatches({ progress_request: {} });
    const { received } = this.#log;
    this.#log.received = {};
    this.#count("events", Object.values(received).flat().length);
    this.#sink.take(`${this.#place}: events`, plain(received));
  }

  async #askWatches(request: object): Promise<IWatchResponse> {
    const response = await this.#log.ask(request);
    this.#sink.take(`${this.#place}: ${JSON.stringify(plain(request))}`, plain(response));
    return response;
  }

  /** Resolves with whether the call has succeeded. */
  async #ask(method: string, request: object, call: (client: Etcd3) => Promise<unknown>): Promise<boolean> {
    const answer = await call(this.#client).then(plain, (error: Error) => error.message);
    this.#sink.take(`${this.#place}: ${method} ${JSON.stringify(plain(request))}`, answer);
    this.#count(typeof answer === "string" ? answer : method, 1);
    if (typeof answer === "string") return false;
    this.#known.revision = Number((answer as { header: { revision: string } }).header.revision);
    if (method === "range" && "revision" in request && Number(request.revision) > 0)
      this.#count("range at a revision", 1);
    return true;
  }

  #count(name: string, count: number): void {
    this.seen[name] = (this.seen[name] ?? 0) + count;
  }
}

/** A message with bytes as text, and with only the presence of the numbers that identify a server. */
function plain(message: unknown): unknown {
  const replace = (name: string, value: { type?: string; data: number[] } | string | null): unknown => {
    if (["cluster_id", "member_id", "raft_term"].includes(name)) return value !== "0";
    return typeof value === "object" && value?.type === "Buffer"
      ? Buffer.from(value.data).toString("latin1")
      : value;
  };
  return JSON.parse(JSON.stringify(message, replace));
}

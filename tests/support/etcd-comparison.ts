import { Random } from "@destiny/core/kernel/random";
import type { Etcd3, IWatchResponse } from "etcd3";
import { expect } from "vitest";
import { EtcdOperations } from "./etcd-operations.ts";
import { pause, until } from "./until.ts";

/** etcd serves watches from old revisions every 100 ms. */
const CATCH_UP_MILLIS = 150;
const LEASE_SECONDS = 3_000;

type Call = (client: Etcd3) => Promise<unknown>;

/** One stream of watches, and what it has received. */
class WatchLog {
  /** The events and the end of each watch, by the watch's id. */
  readonly received: Record<string, unknown[]> = {};
  readonly #stream: Awaited<ReturnType<Etcd3["watchClient"]["watch"]>>;
  readonly #lastRevisions = new Map<string, string | undefined>();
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

  close(): void {
    this.#stream.cancel();
  }

  #take(response: IWatchResponse): void {
    const { watch_id: id, events, compact_revision: compacted, canceled } = response;
    if (events.length === 0 && compacted === "0") {
      this.#lastRevisions.delete(id);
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

/** Sends the same random requests to Destiny and to etcd, and expects the same answers. Both must begin with an unused store. */
export class EtcdComparison {
  /** How often each error and each method's success has come, and the number of events. */
  readonly seen: Record<string, number> = {};
  readonly #destiny: Etcd3;
  readonly #etcd: Etcd3;
  readonly #known: EtcdOperations["known"] = { revision: 1, compacted: 0, leases: [] };
  #logs: readonly WatchLog[] = [];
  #openWatches: string[] = [];
  #mayLag = false;
  #place = "";

  constructor(destiny: Etcd3, etcd: Etcd3) {
    this.#destiny = destiny;
    this.#etcd = etcd;
  }

  async run(seed: number, steps: number): Promise<void> {
    const draw = new EtcdOperations(new Random(seed), this.#known);
    this.#logs = [
      new WatchLog(await this.#destiny.watchClient.watch()),
      new WatchLog(await this.#etcd.watchClient.watch()),
    ];
    this.#openWatches = [];
    try {
      for (let step = 0; step < steps; step += 1) {
        this.#place = `seed ${seed}, step ${step}`;
        await draw
          .oneOf([this.#keyStep, this.#keyStep, this.#keyStep, this.#keyStep, this.#keyStep, this.#otherStep])
          .call(this, draw);
      }
      await this.#compareEvents();
      this.#count("events", Object.values(this.#logs[0]?.received ?? {}).flat().length);
    } finally {
      for (const log of this.#logs) log.close();
    }
  }

  async #keyStep(draw: EtcdOperations): Promise<void> {
    const method = draw.oneOf(["put", "put", "put", "range", "range", "txn", "txn", "txn", "deleteRange"]);
    const request = draw[method]();
    await this.#compare(method, request, (client) => client.kv[method](request as never));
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
    if (kind === "compact") return this.#compact(draw.revision());
    if (kind === "grant") return this.#grant();
    const request = { ID: draw.lease(), keys: draw.oneOf([true, false]) };
    if (kind === "revoke")
      return void (await this.#compare(kind, request, (client) => client.leaseClient.leaseRevoke(request)));
    await this.#compare("timeToLive", request, async (client) => {
      const { TTL, keys, ...rest } = await client.leaseClient.leaseTimeToLive(request);
      return {
        ...rest,
        keys: keys.sort(Buffer.compare),
        TTL: Number(TTL) > LEASE_SECONDS / 2 ? "long" : TTL,
      };
    });
    await this.#compare("keepAlive", request, async (client) => {
      const stream = await client.leaseClient.leaseKeepAlive();
      stream.write(request);
      stream.end();
      return new Promise((resolve, reject) => stream.on("data", resolve).on("error", reject));
    });
    await this.#compare("leases", {}, async (client) => {
      const { header, leases } = await client.leaseClient.leaseLeases();
      return { header, ids: leases.map(({ ID }) => Number(ID)).sort((a, b) => a - b) };
    });
  }

  /** etcd is told to use the id that Destiny has chosen. */
  async #grant(): Promise<void> {
    let ID = "0";
    await this.#compare("grant", {}, async (client) => {
      const granted = await client.leaseClient.leaseGrant({ TTL: LEASE_SECONDS, ID });
      ID = granted.ID;
      return granted;
    });
    this.#known.leases.push(ID);
  }

  async #compact(revision: number): Promise<void> {
    await this.#compareEvents();
    const isDone = await this.#compare("compact", { revision }, (client) => client.kv.compact({ revision }));
    if (isDone) this.#known.compacted = revision;
  }

  async #watch(draw: EtcdOperations): Promise<void> {
    const request = draw.watch();
    const created = await this.#askWatches({ create_request: request });
    if (created.canceled) return;
    this.#mayLag ||= request.start_revision !== 0;
    const isCompacted = request.start_revision !== 0 && request.start_revision < this.#known.compacted;
    // etcd keeps the id of a compacted watch in use until the client cancels the watch, which Destiny does not answer.
    if (!isCompacted) return void this.#openWatches.push(created.watch_id);
    await this.#compareEvents();
    await this.#logs[1]?.ask({ cancel_request: { watch_id: created.watch_id } });
  }

  async #cancel(): Promise<void> {
    const id = this.#openWatches.shift();
    await this.#compareEvents();
    if (id !== undefined) await this.#askWatches({ cancel_request: { watch_id: id } });
  }

  /** Destiny's answer to a request for progress follows all earlier events. */
  async #compareEvents(): Promise<void> {
    if (this.#mayLag) await pause(CATCH_UP_MILLIS);
    this.#mayLag = false;
    await this.#askWatches({ progress_request: {} });
    const [actual, expected] = this.#logs.map(({ received }) => received);
    const hasAll = (): boolean =>
      Object.entries(actual ?? {}).every(([id, { length }]) => (expected?.[id]?.length ?? 0) >= length);
    await until("etcd has sent as many events", hasAll, 5_000).catch(() => undefined);
    expect(plain(actual), this.#place).toEqual(plain(expected));
  }

  async #askWatches(request: object): Promise<IWatchResponse> {
    const responses = await Promise.all(this.#logs.map((log) => log.ask(request)));
    expect(plain(responses[0]), `${this.#place}: ${JSON.stringify(plain(request))}`).toEqual(
      plain(responses[1]),
    );
    return responses[0] as IWatchResponse;
  }

  /** Resolves with whether the call has succeeded. */
  async #compare(method: string, request: object, call: Call): Promise<boolean> {
    const outcome = (client: Etcd3): Promise<unknown> =>
      call(client).then(plain, (error: Error) => error.message);
    const [actual, expected] = [await outcome(this.#destiny), await outcome(this.#etcd)];
    expect(actual, `${this.#place}: ${method} ${JSON.stringify(plain(request))}`).toEqual(expected);
    this.#count(typeof expected === "string" ? expected : method, 1);
    if (typeof expected === "string") return false;
    this.#known.revision = Number((expected as { header: { revision: string } }).header.revision);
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

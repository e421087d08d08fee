import { PassThrough } from "node:stream";
import { setImmediate as nextTurn } from "node:timers/promises";
import { encodeEtcdRequest } from "@destiny/core/key-value/etcd/requests";
import { GatewayBed } from "@destiny/testkit/gateway/gateway-bed";
import { StoreInMemory } from "@destiny/testkit/state/store-in-memory";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { AddressQuotas } from "../../http/address-quotas.ts";
import { etcdError } from "../errors.ts";
import { EtcdStore } from "../etcd-store.ts";
import { GRPC_LIMITS } from "../limits.ts";
import { type LongList, LongResponse } from "../long-response.ts";
import type { Header, WatchEvent } from "../messages.ts";
import { Notifier } from "../notifier.ts";
import { QuorumProbe } from "../quorum-probe.ts";
import { messageType } from "../schema.ts";
import { ChangeReader } from "./change-reader.ts";
import { OpenStreams } from "./open-streams.ts";
import { WatchFeeds } from "./watch-feeds.ts";
import { WatchMemory } from "./watch-memory.ts";
import { type WatchSettings, WatchStream } from "./watch-stream.ts";

const LARGE = Buffer.alloc(250_000);
/** So many puts of `LARGE` have 34 MB. */
const LARGE_PUTS = 137;

interface Response {
  readonly header: Header;
  readonly watchId: number;
  readonly events?: readonly WatchEvent[];
  readonly canceled?: boolean;
}

let memory: StoreInMemory;
let bed: GatewayBed;
let settings: WatchSettings;
const closers: (() => void)[] = [];

beforeEach(async () => {
  memory = new StoreInMemory();
  bed = await GatewayBed.open(memory);
  const store = new EtcdStore(bed.context);
  settings = {
    store,
    feeds: new WatchFeeds(store),
    quorum: new QuorumProbe(store),
    places: new AddressQuotas(GRPC_LIMITS.watchesMax),
    memory: new WatchMemory(4_000_000),
    streams: new OpenStreams(store.timing, 5_000),
    unexpected: (error) => void bed.unexpected.push(error),
  };
});

afterEach(async () => {
  for (const close of closers.splice(0)) close();
  vi.useRealTimers();
  await bed.close();
  expect(bed.unexpected).toEqual([]);
});

/** The client of one stream, without a connection. */
class Client {
  readonly responses: Response[] = [];
  /** Defined while the client reads nothing. */
  stall: Promise<void> | undefined;
  failure: string | undefined;
  readonly #requests = new PassThrough({ objectMode: true });
  readonly #responded = new Notifier();

  constructor(requiresLeader = false) {
    const call = {
      address: "127.0.0.1",
      requiresLeader,
      onClose: (listener: () => void) => closers.push(listener),
      drained: () => this.stall,
      end: (error: Error) => {
        this.failure = error.message;
      },
    };
    const send = async (response: object): Promise<void> => {
      this.responses.push(
        response instanceof LongResponse ? await this.#readLong(response) : (response as Response),
      );
      this.#responded.notify();
    };
    void new WatchStream({ call: call as never, requests: this.#requests, send }, settings).run();
  }

  get cancellations(): Response[] {
    return this.responses.filter(({ canceled }) => canceled);
  }

  async watch(key: string, options: object = {}): Promise<void> {
    await this.#ask({ create: { key: Buffer.from(key), ...options } }, (each) => "created" in each);
  }

  async cancel(watchId: number): Promise<void> {
    await this.#ask({ cancel: { watchId } }, (each) => "canceled" in each);
  }

  /** Reads nothing until the returned function is called. */
  pause(): () => void {
    const resumed = new Notifier();
    this.stall = resumed.wait();
    return () => {
      this.stall = undefined;
      resumed.notify();
    };
  }

  /** Resolves with the reported revision. */
  async progress(): Promise<number> {
    return (await this.#ask({ progress: {} }, ({ watchId }) => watchId === -1)).header.revision;
  }

  /** The revisions of the events in each response to a watch. */
  revisionsOf(id: number): number[][] {
    return this.responses.flatMap(({ watchId, events }) =>
      watchId === id && events ? [events.map(({ kv }) => kv.modRevision)] : [],
    );
  }

  async #readLong({ message }: LongResponse): Promise<Response> {
    await this.stall;
    const events: WatchEvent[] = [];
    for await (const page of (message as { events: LongList<WatchEvent> }).events.pages())
      events.push(...page);
    return { ...(message as Response), events };
  }

  async #ask(request: object, isAnswer: (response: Response) => boolean): Promise<Response> {
    const type = messageType("WatchRequest");
    const from = this.responses.length;
    this.#requests.write(type.decode(type.encode(request).finish()));
    for (;;) {
      const answer = this.responses.slice(from).find(isAnswer);
      if (answer !== undefined) return answer;
      await this.#responded.wait();
    }
  }
}

/** Puts each key at a revision of its own, in one operation. */
async function put(keys: readonly string[], value = Buffer.alloc(1), store = settings.store): Promise<void> {
  await store.ask(
    { type: "puts", puts: keys.map((key) => ({ key: Buffer.from(key), value, lease: 0 })) },
    "done",
  );
}

function delayReads(delay: () => Promise<unknown>): void {
  const { reads } = bed.context.backend;
  const read = reads.read.bind(reads);
  reads.read = (...given) => delay().then(() => read(...given));
  const readChanges = bed.readChanges.bind(bed);
  bed.readChanges = (...given) => delay().then(() => readChanges(...given));
}

function eachRevision(count: number): number[][] {
  return Array.from({ length: count }, (_, index) => [index + 2]);
}

test("200 watches need no stream of events and no query, and get one revision in a response", async () => {
  const streams = vi.spyOn(bed.context.backend.events, "read");
  const client = new Client();
  await put(["k/7"]);
  for (let i = 0; i < 199; i += 1) await client.watch(`k/${i}`);
  await client.watch("k/7", { rangeEnd: Buffer.from("k/71"), startRevision: 2, prevKv: true });
  await nextTurn();
  const queries = vi.spyOn(memory, "query");
  await put(["k/7", "k/70", "k/71", "k/7"]);
  await nextTurn();
  expect(queries).not.toHaveBeenCalled();
  expect(streams).not.toHaveBeenCalled();
  expect([7, 8, 199].map((id) => client.revisionsOf(id))).toEqual([[[3], [6]], [], [[2], [3], [4], [6]]]);
  const previous = (id: number): unknown =>
    client.responses.findLast(({ watchId }) => watchId === id)?.events?.[0]?.prevKv;
  expect([previous(7), previous(199)]).toMatchObject([null, { modRevision: 3, value: Buffer.alloc(1) }]);
});

test("narrower access rules end only the watches that they forbid", async () => {
  const client = new Client();
  for (const key of ["a", "b", "c"]) await client.watch(key);
  await client.progress();
  memory.service.restrict([{ clients: [GatewayBed.KEY], read: [], write: ["a", "b"] }]);
  for (const revision of [3, 5]) {
    await put(["a", "b"]);
    expect(await client.progress()).toBe(revision);
  }
  expect([0, 1].map((id) => client.revisionsOf(id).flat())).toEqual([
    [2, 4],
    [3, 5],
  ]);
  expect(client.cancellations).toMatchObject([
    { watchId: 2, cancelReason: expect.stringContaining("denied") },
  ]);
});

test.each([5, 50])(
  "a client that reads nothing during %i large puts delays no other, and misses nothing",
  async (count) => {
    const slow = new Client();
    const prompt = new Client();
    const resumed = new Notifier();
    for (const client of [slow, prompt]) await client.watch("a", { prevKv: true });
    slow.stall = resumed.wait();
    for (let i = 0; i < count; i += 1) await put(["a"], LARGE);
    await prompt.progress();
    expect([slow.revisionsOf(0), prompt.revisionsOf(0)]).toEqual([eachRevision(2), eachRevision(count)]);
    slow.stall = undefined;
    resumed.notify();
    await slow.progress();
    expect(slow.revisionsOf(0)).toEqual(eachRevision(count));
  },
);

test("writers do not overtake a watch whose reads stall for 34 MB, and do not wait", async () => {
  const client = new Client();
  const resumed = new Notifier();
  await client.watch("a", { prevKv: true });
  const stall = resumed.wait();
  delayReads(() => stall);
  for (let i = 0; i < LARGE_PUTS; i += 1) await put(["a"], LARGE);
  resumed.notify();
  await client.progress();
  expect(client.revisionsOf(0)).toEqual(eachRevision(LARGE_PUTS));
});

test("watches get changes whose events have expired, and then the writes of others", async () => {
  const client = new Client();
  const other = new EtcdStore(bed.context);
  await client.watch("a");
  await client.progress();
  bed.expired = 3;
  await put(["a", "a"], Buffer.from("old"), other);
  await client.watch("a", { startRevision: 2 });
  await client.progress();
  await put(["a"], Buffer.from("new"), other);
  await expect
    .poll(() => [0, 1].map((id) => client.revisionsOf(id)))
    .toEqual([eachRevision(3), eachRevision(3)]);
});

test("a page that names too low a revision does not hold its change back", async () => {
  const readChanges = bed.readChanges.bind(bed);
  bed.readChanges = async (request, signal) => {
    const page = await readChanges(request, signal);
    return page && { ...page, through: request.wanted };
  };
  const client = new Client();
  await client.watch("a");
  await put(["a"]);
  await expect.poll(() => client.revisionsOf(0)).toEqual([[2]]);
});

test("a replica that keeps sending true but short pages delays a report of progress by at most two seconds", async () => {
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout", "performance"] });
  bed.readChanges = async ({ after }) => {
    await new Promise((resolve) => setTimeout(resolve, 400));
    return { last: after + 1, through: 0, encoded: new Uint8Array(0) };
  };
  const client = new Client();
  const reported = vi.fn();
  await client.watch("a");
  await put([...Array(20).fill("b"), "a"]);
  void client.progress().then(reported);
  await vi.advanceTimersByTimeAsync(2_000);
  expect([reported.mock.calls, client.revisionsOf(0)]).toEqual([[[22]], [[22]]]);
});

test("a query reads the changes that the replicas cannot certify", async () => {
  bed.readChanges = async () => null;
  const client = new Client();
  await client.watch("a");
  await put(["a"]);
  await expect.poll(() => client.revisionsOf(0)).toEqual([[2]]);
});

test("when a compaction overtakes the feed, only watches that lose a change end, and progress is reported", async () => {
  const client = new Client();
  const resumed = new Notifier();
  for (const key of ["a", "b"]) await client.watch(key);
  await client.progress();
  const stall = resumed.wait();
  delayReads(() => stall);
  for (const key of ["b", "b", "c"]) await put([key], LARGE, new EtcdStore(bed.context));
  memory.apply(encodeEtcdRequest({ type: "compact", revision: 4 }));
  memory.eraseCompacted();
  resumed.notify();
  expect(await client.progress()).toBe(4);
  expect(client.cancellations).toMatchObject([{ watchId: 1, compactRevision: expect.any(Number) }]);
  await put(["a"]);
  await client.progress();
  expect(client.revisionsOf(0)).toEqual([[5]]);
});

test("a stream that requires a leader outlasts an idle cluster, and ends when the cluster is silent", async () => {
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout", "performance"] });
  const clients = [new Client(true), new Client(false)];
  for (const client of clients) await client.watch("a");
  const failuresLater = async (): Promise<unknown> => {
    await vi.advanceTimersByTimeAsync(2_000 * GRPC_LIMITS.noLeaderSeconds);
    return clients.map(({ failure }) => failure);
  };
  expect(await failuresLater()).toEqual([undefined, undefined]);
  delayReads(() => new Promise(() => undefined));
  expect(await failuresLater()).toEqual(["etcdserver: no leader", undefined]);
});

test("a feed that is 15 large values behind catches up with two queries", async () => {
  const client = new Client();
  await client.watch("a");
  await client.progress();
  const written = new Notifier();
  const held = written.wait();
  delayReads(() => held);
  const execute = vi.spyOn(settings.store, "execute");
  for (let i = 0; i < 15; i += 1) await put(["a"], LARGE);
  written.notify();
  await client.progress();
  expect(client.revisionsOf(0)).toEqual(eachRevision(15));
  const reads = execute.mock.calls.map(([{ type }]) => type).filter((type) => /feed/i.test(type));
  expect(reads).toEqual(["largeFeed", "largeFeed"]);
});

test.each(["busy", "timed out"] as const)(
  "no request or notification ends a stream when its read is %s",
  async (name) => {
    vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout", "performance"] });
    const clients = [new Client(), new Client(), new Client(), new Client()] as const;
    for (const client of clients) await client.watch("a", { progressNotify: client === clients[3] });
    await clients[0].watch("b");
    const execute = vi.spyOn(settings.store, "execute").mockRejectedValue(etcdError(name));
    const answered = [clients[0].cancel(1), clients[1].watch("b"), clients[2].progress()];
    await vi.advanceTimersByTimeAsync(5_000);
    execute.mockRestore();
    expect(clients.filter(({ failure }) => failure)).toEqual([]);
    await vi.advanceTimersByTimeAsync(1_000);
    await Promise.all(answered);
    await put(["a"]);
    await expect.poll(() => clients.map((client) => client.revisionsOf(0))).toEqual(Array(4).fill([[2]]));
  },
);

test("notifications of progress skip a paused client, and a watch that begins in the future", async () => {
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout", "performance"] });
  const prompt = new Client();
  const paused = new Client();
  const early = new Client();
  for (const client of [prompt, paused, early])
    await client.watch("a", { progressNotify: true, startRevision: client === early ? 9 : 0 });
  paused.pause();
  await vi.advanceTimersByTimeAsync(15_000);
  expect([prompt, paused, early].map(({ responses }) => responses.length - 1)).toEqual([3, 0, 0]);
});

test("paused watches get events only up to their address's memory, delay no small event, and miss nothing", async () => {
  const paused = Array.from({ length: 20 }, () => new Client());
  const prompt = new Client();
  for (const client of paused) await client.watch("a");
  await prompt.watch("b");
  const resumes = paused.map((client) => client.pause());
  await put(["a"], LARGE);
  await put(["b"]);
  await prompt.progress();
  expect(prompt.revisionsOf(0)).toEqual([[3]]);
  expect(paused.flatMap((client) => client.revisionsOf(0))).toHaveLength(15);
  for (const resume of resumes) resume();
  await expect.poll(() => paused.map((client) => client.revisionsOf(0))).toEqual(Array(20).fill([[2]]));
});

/** Deletes 3 MB in the revision 14. */
async function deleteMuch(before: () => Promise<void>): Promise<void> {
  for (let i = 0; i < 12; i += 1) await put([`a${i}`], LARGE);
  await before();
  const keys = { start: Buffer.from("a"), end: Buffer.from("b") };
  await settings.store.runAlone({ type: "delete", keys, withPrevious: false });
}

test("equal watches share a large revision, others wait for room, and later responses keep their order", async () => {
  const paused = new Client();
  const equal = new Client();
  const other = new Client();
  let resume = (): void => undefined;
  await deleteMuch(async () => {
    for (const client of [paused, equal])
      await client.watch("a", { rangeEnd: Buffer.from("b"), prevKv: true });
    await nextTurn();
    resume = paused.pause();
  });
  await equal.progress();
  await other.watch("a", { rangeEnd: Buffer.from("az"), prevKv: true, startRevision: 14 });
  const reports = [paused.progress(), other.progress()];
  await nextTurn();
  expect([paused, equal, other].map(({ responses }) => responses.length)).toEqual([1, 3, 1]);
  resume();
  await Promise.all(reports);
  for (const client of [paused, equal, other]) expect(client.revisionsOf(0)).toEqual([Array(12).fill(14)]);
  settings.memory.take("127.0.0.1", 1);
  expect(settings.memory.hasRoom("127.0.0.1", 3_999_999)).toBe(true);
});

test("only two watches collect a large revision from the history at a time", async () => {
  await deleteMuch(async () => undefined);
  const readers = vi.spyOn(ChangeReader.prototype, "readPage").mock.contexts as ChangeReader[];
  let most = 0;
  delayReads(() => {
    most = Math.max(most, new Set(readers.filter(({ partialBytes }) => partialBytes > 2_000_000)).size);
    return nextTurn();
  });
  const read = async (client: Client): Promise<unknown> => {
    await client.watch("a", { rangeEnd: Buffer.from("b"), prevKv: true, startRevision: 14 });
    await client.progress();
    return client.revisionsOf(0);
  };
  expect(await Promise.all(Array.from({ length: 5 }, () => read(new Client())))).toEqual(
    Array(5).fill([Array(12).fill(14)]),
  );
  expect(most).toBe(2);
});

import { hash } from "node:crypto";
import { once } from "node:events";
import { type ClientHttp2Session, type ClientHttp2Stream, connect } from "node:http2";
import { connect as connectTcp } from "node:net";
import { Random } from "@destiny/core/kernel/random";
import { encodeEtcdRequest } from "@destiny/core/key-value/etcd/requests";
import { decodeEtcdResult, encodeEtcdResult } from "@destiny/core/key-value/etcd/results";
import { encodePut } from "@destiny/core/key-value/plain-operations";
import { OutcomeCode } from "@destiny/core/wire/clients/reply";
import { GatewayBed } from "@destiny/testkit/gateway/gateway-bed";
import { StoreInMemory } from "@destiny/testkit/state/store-in-memory";
import protobuf from "protobufjs";
import { afterEach, expect, test, vi } from "vitest";
import { AddressQuotas } from "../http/address-quotas.ts";
import { BearerToken } from "../http/bearer-token.ts";
import { type EtcdServerOptions, openEtcdServer } from "./etcd-server.ts";
import { GrpcCall } from "./grpc/grpc-call.ts";
import type { GrpcServer } from "./grpc/grpc-server.ts";
import { GRPC_LIMITS } from "./limits.ts";
import { messageType } from "./schema.ts";

// tests/gateways/etcd.test.ts compares the answers with etcd's. These tests cover limits, refusals and malformed input.

const TYPES: Readonly<Record<string, readonly [string, string]>> = {
  "KV/Put": ["PutRequest", "PutResponse"],
  "KV/Range": ["RangeRequest", "RangeResponse"],
  "KV/RangeStream": ["RangeRequest", "RangeStreamResponse"],
  "KV/DeleteRange": ["DeleteRequest", "DeleteResponse"],
  "KV/Txn": ["TxnRequest", "TxnResponse"],
  "Watch/Watch": ["WatchRequest", "WatchResponse"],
  "Lease/LeaseGrant": ["GrantRequest", "LeaseResponse"],
  "Lease/LeaseKeepAlive": ["LeaseRequest", "LeaseResponse"],
  "Lease/LeaseTimeToLive": ["LeaseRequest", "LeaseResponse"],
  "Lease/LeaseLeases": ["Empty", "LeasesResponse"],
  "Lock/Lock": ["LockRequest", "LockResponse"],
  "Lock/Unlock": ["UnlockRequest", "HeaderResponse"],
  "Cluster/MemberList": ["Empty", "MembersResponse"],
  "Auth/Authenticate": ["AuthenticateRequest", "AuthenticateResponse"],
};
const b = (text: string): Buffer => Buffer.from(text);
const PUT = { key: b("a"), value: b("1") };
const ALL = { key: b("\0"), rangeEnd: b("\0") };

let store: StoreInMemory;
let bed: GatewayBed;
let server: GrpcServer;
let session: ClientHttp2Session;

async function open(options: Partial<EtcdServerOptions> = {}): Promise<void> {
  store = new StoreInMemory();
  bed = await GatewayBed.open(store);
  const unexpected = (error: unknown): void => void bed.unexpected.push(error);
  server = await openEtcdServer({
    ...bed.context,
    listen: { host: "127.0.0.1", port: 0 },
    callsMax: 8,
    unexpected,
    ...options,
  });
  session = dial();
}

function dial(): ClientHttp2Session {
  return connect(`http://127.0.0.1:${server.port}`, { maxSessionMemory: 100 }).on("error", () => undefined);
}

afterEach(async () => {
  vi.restoreAllMocks();
  session.destroy();
  await Promise.all([server.close(), bed.close()]);
  expect(bed.unexpected).toEqual([]);
});

function frame(message: Uint8Array, length = message.length): Buffer {
  const framed = Buffer.concat([Buffer.alloc(5), message]);
  framed.writeUInt32BE(length, 1);
  return framed;
}

/** Bytes are sent as they are. */
function encode(method: string, request: object): Uint8Array {
  if (request instanceof Uint8Array) return request;
  return frame(
    messageType(TYPES[method]?.[0] ?? "Empty")
      .encode(request)
      .finish(),
  );
}

/** A call, with the responses that have come. `status` resolves with the code and the message. */
class Call {
  readonly responses: Record<string, unknown>[] = [];
  readonly stream: ClientHttp2Stream;
  readonly status: Promise<string>;
  readonly #method: string;
  #unread: Buffer = Buffer.alloc(0);

  constructor(method: string, headers: object = {}) {
    this.#method = method;
    const usual = {
      ":method": "POST",
      ":path": `/${method.startsWith("Lock/") ? "v3lockpb" : "etcdserverpb"}.${method}`,
      "content-type": "application/grpc",
    };
    this.stream = session.request({ ...usual, ...headers }).on("data", (chunk: Buffer) => this.#read(chunk));
    let status = "no status";
    const note = (got: Record<string, unknown>): void => {
      status =
        `${got["grpc-status"] ?? got[":status"]} ${decodeURIComponent(String(got["grpc-message"] ?? ""))}`.trim();
    };
    this.stream
      .on("response", note)
      .on("trailers", note)
      .on("error", () => undefined);
    this.status = new Promise((resolve) =>
      this.stream.on("end", () => resolve(status)).on("close", () => resolve(status)),
    );
  }

  /** Sends a request of a streaming call, and resolves with the next response. */
  async ask(request: object): Promise<Record<string, unknown> | undefined> {
    const index = this.responses.length;
    this.stream.write(encode(this.#method, request));
    while (this.responses.length === index) await once(this.stream, "data");
    return this.responses[index];
  }

  #read(chunk: Buffer): void {
    this.#unread = Buffer.concat([this.#unread, chunk]);
    while (this.#unread.length >= 5 && this.#unread.length >= 5 + this.#unread.readUInt32BE(1)) {
      const type = messageType(TYPES[this.#method]?.[1] ?? "Empty");
      const end = 5 + this.#unread.readUInt32BE(1);
      this.responses.push(type.toObject(type.decode(this.#unread.subarray(5, end)), { longs: Number }));
      this.#unread = this.#unread.subarray(end);
    }
  }
}

/** Resolves with the response, or with the status of a failed call. */
async function ask(method: string, request: object, headers: object = {}): Promise<unknown> {
  const call = new Call(method, headers);
  call.stream.end(encode(method, request));
  const status = await call.status;
  return status === "0" ? call.responses[0] : status;
}

test("an overloaded outcome gives RESOURCE_EXHAUSTED over gRPC, and 503 with Retry-After over HTTP", async () => {
  await open();
  vi.spyOn(store, "execute").mockReturnValue({ ok: false, code: OutcomeCode.Overloaded });
  expect(await ask("KV/Put", PUT)).toBe("8 etcdserver: too many requests");
  expect(await ask("KV/Range", ALL)).toBe("8 etcdserver: too many requests");
  const { status, headers } = await bed.send("PUT /kv/a", "1");
  expect([status, headers.get("Retry-After")]).toEqual([503, "1"]);
});

test("malformed frames and messages get a status and change nothing", async () => {
  await open();
  const put = encode("KV/Put", PUT);
  let deep: Uint8Array = Buffer.alloc(0);
  for (let i = 0; i < 200; i += 1) {
    const wrap = (tag: number, inner: Uint8Array): Buffer =>
      Buffer.concat([Buffer.of(tag, 0x80 | (inner.length & 127), inner.length >> 7), inner]);
    deep = wrap(0x12, wrap(0x22, deep));
  }
  expect(await ask("KV/Txn", frame(deep))).toMatch(/^3 the request is no valid TxnRequest/);
  expect(await ask("KV/Put", Buffer.alloc(0))).toBe("3 the request is incomplete");
  expect(await ask("KV/Put", put.subarray(0, -1))).toBe("3 the request is incomplete");
  expect(await ask("KV/Put", Buffer.concat([put, Buffer.of(0)]))).toBe("3 the request is incomplete");
  expect(await ask("KV/Put", Buffer.concat([put, put]))).toMatch(/^3 a unary call has one request/);
  expect(await ask("KV/Put", frame(Buffer.of(0x0a, 9, 1)))).toMatch(/^3 the request is no valid PutRequest/);
  expect(await ask("KV/Put", Buffer.of(1, ...put.subarray(1)))).toMatch(/^12 .* no compressed requests/);
  expect(await ask("KV/Put", frame(put, 2 ** 32 - 1))).toBe("3 etcdserver: request is too large");
  expect(await ask("Watch/Watch", frame(Buffer.of(0x0a, 9)))).toMatch(
    /^3 the request is no valid WatchRequest/,
  );
  expect(await ask("Lease/LeaseKeepAlive", Buffer.of(0, 0))).toBe("3 the request is incomplete");
  expect(await ask("KV/Put", put, { "content-type": "text/plain" })).toBe("415");
  expect(await ask("KV/Other", put)).toMatch(/^12 etcdserver: not capable: the gateway has no method/);
  const cancelled = new Call("KV/Put");
  cancelled.stream.write(put, () => cancelled.stream.destroy(new Error("cancelled")));
  await cancelled.status;
  const socket = connectTcp(server.port, "127.0.0.1").on("error", () => undefined);
  await once(socket.end("GET / HTTP/1.1\r\nHost: localhost\r\n\r\n").resume(), "close");
  expect(store.dump()).toEqual([]);

  const slow = new Call("KV/Put");
  for (const byte of put) await new Promise((resolve) => slow.stream.write(Buffer.of(byte), resolve));
  slow.stream.end();
  expect(await slow.status).toBe("0");
});

test("damaged requests never cause an internal error", async () => {
  await open();
  const random = new Random(1);
  const steps = [
    { put: PUT },
    { range: { ...ALL, limit: 1, sortTarget: 4 } },
    { txn: { success: [{ delete: { key: b("b") } }] } },
  ];
  const whole = encode("KV/Txn", {
    compare: [{ ...ALL, target: 3, value: b("1") }],
    success: steps,
    failure: steps,
  });
  for (let round = 0; round < 400; round += 1) {
    const damaged = Buffer.from(whole);
    damaged[5 + random.below(damaged.length - 5)] = random.chance(0.5) ? random.below(256) : random.below(6);
    const answer = await ask("KV/Txn", damaged);
    if (typeof answer === "string") expect(answer).not.toMatch(/^(2|13) /);
  }
});

test("what the store cannot do is refused with a reason", async () => {
  await open();
  expect(await ask("KV/Put", { key: Buffer.alloc(1025, "k") })).toMatch(
    /too large: a key may have 1024 bytes/,
  );
  expect(await ask("KV/Put", { ...PUT, value: Buffer.alloc(1_572_865) })).toMatch(/too large/);
  expect(await ask("KV/Txn", { success: Array(129).fill({ range: ALL }) })).toMatch(/too many operations/);
  expect(await ask("Lease/LeaseGrant", { ttl: 31_536_001 })).toBe("11 etcdserver: too large lease TTL");
});

test.each([
  { count: 1_100, bytes: 1 },
  { count: 9, bytes: 250_000 },
])(
  "a deletion of $count values of $bytes bytes returns all of them, also in a transaction",
  async ({ count, bytes }) => {
    await open();
    await ask("KV/Range", ALL);
    const request = { ...ALL, prevKv: true };
    const keys = Array.from({ length: count }, (_, i) => `${10_000 + i}`);
    const expected = {
      deleted: count,
      prevKvs: keys.map((key) => ({ key: b(key), value: expect.objectContaining({ length: bytes }) })),
    };
    const fill = (): void => {
      for (const key of keys) store.apply(encodePut(key, Buffer.alloc(bytes)));
    };
    fill();
    expect(await ask("KV/DeleteRange", request)).toMatchObject({
      ...expected,
      header: { revision: count + 2 },
    });
    fill();
    expect(await ask("KV/Txn", { success: [{ delete: request }] })).toMatchObject({
      responses: [{ delete: expected }],
    });
  },
);

/** A field of a message, which is sent also if it is empty. */
function field(number: number, ...content: readonly Uint8Array[]): Uint8Array {
  return protobuf.Writer.create()
    .uint32(8 * number + 2)
    .bytes(Buffer.concat(content))
    .finish();
}

test("a range_end that is sent empty means one key in every request", async () => {
  await open();
  for (const key of "bcde") await ask("KV/Put", { key: b(key) });
  const only = (key: string): Uint8Array => Buffer.concat([field(1, b(key)), field(2)]);
  const onlyB = { count: 1, kvs: [{ key: b("b") }] };
  expect(await ask("KV/Range", frame(only("b")))).toMatchObject(onlyB);
  expect(await ask("KV/RangeStream", frame(only("b")))).toMatchObject({ rangeResponse: onlyB });
  expect(await ask("KV/Range", frame(only("a")))).toEqual({ header: expect.anything() });

  // If the version of "a" is 0, read "b".
  const reading = Buffer.concat([field(1, field(3, b("a")), field(64)), field(2, field(1, only("b")))]);
  const read = { succeeded: true, responses: [{ range: onlyB }] };
  expect(await ask("KV/Txn", frame(reading))).toMatchObject(read);
  expect(await ask("KV/Txn", frame(field(2, field(4, reading))))).toMatchObject({
    responses: [{ txn: read }],
  });

  const watch = new Call("Watch/Watch");
  await watch.ask(frame(field(1, only("c"))));
  expect(await ask("KV/DeleteRange", frame(only("b")))).toMatchObject({ deleted: 1 });
  const deleted = { responses: [{ delete: { deleted: 1 } }] };
  expect(await ask("KV/Txn", frame(field(2, field(3, only("c")))))).toMatchObject(deleted);
  const nested = field(2, field(4, field(2, field(3, only("d")))));
  expect(await ask("KV/Txn", frame(nested))).toMatchObject({ responses: [{ txn: deleted }] });
  expect(await ask("KV/Range", ALL)).toMatchObject({ kvs: [{ key: b("e") }] });
  watch.stream.write(encode("Watch/Watch", { progress: {} }));
  while (watch.responses.at(-1)?.["watchId"] !== -1) await once(watch.stream, "data");
  expect(watch.responses.flatMap(({ events }) => events ?? [])).toMatchObject([{ kv: { key: b("c") } }]);
});

test("a watch from a negative revision is refused, and its stream goes on", async () => {
  await open();
  const watch = new Call("Watch/Watch");
  expect(await watch.ask({ create: { ...ALL, startRevision: -1 } })).toMatchObject({
    watchId: -1,
    created: true,
    canceled: true,
    cancelReason: "etcdserver: mvcc: required revision has been compacted",
  });
  expect(await watch.ask({ create: ALL })).toEqual({ header: expect.anything(), created: true });
});

test("a read that the store puts off for a deletion is repeated as a query", async () => {
  await open();
  await ask("KV/Put", PUT);
  const later = encodeEtcdResult({ revision: 100, answer: { type: "indexing" } });
  const query = vi.spyOn(store, "query").mockReturnValueOnce(later);
  expect(await ask("KV/Range", ALL)).toMatchObject({ count: 1 });
  expect(query).toHaveBeenCalledTimes(2);
});

test("a range of many pages has one revision, while other keys change between the pages", async () => {
  await open();
  const value = Buffer.alloc(100_000);
  for (let i = 0; i < 7; i += 1) await ask("KV/Put", { key: b(`${i}`), value });
  const query = store.query.bind(store);
  vi.spyOn(store, "query").mockImplementation((...given) => {
    const result = query(...given);
    for (const key of ["5", "55"]) store.apply(encodePut(key, b("later")));
    return result;
  });
  const kvs = [6, 5, 4].map((i) => ({ key: b(`${i}`), modRevision: i + 2 }));
  const range = { ...ALL, revision: 8, sortOrder: 2, limit: 3 };
  expect(await ask("KV/Range", { ...range, revision: 0 })).toMatchObject({
    header: { revision: 8 },
    count: 7,
    more: true,
    kvs,
  });
  const responses = [{ range: { count: 7, kvs } }, { range: { count: 7, kvs } }];
  expect(await ask("KV/Txn", { success: [{ range }, { range }] })).toMatchObject({ responses });
});

/** Puts seven keys that fill four short pages, and leaves the gateway no room to keep a page. */
async function openWithLongRange(): Promise<void> {
  await open();
  for (let i = 0; i < 7; i += 1) await ask("KV/Put", { key: b(`${i}`), value: Buffer.alloc(100_000, i) });
  vi.spyOn(AddressQuotas.prototype, "hasRoom").mockImplementation(
    (_, bytes = 1) => bytes < 100_000 || bytes >= 2 ** 20,
  );
}

test("a range that is not kept has its order, filter and limit, also in a nested transaction", async () => {
  await openWithLongRange();
  const kvs = (...keys: number[]): object[] =>
    keys.map((i) => ({
      key: b(`${i}`),
      value: expect.toSatisfy((value) => Buffer.alloc(100_000, i).equals(value)),
    }));
  const queries = vi.spyOn(store, "query");
  expect(await ask("KV/Range", ALL)).toMatchObject({ count: 7, kvs: kvs(0, 1, 2, 3, 4, 5, 6) });
  expect(queries).toHaveBeenCalledTimes(4);
  const nested = { success: [{ range: { ...ALL, sortOrder: 2, maxModRevision: 6 } }] };
  const success = [{ range: { ...ALL, limit: 4, minModRevision: 3 } }, { txn: nested }];
  expect(await ask("KV/Txn", { success })).toMatchObject({
    header: { revision: 8 },
    succeeded: true,
    responses: [
      { range: { count: 7, more: true, kvs: kvs(1, 2, 3, 4) } },
      { txn: { responses: [{ range: { count: 7, kvs: kvs(4, 3, 2, 1, 0) } }] } },
    ],
  });
});

test("a range of 9 MB that is not kept fetches its values once, and ends with the error of a later part", async () => {
  await openWithLongRange();
  const sizes = [0, 1, 110, 127, 128, 129, 16_370, 16_383, 16_384, 1_500_000, ...Array(28).fill(250_000)];
  for (const [i, size] of sizes.entries()) {
    const put = { key: b(`${700 + i}`), value: Buffer.alloc(size, i + 1), lease: 0 };
    store.apply(encodeEtcdRequest({ type: "puts", puts: [put] }));
  }
  const query = store.query.bind(store);
  const queries = vi.spyOn(store, "query");
  const { kvs } = (await ask("KV/Range", ALL)) as { kvs: { value?: Buffer }[] };
  expect(sizes.filter((size, i) => !Buffer.alloc(size, i + 1).equals(kvs[7 + i]?.value ?? b("")))).toEqual(
    [],
  );
  expect(queries.mock.results.reduce((sum, { value }) => sum + value.length, 0)).toBeLessThan(9_500_000);
  expect(queries).toHaveBeenCalledTimes(12);

  const failed = encodeEtcdResult({
    revision: 1,
    answer: { type: "failed", failure: "future revision", compacted: 0 },
  });
  queries.mockImplementation((...given) => (queries.mock.calls.length > 15 ? failed : query(...given)));
  expect(await ask("KV/Range", ALL)).toMatch(/future revision/);
});

test.each([
  {
    isErased: false,
    page: 2,
    key: "5",
    revision: 0,
    result: { header: { revision: 8 }, kvs: Array(7).fill({}) },
  },
  { isErased: false, page: 1, key: "55", revision: 8, result: { header: { revision: 8 }, count: 7 } },
  { isErased: true, page: 1, key: "55", revision: 0, result: { header: { revision: 9 }, count: 8 } },
  {
    isErased: true,
    page: 4,
    key: "45",
    revision: 0,
    result: { header: { revision: 8 }, kvs: Array(7).fill({}) },
  },
  { isErased: true, page: 2, key: "5", revision: 0, result: expect.stringMatching(/^14 .* repeat the call/) },
  { isErased: true, page: 1, key: "5", revision: 8, result: expect.stringMatching(/^11 .* compacted/) },
])(
  "a range at revision $revision, with a put of $key and a compaction after page $page, is compacted only if it names a revision whose changes are erased ($isErased)",
  async ({ isErased, page, key, revision, result }) => {
    await openWithLongRange();
    const query = store.query.bind(store);
    let pages = 0;
    vi.spyOn(store, "query").mockImplementation((...given) => {
      const answer = query(...given);
      pages += 1;
      if (pages !== page) return answer;
      store.apply(encodePut(key, b("later")));
      store.apply(encodeEtcdRequest({ type: "compact", revision: decodeEtcdResult(answer).revision + 1 }));
      if (isErased) store.eraseCompacted();
      return answer;
    });
    expect([await ask("KV/Range", { ...ALL, revision })]).toMatchObject([result]);
  },
);

interface Chunk {
  readonly kvs?: readonly { readonly key: Buffer; readonly value?: Buffer }[];
}

/** The responses of a call of `RangeStream`, and its status. */
async function streamRange(request: object): Promise<{ chunks: Chunk[]; status: string }> {
  const call = new Call("KV/RangeStream");
  call.stream.end(encode("KV/RangeStream", request));
  const status = await call.status;
  return { chunks: call.responses.map(({ rangeResponse }) => rangeResponse as Chunk), status };
}

/** Puts keys from "100" on, each with a value of its own, of which 17 fill a large page. */
async function openWithPages(count: number): Promise<void> {
  await open();
  for (let i = 0; i < count; i += 1) {
    const put = { key: b(`${100 + i}`), value: Buffer.alloc(100_000, i), lease: 0 };
    store.apply(encodeEtcdRequest({ type: "puts", puts: [put] }));
  }
}

/** A response with the digest of each value, which is quick to compare. */
function digested({ kvs = [], ...rest }: Chunk): object {
  return { ...rest, kvs: kvs.map((kv) => ({ ...kv, value: kv.value && hash("md5", kv.value) })) };
}

test("the responses of RangeStream together are the response of Range", async () => {
  await openWithPages(22);
  const { chunks: whole } = await streamRange(ALL);
  expect(whole.flatMap(({ kvs = [] }) => kvs.map(({ key }) => Number(`${key}`) - 100))).toEqual([
    ...Array(22).keys(),
  ]);
  expect(whole.length).toBeGreaterThan(2);
  const firstPage = whole[0]?.kvs?.length ?? 0;
  for (const options of [
    {},
    ...[1, firstPage - 1, firstPage, firstPage + 1, 21, 22, 23].map((limit) => ({ limit })),
    { revision: 6, sortOrder: 1 },
    { keysOnly: true, limit: 5 },
    { countOnly: true, limit: 5 },
    { key: b("2") },
  ]) {
    const { chunks, status } = await streamRange({ ...ALL, ...options });
    const merged = { ...chunks.at(-1), kvs: chunks.flatMap(({ kvs = [] }) => kvs) };
    const expected = (await ask("KV/Range", { ...ALL, ...options })) as Chunk;
    expect([status, digested(merged)], JSON.stringify(options)).toEqual(["0", digested(expected)]);
    for (const chunk of chunks.slice(0, -1)) expect(Object.keys(chunk)).toEqual(["kvs"]);
    expect("kvs" in (chunks.at(-1) ?? {}), "the last response has keys").toBe(merged.kvs.length > 0);
  }
});

test("RangeStream refuses other orders and filters, and has the errors of Range", async () => {
  await openWithPages(1);
  for (const options of [
    { sortOrder: 2 },
    { sortTarget: 3 },
    { minModRevision: 1 },
    { maxCreateRevision: 1 },
  ])
    expect(await ask("KV/RangeStream", { ...ALL, ...options })).toMatch(/^12 .*use Range$/);
  expect(await ask("KV/RangeStream", {})).toBe("3 etcdserver: key is not provided");
  expect(await ask("KV/RangeStream", { ...ALL, revision: 9 })).toMatch(/^11 .*future revision/);
});

test.each([
  { isErased: false, status: /^0$/, last: { header: { revision: 23 }, count: 22 } },
  { isErased: true, status: /^11 .*compacted$/, last: undefined },
])(
  "RangeStream has no key of a later revision after a put and a compaction (erased: $isErased)",
  async ({ isErased, status, last }) => {
    await openWithPages(22);
    const query = store.query.bind(store);
    vi.spyOn(store, "query").mockImplementationOnce((...given) => {
      const answer = query(...given);
      store.apply(encodePut("1200", b("later")));
      store.apply(encodeEtcdRequest({ type: "compact", revision: 24 }));
      if (isErased) store.eraseCompacted();
      return answer;
    });
    const streamed = await streamRange(ALL);
    expect(streamed.status).toMatch(status);
    expect([streamed.chunks.at(-1)]).toMatchObject([last]);
    expect(streamed.chunks.flatMap(({ kvs = [] }) => kvs)).toHaveLength(last?.count ?? 0);
  },
);

test("RangeStream reads no further page while its client reads nothing, and counts the pages that it holds", async () => {
  await openWithPages(22);
  const stalled = Promise.withResolvers<void>();
  const resumed = Promise.withResolvers<void>();
  vi.spyOn(GrpcCall.prototype, "drained").mockImplementation(() => {
    stalled.resolve();
    return resumed.promise;
  });
  const hold = vi.spyOn(GrpcCall.prototype, "hold");
  const queries = vi.spyOn(store, "query");
  const streamed = streamRange(ALL);
  await stalled.promise;
  await ask("KV/Range", { key: b("absent") });
  expect(queries, "two pages of the stream, and the other call").toHaveBeenCalledTimes(3);
  resumed.resolve();
  const { chunks } = await streamed;
  expect(chunks.flatMap(({ kvs = [] }) => kvs)).toHaveLength(22);
  const held = hold.mock.calls.reduce((sum, [bytes]) => sum + bytes, 0);
  expect(Math.floor(held / 100_000), "the short first page, and one large page").toBe(3 + 17);
});

test("every call for data needs the token, which Authenticate gives for the password", async () => {
  const token = "a-token-of-some-length";
  await open({ token: new BearerToken(token) });
  for (const method of Object.keys(TYPES).slice(0, -2)) {
    expect(await ask(method, {})).toMatch(/^3 etcdserver: user name is empty/);
    expect(await ask(method, {}, { token: "wrong" })).toBe("16 etcdserver: invalid auth token");
  }
  expect(await ask("Auth/Authenticate", { name: "any", password: "wrong" })).toMatch(/authentication failed/);
  expect(store.dump()).toEqual([]);
  expect(await ask("Auth/Authenticate", { name: "any", password: token })).toMatchObject({ token });
  expect(await ask("Auth/Authenticate", { name: "any", password: `${token}\r\n` })).toMatchObject({ token });
  expect(await ask("KV/Put", PUT, { token: [token, token] })).toHaveProperty("header");
  expect(await ask("KV/Put", PUT, { token })).toHaveProperty("header");
  expect(await ask("KV/Put", PUT, { authorization: `Bearer ${token}` })).toHaveProperty("header");
});

test("a watch ends when its token is revoked", async () => {
  const token = new BearerToken("secret");
  const onRevoked = vi.spyOn(token, "onRevoked");
  await open({ token });
  const watches = new Call("Watch/Watch", { token: "secret" });
  await watches.ask({ create: ALL });
  onRevoked.mock.calls[0]?.[1]();
  expect(await watches.status).toBe("16 etcdserver: invalid auth token");
});

test("access rules refuse calls and watches, and a watch of a range asks only for the events that the rules allow", async () => {
  await open();
  store.service.restrict([{ clients: [GatewayBed.KEY], read: [], write: ["a/"] }]);
  const read = vi.spyOn(bed, "readChanges");
  expect(await ask("KV/Put", PUT)).toBe("7 etcdserver: permission denied");
  const watches = new Call("Watch/Watch");
  expect(await watches.ask({ create: ALL })).toMatchObject({
    canceled: true,
    cancelReason: expect.stringContaining("permission denied"),
  });
  expect(await watches.ask({ create: { key: b("a/x"), rangeEnd: b("a0") } })).not.toHaveProperty("canceled");
  expect(read.mock.calls.map(([{ filter }]) => Buffer.from(filter?.key ?? []).toString())).toEqual(["a/"]);
});

test("the list of members names the address by which the client has come", async () => {
  await open();
  const urlFor = async (authority: string): Promise<unknown> =>
    ask("Cluster/MemberList", {}, { ":authority": authority });
  expect(await urlFor("localhost:99")).toMatchObject({ members: [{ clientUrls: ["http://localhost:99"] }] });
  expect(await urlFor("client-1")).toMatchObject({
    members: [{ clientUrls: [`http://127.0.0.1:${server.port}`] }],
  });
});

test("a connection with a watch keeps its place at the limit of connections, and the refusal is logged", async () => {
  const refused = vi.fn();
  await open({ room: { etcd: 1, etcdHandshakes: 4 }, refused });
  const watches = new Call("Watch/Watch");
  await watches.ask({ create: ALL });
  await ask("Cluster/MemberList", {});
  await once(dial(), "goaway");
  expect(refused).toHaveBeenCalledWith("127.0.0.1", expect.stringContaining("reached its limit"));
  expect(await watches.ask({ create: ALL })).toMatchObject({ watchId: 1 });
});

test("calls, streams and watches above their limits are refused, and get their room back", async () => {
  await open({ callsMax: 2 });
  const unfinished = [new Call("KV/Put"), new Call("KV/Put")];
  expect(await ask("KV/Put", PUT)).toMatch(/^8 etcdserver: too many requests: .* 2 calls/);
  const watches = new Call("Watch/Watch");
  for (let i = 1; i < 8; i += 1) new Call("Watch/Watch");
  expect(await ask("Watch/Watch", {})).toMatch(/^8 .* 8 streams/);
  watches.stream.write(
    Buffer.concat(Array(GRPC_LIMITS.watchesMax).fill(encode("Watch/Watch", { create: ALL }))),
  );
  while (watches.responses.length < GRPC_LIMITS.watchesMax) await once(watches.stream, "data");
  expect(await watches.ask({ create: ALL })).toMatchObject({
    cancelReason: expect.stringContaining("10000 watches"),
  });
  await watches.ask({ cancel: { watchId: 1 } });
  expect(await watches.ask({ create: ALL })).toMatchObject({ watchId: 10_000 });

  const now = performance.now();
  vi.spyOn(performance, "now").mockReturnValue(now + GRPC_LIMITS.stallMillis + 1);
  await Promise.all(unfinished.map(({ status }) => status));
  expect(await ask("KV/Put", PUT)).toHaveProperty("header");
});

test("a revision with large previous values arrives whole, or in fragments for a client that takes them", async () => {
  await open();
  for (let i = 0; i < 6; i += 1) await ask("KV/Put", { key: b(`${i}`), value: Buffer.alloc(200_000) });
  await ask("KV/DeleteRange", ALL);
  const shapes = async (fragment: boolean): Promise<unknown> => {
    const watches = new Call("Watch/Watch");
    await watches.ask({ create: { ...ALL, startRevision: 8, prevKv: true, fragment } });
    await watches.ask({ progress: {} });
    await expect.poll(() => watches.responses.at(-1)?.["watchId"]).toBe(-1);
    return watches.responses
      .slice(1, -1)
      .map((each) => [(each["events"] as unknown[]).length, each["fragment"] === true]);
  };
  expect(await shapes(false)).toEqual([[6, false]]);
  expect(await shapes(true)).toEqual([
    [5, true],
    [1, false],
  ]);
});

test("a report of progress follows all events up to its revision and precedes all later ones", async () => {
  await open({ callsMax: 64 });
  const watches = new Call("Watch/Watch");
  for (const key of ["a", "b"]) await watches.ask({ create: { key: b(key) } });
  const { reads } = bed.context.backend;
  const read = reads.read.bind(reads);
  const random = new Random(1);
  vi.spyOn(reads, "read").mockImplementation(async (...given) => {
    const [reply] = await Promise.all([
      read(...given),
      new Promise((resolve) => setTimeout(resolve, random.below(6))),
    ]);
    return reply;
  });
  for (let i = 0; i < 60; i += 1) {
    await ask("KV/Put", { key: b(i % 2 === 0 ? "a" : "b") });
    if (i % 5 === 4) watches.stream.write(encode("Watch/Watch", { progress: {} }));
  }
  await expect.poll(() => watches.responses.filter((each) => each["watchId"] === -1).length).toBe(12);
  let events = 0;
  for (const response of watches.responses) {
    events += (response["events"] as unknown[] | undefined)?.length ?? 0;
    if (response["watchId"] === -1) expect(response["header"]).toMatchObject({ revision: events + 1 });
  }
});

test("a quiet watch gets the revision if it has asked", async () => {
  await open({ progressMillis: 20 });
  const watches = new Call("Watch/Watch");
  await watches.ask({ create: { key: b("b"), progressNotify: true, watchId: 7 } });
  await ask("KV/Put", PUT);
  await expect.poll(() => watches.responses.at(-1)).toMatchObject({ watchId: 7, header: { revision: 2 } });
});

test("leases and their keys are listed, and an unknown lease is not found", async () => {
  await open();
  await ask("Lease/LeaseGrant", { ttl: 5, id: 1 });
  await ask("KV/Put", { ...PUT, lease: 1 });
  expect(await ask("Lease/LeaseLeases", {})).toMatchObject({ leases: [{ id: 1 }] });
  expect(await ask("Lease/LeaseTimeToLive", { id: 1, keys: true })).toMatchObject({ keys: [PUT.key] });
  expect(await ask("Lease/LeaseTimeToLive", { id: -5, keys: true })).toMatchObject({ ttl: -1 });
  expect(await ask("KV/Put", { ...PUT, lease: -5 })).toBe("5 etcdserver: requested lease not found");
});

test("the time to live of a lease joins the pages of its keys, and frees its place for the next call", async () => {
  await open();
  await ask("Lease/LeaseGrant", { ttl: 5, id: -5 });
  const names = Array.from({ length: 200 }, (_, index) => `${100 + index}`.padEnd(1_000, "."));
  for (const half of [names.slice(0, 100), names.slice(100)])
    await ask("KV/Txn", { success: half.map((name) => ({ put: { key: b(name), lease: -5 } })) });
  for (let count = 0; count < 6; count += 1) {
    const { keys } = (await ask("Lease/LeaseTimeToLive", { id: -5, keys: true })) as { keys: Buffer[] };
    expect(keys.map(String)).toEqual(names);
  }
});

test("the service Lock admits contenders in their order, and drops those who have gone or lost their lease", async () => {
  await open();
  const count = (): Promise<unknown> => ask("KV/Range", { ...ALL, countOnly: true });
  const calls: Call[] = [];
  for (const [index, ttl] of [60, 60, 2, 60].entries()) {
    await ask("Lease/LeaseGrant", { ttl, id: index + 1 });
    const call = new Call("Lock/Lock");
    call.stream.end(encode("Lock/Lock", { name: b("m"), lease: index + 1 }));
    calls.push(call);
    await expect.poll(count).toMatchObject({ count: index + 1 });
  }
  calls[1]?.stream.destroy();
  store.advance(2000);
  await expect.poll(count).toMatchObject({ count: 2 });
  expect(await calls[2]?.status).toBe("2 mutex: session is expired");
  expect(calls.map(({ responses }) => responses)).toMatchObject([[{ key: b("m/1") }], [], [], []]);
  await ask("Lock/Unlock", { key: b("m/1") });
  await calls[3]?.status;
  expect(calls[3]?.responses).toMatchObject([{ key: b("m/4") }]);
  expect(await ask("Lock/Lock", { name: b("n") })).toMatchObject({ key: b("n/a") });
  expect(await ask("Lock/Lock", { name: b("n"), lease: 99 })).toMatch(/lease not found/);
});

test.each([11, 16, -5])(
  "the service Lock with the lease %i and POST /locks with the lease 10 exclude each other",
  async (lease) => {
    await open();
    for (const id of [0, lease === 11 ? 0 : lease]) await ask("Lease/LeaseGrant", { ttl: 60, id });
    const key = b(`m/${lease.toString(16)}`);
    const waits = vi.spyOn(bed.context.backend.events, "read");
    await ask("Lock/Lock", { name: b("m"), lease });
    await bed.ask("DELETE /locks/m?lease=10");
    const native = bed.ask("POST /locks/m?lease=10");
    await expect.poll(() => waits.mock.calls.length).toBe(1);
    await ask("Lock/Unlock", { key });
    await native;
    // The first request may have ended with 423 on a slow machine.
    expect((await bed.ask("POST /locks/m?lease=10")).body).toMatchObject({ key: "m/10" });

    const second = ask("Lock/Lock", { name: b("m"), lease });
    await expect.poll(() => waits.mock.calls.length).toBe(2);
    await bed.ask("DELETE /locks/m?lease=10");
    expect(await second).toMatchObject({ key });
    expect(await ask("KV/Range", ALL)).toMatchObject({ kvs: [{ key, lease }] });
  },
);

import { once } from "node:events";
import { type ClientHttp2Session, type ClientHttp2Stream, connect } from "node:http2";
import { GatewayBed } from "@destiny/testkit/gateway/gateway-bed";
import { StoreInMemory } from "@destiny/testkit/state/store-in-memory";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { etcdError } from "./errors.ts";
import { type EtcdServer, openEtcdServer } from "./etcd-server.ts";
import { GRPC_LIMITS } from "./limits.ts";
import { grpcPathOf } from "./method-names.ts";
import { messageType } from "./schema.ts";

const key = Buffer.from("a");
let bed: GatewayBed;
let server: EtcdServer;
let session: ClientHttp2Session;

beforeEach(async () => {
  vi.useFakeTimers({ toFake: ["setInterval", "clearInterval"] });
  bed = await GatewayBed.open(new StoreInMemory());
  const unexpected = (error: unknown): void => void bed.unexpected.push(error);
  server = await openEtcdServer({
    ...bed.context,
    listen: { host: "127.0.0.1", port: 0 },
    callsMax: 8,
    unexpected,
  });
  session = connect(`http://127.0.0.1:${server.port}`);
});

afterEach(async () => {
  vi.restoreAllMocks();
  session.destroy();
  await Promise.all([server.close(), bed.close()]);
  vi.useRealTimers();
  expect(bed.unexpected).toEqual([]);
});

function call(method: string, request: object, headers = {}): ClientHttp2Stream {
  const bytes = Buffer.concat([
    Buffer.alloc(5),
    messageType(`${method.split("/")[1]}Request`)
      .encode(request)
      .finish(),
  ]);
  bytes.writeUInt32BE(bytes.length - 5, 1);
  const usual = { ":method": "POST", ":path": grpcPathOf(method), "content-type": "application/grpc" };
  return session
    .request({ ...usual, ...headers })
    .on("error", () => undefined)
    .end(bytes);
}

async function ask(method: string, request: object): Promise<string> {
  return (await call(method, request).toArray()).join("");
}

/** Resolves with a stream of which nothing has been read. */
async function watch(headers = {}): Promise<ClientHttp2Stream> {
  const stream = call("Watch/Watch", { create: { key } }, headers);
  await once(stream, "readable");
  return stream;
}

test("a client that reads slowly keeps its call, and one that reads nothing loses it", async () => {
  const slow = await watch();
  await watch();
  await ask("KV/Put", { key, value: Buffer.alloc(1_500_000) });
  let now = performance.now();
  vi.spyOn(performance, "now").mockImplementation(() => now);
  const parts = slow[Symbol.asyncIterator]();
  for (let bytes = 0, step = 1; step <= 5; step += 1) {
    while (bytes < step * 300_000) bytes += (await parts.next()).value.length;
    now += GRPC_LIMITS.stallMillis / 2;
    vi.advanceTimersByTime(1_000);
  }
  expect(await server.metrics.text()).toContain("watch_stream_total 1\n");
  expect(slow.closed).toBe(false);
});

test("a contender keeps its place when a read is refused as busy", async () => {
  vi.spyOn(bed.context.backend.reads, "read").mockRejectedValueOnce(etcdError("busy"));
  expect(await ask("Lock/Lock", { name: Buffer.from("held") })).toContain("held/");
});

test("metrics count calls by their status, and tell that the cluster does not answer", async () => {
  await ask("KV/Put", { key, lease: 9 });
  await ask("Other/Put", {});
  await session.request({ ":method": "POST", ":path": "/v3/kv/range" }).end("{}").toArray();
  for (const timeout of ["1n", "1H"]) (await watch({ "grpc-timeout": timeout })).destroy();
  bed.beforeExecution = () => Promise.reject(etcdError("timed out"));
  await ask("KV/Put", { key });
  const text = (await session.request({ ":path": "/metrics" }).toArray()).join("");
  const counted = [...text.matchAll(/grpc_code="(\w+)".*grpc_method="(\w+)".* 1\n/g)];
  expect(counted.map(([, code, name]) => `${name} ${code}`)).toEqual([
    "Range InvalidArgument",
    "Put NotFound",
    "Put Unavailable",
    "Watch Canceled",
    "Watch DeadlineExceeded",
  ]);
  for (const end of [
    "has_leader 0",
    "proposals_failed_total 1",
    "proposals_pending 0",
    "mvcc_watcher_total 0",
  ])
    expect(text).toContain(`_${end}\n`);
  expect(text).not.toContain("Other");
  const isTimed = (method: string) => new RegExp(`handling_seconds_count.*"${method}"`).test(text);
  expect(["Unlock", "Lock", "Campaign"].map(isTimed)).toEqual([true, false, false]);
});

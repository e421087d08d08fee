import { once } from "node:events";
import { request as httpRequest, type IncomingMessage } from "node:http";
import { connect } from "node:net";
import { ClosedError, DeadlineError, OverloadedError, RefusedError } from "@destiny/client/client-errors";
import type { ClusterDescription } from "@destiny/client/cluster-description";
import { errorOfRefusal } from "@destiny/client/session/replies/refusal-error";
import { FaultModel } from "@destiny/core/kernel/fault-model";
import type { Digest } from "@destiny/core/kernel/ids";
import { KeyValue } from "@destiny/core/key-value/key-value";
import { decodeOperation, OperationKind } from "@destiny/core/service/interface/operation";
import { VALUE_BYTES_MAX } from "@destiny/core/service/storage/entries";
import { encodeClientMessage } from "@destiny/core/wire/clients/client-protocol";
import { encodeRelayed, TAKES_REPORTS } from "@destiny/core/wire/clients/relayed";
import { OutcomeCode, RefusalCode } from "@destiny/core/wire/clients/reply";
import type { SlotReport } from "@destiny/node/live/live-report";
import type { StatusReport } from "@destiny/node/observability/status-report";
import { factsOnDemand } from "@destiny/node/process/facts/facts-on-demand";
import { REAL_TIMING } from "@destiny/system/time/running-time";
import { afterEach, expect, test, vi } from "vitest";
import type { GatewayReply, ReplicaBackend } from "./backend/backend.ts";
import { EventStreams } from "./backend/event-streams.ts";
import { GatewayReads } from "./backend/gateway-reads.ts";
import { type GatewayLimits, type GatewayOptions, HttpGateway } from "./http-gateway.ts";
import { ClientRelays } from "./relay/client-relays.ts";
import { route } from "./routes.ts";
import { statusRoute } from "./status-routes.ts";

const CLUSTER: ClusterDescription = {
  cluster: "a".repeat(32),
  configuration: 0,
  replicas: [],
  faults: FaultModel.hybrid(3),
  replyScheme: { kind: "plain" },
  pipeline: 8,
};
const LIMITS = { connectionsMax: 16, commandsMax: 4, requestTimeoutMillis: 5_000 };
const gateways: HttpGateway[] = [];

afterEach(async () => {
  for (const gateway of gateways.splice(0)) await gateway.close();
});

/** The service itself, without replication. */
class LocalBackend implements ReplicaBackend {
  readonly store = new KeyValue();
  readonly relays = new ClientRelays(CLUSTER);
  readonly streams = new EventStreams({ unexpected: () => undefined });
  readonly subscriptions = { subscribe: () => expect.unreachable("no test here subscribes") };
  readonly timing = REAL_TIMING;
  /** Without a replica, every query goes to `execute`. */
  readonly reads = new GatewayReads({
    caller: CLUSTER.cluster,
    cluster: CLUSTER.cluster,
    deadlineMillis: 1_000,
    waitingMax: 1,
    source: () => null,
    execute: (operation) => this.execute(operation),
  });
  seq = 0;
  reasons: readonly string[] = [];

  async execute(operation: Uint8Array): Promise<GatewayReply> {
    const decoded = decodeOperation(operation);
    if (decoded === null) throw new Error("an operation of no kind");
    const { kind, body } = decoded;
    const result = kind === OperationKind.Command ? this.store.apply(body) : this.store.query(body);
    this.seq += 1;
    return { outcome: { ok: true, result }, seq: this.seq, entry: 0 };
  }

  readonly service = factsOnDemand(this.store, CLUSTER.cluster);

  get events(): never {
    throw new Error("this backend has no events");
  }

  executeForReceipt(): never {
    throw new Error("this backend has no receipts");
  }

  get idempotency(): never {
    throw new Error("no request of these tests has an idempotency key");
  }

  /** No checkpoint is stable. */
  prove(): null {
    return null;
  }

  unreadiness(): readonly string[] {
    return this.reasons;
  }

  status(): StatusReport {
    return { replica: 1, executed: 7 } as StatusReport;
  }

  live(): string {
    return '{"at":1}';
  }

  slot(seq: number): SlotReport {
    return { replicas: [{ replica: seq, batches: [], commands: [] }], clients: [] };
  }

  async metrics(): Promise<string> {
    return "destiny_commands_total 3\n";
  }
}

interface Bed {
  readonly url: string;
  readonly port: number;
  readonly answers: (readonly [string, number])[];
  readonly unexpected: unknown[];
}

async function open(
  backend: ReplicaBackend = new LocalBackend(),
  limits: Partial<GatewayLimits> = {},
  overrides: Partial<GatewayOptions> = {},
): Promise<Bed> {
  const answers: (readonly [string, number])[] = [];
  const unexpected: unknown[] = [];
  const gateway = await HttpGateway.open({
    listen: { host: "127.0.0.1", port: 0 },
    setting: "listen.http",
    answer: (request) => route(request, { backend, deadlineMillis: 1_000 }),
    origins: [],
    limits: { ...LIMITS, ...limits },
    answered: (method, status) => void answers.push([method, status]),
    unexpected: (error) => void unexpected.push(error),
    ...overrides,
  });
  gateways.push(gateway);
  return { url: `http://127.0.0.1:${gateway.port}`, port: gateway.port, answers, unexpected };
}

async function codeOf(response: Response): Promise<string> {
  const { error } = (await response.json()) as { error: { code: string; message: string } };
  expect(error.message.length).toBeGreaterThan(5);
  return error.code;
}

/** A request that `fetch` would not make: with any path and headers. */
async function raw(
  port: number,
  path: string,
  options: object = {},
): Promise<IncomingMessage & { text: string }> {
  const request = httpRequest({ host: "127.0.0.1", port, path, agent: false, ...options });
  request.end();
  const [response] = (await once(request, "response")) as [IncomingMessage];
  let text = "";
  for await (const chunk of response) text += String(chunk);
  return Object.assign(response, { text });
}

/** Bytes on a bare connection, and all that comes back. */
async function bytes(port: number, ...parts: readonly string[]): Promise<string> {
  const socket = connect(port, "127.0.0.1");
  let text = "";
  socket.on("data", (chunk) => {
    text += String(chunk);
  });
  socket.on("error", () => undefined);
  for (const part of parts) socket.write(part);
  await once(socket, "close");
  return text;
}

/** The same of a client that reads nothing before it has sent all. */
async function bytesAfterSending(port: number, ...parts: readonly string[]): Promise<string> {
  const socket = connect(port, "127.0.0.1");
  for (const part of parts.slice(0, -1)) socket.write(part);
  await new Promise((sent, failed) => {
    socket.once("error", failed);
    socket.write(parts.at(-1) ?? "", sent);
  });
  let text = "";
  for await (const chunk of socket) text += String(chunk);
  return text;
}

/** What comes back for each of these requests, sent one after the other on one connection. */
async function answersTo(port: number, requests: readonly string[]): Promise<string[]> {
  const socket = connect(port, "127.0.0.1").on("error", () => undefined);
  const answers: string[] = [];
  for (const each of requests) {
    socket.write(each);
    const [answer] = await once(socket, "data");
    answers.push(String(answer));
  }
  socket.destroy();
  return answers;
}

test("the status listener says how the replica is, and nobody writes through it", async () => {
  const backend = new LocalBackend();
  const { url } = await open(backend, {}, { answer: (request) => statusRoute(request, backend) });
  for (const path of ["/livez", "/readyz", "/status", "/metrics"]) {
    expect([path, (await fetch(url + path)).status]).toEqual([path, 200]);
    expect((await fetch(url + path, { method: "PUT", body: "" })).status).toBe(405);
  }
  backend.reasons = ["it fetches the state of slot 64 from its peers"];
  const ready = await fetch(`${url}/readyz`);
  expect([ready.status, await ready.text()]).toEqual([503, `${backend.reasons[0]}\n`]);
  expect((await fetch(`${url}/livez`)).status).toBe(200);
  for (const path of ["/kv/a", "/", "/live"]) {
    const refused = await fetch(url + path, { method: path === "/kv/a" ? "PUT" : "GET" });
    expect([refused.status, await codeOf(refused)]).toEqual([404, "no-such-path"]);
  }
  expect(backend.seq).toBe(0);
});

test("put, get, replace and delete, with the place in the order", async () => {
  const { url, answers } = await open();
  const put = await fetch(`${url}/kv/a`, { method: "PUT", body: Uint8Array.of(0, 255, 1) });
  expect([put.status, put.headers.get("destiny-seq")]).toEqual([201, "1"]);
  const got = await fetch(`${url}/kv/a`);
  expect([got.status, got.headers.get("content-type")]).toEqual([200, "application/octet-stream"]);
  expect(got.headers.get("x-content-type-options")).toBe("nosniff");
  expect(new Uint8Array(await got.arrayBuffer())).toEqual(Uint8Array.of(0, 255, 1));
  expect((await fetch(`${url}/kv/a`, { method: "PUT", body: "2" })).status).toBe(204);
  const head = await fetch(`${url}/kv/a`, { method: "HEAD" });
  expect([head.status, head.headers.get("content-length")]).toEqual([200, "1"]);
  expect((await fetch(`${url}/kv/a`, { method: "DELETE" })).status).toBe(204);
  const gone = await fetch(`${url}/kv/a`);
  expect([gone.status, await codeOf(gone)]).toEqual([404, "no-such-key"]);
  const again = await fetch(`${url}/kv/a`, { method: "DELETE" });
  expect([again.status, await codeOf(again)]).toEqual([404, "no-such-key"]);
  expect(answers[0]).toEqual(["PUT", 201]);
  expect(answers).toHaveLength(7);
});

test("keys may be any text, and an empty value is a value", async () => {
  const { url, port } = await open();
  for (const key of ["a/b/c", "ü 💠", "__proto__", "constructor", "\0", "a?b=c", "%"]) {
    const path = `${url}/kv/${encodeURIComponent(key)}`;
    expect((await fetch(path, { method: "PUT", body: key })).status).toBe(201);
    expect(await (await fetch(path)).text()).toBe(key);
  }
  expect((await raw(port, "/kv/a/b/c")).text).toBe("a/b/c");
  expect((await raw(port, "/kv/../a")).statusCode).toBe(404);
  await fetch(`${url}/kv/empty`, { method: "PUT" });
  const empty = await fetch(`${url}/kv/empty`);
  expect([empty.status, await empty.text()]).toEqual([200, ""]);
});

test("status, metrics and help", async () => {
  const { url } = await open();
  expect(await (await fetch(`${url}/status`)).json()).toEqual({ replica: 1, executed: 7 });
  const metrics = await fetch(`${url}/metrics`);
  expect(metrics.headers.get("content-type")).toContain("version=0.0.4");
  expect(await metrics.text()).toBe("destiny_commands_total 3\n");
  const help = await (await fetch(url)).text();
  expect(help).toContain("/kv/KEY");
  expect(help).toContain(String(VALUE_BYTES_MAX));
  expect(help.split("\n").length).toBeLessThan(40);
});

test.each([
  ["/nothing", "GET", 404, "no-such-path"],
  ["/kv/", "GET", 400, "bad-key"],
  ["/kv/%ff", "GET", 400, "bad-key"],
  ["/kv/%", "PUT", 400, "bad-key"],
  ["/kv/a?b", "GET", 400, "bad-path"],
  ["/kv/a", "POST", 405, "method"],
  ["/kv/a", "PATCH", 405, "method"],
  ["/status", "DELETE", 405, "method"],
  ["/", "PUT", 405, "method"],
  [`/kv/${"k".repeat(1025)}`, "GET", 400, "bad-operation"],
  ["*", "OPTIONS", 400, "bad-path"],
  ["http://elsewhere/kv/a", "GET", 400, "bad-path"],
])("%s %s is %i %s", async (path, method, status, code) => {
  const { port } = await open();
  const response = await raw(port, path, { method });
  expect([response.statusCode, JSON.parse(response.text).error.code]).toEqual([status, code]);
  if (status === 405) expect(response.headers.allow).toContain("GET");
});

test("a value of the largest size fits, one more byte does not, announced or not", async () => {
  const { url } = await open();
  const put = (body: NonNullable<RequestInit["body"]>, more: object = {}): Promise<Response> =>
    fetch(`${url}/kv/a`, { method: "PUT", body, ...more });
  expect((await put(new Uint8Array(VALUE_BYTES_MAX))).status).toBe(201);
  const announced = await put(new Uint8Array(VALUE_BYTES_MAX + 1));
  expect([announced.status, await codeOf(announced)]).toEqual([413, "too-large"]);
  const chunks = new ReadableStream({
    start(controller) {
      controller.enqueue(new Uint8Array(VALUE_BYTES_MAX));
      controller.enqueue(new Uint8Array(1));
      controller.close();
    },
  });
  expect((await put(chunks, { duplex: "half" })).status).toBe(413);
  const zipped = await put("x", { headers: { "Content-Encoding": "gzip" } });
  expect([zipped.status, await codeOf(zipped)]).toEqual([415, "encoded"]);
});

test.each([
  [new DeadlineError("late", true), 504, "unknown-outcome"],
  [new DeadlineError("late", false), 504, "not-sent"],
  [new OverloadedError("full"), 503, "busy"],
  [new ClosedError("closed"), 503, "stopping"],
  [new RefusedError(RefusalCode.NotAdmitted, [1, 2]), 403, "not-admitted"],
  [new RefusedError(RefusalCode.Malformed, []), 413, "too-large"],
  [new RefusedError(RefusalCode.Busy, [1]), 503, "busy"],
  [errorOfRefusal(RefusalCode.NotAdmitted, [1, 2]), 504, "unknown-outcome"],
  [errorOfRefusal(RefusalCode.TooFarAhead, [1, 2]), 504, "unknown-outcome"],
  [new Error("secret particulars"), 500, "internal"],
])("%s is answered with %i %s", async (error, status, code) => {
  const backend = Object.assign(new LocalBackend(), { execute: () => Promise.reject(error) });
  const { url, unexpected } = await open(backend);
  const response = await fetch(`${url}/kv/a`);
  const text = await response.text();
  expect([response.status, JSON.parse(text).error.code]).toEqual([status, code]);
  expect(text).not.toContain("secret");
  expect(unexpected).toEqual(code === "internal" ? [error] : []);
});

test("a command that is refused behind a backlog of 6.2 s gets Retry-After: 7", async () => {
  const execute = () => Promise.reject(new OverloadedError("full", {}, 6_200_000));
  const { url } = await open(Object.assign(new LocalBackend(), { execute }));
  const response = await fetch(`${url}/kv/a`, { method: "PUT", body: "x" });
  expect([response.status, response.headers.get("Retry-After")]).toEqual([503, "7"]);
});

test.each([
  [OutcomeCode.ServiceFailed, 500, "service-failed"],
  [OutcomeCode.Overloaded, 503, "busy"],
  [OutcomeCode.Malformed, 400, "bad-operation"],
  [OutcomeCode.ResultTooLarge, 413, "result-too-large"],
])("outcome %i is answered with %i %s", async (outcome, status, code) => {
  const execute = async (): Promise<GatewayReply> => ({
    outcome: { ok: false, code: outcome },
    seq: 1,
    entry: 0,
  });
  const { url } = await open(Object.assign(new LocalBackend(), { execute }));
  const response = await fetch(`${url}/kv/a`);
  expect([response.status, await codeOf(response)]).toEqual([status, code]);
});

test("above the bound of requests under way, further ones are told to come back", async () => {
  let release: (reply: GatewayReply) => void = () => undefined;
  const held = new Promise<GatewayReply>((resolve) => {
    release = resolve;
  });
  const backend = Object.assign(new LocalBackend(), { execute: vi.fn(() => held) });
  const { url } = await open(backend, { commandsMax: 1 });
  const first = fetch(`${url}/kv/a`);
  await vi.waitFor(() => expect(backend.execute).toHaveBeenCalled(), 60_000);
  const second = await fetch(`${url}/kv/a`);
  expect([second.status, second.headers.get("retry-after")]).toEqual([503, "1"]);
  release({ outcome: { ok: true, result: Uint8Array.of(1, 65) }, seq: 9, entry: 0 });
  expect(await (await first).text()).toBe("A");
});

test("a page elsewhere that resolves to this machine is not served", async () => {
  const { port } = await open();
  for (const host of ["evil.example:80", "localhost.evil.example", "[::1"]) {
    expect((await raw(port, "/status", { headers: { Host: host } })).statusCode).toBe(421);
  }
  expect(await bytes(port, "GET /status HTTP/1.0\r\n\r\n")).toMatch(/^HTTP\/1.1 421/);
  for (const host of ["localhost", `LOCALHOST:${port}`, "127.0.0.1:1", `[::1]:${port}`]) {
    expect((await raw(port, "/status", { headers: { Host: host } })).statusCode).toBe(200);
  }
});

const PAGE = "https://app.example.org";

test("pages of listed sites may read answers and ask for more, others may not", async () => {
  const { url } = await open(new LocalBackend(), {}, { origins: [PAGE] });
  const asked = { "Access-Control-Request-Method": "PUT" };
  const preflight = await fetch(`${url}/kv/a`, { method: "OPTIONS", headers: { Origin: PAGE, ...asked } });
  expect(preflight.status).toBe(204);
  expect(preflight.headers.get("access-control-allow-methods")).toContain("PUT");
  const answer = await fetch(`${url}/status`, { headers: { Origin: PAGE } });
  expect(answer.headers.get("access-control-allow-origin")).toBe(PAGE);
  expect(answer.headers.get("vary")).toBe("Origin");
  expect(answer.headers.get("timing-allow-origin")).toBe(PAGE);
  expect(answer.headers.get("access-control-expose-headers")).toContain("Server-Timing");
  const headers = { Origin: "https://elsewhere.example.org" };
  expect((await fetch(`${url}/status`, { headers })).headers.get("access-control-allow-origin")).toBeNull();
  const refused = await fetch(`${url}/kv/a`, { method: "OPTIONS", headers: { ...headers, ...asked } });
  expect([refused.status, await codeOf(refused)]).toEqual([403, "origin"]);
  // Browsers send this one without asking first.
  const sent = await fetch(`${url}/relay`, { method: "POST", headers, body: "hello" });
  expect([sent.status, await codeOf(sent)]).toEqual([403, "origin"]);
});

test("a relay opens for a client of this cluster, and refuses the rest in words", async () => {
  const { url, unexpected } = await open();
  const post = async (path: string, body: Uint8Array): Promise<Response> =>
    fetch(`${url}${path}`, { method: "POST", body: Uint8Array.from(body) });
  const hello = (cluster: Digest): Uint8Array =>
    encodeClientMessage({ type: "hello", cluster, client: "c".repeat(32) });
  const opened = await post("/relay", hello(CLUSTER.cluster));
  const path = `/relay/${opened.headers.get("destiny-relay")}`;
  expect(
    (await post(path, encodeRelayed({ replica: TAKES_REPORTS, message: new Uint8Array(0) }))).status,
  ).toBe(204);
  const refused = [
    await post("/relay", Uint8Array.of(1, 2, 3)),
    await post("/relay", hello("d".repeat(32))),
    await post(path, Uint8Array.of(1, 0, 0, 0, 1)),
    await post("/relay/none", new Uint8Array(0)),
    await fetch(`${url}/relay`),
  ];
  const told = refused.map(async (response) => [response.status, await codeOf(response)]);
  expect(await Promise.all(told)).toEqual([
    [400, "bad-hello"],
    [409, "other-cluster"],
    [400, "bad-frame"],
    [404, "no-such-relay"],
    [405, "method"],
  ]);
  await opened.body?.cancel();
  await vi.waitFor(async () => expect((await post(path, new Uint8Array(0))).status).toBe(404), 60_000);
  expect(unexpected).toEqual([]);
});

test("headers above their limit, other protocols and half requests are answered and ended", async () => {
  const { port } = await open(new LocalBackend(), { requestTimeoutMillis: 200 });
  expect(await bytes(port, `GET / HTTP/1.1\r\nHost: x\r\nX: ${"x".repeat(20_000)}\r\n\r\n`)).toMatch(
    /^HTTP\/1.1 431 .*header-too-large/s,
  );
  expect(await bytes(port, "\x16\x03\x01\x02\x00\x01\x00")).toMatch(/^HTTP\/1.1 400 .*bad-request/s);
  expect(await bytes(port, "PUT /kv/a HTTP/1.1\r\nHost: localhost\r\nContent-Length: 10\r\n\r\nabc")).toMatch(
    /^HTTP\/1.1 408 .*timeout/s,
  );
  expect(await bytes(port, "CONNECT a:1 HTTP/1.1\r\nHost: a\r\n\r\n")).toMatch(/^HTTP\/1.1 405 .*no proxy/s);
});

test("an offer to speak HTTP/2, as curl --http2 and Java make it, is ignored and the request answered", async () => {
  const { port } = await open();
  const offer =
    "Connection: Upgrade, HTTP2-Settings\r\nUpgrade: h2c\r\nHTTP2-Settings: AAMAAABkAARAAAAAAAIAAAAA\r\n";
  const put = `PUT /kv/a HTTP/1.1\r\nHost: localhost\r\n${offer}Content-Length: 5\r\n\r\nhello`;
  const get = `GET /kv/a HTTP/1.1\r\nHost: localhost\r\n${offer}\r\n`;
  const [first, second, third] = await answersTo(port, [put, get, get]);
  expect(first).toMatch(/^HTTP\/1.1 201 /);
  expect(second).toMatch(/^HTTP\/1.1 200 .*\r\n\r\nhello$/s);
  expect(third).toMatch(/^HTTP\/1.1 200 .*\r\n\r\nhello$/s);
});

test("a refusal reaches a client that reads only after it has sent everything", async () => {
  const { port } = await open();
  const much = "x".repeat(8_000_000);
  const head = "Host: localhost\r\nConnection: close\r\n";
  const put = `PUT /kv/a HTTP/1.1\r\n${head}Content-Length: ${much.length}\r\n\r\n`;
  expect(await bytesAfterSending(port, put, much)).toMatch(/^HTTP\/1.1 413 .*too-large/s);
  const chunks = `PUT /kv/a HTTP/1.1\r\n${head}Transfer-Encoding: chunked\r\n\r\n${much.length.toString(16)}\r\n`;
  expect(await bytesAfterSending(port, chunks, much, "\r\n0\r\n\r\n")).toMatch(/^HTTP\/1.1 413 .*too-large/s);
  expect(await bytesAfterSending(port, `GET / HTTP/1.1\r\n${head}X: `, much, "\r\n\r\n")).toMatch(
    /^HTTP\/1.1 431 .*header-too-large/s,
  );
  expect((await raw(port, "/kv/a")).statusCode).toBe(404);
});

test("a refused value leaves the connection usable, and so does an answer before a refusal", async () => {
  const { port } = await open();
  const much = "x".repeat(VALUE_BYTES_MAX + 1);
  const put = `PUT /kv/a HTTP/1.1\r\nHost: localhost\r\nContent-Length: ${much.length}\r\n\r\n${much}`;
  const long = `GET / HTTP/1.1\r\nHost: localhost\r\nX: ${"x".repeat(20_000)}\r\n\r\n`;
  const status = "GET /status HTTP/1.1\r\nHost: localhost\r\n\r\n";
  const answers = await answersTo(port, [put, status, long]);
  expect(answers.map((answer) => answer.slice(9, 12))).toEqual(["413", "200", "431"]);
});

test("a path that is not encoded is refused with what to write", async () => {
  const { port } = await open();
  expect(await bytes(port, "GET /kv/schlüssel HTTP/1.1\r\nHost: localhost\r\n\r\n")).toMatch(
    /^HTTP\/1.1 400 .*bad-path.*percent-encoding/s,
  );
});

test("two lengths, or a length and chunks, are no request", async () => {
  const { port } = await open();
  const head = "PUT /kv/a HTTP/1.1\r\nHost: localhost\r\nContent-Length: 1\r\n";
  expect(await bytes(port, `${head}Content-Length: 2\r\n\r\nab`)).toMatch(/^HTTP\/1.1 400/);
  expect(await bytes(port, `${head}Transfer-Encoding: chunked\r\n\r\n0\r\n\r\n`)).toMatch(/^HTTP\/1.1 400/);
});

test("a port in use is the operator's error, with what to do", async () => {
  const { port } = await open();
  await expect(open(undefined, {}, { listen: { host: "127.0.0.1", port } })).rejects.toThrow(
    /EADDRINUSE.*change "listen\.http"/,
  );
});

test("closing lets the answer under way out, then ends what idles", async () => {
  let release: (reply: GatewayReply) => void = () => undefined;
  const held = new Promise<GatewayReply>((resolve) => {
    release = resolve;
  });
  const backend = Object.assign(new LocalBackend(), { execute: vi.fn(() => held) });
  const { url } = await open(backend);
  const first = fetch(`${url}/kv/a`);
  await vi.waitFor(() => expect(backend.execute).toHaveBeenCalled(), 60_000);
  const closing = gateways.splice(0)[0]?.close();
  release({ outcome: { ok: true, result: Uint8Array.of(1, 65) }, seq: 9, entry: 0 });
  expect(await (await first).text()).toBe("A");
  await closing;
  await expect(fetch(url)).rejects.toThrow();
});

test("what no stable checkpoint proves yet is to be asked for later", async () => {
  const { url } = await open();
  const answer = await fetch(`${url}/proof/a`);
  expect([answer.status, await answer.json()]).toMatchObject([503, { error: { code: "no-checkpoint" } }]);
});

test("writes say that their results are short, so that hundreds share a request", async () => {
  const backend: ReplicaBackend = new LocalBackend();
  const execute = vi.spyOn(backend, "execute");
  const { url } = await open(backend);
  await fetch(`${url}/kv/a`, { method: "PUT", body: "one" });
  await fetch(`${url}/kv/a`, { method: "DELETE" });
  expect(execute.mock.calls.map(([, , , resultBytesMax]) => resultBytesMax)).toEqual([1024, 1024]);
});

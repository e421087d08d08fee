import type { IncomingMessage, ServerResponse } from "node:http";
import { encodeProvenEntry } from "@destiny/core/replica/proven-entry";
import {
  decodeExisted,
  decodeValue,
  encodeDelete,
  encodeGet,
  encodePut,
  VALUE_BYTES_MAX,
} from "@destiny/core/service/key-value";
import { encodeOperation, OperationKind } from "@destiny/core/service/operation";
import { encodeUtf8 } from "@destiny/core/wire/utf8";
import type { GatewayBackend, StatusBackend } from "./backend.ts";
import { HttpError, httpErrorOfOutcome } from "./http-error.ts";
import { pageFile, prefersPage } from "./page-files.ts";
import { readBody } from "./read-body.ts";

/** An HTTP response, as a route returns it. */
export interface Answer {
  readonly status: number;
  readonly headers: Readonly<Record<string, string>>;
  readonly body: Uint8Array | string;
  /** For streaming responses: called after the headers are sent, and responsible for writing the body. */
  readonly stream?: (response: ServerResponse) => void;
}

/** The dependencies of the route handlers. */
export interface RouteContext {
  readonly backend: GatewayBackend;
  readonly deadlineMillis: number;
}

const TEXT = { "Content-Type": "text/plain; charset=utf-8" };
const JSON_TYPE = { "Content-Type": "application/json" };
const METRICS_TYPE = { "Content-Type": "text/plain; version=0.0.4; charset=utf-8" };
const BYTES = { "Content-Type": "application/octet-stream" };
/** The response text of `GET /`. */
const HELP = `Destiny: a replicated key-value store. This is one replica's gateway; all replicas give the same answers.

  PUT    /kv/KEY    sets the value to the body, any bytes up to 262080     201 new, 204 replaced
  GET    /kv/KEY    the value, as of all commands answered before          200, or 404 if there is none
  DELETE /kv/KEY    removes it                                             204, or 404 if there was none
  GET    /proof/KEY the value after the last checkpoint, proven            200, or 503 if there is none yet
  GET    /status    how this replica is, as JSON
  GET    /metrics   for Prometheus
  GET    /livez     whether the process runs                               200
  GET    /readyz    whether the replica can serve                          200, or 503 with the reasons
  POST   /relay     for pages that verify answers themselves: import "destiny/browser"

KEY is percent-encoded UTF-8 of up to 1024 bytes; it may contain slashes. Answers carry Destiny-Seq, the command's
place in the order that all replicas share. An error is JSON: {"error":{"code":"...","message":"..."}}.
504 with the code "unknown-outcome" means that the command may have executed: look before you repeat it.

  curl -X PUT --data-binary hello http://ADDRESS/kv/greeting
  curl http://ADDRESS/kv/greeting

The gateway verifies every answer, but you trust this one replica to pass it on. Use the client library to verify
answers yourself. It asks nobody who they are: whoever reaches this port may read and write.
`;
const HELP_ANSWER: Answer = { status: 200, headers: { ...TEXT, Vary: "Accept" }, body: HELP };
const KEYS = "/kv/";
const PROOF = "/proof/";
const RELAY = "/relay";
/** Maximum body of one request to a relay, which is as much as a client may have in flight. */
const RELAYED_BYTES_MAX = 8 * 1_048_576;
const HELLO_BYTES_MAX = 256;
const SLOTS = "/batches/";

type StatusPath = (backend: StatusBackend) => Answer | Promise<Answer>;

/** The read-only status endpoints. */
const STATUS_PATHS: ReadonlyMap<string, StatusPath> = new Map<string, StatusPath>([
  ["/livez", () => ({ status: 200, headers: TEXT, body: "ok\n" })],
  ["/readyz", readiness],
  ["/status", ownStatus],
  ["/metrics", metrics],
]);

/** Answers a request to the status listener, or rejects with an {@link HttpError}. */
export async function statusRoute(request: IncomingMessage, backend: StatusBackend): Promise<Answer> {
  const answer = STATUS_PATHS.get(pathOf(request));
  if (answer !== undefined) return read(request, await answer(backend));
  throw new HttpError(404, "no-such-path", `There are ${[...STATUS_PATHS.keys()].join(", ")}.`);
}

function readiness(backend: StatusBackend): Answer {
  const reasons = backend.unreadiness();
  if (reasons.length === 0) return { status: 200, headers: TEXT, body: "ok\n" };
  return { status: 503, headers: TEXT, body: `${reasons.join("\n")}\n` };
}

function ownStatus(backend: StatusBackend): Answer {
  const status = backend.status();
  if (status === null)
    throw new HttpError(503, "starting", "The replica is starting.", { "Retry-After": "1" });
  return json(status);
}

async function metrics(backend: StatusBackend): Promise<Answer> {
  return { status: 200, headers: METRICS_TYPE, body: await backend.metrics() };
}

/** Answers a request to the gateway, or rejects with an {@link HttpError} or what the backend rejects with. */
export async function route(request: IncomingMessage, context: RouteContext): Promise<Answer> {
  const { backend } = context;
  const path = pathOf(request);
  if (path.startsWith(KEYS)) return keyValue(request, keyOf(path, KEYS), context);
  if (path.startsWith(PROOF)) return read(request, provenEntry(keyOf(path, PROOF), backend));
  if (path === RELAY || path.startsWith(`${RELAY}/`)) return relay(request, path, context);
  if (path.startsWith(SLOTS)) return read(request, json(backend.slot(slotOf(path))));
  const answer = STATUS_PATHS.get(path);
  if (answer !== undefined) return read(request, await answer(backend));
  switch (path) {
    case "/":
      return read(
        request,
        (prefersPage(request.headers.accept) && (await page("/page.html"))) || HELP_ANSWER,
      );
    case "/live":
      return read(request, { status: 200, headers: JSON_TYPE, body: backend.live() });
    default:
      return read(request, (await page(path)) ?? notFound());
  }
}

/** Whether a request may execute a command or reveal a value. All others show only the replica's status and its page. */
export function touchesData({ method, url = "" }: IncomingMessage): boolean {
  return (method !== "GET" && method !== "HEAD") || url.startsWith(KEYS) || url.startsWith(PROOF);
}

/** `POST /relay` with a client's hello opens a relay; `POST /relay/NAME` sends through it. */
async function relay(request: IncomingMessage, path: string, { backend }: RouteContext): Promise<Answer> {
  if (request.method !== "POST") throw notAllowed("POST");
  const { relays } = backend;
  if (path !== RELAY) {
    relays.send(path.slice(RELAY.length + 1), await readBody(request, RELAYED_BYTES_MAX));
    return { status: 204, headers: {}, body: "" };
  }
  const { name, begin } = relays.open(await readBody(request, HELLO_BYTES_MAX));
  // `X-Accel-Buffering` stops nginx from buffering the stream, which would delay small replies.
  const headers = { ...BYTES, "Destiny-Relay": name, "X-Accel-Buffering": "no" };
  return { status: 200, headers, body: "", stream: begin };
}

async function page(path: string): Promise<Answer | null> {
  const file = await pageFile(path);
  return file && { status: 200, ...file };
}

function notFound(): never {
  throw new HttpError(404, "no-such-path", "There are /, /kv/KEY, /status, /metrics, /livez and /readyz.");
}

function json(value: unknown): Answer {
  return { status: 200, headers: JSON_TYPE, body: jsonText(value) };
}

function slotOf(path: string): number {
  const text = path.slice(SLOTS.length);
  if (!/^[1-9]\d{0,15}$/.test(text))
    throw new HttpError(400, "bad-slot", "Give the number of a slot: 1, 2 and so on.");
  return Number(text);
}

/** Encodes a JSON body with a trailing newline, for display in a terminal. */
export function jsonText(value: unknown): string {
  return `${JSON.stringify(value)}\n`;
}

function read(request: IncomingMessage, answer: Answer): Answer {
  if (request.method === "GET" || request.method === "HEAD") return answer;
  throw notAllowed("GET, HEAD");
}

function keyValue(request: IncomingMessage, key: string, context: RouteContext): Promise<Answer> {
  switch (request.method) {
    case "GET":
    case "HEAD":
      return get(key, context);
    case "PUT":
      return put(request, key, context);
    case "DELETE":
      return remove(key, context);
    default:
      throw notAllowed("GET, HEAD, PUT, DELETE");
  }
}

async function get(key: string, context: RouteContext): Promise<Answer> {
  const { result, headers } = await execute(OperationKind.Query, encodeGet(key), context);
  const value = decodeValue(result);
  if (value === undefined) throw absent(headers);
  return { status: 200, headers: { ...headers, ...BYTES }, body: value };
}

async function put(request: IncomingMessage, key: string, context: RouteContext): Promise<Answer> {
  const value = await readBody(request, VALUE_BYTES_MAX);
  const { result, headers } = await execute(OperationKind.Command, encodePut(key, value), context);
  return { status: decodeExisted(result) ? 204 : 201, headers, body: "" };
}

async function remove(key: string, context: RouteContext): Promise<Answer> {
  const { result, headers } = await execute(OperationKind.Command, encodeDelete(key), context);
  if (!decodeExisted(result)) throw absent(headers);
  return { status: 204, headers, body: "" };
}

async function execute(
  kind: OperationKind,
  body: Uint8Array,
  { backend, deadlineMillis }: RouteContext,
): Promise<{ result: Uint8Array; headers: Record<string, string> }> {
  const { outcome, seq, entry } = await backend.execute(encodeOperation(kind, body), deadlineMillis);
  if (!outcome.ok) throw httpErrorOfOutcome(outcome.code);
  return { result: outcome.result, headers: { "Destiny-Seq": String(seq), "Destiny-Entry": String(entry) } };
}

function pathOf(request: IncomingMessage): string {
  const target = request.url ?? "";
  if (!target.startsWith("/")) throw new HttpError(400, "bad-path", "Give a path that starts with a slash.");
  if (target.includes("?")) {
    throw new HttpError(400, "bad-path", "Nothing here takes a query: write a ? in a key as %3F.");
  }
  return target;
}

/** Returns the key's value at the newest stable checkpoint, with a proof for the client's `verifyEntry`. */
function provenEntry(key: string, backend: GatewayBackend): Answer {
  const proven = backend.prove(encodeUtf8(key));
  if (proven === null) {
    const message =
      "There is no proven checkpoint here yet: ask after some hundred commands, or another replica.";
    throw new HttpError(503, "no-checkpoint", message);
  }
  const headers = { ...BYTES, "Destiny-Seq": String(proven.checkpoint.seq) };
  return { status: 200, headers, body: encodeProvenEntry(proven) };
}

function keyOf(path: string, prefix: string): string {
  let key: string;
  try {
    key = decodeURIComponent(path.slice(prefix.length));
  } catch {
    throw new HttpError(400, "bad-key", "The key is not UTF-8 in percent-encoding: write % as %25.");
  }
  if (key === "") throw new HttpError(400, "bad-key", `The key is empty: give one after ${prefix}.`);
  return key;
}

function absent(headers: Record<string, string>): HttpError {
  return new HttpError(404, "no-such-key", "The key has no value.", headers);
}

function notAllowed(allow: string): HttpError {
  return new HttpError(405, "method", `This path takes ${allow}.`, { Allow: allow });
}

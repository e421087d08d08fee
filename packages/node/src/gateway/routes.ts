import type { IncomingMessage } from "node:http";
import { encodeProvenEntry } from "@destiny/core/replica/proven-entry";
import { encodeUtf8 } from "@destiny/core/wire/utf8";
import { type Answer, BYTES, JSON_TYPE, json, notAllowed, read } from "./answer.ts";
import type { GatewayBackend, RouteContext, StatusBackend } from "./backend.ts";
import { callRoute } from "./call-routes.ts";
import { EPOCHS, epochsRoute } from "./epochs-route.ts";
import { eventsRoute } from "./event-routes.ts";
import { helpText } from "./help-text.ts";
import { HttpError } from "./http-error.ts";
import { openApiDocument } from "./openapi/document.ts";
import { pageFile, prefersPage } from "./page-files.ts";
import { readBody } from "./read-body.ts";
import { isStorePath, storeRoute } from "./store/store-routes.ts";
import { keyOf, pathOf, refuseQuery } from "./target.ts";

const TEXT = { "Content-Type": "text/plain; charset=utf-8" };
const METRICS_TYPE = { "Content-Type": "text/plain; version=0.0.4; charset=utf-8" };
const CALLS = "/call/";
const EVENTS = "/events";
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
  refuseQuery(request);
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

/**
 * Answers a request to the gateway, or rejects with an {@link HttpError} or what the backend rejects with.
 */
export async function route(request: IncomingMessage, context: RouteContext): Promise<Answer> {
  const { backend } = context;
  const path = pathOf(request);
  if (isStorePath(path)) return storeRoute(request, path, context);
  if (path === EVENTS && backend.service().kind !== "store") return eventsRoute(request, context);
  if (path === EPOCHS && backend.epochs !== undefined) return epochsRoute(request, backend.epochs);
  refuseQuery(request);
  if (path.startsWith(CALLS)) return callRoute(request, keyOf(path, CALLS), context);
  if (path.startsWith(PROOF)) return read(request, provenEntry(keyOf(path, PROOF), backend));
  if (path === RELAY || path.startsWith(`${RELAY}/`)) return relay(request, path, context);
  if (path.startsWith(SLOTS)) return read(request, json(backend.slot(slotOf(path))));
  const answer = STATUS_PATHS.get(path);
  return read(
    request,
    await (answer === undefined ? descriptionRoute(request, path, backend) : answer(backend)),
  );
}

/**
 * Answers the routes that describe the gateway: the help text, the live page and its data, and the
 * descriptions of the service.
 */
async function descriptionRoute(
  request: IncomingMessage,
  path: string,
  backend: GatewayBackend,
): Promise<Answer> {
  switch (path) {
    case "/": {
      const html = prefersPage(request.headers.accept) ? await page("/page.html") : null;
      return html ?? { status: 200, headers: { ...TEXT, Vary: "Accept" }, body: helpText(backend.service()) };
    }
    case "/live":
      return { status: 200, headers: JSON_TYPE, body: backend.live() };
    case "/call":
      return json(backend.service());
    case "/openapi.json":
      return json(openApiDocument(backend.service()));
    default:
      return (await page(path)) ?? notFound(backend);
  }
}

/**
 * Whether a request may execute a command or reveal a value. All others show only the replica's status, its
 * page and its routes.
 */
export function touchesData({ method, url = "" }: IncomingMessage): boolean {
  if (method !== "GET" && method !== "HEAD") return true;
  const [path = ""] = url.split("?", 1);
  return isStorePath(path) || path === EVENTS || path === EPOCHS || path.startsWith(PROOF);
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

function notFound(backend: GatewayBackend): never {
  const own =
    backend.service().kind === "store"
      ? "/kv/KEY, /kv, /txn, /watch, /leases, /locks/NAME"
      : "/call/NAME, /events";
  throw new HttpError(
    404,
    "no-such-path",
    `There are /, ${own}, /openapi.json, /status, /metrics, /livez and /readyz.`,
  );
}

function slotOf(path: string): number {
  const text = path.slice(SLOTS.length);
  if (!/^[1-9]\d{0,15}$/.test(text))
    throw new HttpError(400, "bad-slot", "Give the number of a slot: 1, 2 and so on.");
  return Number(text);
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

import type { IncomingMessage } from "node:http";
import { encodeProvenEntry } from "@destiny/core/replica/proven-entry";
import { encodeUtf8 } from "@destiny/core/wire/utf8";
import type { GatewayBackend, RouteContext, StatusBackend } from "./backend/backend.ts";
import { callRoute } from "./call-routes.ts";
import { EPOCHS_PATH, epochsRoute } from "./epochs-route.ts";
import { eventsRoute } from "./event-routes.ts";
import { helpText } from "./help-text.ts";
import {
  type Answer,
  answerIfRead,
  BYTES_TYPE,
  JSON_TYPE,
  json,
  methodNotAllowedError,
} from "./http/answer.ts";
import { HttpError } from "./http/http-error.ts";
import { readBody } from "./http/read-body.ts";
import { keyOf, pathOf, refuseQuery, withoutQuery } from "./http/target.ts";
import { openApiDocument } from "./openapi/document.ts";
import { pageFile, prefersPage } from "./page-files.ts";
import { isStorePath, storeRoute } from "./store/store-routes.ts";

const TEXT_TYPE = { "Content-Type": "text/plain; charset=utf-8" };
const METRICS_TYPE = { "Content-Type": "text/plain; version=0.0.4; charset=utf-8" };
const CALL_PREFIX = "/call/";
const EVENTS_PATH = "/events";
const PROOF_PREFIX = "/proof/";
const RELAY_PATH = "/relay";
/** Maximum body of one request to a relay, which is as much as a client may have in flight. */
const RELAYED_BYTES_MAX = 8 * 1_048_576;
const HELLO_BYTES_MAX = 256;
const SLOT_PREFIX = "/batches/";

type StatusHandler = (backend: StatusBackend) => Answer | Promise<Answer>;

/** The read-only status endpoints. */
const STATUS_HANDLERS: ReadonlyMap<string, StatusHandler> = new Map<string, StatusHandler>([
  ["/livez", () => ({ status: 200, headers: TEXT_TYPE, body: "ok\n" })],
  ["/readyz", answerReadiness],
  ["/status", answerStatus],
  ["/metrics", answerMetrics],
]);

/** Answers a request to the status listener, or rejects with an {@link HttpError}. */
export async function statusRoute(request: IncomingMessage, backend: StatusBackend): Promise<Answer> {
  const answer = STATUS_HANDLERS.get(pathOf(request));
  refuseQuery(request);
  if (answer !== undefined) return answerIfRead(request, await answer(backend));
  throw new HttpError(404, "no-such-path", `There are ${[...STATUS_HANDLERS.keys()].join(", ")}.`);
}

function answerReadiness(backend: StatusBackend): Answer {
  const reasons = backend.unreadiness();
  if (reasons.length === 0) return { status: 200, headers: TEXT_TYPE, body: "ok\n" };
  return { status: 503, headers: TEXT_TYPE, body: `${reasons.join("\n")}\n` };
}

function answerStatus(backend: StatusBackend): Answer {
  const status = backend.status();
  if (status === null)
    throw new HttpError(503, "starting", "The replica is starting.", { "Retry-After": "1" });
  return json(status);
}

async function answerMetrics(backend: StatusBackend): Promise<Answer> {
  return { status: 200, headers: METRICS_TYPE, body: await backend.metrics() };
}

/**
 * Answers a request to the gateway. Throws or rejects with an {@link HttpError} or what the backend rejects with.
 */
export function route(request: IncomingMessage, context: RouteContext): Promise<Answer> {
  const path = pathOf(request);
  return isStorePath(path) ? storeRoute(request, path, context) : otherRoute(request, path, context);
}

async function otherRoute(request: IncomingMessage, path: string, context: RouteContext): Promise<Answer> {
  const { backend } = context;
  if (path === EVENTS_PATH && backend.service().kind !== "store") return eventsRoute(request, context);
  if (path === EPOCHS_PATH && backend.epochs !== undefined) return epochsRoute(request, backend.epochs);
  if (path.startsWith(CALL_PREFIX)) return callRoute(request, keyOf(path, CALL_PREFIX), context);
  refuseQuery(request);
  if (path.startsWith(PROOF_PREFIX))
    return answerIfRead(request, provenEntry(keyOf(path, PROOF_PREFIX), backend));
  if (path === RELAY_PATH || path.startsWith(`${RELAY_PATH}/`)) return relayRoute(request, path, context);
  if (path.startsWith(SLOT_PREFIX)) return answerIfRead(request, json(backend.slot(parseSlot(path))));
  const answer = STATUS_HANDLERS.get(path);
  return answerIfRead(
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
      const html = prefersPage(request.headers.accept) ? await livePageRoute("/page.html") : null;
      return (
        html ?? { status: 200, headers: { ...TEXT_TYPE, Vary: "Accept" }, body: helpText(backend.service()) }
      );
    }
    case "/live":
      return { status: 200, headers: JSON_TYPE, body: backend.live() };
    case "/call":
      return json(backend.service());
    case "/openapi.json":
      return json(openApiDocument(backend.service()));
    default:
      return (await livePageRoute(path)) ?? throwNotFound(backend);
  }
}

/**
 * Whether a request may execute a command or reveal a value. All others show only the replica's status, its
 * page and its routes.
 */
export function touchesData({ method, url = "" }: IncomingMessage): boolean {
  if (method !== "GET" && method !== "HEAD") return true;
  const path = withoutQuery(url);
  return isStorePath(path) || path === EVENTS_PATH || path === EPOCHS_PATH || path.startsWith(PROOF_PREFIX);
}

/** `POST /relay` with a client's hello opens a relay; `POST /relay/NAME` sends through it. */
async function relayRoute(
  request: IncomingMessage,
  path: string,
  { backend }: RouteContext,
): Promise<Answer> {
  if (request.method !== "POST") throw methodNotAllowedError("POST");
  const { relays } = backend;
  if (path !== RELAY_PATH) {
    relays.send(path.slice(RELAY_PATH.length + 1), await readBody(request, RELAYED_BYTES_MAX));
    return { status: 204, headers: {}, body: "" };
  }
  const { name, begin } = relays.open(await readBody(request, HELLO_BYTES_MAX), request.socket.remoteAddress);
  // `X-Accel-Buffering` stops nginx from buffering the stream, which would delay small replies.
  const headers = { ...BYTES_TYPE, "Destiny-Relay": name, "X-Accel-Buffering": "no" };
  return { status: 200, headers, body: "", stream: begin };
}

async function livePageRoute(path: string): Promise<Answer | null> {
  const file = await pageFile(path);
  return file && { status: 200, ...file };
}

function throwNotFound(backend: GatewayBackend): never {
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

function parseSlot(path: string): number {
  const text = path.slice(SLOT_PREFIX.length);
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
  const headers = { ...BYTES_TYPE, "Destiny-Seq": String(proven.checkpoint.seq) };
  return { status: 200, headers, body: encodeProvenEntry(proven) };
}

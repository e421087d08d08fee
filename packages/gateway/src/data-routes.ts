import type { IncomingMessage } from "node:http";
import { present } from "@destiny/core/kernel/invariant";
import type { GatewayBackend, ReceiptReply, RouteContext } from "./backend/backend.ts";
import { CallTrace } from "./backend/call-trace.ts";
import { headersOf } from "./backend/execute.ts";
import { callRoute } from "./call-routes.ts";
import { eventsRoute } from "./event-routes.ts";
import { helpText } from "./help-text.ts";
import { type Answer, answerIfRead, json, TEXT_TYPE } from "./http/answer.ts";
import { HttpError } from "./http/http-error.ts";
import { badQuery, keyOf, pathOf, queryOf, refuseQuery } from "./http/target.ts";
import { openApiDocument } from "./openapi/document.ts";
import { toOlderDocument } from "./openapi/older-document.ts";
import { hasReceipts, RECEIPTS_PATH } from "./openapi/receipt-paths.ts";
import { STATUS_HANDLERS } from "./status-routes.ts";
import { isStorePath, storeRoute } from "./store/store-routes.ts";
import { subscribeRoute } from "./subscribe-route.ts";

export const CALL_PREFIX = "/call/";
export const OPENAPI_PATH = "/openapi.json";
const SUBSCRIBE_PREFIX = "/subscribe/";
const ATTACHMENTS_PATH = /^\/attachments(\/|$)/;
const SEALED_PREFIX = "/sealed/";
const EVENTS_PATH = "/events";
const DESCRIPTION_PATHS = ["/", "/call", OPENAPI_PATH];

/** Whether the path only describes the gateway or its service. */
export function isOpenPath(path: string): boolean {
  return DESCRIPTION_PATHS.includes(path) || STATUS_HANDLERS.has(path);
}

/** Whether the path is one at which every gateway reads or writes the service's data. */
export function isDataPath(path: string): boolean {
  return (
    isStorePath(path) ||
    path === EVENTS_PATH ||
    ATTACHMENTS_PATH.test(path) ||
    path.startsWith(SEALED_PREFIX) ||
    path.startsWith(SUBSCRIBE_PREFIX) ||
    path.startsWith(`${RECEIPTS_PATH}/`)
  );
}

/**
 * Answers the routes that a replica's gateway and `destiny gateway` share. Throws or rejects with an
 * {@link HttpError} or what the backend rejects with.
 */
export async function dataRoute(request: IncomingMessage, context: RouteContext): Promise<Answer> {
  const trace = new CallTrace();
  try {
    return trace.explain(await routeOnce(request, { trace, ...context }));
  } catch (error) {
    throw trace.explainError(error);
  }
}

/** Applies the request's idempotency key, if it has one. */
function routeOnce(request: IncomingMessage, context: RouteContext): Promise<Answer> {
  const path = pathOf(request);
  // These routes change nothing, and no answer with a plain value may be kept for a repeat.
  if (path.startsWith(SEALED_PREFIX))
    return import("./sealed-routes.ts").then(({ sealedRoute }) =>
      sealedRoute(request, path.slice(SEALED_PREFIX.length), context),
    );
  if (request.headers["idempotency-key"] === undefined || isRepeatable(request, path))
    return routePath(request, path, context);
  return context.backend.idempotency.answer(
    request,
    context.deadlineMillis,
    (keyed) => routePath(request, path, { ...context, keyed }),
    context.user,
  );
}

/** Whether a repeat does no harm and needs a new answer. A repeated request for a lock goes on waiting. */
function isRepeatable({ method }: IncomingMessage, path: string): boolean {
  return method === "GET" || method === "HEAD" || path.startsWith("/locks/") || ATTACHMENTS_PATH.test(path);
}

function routePath(request: IncomingMessage, path: string, context: RouteContext): Promise<Answer> {
  if (ATTACHMENTS_PATH.test(path))
    return import("./attachments/attachment-routes.ts").then(({ attachmentRoute }) =>
      attachmentRoute(request, path.replace(ATTACHMENTS_PATH, ""), context),
    );
  return isStorePath(path) ? storeRoute(request, path, context) : otherRoute(request, path, context);
}

async function otherRoute(request: IncomingMessage, path: string, context: RouteContext): Promise<Answer> {
  const { backend } = context;
  if (path === EVENTS_PATH && backend.service().kind !== "store") return eventsRoute(request, context);
  if (path.startsWith(SUBSCRIBE_PREFIX))
    return subscribeRoute(request, keyOf(path, SUBSCRIBE_PREFIX), context);
  if (path.startsWith(CALL_PREFIX)) return callRoute(request, keyOf(path, CALL_PREFIX), context);
  if (path.startsWith(`${RECEIPTS_PATH}/`))
    return receiptRoute(request, path.slice(RECEIPTS_PATH.length), context);
  if (DESCRIPTION_PATHS.includes(path)) await backend.refreshService?.();
  if (path === OPENAPI_PATH) return answerIfRead(request, json(documentFor(request, backend)));
  refuseQuery(request);
  const answer = STATUS_HANDLERS.get(path);
  return answerIfRead(
    request,
    answer === undefined ? descriptionRoute(path, backend) : await answer(backend),
  );
}

/**
 * `/receipts/PATH`: does what `PATH` does, and answers with the receipt, also if the service refuses the
 * call.
 */
async function receiptRoute(request: IncomingMessage, path: string, context: RouteContext): Promise<Answer> {
  if (!hasReceipts(path)) {
    const paths = "/receipts/call/NAME, /receipts/kv/KEY, /receipts/kv and /receipts/txn";
    throw new HttpError(404, "no-such-path", `Receipts are at ${paths}.`);
  }
  // A request takes several operations while the store builds its index. The last operation has the outcome.
  const replies: ReceiptReply[] = [];
  try {
    await routePath(request, path, { ...context, onReceipt: (reply) => void replies.push(reply) });
  } catch (error) {
    const isOutcome = error instanceof HttpError && error.status !== 503 && error.status !== 504;
    if (replies.at(-1)?.receipt === undefined || !isOutcome) throw error;
  }
  const reply = present(replies.at(-1), "the reply of a route that has succeeded");
  return json(reply.receipt, headersOf(reply, context));
}

/** The document of `GET /openapi.json`, in OpenAPI 3.1 or, with `?openapi=3.0`, in OpenAPI 3.0. */
function documentFor(request: IncomingMessage, backend: GatewayBackend): object {
  const { openapi = "3.1" } = queryOf(request, ["openapi"]);
  if (openapi !== "3.0" && openapi !== "3.1") throw badQuery("The parameter openapi must be 3.0 or 3.1.");
  const document = openApiDocument(backend.service(), backend);
  return openapi === "3.0" ? toOlderDocument(document) : document;
}

/** Answers the routes that describe the gateway and its service. */
function descriptionRoute(path: string, backend: GatewayBackend): Answer {
  const service = backend.service();
  if (path === "/")
    return { status: 200, headers: { ...TEXT_TYPE, Vary: "Accept" }, body: helpText(service, backend) };
  if (path === "/call") return json(service);
  const own =
    service.kind === "store"
      ? "/kv/KEY, /kv, /txn, /watch, /leases, /locks/NAME"
      : "/call/NAME, /subscribe/NAME, /events";
  throw new HttpError(
    404,
    "no-such-path",
    `There are /, ${own}, /receipts/PATH, /openapi.json, /status, /metrics, /livez and /readyz.`,
  );
}

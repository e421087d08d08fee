import type { IncomingMessage } from "node:http";
import { encodeProvenEntry } from "@destiny/core/replica/checkpoints/proven-entry";
import { encodeUtf8 } from "@destiny/core/wire/utf8";
import type { ReplicaBackend, ReplicaContext } from "./backend/backend.ts";
import { CALL_PREFIX, dataRoute, isDataPath, OPENAPI_PATH } from "./data-routes.ts";
import { EPOCHS_PATH, epochsRoute } from "./epochs-route.ts";
import { RELAY_ONLY_HELP } from "./help-text.ts";
import { type Answer, answerIfRead, BYTES_TYPE, JSON_TYPE, json, TEXT_TYPE } from "./http/answer.ts";
import { HttpError } from "./http/http-error.ts";
import { keyOf, pathOf, refuseQuery, withoutQuery } from "./http/target.ts";
import { asksForWebSocket } from "./http/web-socket.ts";
import { pageFile, prefersPage } from "./page-files.ts";
import { isRelayPath, relayRoute } from "./relay-routes.ts";
import { STATUS_HANDLERS } from "./status-routes.ts";

const PROOF_PREFIX = "/proof/";
const SLOT_PREFIX = "/batches/";

/**
 * Answers a request to a replica's gateway. Throws or rejects with an {@link HttpError} or what the backend
 * rejects with.
 */
export function route(request: IncomingMessage, context: ReplicaContext): Promise<Answer> {
  const path = pathOf(request);
  if (isDataPath(path) || path.startsWith(CALL_PREFIX) || path === OPENAPI_PATH)
    return dataRoute(request, context);
  return replicaRoute(request, path, context.backend).then((answer) => answer ?? dataRoute(request, context));
}

/**
 * As {@link route}, for a gateway that only relays. It serves what pages need, and descriptions of the replica
 * and the service. It does nothing with its own key, and shows no data.
 */
export async function relayOnlyRoute(request: IncomingMessage, context: ReplicaContext): Promise<Answer> {
  const path = pathOf(request);
  if (isRelayPath(path) || (path === EPOCHS_PATH && context.backend.epochs !== undefined))
    return route(request, context);
  if (!touchesData(request)) {
    if (STATUS_HANDLERS.has(path) || path === "/call" || path === OPENAPI_PATH)
      return route(request, context);
    const answer = await replicaRoute(request, path, context.backend);
    if (answer !== null) return answer;
    if (path === "/") return { status: 200, headers: TEXT_TYPE, body: RELAY_ONLY_HELP };
  }
  throw new HttpError(
    403,
    "relay-only",
    'This gateway only relays calls that clients have signed. Use your own key, with the library or destiny gateway. For plain HTTP here, replace "relayOnly" in replica.json with "tokenFile", or in a test pass relayOnly: false to startCluster.',
  );
}

/** Answers the routes that need a replica, such as the live page. Resolves with null for any other path. */
async function replicaRoute(
  request: IncomingMessage,
  path: string,
  backend: ReplicaBackend,
): Promise<Answer | null> {
  if (path === EPOCHS_PATH && backend.epochs !== undefined) return epochsRoute(request, backend.epochs);
  refuseQuery(request);
  if (path.startsWith(PROOF_PREFIX))
    return answerIfRead(request, provenEntry(keyOf(path, PROOF_PREFIX), backend));
  if (isRelayPath(path)) return relayRoute(request, backend.relays);
  if (path.startsWith(SLOT_PREFIX)) return answerIfRead(request, json(backend.slot(parseSlot(path))));
  if (path === "/live")
    return answerIfRead(request, { status: 200, headers: JSON_TYPE, body: backend.live() });
  const file = await pageFile(path === "/" && prefersPage(request.headers.accept) ? "/page.html" : path);
  return file && answerIfRead(request, { status: 200, ...file });
}

/**
 * Whether a request may execute a command or reveal a value. All others show only the gateway's status, its
 * page and its routes.
 */
export function touchesData(request: IncomingMessage): boolean {
  const { method, url = "" } = request;
  if (method !== "GET" && method !== "HEAD") return true;
  const path = withoutQuery(url);
  return (
    isDataPath(path) || path === EPOCHS_PATH || path.startsWith(PROOF_PREFIX) || asksForWebSocket(request)
  );
}

function parseSlot(path: string): number {
  const text = path.slice(SLOT_PREFIX.length);
  if (!/^[1-9]\d{0,15}$/.test(text))
    throw new HttpError(400, "bad-slot", "Give the number of a slot: 1, 2 and so on.");
  return Number(text);
}

/** Returns the key's value at the newest stable checkpoint, with a proof for the client's `verifyEntry`. */
function provenEntry(key: string, backend: ReplicaBackend): Answer {
  const proven = backend.prove(encodeUtf8(key));
  if (proven === null) {
    const message =
      "There is no proven checkpoint here yet: ask after some hundred commands, or another replica.";
    throw new HttpError(503, "no-checkpoint", message);
  }
  const headers = { ...BYTES_TYPE, "Destiny-Seq": String(proven.checkpoint.seq) };
  return { status: 200, headers, body: encodeProvenEntry(proven) };
}

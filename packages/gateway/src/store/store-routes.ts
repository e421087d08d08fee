import type { IncomingMessage } from "node:http";
import { CursorTooOldError } from "@destiny/client/client-errors";
import { deletionOf, rangeOf } from "@destiny/client/store/parse-transaction";
import { present } from "@destiny/core/kernel/invariant";
import { encodeKey, onlyReads } from "@destiny/core/key-value/requests";
import { decodeChange, EventType, type LeaseResult } from "@destiny/core/key-value/results";
import type { NumberedEvent } from "@destiny/core/replica/state/events/event-questions";
import { decodeUtf8, isUtf8 } from "@destiny/core/wire/utf8";
import type { RouteContext } from "../backend/backend.ts";
import { READ_PARAMETERS, refuseConsistency, withConsistency } from "../backend/consistency.ts";
import type { StreamedEvent } from "../backend/event-streams.ts";
import { type Answer, json, methodNotAllowedError } from "../http/answer.ts";
import { lastEventIdOf } from "../http/event-source.ts";
import { HttpError } from "../http/http-error.ts";
import { readJsonBody } from "../http/read-json.ts";
import { badQuery, flagOf, keyOf, queryOf, refuseQuery, wholeNumberOf } from "../http/target.ts";
import { askStore, runStep, transact } from "./ask-store.ts";
import { hasEntityTags, keyRoute } from "./key-routes.ts";
import { lockRoute } from "./lock-route.ts";
import { entryJson, stepJson } from "./store-json.ts";
import { parsed, transactionOfJson } from "./transaction-schema.ts";

const RANGE_PARAMETERS = ["prefix", "from", "to", "limit"] as const;
const PAGE_PARAMETERS = [...RANGE_PARAMETERS, "after", "reverse", "keysOnly", ...READ_PARAMETERS] as const;

const KEY_PREFIX = "/kv/";
const LEASE_PREFIX = "/leases/";
const LOCK_PREFIX = "/locks/";

/** Whether the path is one of the key-value store. */
export function isStorePath(path: string): boolean {
  return /^\/((kv|leases|locks)\/|(kv|leases|txn|watch)$)/.test(path);
}

/** Whether the request's route obeys `If-Match` and `If-None-Match`. */
export function takesEntityTags({ url = "" }: IncomingMessage, context: RouteContext): boolean {
  return url.startsWith(KEY_PREFIX) && !/\?(.*&)?revisions/.test(url) && hasEntityTags(context);
}

/** Answers a request for which {@link isStorePath} holds. */
export function storeRoute(request: IncomingMessage, path: string, context: RouteContext): Promise<Answer> {
  const { kind, name } = context.backend.service();
  // Only a service made by `defineService` is refused. Any other service may wrap the store, and then
  // understands its operations.
  if (kind === "functions") {
    const message = `This cluster runs the service ${name}, not the key-value store. Use POST /call/NAME: GET / lists the names.`;
    throw new HttpError(400, "bad-operation", message);
  }
  if (path.startsWith(KEY_PREFIX)) return keyRoute(request, keyOf(path, KEY_PREFIX), context);
  if (path.startsWith(LEASE_PREFIX)) return leaseRoute(request, path.slice(LEASE_PREFIX.length), context);
  if (path.startsWith(LOCK_PREFIX)) return lockRoute(request, keyOf(path, LOCK_PREFIX), context);
  if (path === "/kv") return rangeRoute(request, context);
  if (path === "/leases") return grantRoute(request, context);
  if (path === "/watch") return watchRoute(request, context);
  return transactionRoute(request, context);
}

/** `POST /leases?ttlMillis=N` takes a lease, which belongs to this gateway's key. */
async function grantRoute(request: IncomingMessage, context: RouteContext): Promise<Answer> {
  if (request.method !== "POST") throw methodNotAllowedError("POST");
  const ttlMillis = wholeNumberOf("ttlMillis", queryOf(request, ["ttlMillis"]).ttlMillis);
  if (ttlMillis === undefined)
    throw badQuery("Give the lease's time to live, as in /leases?ttlMillis=10000.");
  const { result, headers } = await askStore({ type: "grant", ttlMillis }, "lease", context);
  return json(leaseJson(result), { ...headers, Location: `leases/${result.lease}` }, 201);
}

/**
 * `/leases/ID`: `GET` tells how long the lease has left, `POST` renews the lease, and `DELETE` revokes it.
 */
async function leaseRoute(request: IncomingMessage, id: string, context: RouteContext): Promise<Answer> {
  refuseQuery(request);
  if (!/^[1-9]\d{0,13}$/.test(id)) throw new HttpError(400, "bad-path", "A lease's id is a positive number.");
  const lease = Number(id);
  switch (request.method) {
    case "GET":
    case "HEAD": {
      const { result, headers } = await askStore({ type: "timeToLive", lease }, "lease", context);
      return json({ ...leaseJson(result), keys: result.keys.map(decodeUtf8) }, headers);
    }
    case "POST": {
      const { result, headers } = await askStore({ type: "keepAlive", lease }, "lease", {
        ...context,
        isUrgent: true,
      });
      return json(leaseJson(result), headers);
    }
    case "DELETE": {
      const { result, headers } = await askStore({ type: "revoke", lease }, "revoked", context);
      return json({ deleted: result.deleted, revision: result.revision }, headers);
    }
    default:
      throw methodNotAllowedError("GET, HEAD, POST, DELETE");
  }
}

function leaseJson({ lease, ttlMillis, remainingMillis }: LeaseResult): object {
  return { id: lease, ttlMillis, remainingMillis };
}

/** `GET /kv` reads one page of a range, and `DELETE /kv` deletes a range. */
async function rangeRoute(request: IncomingMessage, context: RouteContext): Promise<Answer> {
  const { method } = request;
  if (method !== "GET" && method !== "HEAD" && method !== "DELETE")
    throw methodNotAllowedError("GET, HEAD, DELETE");
  const query = queryOf(request, method === "DELETE" ? RANGE_PARAMETERS : PAGE_PARAMETERS);
  const range = {
    ...query,
    limit: wholeNumberOf("limit", query.limit),
    reverse: flagOf("reverse", query.reverse),
    keysOnly: flagOf("keysOnly", query.keysOnly),
  };
  const step = parsed(() => (method === "DELETE" ? deletionOf(range) : rangeOf(range)));
  const { result, revision, headers } = await runStep(step, withConsistency(request, context, query));
  const { type: _, ...body } = stepJson(step, result);
  return json({ ...body, revision }, headers);
}

/** `POST /txn`: compares, and executes one of two lists of steps. */
async function transactionRoute(request: IncomingMessage, context: RouteContext): Promise<Answer> {
  if (request.method !== "POST") throw methodNotAllowedError("POST");
  const query = queryOf(request, READ_PARAMETERS);
  const transaction = transactionOfJson(await readJsonBody(request));
  if (!onlyReads(transaction)) refuseConsistency(query, "This transaction");
  const { result, headers } = await transact(transaction, withConsistency(request, context, query));
  const { succeeded, revision } = result;
  const steps = succeeded ? transaction.success : transaction.failure;
  const results = steps.map((step, index) =>
    stepJson(step, present(result.results[index], "a step's result")),
  );
  return json({ succeeded, revision, results }, headers);
}

/** `GET /watch`: the changes of a key, or of the keys with a prefix, as server-sent events. */
async function watchRoute(request: IncomingMessage, context: RouteContext): Promise<Answer> {
  if (request.method !== "GET") throw methodNotAllowedError("GET");
  const { key, prefix, after: given } = queryOf(request, ["key", "prefix", "after"]);
  if (key !== undefined && prefix !== undefined) throw badQuery("Give either key or prefix.");
  const filter = { key: encodeKey(key ?? prefix ?? ""), isPrefix: key === undefined };
  const start = watchStartOf(lastEventIdOf(request) ?? given);

  // A transaction that only compares serves three purposes: it returns the present revision, it makes the
  // store emit its changes, and it fails unless the gateway may read the watched keys.
  const compare = [{ key: key ?? prefix ?? "", target: "exists", operator: "=", operand: 1 }] as const;
  const { revision } = (await transact({ compare }, context)).result;
  const after = start ?? revision;
  if (after !== "oldest" && after > revision)
    throw new HttpError(400, "bad-cursor", `The store's revision is only ${revision}.`);
  if (after === 0) await refuseUnrecorded({ key, prefix }, context);
  const { events, streams } = context.backend;
  return streams.answer(request, {
    after: after === "oldest" ? undefined : String(after),
    read: (signal, offer) => {
      const onProgress = (position: number): void => offer(String(position));
      const selects = (event: NumberedEvent): boolean => isUtf8(event.key);
      return changesOf(
        events.read({ after, filter, signal, onProgress, selects, present: (event) => event }),
      );
    },
  });
}

function watchStartOf(given: string | undefined): number | "oldest" | undefined {
  if (given === undefined || given === "oldest") return given;
  if (/^\d{1,15}$/.test(given)) return Number(given);
  const message = "A watch begins after a revision or a cursor, which is a number, or with ?after=oldest.";
  throw new HttpError(400, "bad-cursor", message);
}

/** The store has no events for what was written before it kept revisions. Such keys have the revision 1. */
async function refuseUnrecorded(
  { key, prefix }: Record<"key" | "prefix", string | undefined>,
  context: RouteContext,
): Promise<void> {
  if (key !== undefined) {
    const compare = [{ key, target: "createRevision", operator: "=", operand: 1 }] as const;
    if ((await transact({ compare }, context)).result.succeeded) throw CursorTooOldError.unrecorded(key);
    return;
  }
  for (let after: string | undefined, more = true; more;) {
    const { result } = await runStep(rangeOf({ prefix, after, keysOnly: true, limit: 1_000 }), context);
    const old = result.entries.find(({ revisions }) => revisions.createRevision === 1);
    if (old !== undefined) throw CursorTooOldError.unrecorded(decodeUtf8(old.key));
    const last = result.entries.at(-1);
    after = last && decodeUtf8(last.key);
    more = result.more && last !== undefined;
  }
}

async function* changesOf(events: AsyncIterable<NumberedEvent>): AsyncGenerator<StreamedEvent> {
  for await (const { type, key: bytes, data, number: cursor } of events) {
    if (type === EventType.Start) continue;
    const key = decodeUtf8(bytes);
    const { revision, stored } = decodeChange(data);
    // The value becomes text only when the stream sends it, so a stream that waits for room holds no copy.
    const change = {
      cursor,
      toJSON: () => ({ type, ...(stored === null ? { key } : entryJson(key, stored)), revision, cursor }),
    };
    yield change;
  }
}

import type { IncomingMessage } from "node:http";
import {
  decodeExisted,
  decodeValue,
  encodeDelete,
  encodeGet,
  encodePut,
} from "@destiny/core/key-value/plain-operations";
import type { Step } from "@destiny/core/key-value/requests";
import { OperationKind } from "@destiny/core/service/interface/operation";
import { VALUE_BYTES_MAX } from "@destiny/core/service/storage/entries";
import type { RouteContext } from "../backend/backend.ts";
import { READ_PARAMETERS, withConsistency } from "../backend/consistency.ts";
import { execute, sharingDeadline } from "../backend/execute.ts";
import { type Answer, BYTES_TYPE, json, methodNotAllowedError } from "../http/answer.ts";
import { HttpError } from "../http/http-error.ts";
import { readBody } from "../http/read-body.ts";
import { flagOf, queryOf, refuseQuery, wholeNumberOf } from "../http/target.ts";
import { ofType, runStep, type StoreAnswer, transact, withShortResult } from "./ask-store.ts";
import {
  alternativesOf,
  entityTagOf,
  matchesTag,
  type Preconditions,
  preconditionsOf,
} from "./entity-tags.ts";
import { entryJson } from "./store-json.ts";

const GET_PARAMETERS = ["revisions", ...READ_PARAMETERS] as const;

/**
 * `GET`, `PUT` and `DELETE` of `/kv/KEY`. Without a condition or a parameter, they are the store's plain
 * operations.
 */
export function keyRoute(request: IncomingMessage, key: string, context: RouteContext): Promise<Answer> {
  // Refuse a URL that ends with "?": the question mark was probably meant as part of the key.
  if (request.url?.endsWith("?")) refuseQuery(request);
  switch (request.method) {
    case "GET":
    case "HEAD": {
      const query = queryOf(request, GET_PARAMETERS);
      const reading = withConsistency(request, context, query);
      return flagOf("revisions", query.revisions) ? getEntry(key, reading) : get(request, key, reading);
    }
    case "PUT":
      return put(request, key, context);
    case "DELETE":
      return remove(request, key, context);
    default:
      throw methodNotAllowedError("GET, HEAD, PUT, DELETE");
  }
}

/** Whether the gateway gives entity tags, and obeys `If-Match` and `If-None-Match`. */
export function hasEntityTags({ backend }: RouteContext): boolean {
  return backend.service().kind === "store";
}

async function get(request: IncomingMessage, key: string, context: RouteContext): Promise<Answer> {
  const conditions = hasEntityTags(context) ? preconditionsOf(request.headers) : null;
  const { result, headers: place } = await execute(OperationKind.Query, encodeGet(key), context);
  const value = decodeValue(result);
  if (value === undefined) throw absentKeyError(place);
  if (!hasEntityTags(context)) return { status: 200, headers: { ...place, ...BYTES_TYPE }, body: value };
  const headers = { ETag: entityTagOf(value), ...place };
  if (conditions?.match !== undefined && !matchesTag(conditions.match, headers.ETag))
    throw conditionFailedError(headers);
  if (matchesTag(conditions?.noneMatch, headers.ETag)) return { status: 304, headers, body: "" };
  return { status: 200, headers: { "Content-Type": "application/octet-stream", ...headers }, body: value };
}

async function getEntry(key: string, context: RouteContext): Promise<Answer> {
  const { result, revision, headers } = await runStep({ type: "get", key } as const, context);
  return json({ entry: result.stored && entryJson(key, result.stored), revision }, headers);
}

async function put(request: IncomingMessage, key: string, context: RouteContext): Promise<Answer> {
  const lease = wholeNumberOf("lease", queryOf(request, ["lease"]).lease) ?? 0;
  const conditions = preconditionsOf(request.headers);
  const value = await readBody(request, VALUE_BYTES_MAX);
  const { result: existed, headers } =
    conditions === null && lease === 0
      ? await writePlain(encodePut(key, value), context)
      : await writeIf({ type: "put", key, value, lease }, conditions, context);
  const tagged = hasEntityTags(context) ? { ETag: entityTagOf(value), ...headers } : headers;
  return { status: existed ? 204 : 201, headers: tagged, body: "" };
}

async function remove(request: IncomingMessage, key: string, context: RouteContext): Promise<Answer> {
  refuseQuery(request);
  const conditions = preconditionsOf(request.headers);
  const { result: existed, headers } =
    conditions === null
      ? await writePlain(encodeDelete(key), context)
      : await writeIf({ type: "delete", key }, conditions, context);
  if (!existed) throw absentKeyError(headers);
  return { status: 204, headers, body: "" };
}

/** Executes an unconditional write. The result says whether the key existed. */
async function writePlain(operation: Uint8Array, context: RouteContext): Promise<StoreAnswer<boolean>> {
  const { result, headers } = await execute(OperationKind.Command, operation, withShortResult(context));
  return { result: decodeExisted(result), headers };
}

/**
 * Executes a write if its conditions hold, and throws status 412 otherwise. The result says whether the key
 * existed. Each alternative is tried in a transaction that compares and writes atomically.
 */
async function writeIf(
  step: Step & { readonly type: "put" | "delete"; readonly key: string },
  conditions: Preconditions | null,
  context: RouteContext,
): Promise<StoreAnswer<boolean>> {
  const remaining = sharingDeadline(context);
  for (const compare of conditions === null ? [[]] : alternativesOf(step.key, conditions)) {
    const { result, headers } = await transact(
      { withRevisions: false, compare, success: [step] },
      remaining(),
    );
    if (result.succeeded) return { result: ofType(result.results[0], step.type).existed, headers };
  }
  throw conditionFailedError({});
}

function absentKeyError(headers: Answer["headers"]): HttpError {
  return new HttpError(404, "no-such-key", "The key has no value.", headers);
}

function conditionFailedError(headers: Answer["headers"]): HttpError {
  const message = "The key is not as If-Match or If-None-Match requires, and nothing has changed.";
  return new HttpError(412, "condition-failed", message, headers);
}

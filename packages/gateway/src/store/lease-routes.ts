import type { IncomingMessage } from "node:http";
import type { LeaseResult } from "@destiny/core/key-value/results";
import { decodeUtf8 } from "@destiny/core/wire/utf8";
import type { RouteContext } from "../backend/backend.ts";
import { type Answer, json, methodNotAllowedError } from "../http/answer.ts";
import { HttpError } from "../http/http-error.ts";
import { badQuery, queryOf, refuseQuery, wholeNumberOf } from "../http/target.ts";
import { askStore } from "./ask-store.ts";

/** `POST /leases?ttlMillis=N` takes a lease, which belongs to this gateway's key. */
export async function grantRoute(request: IncomingMessage, context: RouteContext): Promise<Answer> {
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
export async function leaseRoute(
  request: IncomingMessage,
  id: string,
  context: RouteContext,
): Promise<Answer> {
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

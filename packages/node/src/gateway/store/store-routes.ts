import type { IncomingMessage } from "node:http";
import type { Answer } from "../answer.ts";
import type { RouteContext } from "../backend.ts";
import { HttpError } from "../http-error.ts";
import { keyOf, refuseQuery } from "../target.ts";
import { hasEntityTags, keyRoute } from "./key-routes.ts";
import { grantRoute, leaseRoute } from "./lease-routes.ts";
import { lockRoute } from "./lock-route.ts";
import { rangeRoute, transactionRoute } from "./range-routes.ts";
import { watchRoute } from "./watch-route.ts";

const KEYS = "/kv/";
const LEASES = "/leases/";
const LOCKS = "/locks/";

/** Whether the path is one of the key-value store. */
export function isStorePath(path: string): boolean {
  return /^\/((kv|leases|locks)\/|(kv|leases|txn|watch)$)/.test(path);
}

/** Whether the request's route obeys `If-Match` and `If-None-Match`. */
export function takesEntityTags({ url = "" }: IncomingMessage, context: RouteContext): boolean {
  return url.startsWith(KEYS) && !url.includes("?revisions") && hasEntityTags(context);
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
  if (path.startsWith(KEYS)) return keyRoute(request, keyOf(path, KEYS), context);
  if (path.startsWith(LEASES)) return leaseRoute(request, path.slice(LEASES.length), context);
  if (path.startsWith(LOCKS)) return lockRoute(request, keyOf(path, LOCKS), context);
  if (path === "/kv") return rangeRoute(request, context);
  if (path === "/leases") return grantRoute(request, context);
  if (path === "/watch") return watchRoute(request, context);
  refuseQuery(request);
  return transactionRoute(request, context);
}

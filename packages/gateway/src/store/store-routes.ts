import type { IncomingMessage } from "node:http";
import type { RouteContext } from "../backend/backend.ts";
import type { Answer } from "../http/answer.ts";
import { HttpError } from "../http/http-error.ts";
import { keyOf } from "../http/target.ts";
import { hasEntityTags, keyRoute } from "./key-routes.ts";
import { grantRoute, leaseRoute } from "./lease-routes.ts";
import { lockRoute } from "./lock-route.ts";
import { rangeRoute, transactionRoute } from "./range-routes.ts";
import { watchRoute } from "./watch-route.ts";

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

import type { IncomingMessage } from "node:http";
import { EPOCHS_PATH, fetchedEpochsRoute } from "./epochs-route.ts";
import type { Answer } from "./http/answer.ts";
import { pathOf } from "./http/target.ts";
import type { ClientRelays } from "./relay/client-relays.ts";
import type { FetchedEpochs } from "./relay/fetched-epochs.ts";
import { isRelayPath, relayRoute } from "./relay-routes.ts";

/** What `destiny gateway` needs to serve pages. */
export interface PageBackend {
  readonly relays: ClientRelays;
  readonly epochs: FetchedEpochs;
}

/** Whether a request is for the routes that `destiny/browser` uses, which do nothing with the gateway's key. */
export function isForPages(request: IncomingMessage): boolean {
  const path = pathOf(request);
  return path === EPOCHS_PATH || isRelayPath(path);
}

/** Answers the routes of `destiny gateway` that `destiny/browser` uses. Returns undefined for other paths. */
export function pageRoute(request: IncomingMessage, backend: PageBackend): Promise<Answer> | undefined {
  if (!isForPages(request)) return undefined;
  return pathOf(request) === EPOCHS_PATH
    ? fetchedEpochsRoute(request, backend.epochs)
    : relayRoute(request, backend.relays);
}

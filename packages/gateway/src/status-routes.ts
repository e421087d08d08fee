import type { IncomingMessage } from "node:http";
import type { StatusBackend } from "./backend/backend.ts";
import { type Answer, answerIfRead, json, METRICS_TYPE, TEXT_TYPE } from "./http/answer.ts";
import { HttpError } from "./http/http-error.ts";
import { pathOf, refuseQuery } from "./http/target.ts";

type StatusHandler = (backend: StatusBackend) => Answer | Promise<Answer>;

/** The read-only status endpoints. */
export const STATUS_HANDLERS: ReadonlyMap<string, StatusHandler> = new Map<string, StatusHandler>([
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

async function answerReadiness(backend: StatusBackend): Promise<Answer> {
  const reasons = await backend.unreadiness();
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
  return { status: 200, headers: { "Content-Type": METRICS_TYPE }, body: await backend.metrics() };
}

import type { IncomingMessage } from "node:http";
import type { Subscriber } from "@destiny/client/live/audience";
import { LiveStream } from "@destiny/client/live/live-stream";
import { callIdOf } from "@destiny/core/service/interface/call-id";
import { encodeOperation, OperationKind } from "@destiny/core/service/interface/operation";
import { UNSTATED, versionOf, withVersion } from "@destiny/core/service/interface/version-tag";
import { decodeJson } from "@destiny/core/service/values/canonical-json";
import { type Outcome, OutcomeCode } from "@destiny/core/wire/clients/reply";
import type { RouteContext } from "./backend/backend.ts";
import type { StreamedEvent } from "./backend/event-streams.ts";
import { callError, encodeCall, factsFor, functionOf } from "./call-routes.ts";
import { type Answer, methodNotAllowedError } from "./http/answer.ts";
import { HttpError } from "./http/http-error.ts";
import { jsonIn } from "./http/read-json.ts";
import { queryOf } from "./http/target.ts";
import { statedVersionOf } from "./http/version-header.ts";

/** The id of every stream. It names no position, and only shows that a request is a reconnection. */
const STREAM_ID = "live";

/** `GET /subscribe/NAME?argument=JSON`: a query's result and then each new one, as server-sent events. */
export async function subscribeRoute(
  request: IncomingMessage,
  name: string,
  context: RouteContext,
): Promise<Answer> {
  if (request.method !== "GET") throw methodNotAllowedError("GET");
  // An `EventSource` cannot send the header of the version. `after` has no effect, and lets a page reopen
  // every kind of stream in the same way.
  const { argument, version } = queryOf(request, ["argument", "version", "after"]);
  const stated = version || statedVersionOf(request);
  const { kind, sealed } = functionOf(await factsFor(name, context), name, stated);
  if (kind === "command")
    throw new HttpError(404, "no-such-call", `${name} is a command, and only a query can be subscribed to.`);
  const call = withVersion(
    encodeCall(name, jsonIn(argument ?? "", "The parameter argument"), sealed),
    stated ?? UNSTATED,
  );

  const operation = encodeOperation(OperationKind.Query, call);
  const { streams, subscriptions } = context.backend;
  const answer = await streams.answer(request, {
    after: STREAM_ID,
    read: (signal) =>
      new LiveStream({
        signal,
        present,
        subscribe: (each: Subscriber) => subscriptions.subscribe([operation], each),
      }),
  });
  const id = callIdOf(context.backend.service().caller, call);
  return { ...answer, headers: { ...answer.headers, "Destiny-Call-Id": id } };
}

/** A failure that a change of the state can end is an event. Any other failure ends the stream. */
function present(outcomes: readonly Outcome[]): StreamedEvent & Record<string, unknown> {
  const outcome = outcomes[0] as Outcome;
  if (outcome.ok) return { value: decodeJson(outcome.result), version: versionOf(outcome.result) };
  const error = callError(outcome, {});
  if (error.code === "call-failed" || outcome.code === OutcomeCode.ResultTooLarge) return { ...error.body };
  throw error;
}

import type { IncomingMessage } from "node:http";
import { cursorOf, numberOfCursor } from "@destiny/client/events/cursor";
import type { NumberedEvent } from "@destiny/core/replica/events/event-questions";
import { decodeJson } from "@destiny/core/service/canonical-json";
import { unlessMalformed } from "@destiny/core/wire/reader";
import type { RouteContext } from "./backend/backend.ts";
import { lastEventIdOf } from "./backend/event-streams.ts";
import { requireApplications } from "./backend/execute.ts";
import { type Answer, methodNotAllowedError } from "./http/answer.ts";
import { queryOf } from "./http/target.ts";

/**
 * `GET /events`: the service's events as server-sent events, from the oldest, after a cursor, or from now on.
 */
export async function eventsRoute(request: IncomingMessage, context: RouteContext): Promise<Answer> {
  if (request.method !== "GET") throw methodNotAllowedError("GET");
  requireApplications(context, "Events");
  const { events, streams } = context.backend;
  const query = queryOf(request, ["after"]);
  const after = await startingEventNumber(lastEventIdOf(request) ?? query.after, context);
  const present = ({ type, data, number }: NumberedEvent) => ({
    type,
    ...dataPart(data),
    cursor: cursorOf(events, number),
  });
  return streams.answer(request, {
    after: after === undefined ? undefined : cursorOf(events, after),
    read: (signal) => events.read({ after, signal, present }),
  });
}

async function startingEventNumber(
  after: string | undefined,
  context: RouteContext,
): Promise<number | undefined> {
  const { events } = context.backend;
  if (after === undefined) return undefined;
  return after === "now" ? events.newest(context.deadlineMillis) : numberOfCursor(events, after);
}

/**
 * The field with an event's data: `data` if the bytes are JSON, and otherwise `dataBase64`. A service that
 * `defineService` did not make may emit any bytes.
 */
function dataPart(data: Uint8Array): object {
  return (
    unlessMalformed(() => ({ data: decodeJson(data) })) ?? {
      dataBase64: Buffer.from(data).toString("base64"),
    }
  );
}

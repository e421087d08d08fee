import type { IncomingMessage } from "node:http";
import { cursorOf, numberOfCursor } from "@destiny/client/events/cursor";
import type { NumberedEvent } from "@destiny/core/replica/state/events/event-questions";
import { versionOf } from "@destiny/core/service/interface/version-tag";
import { decodeJson } from "@destiny/core/service/values/canonical-json";
import { unlessMalformed } from "@destiny/core/wire/reader";
import type { RouteContext } from "./backend/backend.ts";
import { type Answer, methodNotAllowedError } from "./http/answer.ts";
import { lastEventIdOf } from "./http/event-source.ts";
import { HttpError } from "./http/http-error.ts";
import { queryOf } from "./http/target.ts";
import { statedVersionsOf, VERSION_HEADER } from "./http/version-header.ts";

/**
 * `GET /events`: the service's events as server-sent events, from the first, from the oldest that is kept, after a
 * cursor, or from now on.
 */
export async function eventsRoute(request: IncomingMessage, context: RouteContext): Promise<Answer> {
  if (request.method !== "GET") throw methodNotAllowedError("GET");
  const { events, streams } = context.backend;
  const query = queryOf(request, ["after"]);
  const after = await startingEventNumber(lastEventIdOf(request) ?? query.after, context);
  const known = statedVersionsOf(request);
  const present = ({ type, data, number }: NumberedEvent) => {
    const event = { type, ...dataPart(data), cursor: cursorOf(events, number) };
    const { version, cursor } = event;
    if (version === undefined || known === undefined || known.includes(version)) return event;
    const message = `The next event is of version ${version}: add that version to ${VERSION_HEADER}, or skip the event with ?after=${cursor}.`;
    const versions = { client: known.join(", "), service: version };
    throw new HttpError(409, "other-version", message).withDetails({ versions, cursor });
  };
  return streams.answer(request, {
    after: typeof after === "number" ? cursorOf(events, after) : undefined,
    read: (signal, onProgress) =>
      events.read({ after, signal, present, onProgress: (number) => onProgress(cursorOf(events, number)) }),
  });
}

async function startingEventNumber(
  after: string | undefined,
  context: RouteContext,
): Promise<number | "oldest" | undefined> {
  const { events } = context.backend;
  if (after === undefined || after === "oldest") return after;
  return after === "now" ? events.newest(context.deadlineMillis) : numberOfCursor(events, after);
}

/**
 * The fields with an event's data: `data` and `version` if the bytes are JSON, and otherwise `dataBase64`. A
 * service that `defineService` did not make may emit any bytes.
 */
function dataPart(data: Uint8Array): { readonly version?: string | undefined; readonly dataBase64?: string } {
  return (
    unlessMalformed(() => ({ data: decodeJson(data), version: versionOf(data) })) ?? {
      dataBase64: Buffer.from(data).toString("base64"),
    }
  );
}

import type { IncomingMessage } from "node:http";
import { cursorOf } from "@destiny/client/events/cursor";
import { retryMillisOf } from "@destiny/core/service/collections/errors";
import { OperationKind } from "@destiny/core/service/interface/operation";
import {
  UNSTATED,
  versionOf,
  withoutVersion,
  withVersion,
} from "@destiny/core/service/interface/version-tag";
import { PlainDataError } from "@destiny/core/service/values/canonical-json";
import { plainValueIn, relaxed, type SealedPlace } from "@destiny/core/service/values/declared/sealed-places";
import { leftWith, uploadedIn } from "@destiny/core/service/values/declared/what-has-left";
import { readFailure } from "@destiny/core/service/values/failure-details";
import { encodeWrapped } from "@destiny/core/service/values/plain-data";
import { decodeCursorResult } from "@destiny/core/wire/clients/cursor-result";
import { type Outcome, OutcomeCode } from "@destiny/core/wire/clients/reply";
import type { RouteContext } from "./backend/backend.ts";
import { READ_PARAMETERS, refuseConsistency, withConsistency } from "./backend/consistency.ts";
import { executeOutcome } from "./backend/execute.ts";
import { type ServiceFacts, takesAttachments, takesSealedValues } from "./backend/service-facts.ts";
import { type Answer, JSON_TYPE, methodNotAllowedError } from "./http/answer.ts";
import { HttpError, httpErrorOfOutcome, RETRY_HEADERS } from "./http/http-error.ts";
import { readJsonBody } from "./http/read-json.ts";
import { badQuery, flagOf, queryOf } from "./http/target.ts";
import { statedVersionOf, VERSION_HEADER } from "./http/version-header.ts";

const NEWLINE = Uint8Array.of(0x0a);
const NOT_PASSED_ON =
  "This gateway has received the argument, so its operator could read it. The call was not sent to the replicas.";

/** `POST /call/NAME`: calls a command or query with the body as its argument, and answers with its result. */
export async function callRoute(
  request: IncomingMessage,
  name: string,
  context: RouteContext,
): Promise<Answer> {
  if (request.method !== "POST") throw methodNotAllowedError("POST");
  const service = await factsFor(name, context);
  const stated = statedVersionOf(request);
  const called = functionOf(service, name, stated);
  const query = queryOf(request, [...READ_PARAMETERS, "cursor"]);
  const wantsCursor = flagOf("cursor", query.cursor);
  if (called.kind === "command" && wantsCursor)
    throw badQuery(`${name} is a command, and only a query gives a cursor.`);
  if (called.kind === "command") refuseConsistency(query, `The command ${name}`);
  const argument = await readJsonBody(request);
  const call = withVersion(encodeCall(name, argument, called.sealed), stated ?? UNSTATED);

  const kind = called.kind === "command" ? OperationKind.Command : OperationKind.Query;
  const chosen = withConsistency(request, context, query);
  const { outcome, headers: place } = await (wantsCursor
    ? queryWithCursor(call, chosen)
    : executeOutcome(kind, call, chosen));
  const version = (outcome.ok ? versionOf(outcome.result) : undefined) ?? service.version;
  const headers = {
    ...place,
    "Destiny-Caller": service.caller,
    [VERSION_HEADER]: encodeURIComponent(version),
  };
  if (outcome.ok) {
    return {
      status: 200,
      headers: { ...headers, ...JSON_TYPE },
      body: Buffer.concat([withoutVersion(outcome.result), NEWLINE]),
    };
  }
  // An edit may have removed the function, or changed its kind.
  if (outcome.code === OutcomeCode.Malformed) await context.backend.refreshService?.();
  throw callError(outcome, headers, argument);
}

/** Orders a query, and adds the header with the cursor after which the events continue. */
async function queryWithCursor(call: Uint8Array, context: RouteContext): ReturnType<typeof executeOutcome> {
  if (context.onReceipt !== undefined) throw badQuery("A receipt has no cursor.");
  const { outcome, headers } = await executeOutcome(OperationKind.Cursor, call, context);
  if (!outcome.ok && outcome.code === OutcomeCode.Malformed)
    throw new HttpError(
      501,
      "unsupported",
      "A cursor needs a query, and the cluster's service has no such query.",
    );
  if (!outcome.ok) return { outcome, headers };
  const { newestEvent, result } = decodeCursorResult(outcome.result);
  const cursor = cursorOf(context.backend.events, newestEvent);
  return { outcome: { ok: true, result }, headers: { ...headers, "Destiny-Cursor": cursor } };
}

/** The error for a call of a service that has failed. */
export function callError(
  outcome: Outcome & { readonly ok: false },
  headers: Answer["headers"],
  argument?: unknown,
): HttpError {
  switch (outcome.code) {
    case OutcomeCode.ServiceFailed:
      return failureError(outcome.text ?? "", withRetryAfter(headers, retryMillisOf(outcome)));
    case OutcomeCode.InvalidArguments:
    case OutcomeCode.Malformed: {
      const text = outcome.text || "The service does not take this argument.";
      const left = leftWith(text, argument);
      // The text begins with the function's name, whose case must stay.
      return new HttpError(400, "bad-argument", left ? `${text}. ${left}.` : text, headers);
    }
    default:
      return httpErrorOfOutcome(outcome);
  }
}

/** An edit or a new version may have added a function that the known facts lack. */
export async function factsFor(name: string, { backend }: RouteContext): Promise<ServiceFacts> {
  const { kind, functions, formerFunctions = [] } = backend.service();
  const isNamed = (each: { readonly name: string }): boolean => each.name === name;
  if (kind !== "functions" || functions.some(isNamed)) return backend.service();
  await backend.refreshService?.();
  if (formerFunctions.some(isNamed) || (await backend.isServiceCurrent?.()) !== false)
    return backend.service();
  const message = `This gateway knows no ${name}, but cannot confirm that it knows the service's newest version. Nothing was executed.`;
  throw new HttpError(503, "not-serving", message, RETRY_HEADERS);
}

/**
 * The function that a call names. A call of another version goes to the service in any case, which takes it
 * or names both versions.
 */
export function functionOf(
  service: ServiceFacts,
  name: string,
  stated: string | undefined,
): { readonly kind: string; readonly sealed?: readonly SealedPlace[] | undefined } {
  const { functions, formerFunctions = [] } = service;
  const isNamed = (each: { readonly name: string }): boolean => each.name === name;
  const called: ReturnType<typeof functionOf> | undefined =
    functions.find(isNamed) ?? (stated === service.version ? undefined : formerFunctions.find(isNamed));
  // The argument of another version may have other members.
  const isOfOtherVersion = (stated ?? service.version) !== service.version;
  if (called?.sealed && (isOfOtherVersion || !functions.some(isNamed)))
    return { ...called, sealed: relaxed(called.sealed, { members: [], forms: [] }) };
  return called ?? unlistedFunction(service, name, isOfOtherVersion);
}

function unlistedFunction(service: ServiceFacts, name: string, isOfOtherVersion: boolean): { kind: string } {
  const isInternal = service.internalCommands?.includes(name);
  // Replicas would log the argument of such a call, which may have a value that should be sealed.
  if (takesSealedValues(service) || takesAttachments(service))
    throw isInternal
      ? new HttpError(
          400,
          "bad-argument",
          `The command ${name} is internal: it runs only when the service schedules it. ${NOT_PASSED_ON}`,
        )
      : new HttpError(404, "no-such-call", `${describeCalls(service)} ${NOT_PASSED_ON}`);
  // The service refuses the call and names the cause.
  if (isInternal) return { kind: "command" };
  if (service.kind === "functions" && isOfOtherVersion) return { kind: "query" };
  throw new HttpError(404, "no-such-call", describeCalls(service));
}

function withRetryAfter(headers: Answer["headers"], millis: number | undefined): Answer["headers"] {
  return millis === undefined ? headers : { ...headers, "Retry-After": String(millis / 1_000) };
}

function failureError(text: string, headers: Answer["headers"]): HttpError {
  const { message, ...details } = readFailure(text);
  if (details.versions === undefined)
    return new HttpError(
      422,
      "call-failed",
      message || "The service has refused the call.",
      headers,
    ).withDetails(details);
  const advice =
    details.versions.client === null ? `: state your version in the header ${VERSION_HEADER}` : "";
  return new HttpError(409, "other-version", `${message}${advice}`, headers).withDetails(details);
}

/** Encodes a call without its version. Throws an {@link HttpError}. */
export function encodeCall(name: string, argument: unknown, sealed?: readonly SealedPlace[]): Uint8Array {
  const plain = plainValueIn(sealed, argument);
  if (plain !== undefined) {
    const advice = `${plain}: use POST /sealed/seal or POST /attachments of your own destiny gateway. ${NOT_PASSED_ON}`;
    const uploaded = uploadedIn(argument);
    throw new HttpError(400, "bad-argument", uploaded ? `${advice} ${uploaded}.` : advice);
  }
  try {
    return encodeWrapped(argument === undefined ? [name] : [name, argument], ["argument"]);
  } catch (error) {
    if (error instanceof PlainDataError) throw new HttpError(400, "bad-argument", error.message);
    throw error;
  }
}

function describeCalls({ kind, name, functions }: ServiceFacts): string {
  if (kind === "store") return "This cluster runs the key-value store, which has no calls: use /kv/KEY.";
  if (kind === "bytes")
    return "Only a service that defineService made can be called by name. destiny gateway may need its --program.";
  return `${name} has no such command or query. There are: ${functions.map((each) => each.name).join(", ")}.`;
}

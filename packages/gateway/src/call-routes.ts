import type { IncomingMessage } from "node:http";
import { PlainDataError } from "@destiny/core/service/canonical-json";
import { retryMillisOf } from "@destiny/core/service/collections/errors";
import { withReadersAdvice } from "@destiny/core/service/event-readers";
import { readFailure } from "@destiny/core/service/failure-details";
import { OperationKind } from "@destiny/core/service/operation";
import { encodeWrapped } from "@destiny/core/service/plain-data";
import { UNSTATED, versionOf, withoutVersion, withVersion } from "@destiny/core/service/versions/version-tag";
import { OutcomeCode } from "@destiny/core/wire/reply";
import type { RouteContext } from "./backend/backend.ts";
import { READ_PARAMETERS, refuseConsistency, withConsistency } from "./backend/consistency.ts";
import { executeOutcome } from "./backend/execute.ts";
import type { ServiceFacts } from "./backend/service-facts.ts";
import { type Answer, JSON_TYPE, methodNotAllowedError } from "./http/answer.ts";
import { HttpError, httpErrorOfOutcome } from "./http/http-error.ts";
import { readJsonBody } from "./http/read-json.ts";
import { queryOf } from "./http/target.ts";
import { statedVersionOf, VERSION_HEADER } from "./http/version-header.ts";

const NEWLINE = Uint8Array.of(0x0a);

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
  const query = queryOf(request, READ_PARAMETERS);
  if (called.kind === "command") refuseConsistency(query, `The command ${name}`);
  const call = withVersion(encodeCall(name, await readJsonBody(request)), stated ?? UNSTATED);

  const kind = called.kind === "command" ? OperationKind.Command : OperationKind.Query;
  const { outcome, headers: place } = await executeOutcome(
    kind,
    call,
    withConsistency(request, context, query),
  );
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
  switch (outcome.code) {
    case OutcomeCode.ServiceFailed:
      throw failureError(
        withReadersAdvice(outcome.text ?? ""),
        withRetryAfter(headers, retryMillisOf(outcome)),
      );
    case OutcomeCode.InvalidArguments:
    case OutcomeCode.Malformed:
      throw new HttpError(
        400,
        "bad-argument",
        outcome.text || "The service does not take this argument.",
        headers,
      );
    default:
      throw httpErrorOfOutcome(outcome);
  }
}

/** An edit may have added a function that the known facts lack. */
async function factsFor(name: string, { backend }: RouteContext): Promise<ServiceFacts> {
  if (!backend.service().functions.some((each) => each.name === name)) await backend.refreshService?.();
  return backend.service();
}

/**
 * The function that a call names. A call of another version goes to the service in any case, which takes it
 * or names both versions.
 */
function functionOf(
  service: ServiceFacts,
  name: string,
  stated: string | undefined,
): { readonly kind: string } {
  const { functions, formerFunctions = [] } = service;
  const isNamed = (each: { readonly name: string }): boolean => each.name === name;
  const called =
    functions.find(isNamed) ?? (stated === service.version ? undefined : formerFunctions.find(isNamed));
  if (called !== undefined) return called;
  // The service refuses the call and names the cause.
  if (service.internalCommands?.includes(name)) return { kind: "command" };
  if (service.kind === "functions" && (stated ?? service.version) !== service.version)
    return { kind: "query" };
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

function encodeCall(name: string, argument: unknown): Uint8Array {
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

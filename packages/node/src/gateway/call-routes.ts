import type { IncomingMessage } from "node:http";
import { PlainDataError } from "@destiny/core/service/canonical-json";
import { OperationKind } from "@destiny/core/service/operation";
import { encodeWrapped } from "@destiny/core/service/plain-data";
import { OutcomeCode } from "@destiny/core/wire/reply";
import type { RouteContext } from "./backend/backend.ts";
import { READ_PARAMETERS, refuseConsistency, withConsistency } from "./backend/consistency.ts";
import { executeOutcome } from "./backend/execute.ts";
import type { ServiceFacts } from "./backend/service-facts.ts";
import { type Answer, JSON_TYPE, methodNotAllowedError } from "./http/answer.ts";
import { HttpError, httpErrorOfOutcome } from "./http/http-error.ts";
import { readJsonBody } from "./http/read-json.ts";
import { queryOf } from "./http/target.ts";

const NEWLINE = Uint8Array.of(0x0a);

/** `POST /call/NAME`: calls a command or query with the body as its argument, and answers with its result. */
export async function callRoute(
  request: IncomingMessage,
  name: string,
  context: RouteContext,
): Promise<Answer> {
  if (request.method !== "POST") throw methodNotAllowedError("POST");
  const service = context.backend.service();
  const called = service.functions.find((each) => each.name === name);
  if (called === undefined) throw new HttpError(404, "no-such-call", describeCalls(service));
  const query = queryOf(request, READ_PARAMETERS);
  if (called.kind === "command") refuseConsistency(query, `The command ${name}`);
  const call = encodeCall(name, await readJsonBody(request));

  const kind = called.kind === "command" ? OperationKind.Command : OperationKind.Query;
  const { outcome, headers: place } = await executeOutcome(
    kind,
    call,
    withConsistency(request, context, query),
  );
  const headers = { ...place, "Destiny-Caller": service.caller };
  if (outcome.ok) {
    return {
      status: 200,
      headers: { ...headers, ...JSON_TYPE },
      body: Buffer.concat([outcome.result, NEWLINE]),
    };
  }
  switch (outcome.code) {
    case OutcomeCode.ServiceFailed:
      throw new HttpError(422, "call-failed", outcome.text || "The service has refused the call.", headers);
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
  if (kind === "bytes") return "Only a service that defineService made can be called by name.";
  return `${name} has no such command or query. There are: ${functions.map((each) => each.name).join(", ")}.`;
}

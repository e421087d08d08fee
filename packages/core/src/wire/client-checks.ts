import { admissionOf } from "./admission.ts";
import type { Check, ClientCheck } from "./check.ts";
import type { AssignRequest } from "./messages.ts";
import type { Request } from "./request.ts";

/** The client's signature over its request. */
export function requestCheck(request: Request): ClientCheck {
  const { client, digest, signature } = request;
  return { type: "client", client, statement: { type: "request", digest }, signature, subject: request };
}

/** Appends the checks of a request that have not been performed yet. */
export function addRequestChecks(request: Request, checks: Check[]): void {
  if (request.valid === null) checks.push(requestCheck(request));
  const admission = admissionOf(request);
  if (admission === null || admission.valid !== null) return;
  const { replica, subsystem } = admission;
  checks.push({ type: "admission", replica, subsystem, subject: admission });
}

/** The checks of a request that have not been performed yet. */
export function requestChecks(request: Request): readonly Check[] {
  const checks: Check[] = [];
  addRequestChecks(request, checks);
  return checks;
}

/** The check of the client's signature over its request for another coordinator. */
export function assignCheck(request: AssignRequest): ClientCheck {
  const { client, coordinator, nonce, signature } = request;
  return {
    type: "client",
    client,
    statement: { type: "assign", coordinator, nonce },
    signature,
    subject: request,
  };
}

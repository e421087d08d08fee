import type { Check, ClientCheck, ClientStatement } from "../check.ts";
import { checksOfApprovals } from "../members/approval.ts";
import { readmissionOf } from "../members/readmission.ts";
import { approvalChecks, reconfigurationOf } from "../members/reconfiguration.ts";
import type { AssignRequest } from "../peers/messages.ts";
import {
  approvalStatement,
  assignStatement,
  lastingOf,
  type Preamble,
  requestStatement,
  signerApprovalStatement,
} from "../statement.ts";
import { identityOf, sessionOf } from "./client-id.ts";
import type { Request } from "./request.ts";

/** The bytes that a client or an administrator has signed. They are the same in every epoch. */
export function clientStatementOf(statement: ClientStatement, preamble: Preamble): Uint8Array {
  const lasting = lastingOf(preamble);
  if (statement.type === "request") return requestStatement(lasting, statement.digest);
  if (statement.type === "approval") return approvalStatement(lasting, statement.change);
  if (statement.type === "signerApproval") return signerApprovalStatement(lasting, statement.replacement);
  return assignStatement(lasting, statement.coordinator, statement.nonce, statement.session);
}

/** The client's signature over its request. */
export function requestCheck(request: Request): ClientCheck {
  const { identity: client, digest, signature } = request;
  return { type: "client", client, statement: { type: "request", digest }, signature, subject: request };
}

/** Appends the checks of a request that have not been performed yet. */
export function addRequestChecks(request: Request, checks: Check[]): void {
  if (request.valid === null) checks.push(requestCheck(request));
  if (!request.mayBeControl) return;
  const change = reconfigurationOf(request);
  if (change !== null) checks.push(...approvalChecks(change));
  const readmission = readmissionOf(request);
  if (readmission === null) return;
  const { replica, subsystem, approved } = readmission;
  if (readmission.valid === null)
    checks.push({ type: "admission", replica, subsystem, subject: readmission });
  if (approved === null) return;
  checks.push(
    ...checksOfApprovals(approved.approvals, { type: "signerApproval", replacement: approved.digest }),
  );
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
    client: identityOf(client),
    statement: { type: "assign", coordinator, nonce, session: sessionOf(client) },
    signature,
    subject: request,
  };
}

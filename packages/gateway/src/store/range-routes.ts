import type { IncomingMessage } from "node:http";
import { deletionOf, rangeOf } from "@destiny/client/store/parse-transaction";
import { present } from "@destiny/core/kernel/invariant";
import { onlyReads } from "@destiny/core/key-value/requests";
import type { RouteContext } from "../backend/backend.ts";
import { READ_PARAMETERS, refuseConsistency, withConsistency } from "../backend/consistency.ts";
import { type Answer, json, methodNotAllowedError } from "../http/answer.ts";
import { readJsonBody } from "../http/read-json.ts";
import { flagOf, queryOf, wholeNumberOf } from "../http/target.ts";
import { runStep, transact } from "./ask-store.ts";
import { stepJson } from "./store-json.ts";
import { parsed, transactionOfJson } from "./transaction-schema.ts";

const RANGE_PARAMETERS = ["prefix", "from", "to", "limit"] as const;
const PAGE_PARAMETERS = [...RANGE_PARAMETERS, "after", "reverse", "keysOnly", ...READ_PARAMETERS] as const;

/** `GET /kv` reads one page of a range, and `DELETE /kv` deletes a range. */
export async function rangeRoute(request: IncomingMessage, context: RouteContext): Promise<Answer> {
  const { method } = request;
  if (method !== "GET" && method !== "HEAD" && method !== "DELETE")
    throw methodNotAllowedError("GET, HEAD, DELETE");
  const query = queryOf(request, method === "DELETE" ? RANGE_PARAMETERS : PAGE_PARAMETERS);
  const range = {
    ...query,
    limit: wholeNumberOf("limit", query.limit),
    reverse: flagOf("reverse", query.reverse),
    keysOnly: flagOf("keysOnly", query.keysOnly),
  };
  const step = parsed(() => (method === "DELETE" ? deletionOf(range) : rangeOf(range)));
  const { result, revision, headers } = await runStep(step, withConsistency(request, context, query));
  const { type: _, ...body } = stepJson(step, result);
  return json({ ...body, revision }, headers);
}

/** `POST /txn`: compares, and executes one of two lists of steps. */
export async function transactionRoute(request: IncomingMessage, context: RouteContext): Promise<Answer> {
  if (request.method !== "POST") throw methodNotAllowedError("POST");
  const query = queryOf(request, READ_PARAMETERS);
  const transaction = transactionOfJson(await readJsonBody(request));
  if (!onlyReads(transaction)) refuseConsistency(query, "This transaction");
  const { result, headers } = await transact(transaction, withConsistency(request, context, query));
  const { succeeded, revision } = result;
  const steps = succeeded ? transaction.success : transaction.failure;
  const results = steps.map((step, index) =>
    stepJson(step, present(result.results[index], "a step's result")),
  );
  return json({ succeeded, revision, results }, headers);
}

// Generates the reference of errors from the comments on the error codes, and from the places that answer with each HTTP status.
import { code, table } from "./markdown.mjs";
import { membersOf, modulesIn, textOf } from "./sources.mjs";

/** A status and the expression for its code, as `new HttpError` and the refusals of connections write them. */
const ANSWER = /(?:new HttpError\(\s*|\[\s*")(\d{3})(?: [\w ]+")?,\s*([^,]+),/g;

/** The paragraphs of the page. */
export function errorsPage() {
  const calls = membersOf("destiny/errors", "ErrorCode");
  return [
    "# Errors",
    "## Errors of calls",
    "A call rejects with a `DestinyError`, which has one of these codes. [Clients](../clients.md#errors) explains `mayHaveExecuted`.",
    table(
      ["Code", "Meaning"],
      calls.map(({ value, description }) => [code(value), description]),
    ),
    "## HTTP errors",
    'The gateway and the status listener answer with `{"error":{"code":"...","message":"..."}}`.',
    table(["Status", "Code", "Meaning"], httpRows()),
  ];
}

function httpRows() {
  const answers = modulesIn("gateway").flatMap((module) => [...textOf(module).matchAll(ANSWER)]);
  const rows = membersOf("gateway/http/error-codes", "GatewayErrorCode").map(({ value, description }) => {
    const statuses = answers
      .filter(([, , codes]) => codes.includes(`"${value}"`))
      .map(([, status]) => status);
    if (statuses.length === 0) throw new Error(`the gateway never answers with the code ${value}`);
    return [[...new Set(statuses)].join(", "), code(value), description];
  });
  return rows.sort(([a], [b]) => Number.parseInt(a, 10) - Number.parseInt(b, 10));
}

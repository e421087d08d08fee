import { DestinyError, hasCode } from "../../errors.ts";

const OUTAGE = "The service cannot be reached at the moment. This page keeps trying.";

/**
 * A failure to connect as a page shows it. An outage becomes one sentence. Its own message lists each replica's
 * trouble, which only a developer can use, so that goes to `warn` and stays in the `cause`.
 */
export function errorForUser(error: unknown, warn?: (message: string) => void): unknown {
  if (!(error instanceof DestinyError && hasCode(error, "UNREACHABLE", "TIMEOUT"))) return error;
  warn?.(error.message);
  return new DestinyError(error.code, OUTAGE, { cause: error });
}

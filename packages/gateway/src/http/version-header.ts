import type { IncomingMessage } from "node:http";
import { HttpError } from "./http-error.ts";

/**
 * The header in which a request states its version of the service, and an answer names its own. The value is
 * percent-encoded.
 */
export const VERSION_HEADER = "Destiny-Version";
const HEADER_LENGTH_MAX = 1_024;

/**
 * The versions that a request states, separated by commas; undefined if it states none. Throws an
 * {@link HttpError}.
 */
export function statedVersionsOf({ headers }: IncomingMessage): string[] | undefined {
  const header = headers["destiny-version"]?.toString();
  if (header === undefined) return undefined;
  const versions = header.split(",").map((each) => decode(each.trim()));
  if (header.length <= HEADER_LENGTH_MAX && !versions.includes("")) return versions;
  throw new HttpError(400, "bad-version", `${VERSION_HEADER} must name a version of the service, such as 2.`);
}

/** The one version that a call states; undefined if it states none. Throws an {@link HttpError}. */
export function statedVersionOf(request: IncomingMessage): string | undefined {
  const [version, ...more] = statedVersionsOf(request) ?? [];
  if (more.length === 0) return version;
  throw new HttpError(400, "bad-version", `A call has one version, and ${VERSION_HEADER} names several.`);
}

/** Empty for a text that is not percent-encoded UTF-8. */
function decode(text: string): string {
  try {
    return decodeURIComponent(text);
  } catch {
    return "";
  }
}

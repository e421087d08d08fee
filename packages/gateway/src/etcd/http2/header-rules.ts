// What makes the headers of a request malformed (RFC 9113, 8.2 and 8.3).

const REQUEST_PSEUDO_HEADERS = new Set([":method", ":scheme", ":authority", ":path"]);
const HEADERS_OF_HTTP1 = new Set([
  "connection",
  "keep-alive",
  "proxy-connection",
  "transfer-encoding",
  "upgrade",
]);
/** Visible ASCII without the colon and capital letters. */
const NAME = /^[!-9;-@[-~]+$/;

/** A pseudo-header precedes all others. A request has each pseudo-header and `single` header at most once. */
export type HeaderKind = "pseudo" | "single" | "repeatable" | "forbidden";

/** Whether a request may have a header with this name. */
export function isAllowedName(name: string): boolean {
  return REQUEST_PSEUDO_HEADERS.has(name) || (NAME.test(name) && !HEADERS_OF_HTTP1.has(name));
}

/** Judges one header with an allowed name. */
export function kindOf(name: string, value: string): HeaderKind {
  // Deviation: a value may begin or end with a space, as the copy of a token file may.
  if (/[\0\r\n]/.test(value)) return "forbidden";
  if (REQUEST_PSEUDO_HEADERS.has(name)) return "pseudo";
  if (name === "content-length") return /^\d+$/.test(value) ? "single" : "forbidden";
  if (name === "te" && value.toLowerCase() !== "trailers") return "forbidden";
  return "repeatable";
}

/** Whether a block has the pseudo-headers that a request needs. Some of etcd's clients send no authority. */
export function isRequest(headers: Readonly<Record<string, string>>): boolean {
  const method = headers[":method"];
  const path = headers[":path"];
  if (!method || !path || !headers[":scheme"]) return false;
  return path[0] === "/" || (path === "*" && method === "OPTIONS");
}

/** Whether a block may follow the body of a request. */
export function areTrailers(headers: Readonly<Record<string, string>>): boolean {
  return Object.keys(headers).every((name) => !REQUEST_PSEUDO_HEADERS.has(name));
}

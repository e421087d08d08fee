import type { IncomingHttpHeaders } from "node:http";

/**
 * Whether a browser sent the request for a page of another origin, or may have. Over plain HTTP, browsers send neither `Origin` nor
 * `Sec-Fetch-Site` for an image or a link. A page cannot change `User-Agent` there, and every browser names Gecko in it.
 */
export function hasBrowserHeaders(headers: IncomingHttpHeaders): boolean {
  return (
    headers.origin !== undefined ||
    headers["sec-fetch-site"] !== undefined ||
    headers["user-agent"]?.includes("Gecko") === true
  );
}

/**
 * The same for requests of a page to its own origin, where some browsers let it change `User-Agent`. Browsers add `Accept-Language`
 * if the page gives none. So does `fetch` in Node, but together with `Sec-Fetch-Mode`, which a page cannot set.
 */
export function mayBeBrowser(headers: IncomingHttpHeaders): boolean {
  if (hasBrowserHeaders(headers)) return true;
  return headers["accept-language"] !== undefined && headers["sec-fetch-mode"] === undefined;
}

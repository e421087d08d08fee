import type { IncomingHttpHeaders } from "node:http";

/**
 * Whether a browser sent the request for a page of another origin, or may have. Over plain HTTP, browsers
 * send neither `Origin` nor `Sec-Fetch-Site` for an image or a link. A page cannot change `User-Agent` there,
 * and every browser names Gecko in it.
 */
export function hasBrowserHeaders(headers: IncomingHttpHeaders): boolean {
  return (
    headers.origin !== undefined ||
    headers["sec-fetch-site"] !== undefined ||
    headers["user-agent"]?.includes("Gecko") === true
  );
}

/**
 * Like {@link hasBrowserHeaders}, but also detects same-origin requests, in which some browsers let a page
 * change `User-Agent`. Browsers add `Accept-Language` if the page sets none. Node's `fetch` does too, but it
 * also sends `Sec-Fetch-Mode`, which a page cannot set.
 */
export function mayBeBrowser(headers: IncomingHttpHeaders): boolean {
  if (hasBrowserHeaders(headers)) return true;
  return headers["accept-language"] !== undefined && headers["sec-fetch-mode"] === undefined;
}

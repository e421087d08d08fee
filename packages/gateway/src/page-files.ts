import { open } from "node:fs/promises";

/** A file of the live page, with its response headers. */
export interface PageFile {
  readonly headers: Readonly<Record<string, string>>;
  readonly body: Uint8Array;
}

/** The Content Security Policy: the page may load from and connect to its own origin only. */
const CONTENT_SECURITY_POLICY: string = [
  "default-src 'none'",
  "script-src 'self'",
  "style-src 'self'",
  "img-src 'self'",
  "connect-src 'self'",
  "base-uri 'none'",
  "form-action 'none'",
  "frame-ancestors 'none'",
].join("; ");

const CONTENT_TYPES: Readonly<Record<string, string>> = {
  "/page.html": "text/html; charset=utf-8",
  "/page.js": "text/javascript; charset=utf-8",
  "/page.css": "text/css; charset=utf-8",
  "/page.svg": "image/svg+xml",
};

/** The folder where `npm run build` puts the page's files. The path is valid from both src and dist. */
const FOLDER: URL = new URL("../dist/page/", import.meta.url);
const cachedBodies = new Map<string, Uint8Array>();

async function read(path: string): Promise<Uint8Array> {
  await using file = await open(new URL(path.slice(1), FOLDER));
  return await file.readFile();
}

/** Returns a file of the live page, or null if the path is unknown or not built. Files are cached. */
export async function pageFile(path: string): Promise<PageFile | null> {
  const type = CONTENT_TYPES[path];
  if (type === undefined) return null;
  const body = cachedBodies.get(path) ?? (await read(path).catch(() => null));
  if (body === null) return null;
  cachedBodies.set(path, body);
  const headers = {
    "Content-Type": type,
    "Content-Security-Policy": CONTENT_SECURITY_POLICY,
    "Referrer-Policy": "no-referrer",
    Vary: "Accept",
  };
  return { headers, body };
}

/** Whether the `Accept` header asks for HTML, as browsers do and `curl` and other programs do not. */
export function prefersPage(accept: string | undefined): boolean {
  return accept?.includes("text/html") === true;
}

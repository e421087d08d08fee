// Chooses the parser of a URL. Node's gets only the plain URLs, on which all its versions agree.
// The library parses all others, and takes much longer.
import { Buffer } from "node:buffer";
import nodeUrl from "node:url";
import { isPlainHost, isPlainPart, isPlainUrl } from "../../plain-urls.ts";
import { readUrlLibrary, type UrlLibrary } from "../../url-library.ts";
import { chargeOwn } from "../prices/own-sizes.ts";

type Conversion = "domainToASCII" | "domainToUnicode" | "fileURLToPath";

/** The steps of one use of the library's parser, and of each character that it gets. */
const LIBRARY_STEPS = { call: 2_500, character: 80, internationalCharacter: 200 } as const;

const library = readUrlLibrary();

/** Counts the library's work on these texts as that of an own function. Returns the library. */
export function libraryFor(...texts: (string | undefined)[]): UrlLibrary {
  const text = texts.join("");
  const international = Buffer.byteLength(text) - text.length;
  chargeOwn(
    LIBRARY_STEPS.call +
      LIBRARY_STEPS.character * text.length +
      LIBRARY_STEPS.internationalCharacter * international,
  );
  return library();
}

/** Gives an error of the library the code of Node's, and a message without the input. */
function withNodeErrors<Result>(run: () => Result): Result {
  try {
    return run();
  } catch (error) {
    if (Object(error).name !== "TypeError") throw error;
    throw Object.assign(new TypeError("Invalid URL"), { code: "ERR_INVALID_URL" });
  }
}

/** Whether the library has made this URL. */
export const isOfLibrary = (url: nodeUrl.URL): boolean => !(url instanceof nodeUrl.URL);

/** Counts what the library adds to the parsing, and returns the function that parses. */
export function parsing(text: string, base?: string): () => nodeUrl.URL {
  if (isPlainUrl(text, base)) return () => new nodeUrl.URL(text, base);
  const { URL } = libraryFor(text, base);
  return () => withNodeErrors(() => new URL(text, base));
}

/** As {@link parsing}, for setting a part. The function returns the changed URL, which may be a new object. */
export function setting(url: nodeUrl.URL, part: string, text: string): () => nodeUrl.URL {
  const set = (target: nodeUrl.URL): nodeUrl.URL => {
    Reflect.set(target, part, text);
    return target;
  };
  const staysPlain = () => ["pathname", "search", "hash"].includes(part) && isPlainPart(text);
  if (!isOfLibrary(url) && staysPlain()) return () => set(url);
  const { URL } = libraryFor(url.href, text);
  return () => withNodeErrors(() => set(isOfLibrary(url) ? url : new URL(url.href)));
}

function domainToASCII({ basicURLParse, serializeHost }: UrlLibrary, text: string): string {
  const url = basicURLParse(text, { url: basicURLParse("ws://x"), stateOverride: "hostname" });
  return url === null ? "" : serializeHost(url.host);
}

function fileURLToPath({ URL }: UrlLibrary, text: string): string {
  const { protocol, host, pathname } = withNodeErrors(() => new URL(text));
  if (protocol !== "file:" || host !== "" || /%2f/i.test(pathname))
    throw new TypeError("the URL must have the scheme file, no host, and no encoded slash");
  return decodeURIComponent(pathname);
}

const CONVERSIONS: Record<Conversion, (own: UrlLibrary, text: string) => string> = {
  domainToASCII,
  domainToUnicode: (own, text) => own.toUnicode(domainToASCII(own, text)).domain,
  fileURLToPath,
};

/** As {@link parsing}, for a function of `node:url`. */
export function converting(name: Conversion, text: string): () => string {
  if (isPlainHost(text)) return () => nodeUrl[name](text);
  const own = libraryFor(text);
  return () => CONVERSIONS[name](own, text);
}

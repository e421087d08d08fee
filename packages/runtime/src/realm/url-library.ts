// One parser of URLs for all versions of Node: the package whatwg-url (docs/design.md#versions-of-node).
import { readFileSync } from "node:fs";
import type nodeUrl from "node:url";
import vm from "node:vm";
import { convertAsUnicode14 } from "../determinism/portable/portable-text.ts";

/** What the script of the library exports. Its `URL` has the members of Node's. */
export interface UrlLibrary extends Pick<typeof nodeUrl, "URL"> {
  basicURLParse(text: string, options?: object): { readonly host: unknown } | null;
  serializeHost(host: unknown): string;
  toUnicode(host: string): { readonly domain: string };
}

const FILE = new URL("../../dist/realm/url-library.cjs", import.meta.url);
const FIRST_BEYOND_ASCII = 0x80;
const ASCII_BYTES = Array.from({ length: FIRST_BEYOND_ASCII }, (_, code) => Uint8Array.of(code));

let source: Buffer | undefined;
let library: UrlLibrary | undefined;

/** The library encodes each character of a path by itself, for which Node's class is slow. */
class TextEncoder {
  encode(text: string): Uint8Array {
    return (text.length === 1 && ASCII_BYTES[text.charCodeAt(0)]) || Buffer.from(text);
  }
}

/**
 * Reads the library, and returns the function that evaluates it at its first call. The file is read at once, because
 * a service's call may not read files, and an upgrade may replace the file.
 */
export function readUrlLibrary(): () => UrlLibrary {
  source ??= readFileSync(FILE);
  return () => {
    library ??= evaluate(String(source));
    return library;
  };
}

/** In a context of its own, the library neither counts steps nor changes what a service sees, such as `RegExp.$1`. */
function evaluate(script: string): UrlLibrary {
  const context = vm.createContext(vm.constants.DONT_CONTEXTIFY);
  const { normalize } = context["String"].prototype;
  context["String"].prototype.normalize = function (this: string, form: string): string {
    return convertAsUnicode14(this, (text) => normalize.call(text, form));
  };
  // The library looks a scheme up in a plain object, and would take `constructor:` for a special one.
  delete context["Object"].prototype.constructor;
  // The meter then recognises an overflow of the stack.
  Object.setPrototypeOf(context["RangeError"].prototype, RangeError.prototype);
  Object.assign(context, { TextEncoder, TextDecoder });
  return vm.runInContext(`${script}; library`, context, { filename: FILE.href });
}

// Older versions of V8 make no regular expression from a source such as `(?i:a)`. The object then gets a source that
// V8 accepts and that carries the real one.
import { replaceAccessor } from "./last-match.ts";

const PREFIX = "(?!)destiny:";
const LINE_ENDS: Readonly<Record<string, string>> = {
  "\n": "n",
  "\r": "r",
  "\u2028": "u2028",
  "\u2029": "u2029",
};
/** An escape, a class, or a slash. */
const TOKEN = /\\.|\[(?:\\.|[^\\\]])*\]|\//gs;
const getSource = Reflect.getOwnPropertyDescriptor(RegExp.prototype, "source")?.get as (
  this: RegExp,
) => string;
/** By carrier. Decoding costs much more than making a regular expression of a known pattern. */
const decoded = new Map<string, string>();

/** The source from which this version of V8 makes a regular expression with a valid pattern. */
export function carrierOf(source: string, flags: string): string {
  try {
    if (!source.startsWith(PREFIX) && new RegExp(source, flags)) return source;
  } catch (error) {
    if (!(error instanceof SyntaxError)) throw error;
  }
  return PREFIX + escaped(source).replace(/./gs, (unit) => unit.charCodeAt(0).toString(16).padStart(4, "0"));
}

/** As V8's `source` gives it. */
function escaped(source: string): string {
  return source
    .replace(TOKEN, (token) => (token === "/" ? "\\/" : token))
    .replace(/\\.|\\?([\n\r\u2028\u2029])/g, (token, end) =>
      end === undefined ? token : `\\${LINE_ENDS[end]}`,
    );
}

/** The source that the service gave a regular expression. */
export function sourceOf(regExp: RegExp): string {
  const carrier = getSource.call(regExp);
  if (!carrier.startsWith(PREFIX)) return carrier;
  const source = decoded.get(carrier) ?? carrier.slice(PREFIX.length).replace(/..../g, unitOf);
  decoded.set(carrier, source);
  return source;
}

function unitOf(digits: string): string {
  return String.fromCharCode(Number.parseInt(digits, 16));
}

/** To be called when the compiled patterns are dropped, whose price covers these entries. */
export function forgetCarriers(): void {
  decoded.clear();
}

/** Makes `source` give the service's source. To be called before the built-ins are frozen. */
export function installCarriedSource(): void {
  replaceAccessor(RegExp.prototype, "source", "get", (_, self) => sourceOf(self as RegExp));
}

import nodeUrl from "node:url";
import { countSizeSteps, countSteps } from "../../metering/counting.ts";
import { noteThrown } from "../../metering/meter.ts";
import { chargeOwn } from "../prices/own-sizes.ts";
import { converted, textOf } from "./conversions.ts";
import { callNode, KEPT_STEPS, sizeOf } from "./node-calls.ts";
import { type Members, membersNamed } from "./unlisted.ts";
import { converting, isOfLibrary, libraryFor, parsing, setting } from "./url-parser.ts";

type Pair = [string, string];

const PARTS = "href origin protocol username password host hostname port pathname search hash";
const STEPS_PER_CHARACTER = 4;
const CAUGHT_ERROR_STEPS = 3_000;
/** The library writes a URL's parts anew each time that one is read or a parameter changes. */
const LIBRARY_STEPS_PER_CHARACTER = { part: 2, parameters: 30 } as const;

const textsOf = (given: readonly unknown[]): Pair =>
  given.slice(0, given[1] === undefined ? 1 : 2).map(textOf) as Pair;

/** The time for an international host name grows with the square of its length. */
function stepsToParse(texts: readonly string[]): number {
  const size = sizeOf(...texts);
  const mayBeInternational = texts.some((text) => /[^ -~]|%|xn--/i.test(text));
  return 100 + size * (STEPS_PER_CHARACTER + (mayBeInternational ? size / 8 : 0));
}

/** Counts the parsing of parameters. Node throws and catches an error for each name or value with a wrong escape. */
function countQuery(text: string): void {
  countSizeSteps(KEPT_STEPS.object + 2 * STEPS_PER_CHARACTER * text.length);
  try {
    // The bundler drops this call unless its result is used.
    countSizeSteps(decodeURIComponent(text).length);
  } catch (error) {
    noteThrown(error);
    for (const pair of text.split("&")) if (pair.includes("%")) countSizeSteps(CAUGHT_ERROR_STEPS);
  }
}

/** The origin of a blob is that of the URL in its path. */
function countBlobOrigin(url: nodeUrl.URL): void {
  countSizeSteps(CAUGHT_ERROR_STEPS + stepsToParse([url.href]));
  if (isOfLibrary(url)) libraryFor(url.href);
}

/** For a default parameter, which runs when a generator is made. Its body runs only when an item is asked for. */
function countIterator(): void {
  countSizeSteps(KEPT_STEPS.object);
}

function stringOf(value: unknown): string {
  countSizeSteps(20);
  return String(converted(value));
}

/** For the `searchParams` of a URL: the parser's object for that URL. */
const owners = new WeakMap<object, nodeUrl.URL>();

class URLSearchParams {
  readonly #own: nodeUrl.URLSearchParams;

  static {
    for (const name of ["append", "delete", "get", "getAll", "has", "set", "sort", "toString"] as const) {
      Reflect.set(URLSearchParams.prototype, name, function (this: URLSearchParams, ...given: unknown[]) {
        const args = /^(append|set)$/.test(name) ? (given.map(stringOf) as Pair) : textsOf(given);
        if (name === "delete" || name === "set") this.#countRemoval(args[0]);
        const result = callNode(`${name}()`, this.#stepsWith(args), () => this.#inner[name](...args));
        return Array.isArray(result) ? [...result] : result;
      });
    }
  }

  constructor(given?: unknown) {
    const text = Object(given) === given ? "" : textOf(given ?? "");
    countQuery(text);
    this.#own = callNode(
      "URLSearchParams",
      STEPS_PER_CHARACTER * text.length,
      () => new nodeUrl.URLSearchParams(text),
    );
    if (Object(given) !== given) return;
    for (const pair of Symbol.iterator in Object(given) ? Object(given) : Object.entries(Object(given))) {
      const texts = Array.from(pair, stringOf) as Pair;
      if (texts.length !== 2) throw new TypeError("each parameter needs a name and a value");
      callNode("URLSearchParams", sizeOf(...texts), () => this.#inner.append(...texts));
    }
  }

  get #inner(): nodeUrl.URLSearchParams {
    return owners.get(this)?.searchParams ?? this.#own;
  }

  #stepsWith(texts: readonly string[]): number {
    const size = sizeOf(String(owners.get(this) ?? this.#inner), ...texts);
    if (this.#isOfLibrary) chargeOwn(LIBRARY_STEPS_PER_CHARACTER.parameters * size);
    return STEPS_PER_CHARACTER * size;
  }

  get #isOfLibrary(): boolean {
    const owner = owners.get(this);
    return owner !== undefined && isOfLibrary(owner);
  }

  /** Some versions of Node move all later parameters for each one that they remove. */
  #countRemoval(name: string): void {
    countSizeSteps((this.#inner.getAll(name).length * this.#inner.size) / 16);
  }

  get size(): number {
    return this.#inner.size;
  }

  *entries(_ = countIterator()): Generator<Pair> {
    for (const [name, value] of this.#inner) {
      countSteps(10);
      countSizeSteps(20);
      // The library copies the list for each item.
      if (this.#isOfLibrary) chargeOwn(this.size);
      yield [name, value];
    }
  }

  *keys(_ = countIterator()): Generator<string> {
    for (const [name] of this) yield name;
  }

  *values(_ = countIterator()): Generator<string> {
    for (const [, value] of this) yield value;
  }

  forEach(visit: (value: string, name: string, all: this) => void, self?: unknown): void {
    for (const [name, value] of this) visit.call(self, value, name, this);
  }

  [Symbol.iterator](): Generator<Pair> {
    return this.entries();
  }

  get [Symbol.toStringTag](): string {
    return "URLSearchParams";
  }
}

class URL {
  #inner: nodeUrl.URL;
  #parameters: URLSearchParams | undefined;

  static {
    for (const name of PARTS.split(" ")) {
      Object.defineProperty(URL.prototype, name, {
        get(this: URL) {
          if (name === "origin" && this.#inner.protocol === "blob:") countBlobOrigin(this.#inner);
          countSizeSteps(20);
          return this.#part(name);
        },
        set(this: URL, value: unknown) {
          this.#setPart(name, textOf(value));
        },
      });
    }
  }

  constructor(...given: unknown[]) {
    const texts = textsOf(given);
    this.#inner = callNode("URL", stepsToParse(texts), parsing(...texts));
  }

  #part(name: string): string {
    const text: string = Reflect.get(this.#inner, name);
    if (isOfLibrary(this.#inner)) chargeOwn(LIBRARY_STEPS_PER_CHARACTER.part * text.length);
    return text;
  }

  #setPart(name: string, text: string): void {
    if (this.#parameters !== undefined) countQuery(this.#inner.search + text);
    const steps = stepsToParse([this.#inner.href, text]);
    this.#inner = callNode(`url.${name}`, steps, setting(this.#inner, name, text));
    if (this.#parameters !== undefined) owners.set(this.#parameters, this.#inner);
  }

  static canParse(...given: unknown[]): boolean {
    return URL.parse(...given) !== null;
  }

  static parse(...given: unknown[]): URL | null {
    try {
      return new URL(...given);
    } catch (error) {
      if (Object(error).code === "ERR_INVALID_URL") return null;
      throw error;
    }
  }

  get searchParams(): URLSearchParams {
    if (this.#parameters === undefined) countQuery(this.#inner.search);
    this.#parameters ??= new URLSearchParams();
    owners.set(this.#parameters, this.#inner);
    return this.#parameters;
  }

  toString(): string {
    return this.#part("href");
  }

  toJSON(): string {
    return this.#part("href");
  }

  get [Symbol.toStringTag](): string {
    return "URL";
  }
}

/** `node:url`. */
export function urlModule(): Members {
  const converters = membersNamed(
    "domainToASCII domainToUnicode fileURLToPath",
    (name) => (given: unknown) => {
      const text = textOf(given);
      return callNode(`url.${name}()`, stepsToParse([text]), converting(name as never, text));
    },
  );
  return { URL, URLSearchParams, ...converters };
}

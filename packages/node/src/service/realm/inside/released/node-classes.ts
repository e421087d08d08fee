type Global = typeof globalThis;

/**
 * Subclasses of Node's classes that return this realm's lists, iterators and bytes. Those of the process are not
 * frozen, lack the portable members, and are never deeply equal to a value of the realm.
 */
export function ownNodeClasses(outer: Global): Record<"TextEncoder" | "URL" | "URLSearchParams", object> {
  class TextEncoder extends outer.TextEncoder {
    override encode(text?: string): Uint8Array<ArrayBuffer> {
      return new globalThis.Uint8Array(super.encode(text));
    }
  }

  class URLSearchParams extends outer.URLSearchParams {
    override getAll(name: string): string[] {
      return [...super.getAll(name)];
    }
  }
  for (const name of ["keys", "values", "entries", Symbol.iterator] as const) {
    function* value(this: URLSearchParams): Generator<unknown> {
      yield* Reflect.apply(outer.URLSearchParams.prototype[name], this, []);
    }
    Object.defineProperty(URLSearchParams.prototype, name, { value, writable: true, configurable: true });
  }

  class URL extends outer.URL {
    constructor(...given: ConstructorParameters<Global["URL"]>) {
      super(...given);
      Object.setPrototypeOf(this.searchParams, URLSearchParams.prototype);
    }
  }
  return { TextEncoder, URL, URLSearchParams };
}

// biome-ignore-all lint/performance: the script exports all that an `UnlistedRealm` calls.

import { freezeBuiltIns, shadowableAccessor } from "../../../../determinism/built-ins/freeze-built-ins.ts";
import {
  ABSENT_MEMBERS,
  installPortableBuiltIns,
} from "../../../../determinism/portable/portable-built-ins.ts";
import { acceptInstances, prepareBuiltIns } from "../../../../realm/inside/built-ins.ts";
import { currentLoading } from "../../../../realm/loading.ts";

export * from "../../../../realm/inside/packages.ts";

type Global = typeof globalThis;

/** As `prepareBuiltIns`, with all built-ins of this version of V8. */
export function prepareRealm(outer: Global, isTrial: boolean): () => void {
  const classes = ownNodeClasses(outer);
  function nodeGlobals(): object {
    for (const [name, own] of Object.entries(classes)) {
      acceptInstances(own, Reflect.get(outer, name));
      if (!isTrial) freezeBuiltIns([own, Reflect.get(own, "prototype")]);
    }
    return classes;
  }
  return prepareBuiltIns(outer, isTrial, { hideMachine, nodeGlobals });
}

function hideMachine(): void {
  installPortableBuiltIns();
  // Node 20 also lacks this class. Calls find it, and cannot use it.
  for (const [owner, name] of [...ABSENT_MEMBERS, [Intl, "DurationFormat"] as const]) {
    const before = Object.getOwnPropertyDescriptor(owner, name);
    function get(this: unknown): unknown {
      if (currentLoading()?.hides?.(owner, name, get)) return undefined;
      return before?.get === undefined ? before?.value : before.get.call(this);
    }
    // A polyfill thus fails in the trial too, however it is installed.
    Object.defineProperty(owner, name, { ...shadowableAccessor(owner, name, get), configurable: false });
  }
}

/** After a failed match, `RegExp.$1` would show what an earlier call has matched, perhaps at this replica alone. */
export function forgetLastCall(): void {
  /^/.test("");
}

/**
 * Subclasses of Node's classes that return this realm's lists, iterators and bytes. Those of the process are not
 * frozen, lack the portable members, and are never deeply equal to a value of the realm.
 */
function ownNodeClasses(outer: Global): Record<"TextEncoder" | "URL" | "URLSearchParams", object> {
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

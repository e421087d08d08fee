import asyncHooks, { AsyncLocalStorage } from "node:async_hooks";
import nodeCrypto from "node:crypto";
import nodePath from "node:path";
import { Transform } from "node:stream";
import { types } from "node:util";
import v8 from "node:v8";
import { MessageChannel, moveMessagePortToContext, receiveMessageOnPort } from "node:worker_threads";
import zlib from "node:zlib";
import { checkUse } from "../../../determinism/guard/resource-guard.ts";
import { currentLoading, refuseAction } from "../../../realm/loading.ts";
import { type Members, NodeModules } from "../../../realm/node-modules.ts";
import { noteModule } from "../inspect-use.ts";

type Class = new (...args: unknown[]) => object;

const SHARED_GLOBALS = [
  ...["Buffer", "TextDecoder", "atob", "btoa", "DOMException"],
  ...["AbortController", "AbortSignal", "Event", "CustomEvent", "EventTarget", "Blob", "File", "FormData"],
  ...["Headers", "Request", "Response", "ReadableStream", "WritableStream", "TransformStream", "CryptoKey"],
  ...["TextDecoderStream", "TextEncoderStream", "Crypto", "SubtleCrypto"],
];
const READS_BODY = ["arrayBuffer", "blob", "bytes", "formData", "json", "text"];

const COPIED_CLASS =
  /^(Object|Map|Set|Date|RegExp|DataView|ArrayBuffer|Boolean|Number|String|BigInt|\w*(Array|Error))$/;

/** What a program gets of Node's modules under rules before "0.7". */
export class UnlistedModules extends NodeModules {
  protected override readonly shared: RegExp =
    /^(assert|buffer|constants|diagnostics_channel|events|path\/win32|punycode|querystring|stream|string_decoder|tty|url|util)\b/;
  readonly #global: typeof globalThis;
  readonly #adopt: (value: unknown) => unknown;
  readonly #asyncHooks = Object.freeze({ ...asyncHooks, AsyncLocalStorage: CallLocalStorage });
  #v8: Members | undefined;

  constructor(requireAt: (path: string | URL) => unknown, global: typeof globalThis) {
    super(requireAt);
    this.#global = global;
    this.#adopt = adopterInto(global);
    const path = pathModule();
    this.copies.set("path", path).set("zlib", zlibModule());
    this.copies.set("path/posix", path["posix"] as Members);
    stopCryptoCallbacks(this.get("crypto"));
  }

  override get copiedGlobals(): Members {
    return { ...super.copiedGlobals, structuredClone: clonerInto(this.#global) };
  }

  override get(specifier: string): Members {
    const name = specifier.replace(/^node:/, "");
    noteModule(name);
    if (name !== "v8") return name === "async_hooks" ? this.#asyncHooks : super.get(specifier);
    if (this.#v8 !== undefined) return this.#v8;
    const copy = { ...super.get(name) };
    copy["deserialize"] = (bytes: Uint8Array) => this.#adopt(v8.deserialize(bytes));
    this.#v8 = Object.freeze(copy);
    return copy;
  }
}

/** Node's own functions read the working directory from the process, which has no guard. */
function pathModule(original = nodePath): Members {
  const resolve = (...paths: string[]): string => {
    const resolved = original.resolve(...paths);
    if (!paths.some((each) => typeof each === "string" && original.isAbsolute(each)))
      checkUse("environment", "process.cwd()");
    return resolved;
  };
  const relative = (from: string, to: string) =>
    from === to ? "" : original.relative(resolve(from), resolve(to));
  const copy: Members = { ...original, resolve, relative };
  return Object.assign(copy, { posix: original === original.posix ? copy : pathModule(original.posix) });
}

/** The process's `structuredClone` would give objects that inherit from the process's built-ins. */
function clonerInto(context: object): (value: unknown) => unknown {
  // Node prepares a context for ports by copying its built-ins, so that must happen before they are frozen.
  const { port1, port2 } = new MessageChannel();
  const inside = moveMessagePortToContext(port2, context);
  inside.unref();
  return (value) => {
    port1.postMessage(value);
    return receiveMessageOnPort(inside)?.message;
  };
}

/** Getters, because Node loads some of these globals only when they are read. */
export function sharedGlobals(): PropertyDescriptorMap {
  const made: Members = {};
  return Object.fromEntries(
    SHARED_GLOBALS.map((name) => [name, { get: () => (made[name] ??= sharedGlobal(name)) }]),
  );
}

/** A global of the process. A web stream ignores its source or sink, and a body is never read. */
function sharedGlobal(name: string): unknown {
  const original: Class = Reflect.get(globalThis, name);
  if (/^(Readable|Writable|Transform)Stream$/.test(name))
    return new Proxy(original, { construct: (type, _, derived) => Reflect.construct(type, [], derived) });
  if (!/^(Blob|File|Request|Response)$/.test(name)) return original;
  const reads = READS_BODY.filter((each) => each in original.prototype);
  const members = Object.fromEntries(reads.map((each) => [each, { value: pending }]));
  return new Proxy(original, {
    construct: (type, args, derived) =>
      Object.defineProperties(
        Reflect.construct(type, name === "File" ? dated(args) : args, derived),
        members,
      ),
  });
}

/** The arguments of a `File`, which would otherwise read the machine's clock. */
function dated(args: unknown[]): unknown[] {
  const { type, endings, lastModified = 0 } = Object(args[2]);
  return args.length < 2 ? args : [args[0], args[1], { type, endings, lastModified }];
}

const entered = new Set<CallLocalStorage>();

/** Ends what `enterWith` has begun. It would last for a turn of the event loop, which has other calls at each replica. */
export function leaveStorages(): void {
  for (const storage of entered) {
    storage.enterWith(undefined);
    storage.disable();
    entered.delete(storage);
  }
}

/** Node keeps every `AsyncLocalStorage` that is enabled, and each slows all promises. `run` enables it again. */
class CallLocalStorage extends AsyncLocalStorage<unknown> {
  override enterWith(store: unknown): void {
    entered.add(this);
    super.enterWith(store);
  }

  override run<Result>(store: unknown, callback: (...args: unknown[]) => Result, ...args: unknown[]): Result {
    try {
      return super.run(store, callback, ...args);
    } finally {
      if (this.getStore() === undefined) this.disable();
    }
  }
}

/**
 * Returns a function that gives newly deserialized data the prototypes of a realm. Those of the process are neither
 * guarded nor frozen. A structured clone would turn each `Buffer` into a plain `Uint8Array`.
 */
function adopterInto(realm: typeof globalThis): (root: unknown) => unknown {
  const prototypes = new Map<object, object>(
    Object.getOwnPropertyNames(realm)
      .filter((name) => COPIED_CLASS.test(name))
      .map((name) => [Reflect.get(globalThis, name)?.prototype, Reflect.get(realm, name).prototype]),
  );
  return (root) => {
    for (const waiting = [root]; waiting.length > 0;) {
      const value = waiting.pop();
      if (typeof value !== "object" || value === null) continue;
      const prototype = prototypes.get(Object.getPrototypeOf(value));
      if (prototype === undefined) continue;
      for (const part of partsOf(value)) waiting.push(part);
      Object.setPrototypeOf(value, prototype);
    }
    return root;
  };
}

function partsOf(value: object): unknown[] {
  if (types.isMap(value) || types.isSet(value)) return [...value.keys(), ...value.values()];
  if (value instanceof Error) return [value.cause];
  return ArrayBuffer.isView(value) ? [] : Object.values(value);
}

// Node's asynchronous functions as a realm has them. At each replica, their callbacks would run between other
// commands, so these callbacks never run.

/** Gives a promise that never settles. */
const pending = (): Promise<never> => new Promise(() => undefined);

/** The functions of a module that can work in another thread. */
function withoutCallbacks(module: Members, prefix: string): Members {
  const names = Object.keys(module).filter((name) => `${name}Sync` in module || /^(sign|verify)$/.test(name));
  const guarded = (name: string): object =>
    new Proxy(module[name] as () => unknown, {
      apply(original, self, args) {
        if (typeof args.at(-1) !== "function") return Reflect.apply(original, self, args);
        return currentLoading() && refuseAction(`${prefix}.${name}()`);
      },
    });
  return Object.fromEntries(names.map((name) => [name, guarded(name)]));
}

/** Stops the asynchronous functions in the realm's copy of `node:crypto`. `randomFill` stays refused. */
function stopCryptoCallbacks(copy: Members): void {
  const subtle = new Proxy(nodeCrypto.subtle, {
    get: (original, name) =>
      typeof Reflect.get(original, name) === "function" && !(name in Object.prototype)
        ? pending
        : Reflect.get(original, name),
  });
  Object.assign(copy, withoutCallbacks(nodeCrypto, "crypto"), { subtle, randomFill: copy["randomFill"] });
  Object.assign(Object.getPrototypeOf(copy["webcrypto"]), { subtle });
}

/** `node:zlib` with streams that process nothing. */
function zlibModule(): Members {
  // A spread would lose constants such as `Z_FINISH`, which are not enumerable.
  const members: PropertyDescriptorMap = Object.getOwnPropertyDescriptors(zlib);
  const stopped = (stream: object): object => Object.assign(stream, { _transform() {} });
  for (const [name, member] of Object.entries(members)) {
    const type: unknown = members[name.replace(/^create/, "")]?.value;
    if (!(typeof type === "function" && type.prototype instanceof Transform)) continue;
    member.value = new Proxy(member.value, {
      apply: (...given) => stopped(Reflect.apply(...given) ?? given[1]),
      construct: (...given) => stopped(Reflect.construct(...given)),
    });
  }
  // Some of these members are read-only in Node 26, so they cannot be assigned.
  return Object.defineProperties(
    {},
    { ...members, ...Object.getOwnPropertyDescriptors(withoutCallbacks(zlib, "zlib")) },
  ) as Members;
}

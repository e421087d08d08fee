import asyncHooks, { AsyncLocalStorage } from "node:async_hooks";
import v8 from "node:v8";
import type * as Inside from "../inside/main.ts";
import { pending } from "../late-callbacks.ts";
import { MACHINE_MODULES } from "../machine-modules.ts";
import { type Members, NodeModules } from "../node-modules.ts";
import { adopterInto } from "./adopt-value.ts";

type Class = new (...args: unknown[]) => object;

const SHARED_GLOBALS = [
  ...["Buffer", "TextDecoder", "atob", "btoa", "DOMException"],
  ...["AbortController", "AbortSignal", "Event", "CustomEvent", "EventTarget", "Blob", "File", "FormData"],
  ...["Headers", "Request", "Response", "ReadableStream", "WritableStream", "TransformStream", "CryptoKey"],
  ...["TextDecoderStream", "TextEncoderStream", "Crypto", "SubtleCrypto"],
];
const READS_BODY = ["arrayBuffer", "blob", "bytes", "formData", "json", "text"];

/** What a program gets of Node under rules without `listedGlobals`, and before its rules are known. */
export class UnlistedModules extends NodeModules {
  /** Whether a program has imported a module of Node that reaches the machine. */
  hasMachineModule = false;
  readonly #inside: typeof Inside;
  readonly #adopt: (value: unknown) => unknown;
  readonly #asyncHooks = Object.freeze({ ...asyncHooks, AsyncLocalStorage: CallLocalStorage });
  #v8: Members | undefined;
  #hasStreams = false;
  /** How many calls of {@link run} are under way. */
  #depth = 0;

  constructor(requireAt: (path: string | URL) => unknown, global: typeof globalThis, inside: typeof Inside) {
    super(requireAt);
    this.#inside = inside;
    this.#adopt = adopterInto(global);
  }

  /** Getters, because Node loads some of these globals only when they are read. */
  get sharedGlobals(): PropertyDescriptorMap {
    const made: Members = {};
    return Object.fromEntries(
      SHARED_GLOBALS.map((name) => [name, { get: () => (made[name] ??= sharedGlobal(name)) }]),
    );
  }

  override get(specifier: string): Members {
    const name = specifier.replace(/^node:/, "");
    if (name !== "v8") return name === "async_hooks" ? this.#asyncHooks : super.get(specifier);
    if (this.#v8 !== undefined) return this.#v8;
    const copy = { ...super.get(name) };
    copy["deserialize"] = (bytes: Uint8Array) => this.#adopt(v8.deserialize(bytes));
    this.#v8 = Object.freeze(copy);
    return copy;
  }

  provided(name: string): Members {
    const plain = name.replace(/^node:/, "");
    // With `createRequire`, a command can read files that are not among the program's modules.
    this.hasMachineModule ||= MACHINE_MODULES.has(plain) || plain === "module";
    if (/^stream\b/.test(plain)) this.#takeTicks();
    return this.get(name);
  }

  /** Runs code of a program. Streams schedule their callbacks by the process's `nextTick`, and get the realm's. */
  run<Result>(run: () => Result): Result {
    const { nextTick } = process;
    this.#depth += 1;
    if (this.#hasStreams) this.#takeTicks();
    try {
      return run();
    } finally {
      this.#depth -= 1;
      if (this.#hasStreams) process.nextTick = nextTick;
    }
  }

  #takeTicks(): void {
    this.#hasStreams = true;
    if (this.#depth > 0) process.nextTick = this.#inside.afterCall;
  }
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

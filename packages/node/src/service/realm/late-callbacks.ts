// Node's asynchronous functions as a realm has them. At each replica, their callbacks would run between other
// commands, so these callbacks never run.

import { AsyncLocalStorage } from "node:async_hooks";
import { Transform } from "node:stream";
import zlib from "node:zlib";
import { currentLoading, refuseAction } from "./loading.ts";

type Members = Record<string, unknown>;
type Class = new (...args: unknown[]) => object;

const READS_BODY = ["arrayBuffer", "blob", "bytes", "formData", "json", "text"];

/** Gives a promise that never settles. */
export const pending = (): Promise<never> => new Promise(() => undefined);

/** The functions of a module that can work in another thread. */
export function withoutCallbacks(module: Members, prefix: string): Members {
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

/** `node:zlib` with streams that process nothing. */
export function zlibModule(): Members {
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

/** A global of the process. A web stream ignores its source or sink, and a body is never read. */
export function sharedGlobal(name: string): unknown {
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
export class CallLocalStorage extends AsyncLocalStorage<unknown> {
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

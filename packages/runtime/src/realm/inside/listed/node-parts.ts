// The globals and modules of Node that a service has (docs/design.md#built-ins).
// All are frozen objects of the realm. A change to these lists, or to what they count, needs a feature level.
import { shadowableAccessor } from "../../../determinism/built-ins/freeze-built-ins.ts";
import { countSizeSteps } from "../../metering/counting.ts";
import { exemptBuiltIns } from "../prices/own-functions.ts";
import { reading, setPrice } from "../prices/priced-functions.ts";
import { type BuiltIn, before } from "../prices/sizes.ts";
import { assertModules } from "./assert.ts";
import { bufferModule, fromNode } from "./buffer.ts";
import { consoleObject } from "./console.ts";
import { textOf } from "./conversions.ts";
import { eventsModule } from "./events.ts";
import { HASH_FUNCTIONS } from "./hashes.ts";
import { callMethod, sizeOf } from "./node-calls.ts";
import { osModule, processObject } from "./process.ts";
import { SIGNATURE_FUNCTIONS } from "./signatures.ts";
import { structuredClone } from "./structured-clone.ts";
import { TextDecoder, TextEncoder } from "./text-coding.ts";
import { type Members, membersNamed, placeholder, refuseUnlisted, withUnlisted } from "./unlisted.ts";
import { urlModule } from "./url.ts";
import { utilModules } from "./util.ts";
import { ZLIB_FUNCTIONS } from "./zlib.ts";

/** Gives the guarded copy of a module of Node. */
export type GuardedModules = (name: string) => Members;

/** Packages name these classes without testing for them. */
const PLACEHOLDERS = `AbortController AbortSignal Blob CryptoKey CustomEvent DOMException Event EventTarget File
  FormData Headers ReadableStream Request Response TransformStream WritableStream`;
const TIMERS = "setTimeout setInterval setImmediate clearTimeout clearInterval clearImmediate";

/** What every listed function costs, besides what the function charges itself. */
const leastPrice = reading(before((_, args) => 100 + 30 * args.length));

const modules = new Map<string, object>();

/** A module of Node, by its name. One that is not listed has only placeholders. */
export function listedModule(specifier: string): Members {
  const name = specifier.replace(/^node:/, "");
  return (modules.get(name) ?? placeholder(name)) as Members;
}

/** Makes the modules, and returns the globals. `outer` is the global object of the process. */
export function nodeGlobals(outer: typeof globalThis, guarded: GuardedModules, isTrial: boolean): Members {
  const buffer = bufferModule();
  const url = urlModule();
  const timers = forwarding(guarded("timers"), TIMERS);
  const own = {
    console: withUnlisted("console", consoleObject(console, outer)),
    process: processObject(process, listedModule),
    crypto: withUnlisted("crypto", forwarding(crypto, "getRandomValues randomUUID")),
    performance: withUnlisted("performance", {
      timeOrigin: 0,
      ...forwarding(performance, "now mark measure"),
    }),
  };
  const members = {
    buffer,
    url,
    timers,
    zlib: ZLIB_FUNCTIONS,
    perf_hooks: { performance: own.performance },
    crypto: {
      ...HASH_FUNCTIONS,
      ...SIGNATURE_FUNCTIONS,
      ...randomFunctions(guarded("crypto")),
      webcrypto: own.crypto,
    },
    module: forwarding(guarded("module"), "createRequire"),
    os: osModule(guarded("os")),
  };
  const path = pathModule(guarded("path/posix"));
  const whole = {
    ...assertModules(),
    ...utilModules(),
    events: eventsModule(),
    path,
    "path/posix": path,
    console: own.console,
    process: own.process,
  };
  for (const [name, each] of Object.entries(members)) modules.set(name, withUnlisted(name, each));
  for (const [name, each] of Object.entries(whole)) modules.set(name, each);
  const globals = {
    ...own,
    ...timers,
    ...forwarding({ fetch, queueMicrotask }, "fetch queueMicrotask"),
    structuredClone,
    TextDecoder,
    TextEncoder,
    ...membersNamed("Buffer atob btoa", (name) => buffer[name]),
    ...membersNamed("URL URLSearchParams", (name) => url[name]),
    ...membersNamed(PLACEHOLDERS, placeholder),
  };
  if (isTrial) return globals;
  const frozen = freezeAll([globals, Object.getPrototypeOf(globalThis), ...modules.values()], process.env);
  for (const each of frozen) if (typeof each === "function") setPrice(each as BuiltIn, leastPrice);
  exemptBuiltIns([...frozen].filter((each): each is object => Object(each) === each && each !== process.env));
  return globals;
}

/** Functions of the realm that call those of a guarded copy. */
function forwarding(owner: object, names: string): Members {
  return membersNamed(names, (name) => (...args: unknown[]) => {
    countSizeSteps(300 + sizeOf(...args));
    return Reflect.get(owner, name).apply(owner, args);
  });
}

/** These throw in a call, and give a loading package fixed values. */
function randomFunctions(guarded: Members): Members {
  return {
    ...forwarding(guarded, "getRandomValues randomFillSync randomInt randomUUID"),
    randomBytes: (length: number) => fromNode(Object(guarded).randomBytes(length)),
  };
}

function pathModule(posix: Members): object {
  const call = (name: string, args: unknown[]): unknown => {
    // Each `..` copies the text before it.
    const steps = 2 + Math.ceil(sizeOf(...args) / 256);
    return structuredClone(callMethod(posix, name, args, steps));
  };
  const resolve = (...paths: unknown[]): unknown =>
    paths.some((each) => textOf(each).startsWith("/"))
      ? call("resolve", paths)
      : refuseUnlisted("a path from the working directory");
  const path = withUnlisted("path", {
    ...membersNamed(
      "basename dirname extname isAbsolute join normalize parse",
      (name) =>
        (...args: unknown[]) =>
          call(name, args),
    ),
    sep: "/",
    delimiter: ":",
    resolve,
    relative: (from: unknown, to: unknown) => call("relative", [resolve(from), resolve(to)]),
  });
  return Object.assign(path, { posix: path });
}

/** Freezes all that the roots lead to. Subclasses and instances can still be assigned methods of their own. */
function freezeAll(roots: readonly object[], except: object): Set<unknown> {
  const found = new Set<unknown>(roots);
  for (const each of found as Set<object>) {
    if (Object(each) !== each || each === except) continue;
    const isPrototype = Object.hasOwn(each, "constructor");
    for (const key of Reflect.ownKeys(each)) {
      const { value, get, set, writable } = Reflect.getOwnPropertyDescriptor(each, key) ?? {};
      found.add(value).add(get).add(set);
      if (isPrototype && writable)
        Object.defineProperty(
          each,
          key,
          shadowableAccessor(each, key, () => value),
        );
    }
    Object.freeze(each);
  }
  return found;
}

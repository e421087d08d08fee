import nodeCrypto from "node:crypto";
import { present } from "@destiny/core/kernel/invariant";
import { fixedRandom, refuseAction, refuseInOwnFile } from "./loading.ts";
import { osFunctions, processObject, quietWhileLoading } from "./machine-modules.ts";

export type Members = Record<string, unknown>;

/** The modules that the realm takes from the process, because they only compute. */
const SHARED_MODULES = /^(buffer|path|url|util|zlib)\b/;
const TIMERS = ["Timeout", "Interval", "Immediate"];
const OTHER_RANDOM = [
  "randomFill",
  "randomInt",
  "generateKeySync",
  "generateKeyPairSync",
  "generatePrimeSync",
];

/**
 * Node's modules and globals as one realm has them. Those with a clock, randomness, timers or the machine are
 * copies, on which the realm installs its guard.
 */
export class NodeModules {
  readonly #copies: Map<string, Members>;

  /** `requireAt` gives the `require` of a module, for `createRequire`. */
  constructor(requireAt: (path: string | URL) => unknown) {
    const starting = TIMERS.map((name) => `set${name}`);
    const clearing = Object.fromEntries(TIMERS.map((name) => [`clear${name}`, () => undefined]));
    const performance = { now: () => 0, timeOrigin: 0, mark() {}, measure() {} };
    this.#copies = new Map<string, Members>([
      ["console", quietWhileLoading(console) as never],
      ["crypto", cryptoModule()],
      ["module", { createRequire: requireAt, syncBuiltinESMExports() {} }],
      ["os", osFunctions()],
      ["perf_hooks", { performance }],
      ["process", processObject()],
      ["timers", { ...refusing(starting), ...clearing }],
      ["timers/promises", refusing(starting)],
    ]);
  }

  /** The globals that are copies, without those that the realm makes itself. */
  get copiedGlobals(): Members {
    return {
      console: this.get("console"),
      process: this.get("process"),
      crypto: this.get("crypto")["webcrypto"],
      ...this.get("perf_hooks"),
      ...this.get("timers"),
      ...refusing(["fetch"]),
    };
  }

  /** A module for Destiny's own code in the realm. */
  get(specifier: string): Members {
    const name = specifier.replace(/^node:/, "");
    if (SHARED_MODULES.test(name)) return process.getBuiltinModule(name) as Members;
    return present(this.#copies.get(name), `a copy of node:${name}`);
  }

  /** Called once the guard is installed, so that no module keeps a value in a copy. */
  freeze(): void {
    for (const [name, copy] of this.#copies) if (name !== "console") Object.freeze(copy);
  }
}

/** Functions with these names that always throw. */
function refusing(names: readonly string[], prefix = ""): Members {
  return Object.fromEntries(names.map((name) => [name, () => refuseAction(`${prefix}${name}()`)]));
}

/** Packages draw seeds and markers while they load, and get the same bytes in every evaluation. */
function cryptoModule(): Members {
  const drawing = <Given, Result>(name: string, draw: (given: Given) => Result) =>
    function guarded(given: Given): Result {
      refuseInOwnFile(`crypto.${name}()`, guarded);
      return draw(given);
    };
  const randomUUID = drawing("randomUUID", () =>
    "xxxxxxxx-xxxx-4xxx-8xxx-xxxxxxxxxxxx".replaceAll("x", () => Math.floor(16 * fixedRandom()).toString(16)),
  );
  const getRandomValues = drawing("getRandomValues", fill);
  const webcrypto = Object.create({ randomUUID, getRandomValues });
  return {
    ...nodeCrypto,
    ...refusing(OTHER_RANDOM, "crypto."),
    webcrypto,
    randomUUID,
    getRandomValues: (view: ArrayBufferView) => webcrypto.getRandomValues(view),
    randomFillSync: drawing("randomFillSync", fill),
    randomBytes: drawing("randomBytes", (length: number) => fill(Buffer.alloc(length))),
  };
}

function fill(view: ArrayBufferView): ArrayBufferView {
  const bytes = new Uint8Array(view.buffer, view.byteOffset, view.byteLength);
  for (let at = 0; at < bytes.length; at += 1) bytes[at] = 256 * fixedRandom();
  return view;
}

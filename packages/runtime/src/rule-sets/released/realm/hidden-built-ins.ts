import { callersOf, OWN_FILE } from "../../../determinism/guard/call-sites.ts";
import { sourceOf } from "../../../loading/import-copy.ts";
import type { ProgramModule } from "../../../loading/program-trace.ts";
import { pathOf, readsAsMember, testsFor } from "../feature-tests.ts";

/** `Reflect.get` and the like have frames without a file. */
const FRAMES = 3;

/** Hides from a loading module the newer built-ins for which it tests, so that it chooses the same code as on Node 20. */
export class HiddenBuiltIns {
  readonly #modules: readonly ProgramModule[];
  /** By `name path`. Each checkpoint asks again. */
  readonly #isHidden = new Map<string, boolean>();
  #lastHidden: string | undefined;

  constructor(modules: readonly ProgramModule[]) {
    this.#modules = modules;
  }

  /** As `Loading.hides`. */
  readonly hides = (owner: object, name: string, getter: () => unknown): boolean => {
    const path = pathOf(callersOf(getter, FRAMES)?.find((frame) => frame.getFileName()));
    const key = `${name} ${path}`;
    const isHidden = this.#isHidden.get(key) ?? this.#hasTest(path, owner, name);
    this.#isHidden.set(key, isHidden);
    if (isHidden) this.#lastHidden = key;
    return isHidden;
  };

  /**
   * Repeats a trial that throws, each time with one more test that succeeds: the last before the error. Its module
   * may demand the built-in, or install a polyfill, which the realm refuses.
   */
  settle<Result>(trial: () => Result): Result {
    for (;;) {
      this.#lastHidden = undefined;
      try {
        return trial();
      } catch (error) {
        if (this.#lastHidden === undefined) throw error;
        this.#isHidden.set(this.#lastHidden, false);
      }
    }
  }

  #hasTest(path: string, owner: object, name: string): boolean {
    const module = this.#modules.find((each) => each.path === path);
    if (module === undefined) return false;
    const text = sourceOf(module);
    // A package may keep such a global in a variable, and test that variable in another module.
    const isGlobalOfPackage = Object.hasOwn(owner, "globalThis") && !OWN_FILE.test(path);
    return testsFor(text, owner, name) || (isGlobalOfPackage && readsAsMember(text, name));
  }
}

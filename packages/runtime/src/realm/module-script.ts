import { Script } from "node:vm";
import { RUNNING_TEXTS } from "../instrumentation/insertions.ts";
import { instrument } from "../instrumentation/instrument.ts";
import { translated } from "./translations.ts";

/** How a module is compiled. */
interface Compilation {
  /** For CommonJS: strict mode, where a change to a frozen value throws. */
  readonly isStrict?: boolean | undefined;
  /** Whether the code counts its steps and its depth. */
  readonly isCounted?: boolean | undefined;
}

/** The source of a function that runs a module, compiled once in each way that is needed. */
export class ModuleScript {
  readonly #source: string;
  readonly #filename: string;
  readonly #scripts = new Map<string, readonly [Script, source: string]>();

  /** The module's own text begins on the second line. Throws a `SyntaxError`. */
  constructor(source: string, filename: string) {
    this.#source = source;
    this.#filename = filename;
    this.compiled({});
  }

  compiled(compilation: Compilation): Script {
    const key = `${compilation.isStrict === true} ${compilation.isCounted === true}`;
    const [script, source] = this.#scripts.get(key) ?? this.#compile(compilation);
    this.#scripts.set(key, [script, source]);
    RUNNING_TEXTS.set(this.#filename, source);
    return script;
  }

  /** The source, with its counters if it is counted. */
  textUnder({ isCounted }: Compilation): string {
    const counted = (): string => instrument(this.#source, { markedMembers: true });
    return isCounted ? translated("counted", this.#source, counted) : this.#source;
  }

  #compile(compilation: Compilation): readonly [Script, string] {
    const filename = this.#filename;
    const { isStrict } = compilation;
    const source = this.textUnder(compilation);
    try {
      return [
        new Script(isStrict ? `"use strict"; ${source}` : source, { filename, lineOffset: -1 }),
        source,
      ];
    } catch (error) {
      if (!isStrict) throw error;
      throw new SyntaxError(`${filename} is not valid in strict mode: ${(error as Error).message}`);
    }
  }
}

// Destiny's own generated code. It is not instrumented, so it counts its work by itself.
import { BoundedMap } from "../../kernel/containers/bounded-map.ts";

/** A realm later replaces `Function` by a constructor that instruments the code and charges the running call. */
const NativeFunction = Function;
const KEPT_LENGTH_MAX = 65_536;
/** A longer name is passed as a value, so that a source is short whatever a program has defined. */
const QUOTED_LENGTH_MAX = 64;

/** Each evaluation of a program generates the same sources again. One function for them all stays optimized. */
const kept = new BoundedMap<string, (...values: unknown[]) => unknown>(256);

/** A source that is being written. Nothing of a program may enter it except through {@link value} and {@link name}. */
export class GeneratedCode {
  readonly #parameters = new Map<unknown, string>();
  readonly #functions: string[] = [];

  /** An expression for any value. The code may get 0 for -0. */
  value(value: unknown): string {
    const parameter = this.#parameters.get(value) ?? `p${this.#parameters.size}`;
    this.#parameters.set(value, parameter);
    return parameter;
  }

  /** An expression for the name of a member. */
  name(name: string): string {
    return name.length > QUOTED_LENGTH_MAX ? this.value(name) : JSON.stringify(name);
  }

  /** Declares a function, and returns its name. */
  declare(parameters: string, statements: readonly string[]): string {
    const name = `f${this.#functions.length}`;
    this.#functions.push(`function ${name}(${parameters}) {\n${statements.join("\n")}\n}`);
    return name;
  }

  /** The value of an expression that may use all that this source has declared. */
  evaluate(expression: string): unknown {
    const parameters = [...this.#parameters.values()].join();
    const body = ['"use strict";', ...this.#functions, `return ${expression};`].join("\n");
    const source = `${parameters}\n${body}`;
    const make =
      kept.get(source) ?? (new NativeFunction(parameters, body) as (...values: unknown[]) => unknown);
    if (source.length <= KEPT_LENGTH_MAX) kept.set(source, make);
    return make(...this.#parameters.keys());
  }
}

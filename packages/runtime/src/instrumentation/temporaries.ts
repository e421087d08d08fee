// Instrumented code keeps operands in local variables and tests their types in place. V8 removes these tests from
// optimised code, whereas a call of the runtime for each operator would stay.
import type { AnyNode as Node } from "acorn";
import { unwrapped } from "./expression-kinds.ts";
import { RUNTIME } from "./insertions.ts";
import { nameOf } from "./node-steps.ts";
import type { Wraps } from "./wraps.ts";

interface Scope {
  /** The variables that enclosing expressions still need. */
  held: number;
  used: number;
}

/** The code in these nodes runs later than the code around them, and so cannot share its variables. */
const DEFERRED = /^(Function|ArrowFunction|StaticBlock)/;
const USES_VARIABLES = /^((Call|Chain|Binary|Unary|Assignment|Update)Expression)$/;

/** Such a call needs no variables, and a function around it would get the variables that it declares. */
const isEval = (node: Node): boolean =>
  node.type === "CallExpression" && nameOf(unwrapped(node.callee)) === "eval";

/** The variables that instrumentation adds to each function. */
export class Temporaries {
  readonly #wraps: Wraps;
  readonly #holds = new Map<Node, number>();
  readonly #fieldValues = new Set<Node>();
  /** Undefined outside the body of a function. */
  #scope: Scope | undefined;

  constructor(wraps: Wraps) {
    this.#wraps = wraps;
  }

  /** To be called for each node before its wraps are planned. The result must be called after its children. */
  enter(node: Node): (() => void) | undefined {
    const scope = this.#scope;
    const held = this.#holds.get(node) ?? 0;
    if (scope !== undefined) scope.held += held;
    if (node.type === "PropertyDefinition" && node.value) this.#fieldValues.add(node.value);
    if (DEFERRED.test(node.type) || this.#fieldValues.has(node)) this.#scope = undefined;
    if (this.#scope === undefined && USES_VARIABLES.test(node.type) && !isEval(node)) {
      const declaration = this.#begin();
      this.#wraps.add(node, "(()=>{return ", () => `;${declaration()}})()`);
    }
    if (held === 0 && this.#scope === scope) return undefined;
    return () => {
      if (scope !== undefined) scope.held -= held;
      this.#scope = scope;
    };
  }

  /** As `Planner.beginBody`. */
  beginBody(): () => string {
    const declaration = this.#begin();
    return () => {
      this.#scope = undefined;
      return declaration();
    };
  }

  #begin(): () => string {
    const scope = { held: 0, used: 0 };
    this.#scope = scope;
    return () =>
      scope.used > 0 ? `var ${Array.from({ length: scope.used }, (_, at) => RUNTIME + at)};` : "";
  }

  /** A variable of the node that is being planned. Its children overwrite the variable unless it is held. */
  name(index: number): string {
    const scope = this.#scope as Scope;
    scope.used = Math.max(scope.used, scope.held + index + 1);
    return RUNTIME + (scope.held + index);
  }

  /** Keeps a child from overwriting the first variables of the node that is being planned. */
  hold(child: Node, count: number): void {
    this.#holds.set(child, count);
  }

  /** Assigns a child's value to a variable, and then evaluates `check`. */
  keep(child: Node, name: string, check = ""): void {
    // The comma keeps a function from getting the variable's name.
    this.#wraps.add(child, `(${name}=(0,`, check === "" ? "))" : `),${check},${name})`);
  }

  /** Passes a value to a function of the runtime if `typeof` of the value fulfils a comparison. */
  check(node: Node, comparison: string, through: string, index = 0): void {
    if (this.#scope === undefined) return this.#wraps.add(node, `${RUNTIME}.${through}((`, "))");
    const name = this.name(index);
    this.keep(node, name, `typeof ${name}${comparison}&&${RUNTIME}.${through}(${name})`);
  }
}

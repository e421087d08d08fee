// Makes a script count its steps and its depth. The counts decide results, so a change of a cost needs a feature level
// (docs/design.md#metering).

import type * as Acorn from "acorn";
import { type AnyFunction, FunctionFrame } from "./function-frame.ts";
import { Insertions, RUNTIME } from "./insertions.ts";
import { MarkedMembers } from "./marked-members.ts";
import { stepsOf } from "./node-steps.ts";
import { PricedExpressions } from "./priced-expressions.ts";
import { PricedParameters } from "./priced-parameters.ts";
import { parseScript } from "./syntax.ts";
import { Wraps } from "./wraps.ts";

type Node = Acorn.AnyNode;

const FUNCTION_STEPS = 2;
const LOOP_STEPS = 3;
/** A block with fewer steps is counted with the code around it, whether it runs or not. */
const OWN_COUNT_STEPS = 40;
const ENDS_WITH_EXPRESSION: ReadonlySet<Node["type"]> = new Set([
  "ExpressionStatement",
  "VariableDeclaration",
  "ReturnStatement",
  "ThrowStatement",
  "PropertyDefinition",
]);

/** What counted code has besides its steps and its depth. */
interface Instrumentation {
  /** Whether spelled members are marked. */
  readonly markedMembers?: boolean | undefined;
}

/** A script that the parser refuses stays as it is, and V8 reports its error. */
export function instrument(source: string, kind: Instrumentation = {}): string {
  try {
    return new Instrumenter(source, kind).instrument();
  } catch (error) {
    if (error instanceof SyntaxError) return source;
    throw error;
  }
}

/** Each visit returns the steps that the code around its node must count. */
class Instrumenter {
  readonly #insertions = new Insertions();
  readonly #wraps = new Wraps(this.#insertions);
  readonly #expressions = new PricedExpressions(this.#wraps);
  readonly #source: string;
  readonly #parameters: PricedParameters;
  readonly #marks: MarkedMembers | undefined;
  readonly #omittedSemicolons = new Set<number>();
  #frame: FunctionFrame | undefined;

  constructor(source: string, { markedMembers }: Instrumentation) {
    this.#source = source;
    this.#parameters = new PricedParameters(source, this.#insertions);
    this.#marks = markedMembers ? new MarkedMembers(this.#wraps) : undefined;
  }

  instrument(): string {
    this.#visit(
      parseScript(
        this.#source,
        (node) => this.#parameters.note(node),
        (at) => this.#omittedSemicolons.add(at),
      ),
    );
    return this.#insertions.applyTo(this.#source);
  }

  #visit(node: Node): number {
    const { type } = node;
    // Half of all nodes are of these types.
    if (type === "Identifier" || (type === "Literal" && node.regex === undefined)) {
      this.#wraps.open(node)?.();
      return 0;
    }
    this.#frame?.note(node);
    const leave = this.#expressions.plan(node);
    this.#marks?.plan(node);
    const close = this.#wraps.open(node);
    const closeFrame = this.#frame?.openSuspension(node);
    const steps = stepsOf(node) + this.#visitByType(node);
    closeFrame?.();
    close?.();
    leave?.();
    // After an inserted parenthesis, the next line could continue the statement.
    if (ENDS_WITH_EXPRESSION.has(type) && this.#omittedSemicolons.has(node.end))
      this.#insertions.add(node.end, ";");
    return steps;
  }

  #visitByType(node: Node): number {
    switch (node.type) {
      case "MemberExpression":
        return this.#visit(node.object) + (node.computed ? this.#visit(node.property) : 0);
      case "FunctionDeclaration":
      case "FunctionExpression":
      case "ArrowFunctionExpression":
        return this.#visitFunction(node);
      case "ForStatement":
        return this.#visitAll([node.init]) + this.#visitLoop(node.body, [node.test, node.update]);
      case "ForInStatement":
      case "ForOfStatement":
        return this.#visit(node.right) + this.#visitLoop(node.body, [node.left], LOOP_STEPS);
      case "WhileStatement":
      case "DoWhileStatement":
        return this.#visitLoop(node.body, [node.test]);
      case "BlockStatement":
        return this.#visitBlock(node.body);
      case "SwitchCase":
        return this.#visitAll([node.test]) + this.#visitBlock(node.consequent);
      case "IfStatement":
        return (
          this.#visit(node.test) + this.#visitBranch(node.consequent) + this.#visitBranch(node.alternate)
        );
      case "CatchClause":
        return this.#visitCatch(node);
      default:
        return this.#visitChildren(node);
    }
  }

  #visitAll(values: readonly unknown[]): number {
    let steps = 0;
    for (const value of values) steps += this.#visitValue(value);
    return steps;
  }

  #visitChildren(node: Node): number {
    let steps = 0;
    for (const key in node) steps += this.#visitValue(node[key as keyof Node]);
    return steps;
  }

  #visitValue(value: unknown): number {
    if (typeof value !== "object" || value === null) return 0;
    if (Array.isArray(value)) return this.#visitAll(value);
    return "type" in value ? this.#visit(value as Node) : 0;
  }

  #visitFunction(node: AnyFunction): number {
    // The getters of a module's exports have this form. They count nothing, and only get the marks.
    if (node.params.length === 0 && node.body.type === "Identifier") {
      this.#insertions.add(node.body.start, " ");
      return 0;
    }
    const outer = this.#frame;
    const frame = new FunctionFrame(node, this.#insertions);
    this.#frame = frame;
    const body = node.body.type === "BlockStatement" ? node.body.body : node.body;
    const sizes = this.#expressions.beginBlock(node.params);
    const closeParameters = this.#parameters.open(node);
    const parameterSteps = this.#visitAll(node.params);
    closeParameters?.();
    const declarations = this.#expressions.beginBody();
    const steps = Math.ceil(FUNCTION_STEPS + parameterSteps + this.#visitValue(body));
    frame.close(steps, declarations() + sizes());
    this.#frame = outer;
    return 0;
  }

  #visitLoop(body: Acorn.Statement, head: readonly (Node | null | undefined)[], iteratorSteps = 0): number {
    const opening = this.#insertions.add(body.start);
    const sizes = this.#expressions.beginBlock(head.filter((each) => !!each));
    const steps = this.#visitAll([head, body.type === "BlockStatement" ? body.body : body]);
    opening.text = `{${countOf(LOOP_STEPS + iteratorSteps + steps, sizes)}`;
    this.#insertions.add(body.end, "}");
    return 0;
  }

  #visitBlock(statements: readonly Acorn.Statement[]): number {
    const opening = statements[0] && this.#insertions.add(statements[0].start);
    const sizes = this.#expressions.beginBlock();
    const steps = this.#visitAll(statements);
    if (opening === undefined || steps < OWN_COUNT_STEPS) return steps;
    opening.text = countOf(steps, sizes);
    return 0;
  }

  #visitBranch(statement: Acorn.Statement | null | undefined): number {
    if (!statement) return 0;
    const opening = this.#insertions.add(statement.start);
    const sizes = this.#expressions.beginBlock();
    const steps = this.#visit(statement);
    if (steps < OWN_COUNT_STEPS) return steps;
    opening.text = `{${countOf(steps, sizes)}`;
    this.#insertions.add(statement.end, "}");
    return 0;
  }

  #visitCatch({ param, body }: Acorn.CatchClause): number {
    const name = param?.type === "Identifier" ? param.name : `${RUNTIME}Error`;
    const isPattern = param && param.type !== "Identifier";
    if (!param) this.#insertions.add(body.start, `(${name})`);
    const opening = this.#insertions.add(isPattern ? param.start : body.start + 1);
    const sizes = this.#expressions.beginBlock();
    const count = `${RUNTIME}.caught(${Math.ceil(this.#visitAll([param, body.body]))},${name});${sizes()}`;
    // The runtime must see the error before a pattern reads its members.
    opening.text = isPattern ? `${name}){${count}try{throw ${name}}catch(` : count;
    if (isPattern) this.#insertions.add(body.end, "}");
    return 0;
  }
}

function countOf(steps: number, sizes: () => string): string {
  return `${RUNTIME}.step(${Math.ceil(steps)});${sizes()}`;
}

import type * as Acorn from "acorn";
import {
  clonedSpreadOf,
  conversionDefinedBy,
  endsWithRest,
  isPath,
  isSmall,
  isSpread,
} from "./expression-kinds.ts";
import { labelledCall, RUNTIME } from "./insertions.ts";
import { entrySizeStepsOf, nameOf, sizeStepsOf } from "./node-steps.ts";
import { PricedCalls } from "./priced-calls.ts";
import { PricedOperators, TEXT } from "./priced-operators.ts";
import { restPriceOf } from "./priced-parameters.ts";
import { Temporaries } from "./temporaries.ts";
import type { Wraps } from "./wraps.ts";

type Node = Acorn.AnyNode;

/** Shows the runtime every value whose size can decide the time or the memory of an operation. */
export class PricedExpressions {
  readonly #wraps: Wraps;
  readonly #temporaries: Temporaries;
  readonly #operators: PricedOperators;
  readonly #calls: PricedCalls;
  /** The functions that convert their object to a primitive. */
  readonly #conversions = new Set<Node | undefined>();
  readonly #tagged = new Set<Node>();
  /** The enclosing function and its enclosing loops, from the outside in. */
  #regions: readonly Node[] = [];
  /** The size steps of the planned nodes that no block has counted yet. */
  #sizeSteps = 0;

  constructor(wraps: Wraps) {
    this.#wraps = wraps;
    this.#temporaries = new Temporaries(wraps);
    this.#operators = new PricedOperators(wraps, this.#temporaries);
    this.#calls = new PricedCalls(wraps, this.#temporaries, this.#operators);
  }

  /** Called for each node before its children. The result is called after them. */
  plan(node: Node): (() => void) | undefined {
    const leave = this.#temporaries.enter(node);
    this.#sizeSteps += sizeStepsOf(node);
    this.#planConversion(node);
    this.#planOperation(node);
    if (!("body" in node) || Array.isArray(node.body)) return leave;
    const regions = this.#regions;
    const { withDepth } = this.#calls;
    if ("params" in node) this.#regions = [node];
    else if (/^For|While/.test(node.type)) this.#regions = [...regions, node];
    else if (node.type === "WithStatement") this.#calls.withDepth += 1;
    return () => {
      this.#regions = regions;
      this.#calls.withDepth = withDepth;
      leave?.();
    };
  }

  /**
   * Called before code that may get a count of its own, with the patterns that bind its variables. If the code gets
   * that count, the result is called, and gives further statements for the code's beginning.
   */
  beginBlock(patterns?: readonly Node[]): () => string {
    const before = this.#sizeSteps;
    if (patterns !== undefined) this.#sizeSteps += entrySizeStepsOf(this.#regions.at(-1));
    return () => {
      const steps = this.#sizeSteps - before;
      this.#sizeSteps = before;
      const rests = patterns?.flatMap(restsIn) ?? [];
      return (
        (steps > 0 ? `${RUNTIME}.size(${steps});` : "") +
        (rests.length > 0 ? `${RUNTIME}.rests(0,${rests});` : "")
      );
    };
  }

  /** Called between a function's parameters and its body. The result gives declarations for that body. */
  beginBody(): () => string {
    return this.#temporaries.beginBody();
  }

  #planConversion(node: Node): void {
    const pass = (result: Node): void => this.#wraps.add(result, `${RUNTIME}.converted((`, "))");
    const conversion = conversionDefinedBy(node);
    if (conversion?.expression) pass(conversion.body);
    else if (conversion) this.#conversions.add(conversion);
    else if (node.type === "ReturnStatement" && node.argument && this.#conversions.has(this.#regions[0]))
      pass(node.argument);
  }

  #planOperation(node: Node): void {
    switch (node.type) {
      case "MemberExpression":
        return this.#calls.member(node);
      case "CallExpression":
        return this.#calls.call(node);
      case "NewExpression":
        return this.#calls.construction(node);
      case "ChainExpression":
        return this.#calls.chain(node);
      case "BinaryExpression":
        return this.#operators.binary(node);
      case "UpdateExpression":
        return this.#operators.update(node);
      case "AssignmentExpression":
        this.#planDestructuring(node, node.left, node.right);
        return this.#operators.assignment(node, this.#regions);
      case "VariableDeclarator":
        return node.init ? this.#planDestructuring(node, node.id, node.init) : undefined;
      case "UnaryExpression":
        if (node.operator === "delete") this.#calls.keepReference(node.argument);
        return "+-~".includes(node.operator) ? this.#operators.numeric(node.argument) : undefined;
      case "ForInStatement":
        return this.#wraps.add(node.right, `${RUNTIME}.enumerated((`, "))");
      case "ForOfStatement":
        return this.#planLoop(node);
      case "SwitchCase":
        return node.test && !isSmall(node.test)
          ? this.#wraps.add(node.test, `${RUNTIME}.compared((`, "))")
          : undefined;
      case "WithStatement":
        return this.#wraps.add(node.object, `${RUNTIME}.scope((`, "))");
      default:
        return this.#planLiteral(node);
    }
  }

  #planLoop(node: Acorn.ForOfStatement): void {
    const price = node.await ? undefined : restPriceOf(node.left);
    this.#wraps.add(node.right, labelledCall("iterated", node.right), price ? `,${RUNTIME}.${price})` : ")");
  }

  #planLiteral(node: Node): void {
    switch (node.type) {
      case "ArrayExpression":
        for (const each of node.elements.filter(isSpread)) this.#wraps.pass(each.argument, "listed");
        return;
      case "ObjectExpression":
        return this.#planObject(node);
      case "Property":
      case "PropertyDefinition":
      case "MethodDefinition":
        return node.computed ? this.#operators.key(node.key) : undefined;
      case "TaggedTemplateExpression":
        this.#calls.keepReference(node.tag);
        this.#tagged.add(node.quasi);
        if (node.tag.type === "MemberExpression" && nameOf(node.tag.property) === "raw")
          this.#planTemplate(node, node.quasi);
        return;
      case "TemplateLiteral":
        return this.#tagged.has(node) ? undefined : this.#planTemplate(node, node);
      default:
    }
  }

  #planObject(node: Acorn.ObjectExpression): void {
    const cloned = clonedSpreadOf(node);
    if (cloned !== undefined) this.#wraps.add(cloned, "...null,", "");
    if (node.properties.some(isSpread)) this.#wraps.add(node, `${RUNTIME}.copied(`, ")");
    for (const each of node.properties) {
      if (isSpread(each)) this.#wraps.add(each.argument, `${RUNTIME}.indexed(`, ")");
      else if (each.computed) this.#wraps.add(each.key, `${RUNTIME}.defined(`, ")");
    }
  }

  #planTemplate(node: Node, { expressions }: Acorn.TemplateLiteral): void {
    if (expressions.length > 0) this.#temporaries.check(node, TEXT, "joined");
    for (const each of expressions) this.#temporaries.check(each, '!="string"', "printed");
  }

  /** V8 quotes the source of a destructuring in its messages. */
  #planSource(node: Node, pattern: Node, source: Node): void {
    if (pattern.type === "ArrayPattern") return this.#planListSource(node, pattern, source);
    if (pattern.type !== "ObjectPattern") return;
    if (endsWithRest(pattern.properties)) this.#wraps.pass(source, "indexed");
    else if (!isPath(source)) this.#wraps.pass(source, "read");
  }

  #planListSource(node: Node, pattern: Acorn.ArrayPattern, source: Node): void {
    const through = endsWithRest(pattern.elements) ? "exhausted" : "iterated";
    const isDeclared = node.type === "VariableDeclarator";
    if (isDeclared && source.type === "Identifier")
      return this.#wraps.add(node, `{}=(${RUNTIME}.${through}(${source.name}),0),`, "");
    this.#wraps.pass(source, through);
    if (isDeclared && source.type === "CallExpression" && source.callee.type === "Identifier")
      this.#wraps.add(source, `${RUNTIME}.returned(`, `,"${source.callee.name}")`);
  }

  #planDestructuring(node: Node, pattern: Node, source: Node): void {
    this.#planSource(node, pattern, source);
    const rests = restsIn(pattern);
    if (rests.length === 0) return;
    if (node.type === "VariableDeclarator") this.#wraps.add(node, "", `,{}=${RUNTIME}.rests(0,${rests})`);
    else this.#wraps.add(node, `${RUNTIME}.rests(`, `,${rests})`);
  }
}

/** The variables that get the rest of a list or of an object. */
function restsIn(node: Node | null): string[] {
  const inPart = (part: Node | null): string[] =>
    part?.type === "RestElement" && part.argument.type === "Identifier"
      ? [part.argument.name]
      : restsIn(part);
  switch (node?.type) {
    case "VariableDeclaration":
      return node.declarations.flatMap(({ id }) => restsIn(id));
    case "ObjectPattern":
      return node.properties.flatMap(inPart);
    case "ArrayPattern":
      return node.elements.flatMap(inPart);
    case "Property":
      return restsIn(node.value);
    case "AssignmentPattern":
      return restsIn(node.left);
    default:
      return [];
  }
}

import type * as Acorn from "acorn";
import { isConstant, isNullish, isNumber, isSmall, unwrapped } from "./expression-kinds.ts";
import { RUNTIME } from "./insertions.ts";
import { nameOf } from "./node-steps.ts";
import { dropsEarlierValue, extendedOperandOf } from "./replaced-texts.ts";
import type { Temporaries } from "./temporaries.ts";
import type { Wraps } from "./wraps.ts";

type Node = Acorn.AnyNode;

/** The runtime's function for the operands of each operator. All other operators take `linear`. */
const PRICES: Readonly<Record<string, string>> = {
  "===": "equality",
  "!==": "equality",
  "==": "looseEquality",
  "!=": "looseEquality",
  "<": "order",
  "<=": "order",
  ">": "order",
  ">=": "order",
  "+": "sum",
  "*": "product",
  "/": "quotient",
  "%": "quotient",
  "**": "power",
  "<<": "leftShift",
  ">>": "rightShift",
};
/** These operators assign their right side as it is. */
const STORING = new Set(["=", "&&=", "||=", "??="]);
/** For `Temporaries.check`. */
export const TEXT = '=="string"';
const NO_NUMBER = '!="number"';

/** Shows the runtime all operands that are not numbers, before their operator runs. */
export class PricedOperators {
  readonly #wraps: Wraps;
  readonly #temporaries: Temporaries;
  /** The sums that are the left operand of another sum. */
  readonly #partialSums = new Set<Node>();

  constructor(wraps: Wraps, temporaries: Temporaries) {
    this.#wraps = wraps;
    this.#temporaries = temporaries;
  }

  binary(node: Acorn.BinaryExpression): void {
    const { operator, left, right } = node;
    if (operator === "in") return this.key(left);
    if (operator === "**") this.#power(node);
    if (takesConstantTime(node)) return;
    const name = this.#temporaries.name(0);
    if (operator === "+") this.#sum(node, name);
    else this.#temporaries.keep(left, name);
    this.#rightOperand(operator, name, right, 1);
  }

  /** Engines round powers differently, and an operator cannot be removed. So `a ** b` becomes `raise(a, 1 ** 1, b)`. */
  #power(node: Acorn.BinaryExpression): void {
    this.#wraps.add(node, `(${RUNTIME}.raise(`, "))");
    this.#wraps.add(node.left, "", ",1");
    this.#wraps.add(node.right, "1,", "");
  }

  /** `a **= b` becomes `a = raise(a, (v = 1, v **= 1), b)`. `storing` is as from {@link #keepTarget}. */
  #powerAssignment({ left, right }: Acorn.AssignmentExpression, earlier: string, storing = "("): void {
    const spare = this.#temporaries.name(4);
    this.#wraps.add(left, "", `=${storing}${RUNTIME}.raise(${earlier},(${spare}=1,${spare}`);
    this.#wraps.add(right, "1),", "))");
  }

  /** As {@link assignment}, for a member of `super`. */
  #superAssignment(node: Acorn.AssignmentExpression, target: Node): void {
    if (node.operator === "**=" && target.type === "MemberExpression") {
      const key = this.#temporaries.name(1);
      if (target.computed) this.#temporaries.keep(target.property, key);
      this.#powerAssignment(node, target.computed ? `super[${key}]` : `super.${nameOf(target.property)}`);
    }
    this.numeric(node.right);
  }

  /** `a + b + c` becomes `(v = a + b, v = v + c)`, because V8 cannot parse hundreds of nested parentheses. */
  #sum(node: Acorn.BinaryExpression, name: string): void {
    const { left } = node;
    const continues = left.type === "BinaryExpression" && left.operator === "+" && !takesConstantTime(left);
    const next = `,typeof ${name}${TEXT}&&${RUNTIME}.joined(${name}),${name}=${name}`;
    if (this.#partialSums.has(node)) this.#wraps.add(node, continues ? "" : `${name}=`, next);
    else this.#temporaries.check(node, TEXT, "joined");
    if (continues) this.#partialSums.add(left);
    else this.#temporaries.keep(left, name);
  }

  /** A computed name of a member. The first `held` variables stay as they are. */
  key(node: Node, held = 0): void {
    if (node.type !== "PrivateIdentifier" && !isSmall(node))
      this.#temporaries.check(node, NO_NUMBER, "name", held);
  }

  /** A value that is converted to a number. */
  numeric(node: Node): void {
    if (!isSmall(node)) this.#temporaries.check(node, NO_NUMBER, "numeric");
  }

  /** `regions` is as for {@link dropsEarlierValue}. */
  assignment(node: Acorn.AssignmentExpression, regions: readonly Node[]): void {
    const { operator, left, right } = node;
    const target = unwrapped(left);
    if (extendedOperandOf(node) && dropsEarlierValue(target, regions)) return this.#extension(node);
    if (STORING.has(operator)) return this.#store(target, right);
    if (!isRepeatable(target)) return this.#superAssignment(node, target);
    const earlier = this.#temporaries.name(2);
    if (operator === "+=") {
      const result = this.#temporaries.name(0);
      const noted = dropsEarlierValue(target, regions)
        ? `appended(${result},${earlier})`
        : `joined(${result})`;
      this.#temporaries.keep(node, result, `typeof ${result}${TEXT}&&${RUNTIME}.${noted}`);
    }
    const [member, storing] = target.type === "Identifier" ? [target.name] : this.#keepTarget(target);
    if (operator === "**=") this.#powerAssignment(node, `${earlier}=${member}`, storing);
    else if (target.type === "Identifier") this.#wraps.add(right, `(${earlier}=${member},`, ")");
    else {
      // `a.b *= c` becomes `a.b = (value = a.b, value *= c)`, which evaluates `a` and a getter once.
      const value = this.#temporaries.name(4);
      this.#wraps.add(left, "", `=${storing}(${value}=${earlier}=${member},${value}`);
      this.#wraps.add(right, "", "))");
    }
    this.#rightOperand(operator.slice(0, -1), earlier, right, 3);
  }

  /** `text = text + part` is counted as `text += part`. */
  #extension({ left, right }: Acorn.AssignmentExpression): void {
    const earlier = this.#temporaries.name(0);
    const result = this.#temporaries.name(1);
    this.#temporaries.hold(right, 1);
    this.#wraps.add(right, `(${earlier}=${nameOf(left)},`, ")");
    this.#temporaries.keep(
      right,
      result,
      `typeof ${result}${TEXT}&&${RUNTIME}.appended(${result},${earlier})`,
    );
  }

  update(node: Acorn.UpdateExpression): void {
    const { operator, argument, prefix } = node;
    const target = unwrapped(argument);
    const checked = (name: string): string => `typeof ${name}${NO_NUMBER}&&${RUNTIME}.numeric(${name})`;
    if (!isRepeatable(target)) return;
    if (target.type === "Identifier") return this.#wraps.add(node, `(${checked(target.name)},`, ")");
    const [member, storing] = this.#keepTarget(target);
    const value = this.#temporaries.name(2);
    const result = this.#temporaries.name(3);
    const assigned = `=${storing}(${value}=${member},${checked(value)},`;
    // The source's own operator cannot be removed, so a prefix is applied to a variable without a meaning.
    this.#wraps.add(node, prefix ? `(${value}=0,` : "(", prefix ? ")" : `,${value})),${result})`);
    if (prefix) this.#wraps.add(argument, `${value},`, `${assigned}${operator}${value}))`);
    else this.#wraps.add(argument, "", `${assigned}${result}=${value}`);
  }

  #rightOperand(operator: string, left: string, right: Node, held: number): void {
    const name = this.#temporaries.name(held);
    const price = PRICES[operator] ?? "linear";
    const tests =
      price === "equality"
        ? `typeof ${name}${TEXT}||typeof ${name}=="bigint"`
        : `typeof ${left}${NO_NUMBER}${isNumber(right) ? "" : `||typeof ${name}${NO_NUMBER}`}`;
    this.#temporaries.hold(right, held);
    this.#temporaries.keep(right, name, `(${tests})&&${RUNTIME}.${price}(${left},${name})`);
  }

  #store(target: Node, value: Node): void {
    if (!isRepeatable(target) || target.type === "Identifier" || !mayGrow(target)) return;
    this.#temporaries.hold(value, 2);
    this.#wraps.add(value, this.#keepTarget(target)[1], ")");
  }

  /** Keeps a member's object and key. Gives the text that reads the member, and the opening around a value to store. */
  #keepTarget(target: Acorn.MemberExpression): [member: string, storing: string] {
    const { object, property, computed } = target;
    const owner = this.#temporaries.name(0);
    const key = this.#temporaries.name(1);
    this.#temporaries.keep(object, owner);
    if (computed) this.#temporaries.keep(property, key);
    const name = property.type === "PrivateIdentifier" ? `#${property.name}` : nameOf(property);
    return [
      computed ? `${owner}[${key}]` : `${owner}.${name}`,
      mayGrow(target) ? `${RUNTIME}.store(${owner},${computed ? key : '"length"'},` : "(",
    ];
  }
}

function takesConstantTime(node: Acorn.BinaryExpression): boolean {
  const { operator, left, right } = node;
  if (operator === "instanceof" || isConstant(node)) return true;
  if (PRICES[operator] === "equality") return isSmall(left) || isSmall(right);
  if (PRICES[operator] === "looseEquality")
    return isNullish(left) || isNullish(right) || (isSmall(left) && isSmall(right));
  return isNumber(left) && isNumber(right);
}

function isRepeatable(target: Node): target is Acorn.Identifier | Acorn.MemberExpression {
  return (
    target.type === "Identifier" || (target.type === "MemberExpression" && target.object.type !== "Super")
  );
}

function mayGrow({ computed, property }: Acorn.MemberExpression): boolean {
  return computed || nameOf(property) === "length";
}

// A proxy cannot tell `item.constructor` from `balances[name]`, so the compiler marks the first
// (docs/design.md#built-ins).
import { INHERITED_NAMES } from "@destiny/core/service/values/inherited-members";
import type { AnyNode } from "acorn";
import type { Wraps } from "./wraps.ts";

/** Marks the object in `object.name`, `object["name"]` and `"name" in object`, for each inherited name. */
export class MarkedMembers {
  readonly #wraps: Wraps;
  /** A write would leave its mark for the next lookup. */
  readonly #written = new Set<AnyNode>();

  constructor(wraps: Wraps) {
    this.#wraps = wraps;
  }

  /** To be called for each node before its children. */
  plan(node: AnyNode): void {
    for (const target of targetsOf(changedBy(node))) this.#written.add(target);
    // Without parentheses, `new` would apply to the call that marks.
    if (node.type === "NewExpression" && node.callee.type !== "Identifier")
      this.#wraps.add(node.callee, "(", ")");
    const name = nameReadBy(node) as string;
    if (!INHERITED_NAMES.has(name) || this.#written.has(node)) return;
    if (node.type === "BinaryExpression") this.#wraps.pass(node.right, "mark");
    else if (node.type === "MemberExpression") this.#wraps.passReceiver(node, "mark", name);
  }
}

function nameReadBy(node: AnyNode): unknown {
  if (node.type === "BinaryExpression") return node.operator === "in" && constantOf(node.left);
  if (node.type !== "MemberExpression" || node.object.type === "Super") return undefined;
  return node.computed
    ? constantOf(node.property)
    : node.property.type === "Identifier" && node.property.name;
}

function constantOf(node: AnyNode): unknown {
  if (node.type === "ParenthesizedExpression") return constantOf(node.expression);
  if (node.type === "TemplateLiteral" && node.quasis.length === 1) return node.quasis[0]?.value.cooked;
  return node.type === "Literal" && node.value;
}

function changedBy(node: AnyNode): AnyNode | null {
  switch (node.type) {
    case "AssignmentExpression":
    case "ForInStatement":
    case "ForOfStatement":
      return node.left;
    case "UpdateExpression":
      return node.argument;
    default:
      return node.type === "UnaryExpression" && node.operator === "delete" ? node.argument : null;
  }
}

/** The members that an assignment to this pattern writes. */
function targetsOf(node: AnyNode | null): AnyNode[] {
  switch (node?.type) {
    case "ArrayPattern":
      return node.elements.flatMap(targetsOf);
    case "ObjectPattern":
      return node.properties.flatMap((each) => targetsOf(each.type === "Property" ? each.value : each));
    case "AssignmentPattern":
      return targetsOf(node.left);
    case "RestElement":
      return targetsOf(node.argument);
    case "ParenthesizedExpression":
    case "ChainExpression":
      return targetsOf(node.expression);
    default:
      return node?.type === "MemberExpression" ? [node] : [];
  }
}

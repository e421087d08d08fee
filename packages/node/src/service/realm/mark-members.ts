// A proxy cannot tell `item.constructor` from `balances[name]`, so the compiler marks the first (docs/adr/libraries.md).
import { Script, type ScriptOptions } from "node:vm";
import { INHERITED_NAMES } from "@destiny/core/service/inherited-members";
import type { AnyNode, CallExpression, MemberExpression } from "acorn";
import { parse } from "./syntax.ts";

/** The name under which marked code finds the realm's `MEMBER_MARKS`. */
export const MARKS = "$destinyMembers";

const ANY_NAME = new RegExp([...INHERITED_NAMES].join("|"));
/** What can stand between an operand and its `?.`. */
const GAP = /(?:[\s)]|\/\*.*?\*\/|\/\/[^\n\r\u2028\u2029]*)*/sy;

/** The script of a module, which also exists with marks. */
export class ModuleScript extends Script {
  readonly #source: string;
  readonly #options: ScriptOptions;
  #marked: Script | undefined;

  constructor(source: string, options: ScriptOptions) {
    super(source, options);
    this.#source = source;
    this.#options = options;
  }

  /** The script for the rule `markedMembers`. Marks show in the texts of errors, so other rules get none. */
  get marked(): Script {
    if (this.#marked !== undefined) return this.#marked;
    const source = markMembers(this.#source);
    this.#marked = source === this.#source ? this : new Script(source, this.#options);
    return this.#marked;
  }
}

/** Marks the object in `object.name`, `object["name"]` and `"name" in object`, for each inherited name. Keeps the lines. */
export function markMembers(source: string): string {
  return ANY_NAME.test(source) ? new Marker(source).mark() : source;
}

class Marker {
  readonly #source: string;
  /** The texts to insert at each position. Inner nodes come first. */
  readonly #openings = new Map<number, string>();
  readonly #closings = new Map<number, string>();
  readonly #reads = new Set<AnyNode>();
  /** The positions of the operands of `new`. */
  readonly #constructed = new Set<number>();
  /** For each optional link that is divided, the position behind its `?.`. */
  readonly #divided = new Map<AnyNode, number>();

  constructor(source: string) {
    this.#source = source;
  }

  mark(): string {
    parse(this.#source, "commonjs", (node) => this.#note(node));
    for (const node of this.#reads) {
      if (node.type === "BinaryExpression") this.#wrap(node.right);
      else this.#markMember(node as MemberExpression);
    }
    let [marked, from] = ["", 0];
    for (const at of new Set([...this.#openings.keys(), ...this.#closings.keys()].sort((a, b) => a - b))) {
      marked +=
        this.#source.slice(from, at) + (this.#closings.get(at) ?? "") + (this.#openings.get(at) ?? "");
      from = at;
    }
    return marked + this.#source.slice(from);
  }

  #note(node: AnyNode): void {
    if (INHERITED_NAMES.has(nameReadBy(node) as string)) this.#reads.add(node);
    if (node.type === "NewExpression") this.#constructed.add(node.callee.start);
    // A write would leave its mark for the next lookup.
    for (const target of targetsOf(changedBy(node))) this.#reads.delete(target);
  }

  /** A call around `a?.b` would end the chain, so `a?.b.name` becomes `hold(a)?.mark(held().b).name`. */
  #markMember({ object, optional }: MemberExpression): void {
    const link = optional ? undefined : optionalLinkOf(object);
    if (link === undefined) return this.#wrap(object);
    // `a.b?.()` cannot be divided without losing its `this`.
    if (link.type === "CallExpression") return;
    const divided = this.#divided.get(link);
    if (divided !== undefined) return this.#insert(divided, `mark(${MARKS}.`, object.end, ")");

    GAP.lastIndex = link.object.end;
    GAP.test(this.#source);
    const behind = GAP.lastIndex + "?.".length;
    this.#divided.set(link, behind);
    this.#insert(link.start, ` ${MARKS}.hold(`, GAP.lastIndex, ")");
    this.#insert(behind, `mark(${MARKS}.held()${link.computed ? "" : "."}`, object.end, ")");
  }

  #wrap({ start, end }: AnyNode): void {
    const [before, after] = this.#constructed.has(start) ? ["(", ")"] : [" ", ""];
    this.#insert(start, `${before}${MARKS}.mark((`, end, `))${after}`);
  }

  #insert(start: number, opening: string, end: number, closing: string): void {
    this.#openings.set(start, opening + (this.#openings.get(start) ?? ""));
    this.#closings.set(end, (this.#closings.get(end) ?? "") + closing);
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
    case "ChainExpression":
      return targetsOf(node.expression);
    default:
      return node?.type === "MemberExpression" ? [node] : [];
  }
}

/** The last `?.` of the chain that ends with this node. */
function optionalLinkOf(node: AnyNode): MemberExpression | CallExpression | undefined {
  if (node.type !== "MemberExpression" && node.type !== "CallExpression") return undefined;
  return node.optional ? node : optionalLinkOf(node.type === "CallExpression" ? node.callee : node.object);
}

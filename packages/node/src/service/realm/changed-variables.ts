import type * as Acorn from "acorn";
import type { Reference } from "eslint-scope";
import { analyzeScopes, parse } from "./syntax.ts";

const CHANGING_METHOD = /^(set|add|del(ete)?|clear|reset|push|pop|(un)?shift|splice|fill)$/;

/**
 * Whether a function of a module changes a variable of that module, or an imported one. This is an estimate
 * from the text: it finds assignments and the usual methods of lists and caches, but follows no alias.
 */
export function changesVariables(text: string, isEsModule: boolean): boolean {
  const sourceType = isEsModule ? "module" : "commonjs";
  const changed = new Set<unknown>();
  const program = parse(text, sourceType, (node) => changed.add(variableOf(changedBy(node))));
  const changes = (reference: Reference): boolean =>
    reference.from.variableScope.block !== (program as unknown) &&
    (reference.isWrite() || changed.has(reference.identifier));
  return analyzeScopes(program, sourceType)
    .scopes.filter(({ variableScope }) => variableScope.block === (program as unknown))
    .some(({ variables }) => variables.some(({ references }) => references.some(changes)));
}

/** The expression that a node assigns to, deletes, or calls a changing method on. */
function changedBy(node: Acorn.AnyNode): Acorn.AnyNode | undefined {
  if (node.type === "AssignmentExpression") return node.left;
  if (node.type === "UpdateExpression") return node.argument;
  if (node.type === "UnaryExpression" && node.operator === "delete") return node.argument;
  if (node.type !== "CallExpression" || node.callee.type !== "MemberExpression") return undefined;
  const { object, property } = node.callee;
  return property.type === "Identifier" && CHANGING_METHOD.test(property.name) ? object : undefined;
}

/** For `a.b[c]`, the identifier `a`. */
function variableOf(node: Acorn.AnyNode | undefined): Acorn.AnyNode | undefined {
  return node?.type === "MemberExpression" ? variableOf(node.object) : node;
}

import type * as Acorn from "acorn";
import { type Insertions, labelledCall, RUNTIME } from "./insertions.ts";

type Node = Acorn.AnyNode;

/** Puts calls of the runtime around expressions. A node's wraps are added before the node is visited. */
export class Wraps {
  readonly #insertions: Insertions;
  /** The texts around each node, the outermost first. */
  readonly #texts = new Map<Node, (readonly [before: string, after: string])[]>();
  /** The optional links behind which a receiver is wrapped. */
  readonly #links = new Set<Node>();

  constructor(insertions: Insertions) {
    this.#insertions = insertions;
  }

  add(node: Node, before: string, after: string): void {
    this.#texts.set(node, [...(this.#texts.get(node) ?? []), [before, after]]);
  }

  /** Passes the node's value through a function of the runtime. */
  pass(node: Node, through: string): void {
    this.add(node, labelledCall(through, node), ")");
  }

  /** Passes the object of `object.name` through a function of the runtime, which also gets the name. */
  passReceiver({ object, optional }: Acorn.MemberExpression, through: string, name: string): void {
    const link = optional ? undefined : lastOptionalLink(object);
    // A call around the callee of `a.b?.()` would lose its `this`.
    if (object.type === "Super" || link?.type === "CallExpression") return;
    if (link === undefined) {
      this.add(object, labelledCall(through, object), `,"${name}")`);
      return;
    }
    // The call of the runtime ends the optional chain, so the runtime must know whether the chain was cut short.
    const isLast = !this.#links.has(link);
    this.#links.add(link);
    this.add(
      object,
      labelledCall("inChain", object),
      `,"${name}",${RUNTIME}.${through},${isLast})?.${RUNTIME}`,
    );
    if (isLast) this.add(link.object, labelledCall("link", link.object), ")");
  }

  /** Returns the function to call after the node's children have been visited. */
  open(node: Node): (() => void) | undefined {
    const texts = this.#texts.get(node);
    if (texts === undefined) return undefined;
    for (const [before] of texts) this.#insertions.add(node.start, before);
    return () => {
      for (const [, after] of texts.toReversed()) this.#insertions.add(node.end, after);
    };
  }
}

function lastOptionalLink(node: Node): Acorn.MemberExpression | Acorn.CallExpression | undefined {
  if (node.type === "MemberExpression") return node.optional ? node : lastOptionalLink(node.object);
  if (node.type === "CallExpression") return node.optional ? node : lastOptionalLink(node.callee);
  return undefined;
}

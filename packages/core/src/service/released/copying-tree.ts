import { ROOT_NAME } from "../plain-state/draft.ts";
import { rootOf } from "../plain-state/whole-states.ts";
import type { BeginAccess } from "../storage/held-state.ts";
import { checkKey, type Json, ownedCopy, PlainDataError } from "../values/canonical-json.ts";
import { editOf, type Place } from "./copying-list.ts";

type Container = Record<string, Json> | Json[];

/** The state that all drafts (proxies) of one tree share. */
interface Tree {
  /** The undo log of the running command, oldest step first. */
  readonly undo: (() => void)[];
  /** The draft of each object or list that was accessed. A container has at most one draft. */
  readonly drafts: WeakMap<object, object>;
  writable: boolean;
}

/** Maps each draft to the container that it wraps. */
const CONTAINER_OF_DRAFT = new WeakMap<object, object>();

/**
 * How commands change the state at feature levels 1 and 2; `transaction.ts` serves later levels. Old logs
 * depend on this exact behaviour.
 *
 * A tree of plain data with an undo log. Commands change the tree through the proxy `draft`. So that equal
 * trees behave alike regardless of their history, the proxy differs from a plain object in four ways:
 * assignment copies the value, so no object is in two places; values that are not plain data cause a
 * TypeError; objects have no inherited members; and keys are listed in sorted order. The cost of a change
 * does not depend on the size of the tree.
 */
export class CopyingTree {
  readonly root: Container;
  readonly draft: object;
  readonly #tree: Tree = { undo: [], drafts: new WeakMap(), writable: true };

  /** Copies `root`, unless it is a state's own. */
  constructor(root: unknown, isOwned = false) {
    this.root = (isOwned ? root : rootOf(root)) as Container;
    this.draft = draftOf(this.root, this.#tree, 0);
  }

  /** Runs a function that may change the tree. If the function throws, its changes are undone. */
  change<Result>(run: () => Result): Result {
    const { undo } = this.#tree;
    try {
      const result = run();
      undo.length = 0;
      return result;
    } catch (error) {
      for (let step = undo.pop(); step !== undefined; step = undo.pop()) step();
      throw error;
    }
  }

  /** Runs a function that may only read the tree. An attempted change throws a TypeError. */
  read<Result>(run: () => Result): Result {
    this.#tree.writable = false;
    try {
      return run();
    } finally {
      this.#tree.writable = true;
    }
  }
}

/** A draft outlasts its command, so a state keeps its tree. */
const trees = new WeakMap<object, CopyingTree>();

function treeOf(root: object): CopyingTree {
  const tree = trees.get(root) ?? new CopyingTree(root, true);
  trees.set(root, tree);
  return tree;
}

/** Runs a call on a {@link CopyingTree}. For an observer, each call concerns the whole state. */
export const beginCopying: BeginAccess = (observer) => ({
  change(root, run) {
    const tree = treeOf(root);
    const result = tree.change(() => run(tree.draft));
    observer?.wrote(ROOT_NAME);
    return result;
  },
  read(root, run) {
    const tree = treeOf(root);
    observer?.read(ROOT_NAME);
    return tree.read(() => run(tree.draft));
  },
});

/** The operations on the tree that the proxy of one container needs, bound to the container's depth. */
class Node implements Place {
  readonly #tree: Tree;
  readonly #depth: number;

  constructor(tree: Tree, depth: number) {
    this.#tree = tree;
    this.#depth = depth;
  }

  record(undo: () => void): void {
    this.#tree.undo.push(undo);
  }

  checkWritable(): void {
    if (!this.#tree.writable) throw new PlainDataError("a query does not change the state");
  }

  /** Copies a value that a command assigns, so that the state shares no object with the command. */
  own(value: unknown): Json {
    return ownedCopy(value, this.#depth + 1, (object) => CONTAINER_OF_DRAFT.get(object) ?? object);
  }

  /** What a command sees of a stored value: a primitive as it is, and an object or array as a draft. */
  show(value: Json | undefined): unknown {
    if (typeof value !== "object" || value === null) return value;
    return draftOf(value as Container, this.#tree, this.#depth + 1);
  }
}

function draftOf(container: Container, tree: Tree, depth: number): object {
  const known = tree.drafts.get(container);
  if (known !== undefined) return known;
  const node = new Node(tree, depth);
  const draft = Array.isArray(container)
    ? new Proxy(container, new ListDraft(node))
    : new Proxy(container, new ObjectDraft(node));
  tree.drafts.set(container, draft);
  CONTAINER_OF_DRAFT.set(draft, container);
  return draft;
}

class ObjectDraft implements ProxyHandler<Record<string, Json>> {
  readonly #node: Node;
  readonly defineProperty: () => never = refuseOperation;
  readonly preventExtensions: () => never = refuseOperation;
  readonly setPrototypeOf: () => never = refuseOperation;

  constructor(node: Node) {
    this.#node = node;
  }

  get(target: Record<string, Json>, key: string | symbol): unknown {
    if (typeof key !== "string" || !Object.hasOwn(target, key)) return undefined;
    return this.#node.show(target[key]);
  }

  has(target: Record<string, Json>, key: string | symbol): boolean {
    return Object.hasOwn(target, key);
  }

  ownKeys(target: Record<string, Json>): string[] {
    return Object.keys(target).sort();
  }

  getOwnPropertyDescriptor(
    target: Record<string, Json>,
    key: string | symbol,
  ): PropertyDescriptor | undefined {
    if (!Object.hasOwn(target, key)) return undefined;
    return { value: this.get(target, key), writable: true, enumerable: true, configurable: true };
  }

  set(target: Record<string, Json>, key: string | symbol, value: unknown): boolean {
    this.#node.checkWritable();
    if (typeof key !== "string") throw new PlainDataError("a symbol as a key is not plain data");
    const next = this.#node.own(value);
    const old = Object.hasOwn(target, checkKey(key)) ? target[key] : undefined;
    target[key] = next;
    this.#node.record(() => restore(target, key, old));
    return true;
  }

  deleteProperty(target: Record<string, Json>, key: string | symbol): boolean {
    this.#node.checkWritable();
    if (typeof key !== "string" || !Object.hasOwn(target, key)) return true;
    const old = target[key];
    delete target[key];
    this.#node.record(() => restore(target, key, old));
    return true;
  }
}

function restore(target: Record<string, Json>, key: string, old: Json | undefined): void {
  if (old === undefined) delete target[key];
  else target[key] = old;
}

class ListDraft implements ProxyHandler<Json[]> {
  readonly #node: Node;
  readonly defineProperty: () => never = refuseOperation;
  readonly preventExtensions: () => never = refuseOperation;
  readonly setPrototypeOf: () => never = refuseOperation;

  constructor(node: Node) {
    this.#node = node;
  }

  get(target: Json[], key: string | symbol): unknown {
    const edit = editOf(key);
    if (edit === undefined) return this.#node.show(Reflect.get(target, key) as Json | undefined);
    const node = this.#node;
    return (...args: unknown[]) => {
      node.checkWritable();
      return edit(target, node, args);
    };
  }

  getOwnPropertyDescriptor(target: Json[], key: string | symbol): PropertyDescriptor | undefined {
    const descriptor = Reflect.getOwnPropertyDescriptor(target, key);
    return descriptor && { ...descriptor, value: this.get(target, key) };
  }

  set(target: Json[], key: string | symbol, value: unknown): boolean {
    this.#node.checkWritable();
    if (key === "length") return this.#shorten(target, value);
    const index = Number(key);
    if (String(index) !== key || !Number.isInteger(index) || index < 0 || index > target.length) {
      throw new PlainDataError("a list has values at 0 to its length, without holes");
    }
    const next = this.#node.own(value);
    const old = target[index];
    target[index] = next;
    this.#node.record(() => {
      if (old === undefined) target.pop();
      else target[index] = old;
    });
    return true;
  }

  deleteProperty(): never {
    throw new PlainDataError("a list has no holes: use splice");
  }

  #shorten(target: Json[], length: unknown): boolean {
    if (typeof length !== "number" || !(length <= target.length))
      throw new PlainDataError("a list has no holes");
    const removed = target.slice(length);
    target.length = length;
    this.#node.record(() => {
      for (const item of removed) target.push(item);
    });
    return true;
  }
}

function refuseOperation(): never {
  throw new PlainDataError("plain data has no such operation");
}

import { countSize } from "../values/function-guard.ts";
import { takeMark } from "../values/inherited-members.ts";
import { SIZE_STEPS } from "../values/work.ts";
import { Draft, isIndex } from "./draft.ts";

/** V8 keeps the items of a longer list outside its young generation, where moving them is slower. */
const LARGE_LIST = 16_384;
/**
 * The maximum number of items that are spread into one call of `splice`, to stay within the engine's stack.
 */
const ARGUMENTS_MAX = 4_096;
/** With this many holes in a row, V8 may store a list as a hash table, in which items move slowly. */
const SPARSE_GAP = 1_024;

/**
 * The proxy handler for a stored list during one transaction. The built-in methods of arrays work through the
 * proxy. Only `shift`, `unshift` and `splice` are replaced, because they would otherwise assign every later
 * item one by one.
 */
export class ListDraft extends Draft<unknown[]> implements ProxyHandler<unknown[]> {
  /** All assigned values and holes are at indexes from `#changedFrom` to before `#changedTo`. */
  #changedFrom = 0;
  #changedTo = 0;
  #hasMovedItems = false;
  #isSparse = false;
  #items: Set<unknown> | undefined;

  *changedKeys(): Generator<number> {
    const end = Math.min(this.#changedTo, this.target.length);
    for (let index = this.#changedFrom; index < end; index += 1) {
      countSize(SIZE_STEPS.item);
      yield index;
    }
  }

  protected contains(child: object, key: string): boolean {
    if (this.target[Number(key)] === child) return true;
    if (!this.#hasMovedItems) return false;
    if (this.#items === undefined) countSize(2 * SIZE_STEPS.item * this.target.length);
    this.#items ??= new Set(this.target);
    return this.#items.has(child);
  }

  protected readMember(key: string | symbol): unknown {
    this.owner.checkReadable();
    const target = this.targetForItems();
    if (typeof key === "string" && Object.hasOwn(target, key))
      return this.owner.expose(Reflect.get(target, key), this, key);
    if (key === "shift") return () => this.#splice(0, 1, [])[0];
    if (key === "unshift") return (...items: unknown[]) => this.#unshift(items);
    if (key === "splice") return (...args: unknown[]) => this.#spliceByArguments(args);
    return key === "__proto__" ? undefined : Reflect.get(target, key);
  }

  protected hasMember(key: string | symbol): boolean {
    takeMark(this.proxy);
    this.owner.checkReadable();
    return key in this.targetForItems();
  }

  protected listKeys(): (string | symbol)[] {
    this.owner.checkReadable();
    const target = this.targetForItems();
    countSize(SIZE_STEPS.listedKey * (3 + 2 * target.length));
    return Reflect.ownKeys(target);
  }

  protected describeMember(key: string | symbol): PropertyDescriptor | undefined {
    const value = this.readMember(key);
    const descriptor = Reflect.getOwnPropertyDescriptor(this.targetForItems(), key);
    return descriptor && { ...descriptor, value };
  }

  set(target: unknown[], key: string | symbol, value: unknown): boolean {
    this.owner.checkWritable();
    if (key === "length") return this.#resize(Number(value));
    if (typeof key !== "string" || !isIndex(key))
      this.refuse(`a list in the state has only indexes, and ${String(key)} is not an index`);
    const index = Number(key);
    const next = this.owner.unwrap(value);
    this.countStored(next);
    if (index in target && Object.is(target[index], next)) return true;
    this.#recordItem(index, [next]);
    target[index] = next;
    return true;
  }

  deleteProperty(target: unknown[], key: string | symbol): boolean {
    this.owner.checkWritable();
    if (key === "length") return false;
    if (!Object.hasOwn(target, key)) return true;
    this.#recordItem(Number(key), []);
    return Reflect.deleteProperty(target, key);
  }

  #recordItem(index: number, values: readonly unknown[]): void {
    const { target } = this;
    const { length } = target;
    const old = target[index];
    this.#isSparse ||= index - length >= SPARSE_GAP;
    this.owner.growth?.note(target, [old], values);
    this.#markChanged(Math.min(index, length), index + 1);
    this.owner.record(this, values, () => {
      if (index < length) target[index] = old;
      else target.length = length;
    });
  }

  #resize(length: number): boolean {
    const { target } = this;
    const before = target.length;
    if (length === before) return true;
    this.#isSparse ||= length - before >= SPARSE_GAP;
    countSize(SIZE_STEPS.item * (length >= 0 ? Math.abs(length - before) : before));
    const removed = target.slice(length);
    target.length = length;
    this.owner.growth?.note(target, removed, []);
    if (length > before) this.#markChanged(before, length);
    this.owner.record(this, [], () => {
      target.length = Math.min(before, length);
      for (const item of removed) target.push(item);
    });
    return true;
  }

  #unshift(items: readonly unknown[]): number {
    this.#splice(0, 0, items);
    return this.target.length;
  }

  /** Reads the arguments as `Array.prototype.splice` does. */
  #spliceByArguments(args: readonly unknown[]): unknown[] {
    const { length } = this.target;
    const relative = toInteger(args[0]);
    const start = relative < 0 ? Math.max(length + relative, 0) : Math.min(relative, length);
    const count = args.length === 1 ? length : Math.max(toInteger(args[1]), 0);
    return this.#splice(start, count, args.slice(2));
  }

  #splice(start: number, count: number, items: readonly unknown[]): unknown[] {
    const { owner, target } = this;
    owner.checkWritable();
    const inserted = items.map((item) => owner.unwrap(item));
    this.#countSplice(start, count, inserted);
    // `shift` is used where possible, because the JavaScript engine then need not move the other items of a
    // long queue.
    const isShift = start === 0 && count === 1 && inserted.length === 0 && 0 in target;
    const removed = isShift ? [target.shift()] : target.splice(start, count, ...inserted);
    this.#hasMovedItems = true;
    owner.growth?.note(target, removed, inserted);
    if (this.#changedTo > start) {
      if (this.#changedFrom > start) this.#changedFrom = Math.max(start, this.#changedFrom - removed.length);
      this.#changedTo += inserted.length;
    }
    if (inserted.length > 0) this.#markChanged(start, start + inserted.length);
    owner.record(this, inserted, () => {
      if (removed.length === inserted.length) {
        for (let at = 0; at < removed.length; at += 1) target[start + at] = removed[at];
        return;
      }
      target.splice(start, inserted.length);
      for (let at = 0; at < removed.length; at += ARGUMENTS_MAX)
        target.splice(start + at, 0, ...removed.slice(at, at + ARGUMENTS_MAX));
    });
    return removed.map((item, index) => owner.expose(item, this, String(start + index)));
  }

  /** The costs include the undoing. */
  #countSplice(start: number, count: number, inserted: readonly unknown[]): void {
    const rest = this.target.length - start;
    const removed = Math.min(count, rest);
    const stepsToMove = this.#isSparse ? 2 * SIZE_STEPS.item : SIZE_STEPS.movedItem;
    const moved = removed === inserted.length ? 0 : rest - removed;
    countSize(2 * SIZE_STEPS.item * (2 * removed + inserted.length) + stepsToMove * moved);
    if (inserted.length > removed && moved > LARGE_LIST) countSize(SIZE_STEPS.displacedItem * moved);
    for (const item of inserted) this.countStored(item);
  }

  #markChanged(from: number, to: number): void {
    this.#changedFrom = this.#changedTo === 0 ? from : Math.min(this.#changedFrom, from);
    this.#changedTo = Math.max(this.#changedTo, to);
  }
}

function toInteger(value: unknown): number {
  return Math.trunc(Number(value)) || 0;
}

import { utf8Length } from "../../wire/utf8.ts";
import { quote } from "../values/canonical-json.ts";

/** A stored object or list, and the one that contained it before the command. */
interface Nested {
  readonly target: object;
  readonly parent: Nested | undefined;
}

/** The direct content of an object or a list, or a change of that content. */
class Content {
  /** The bytes of keys, scalars and punctuation. */
  bytes = 0;
  /** How often each object or list is a child. In a change, -1 means that the child was removed. */
  readonly children = new Map<object, number>();

  add(value: unknown, key: string | undefined, times: number): void {
    if (value === undefined) return;
    this.bytes += times * (key === undefined ? 1 : scalarBytes(key) + 2);
    if (typeof value !== "object" || value === null) this.bytes += times * scalarBytes(value);
    else this.addChild(value, times);
  }

  addChild(child: object, times: number): void {
    this.children.set(child, (this.children.get(child) ?? 0) + times);
  }
}

/**
 * Computes by how many bytes a command changes the JSON of a state of plain data, at a cost that depends only
 * on the values that the command adds and removes. An empty object or list counts as one byte.
 */
export class Growth {
  readonly #changes = new Map<object, Content>();
  readonly #unwrap: (value: unknown) => unknown;

  /** `unwrap` returns the stored object behind a proxy. */
  constructor(unwrap: (value: unknown) => unknown) {
    this.#unwrap = unwrap;
  }

  /** Notes a change of a stored list, or of the member `key` of a stored object. */
  note(target: object, removed: readonly unknown[], added: readonly unknown[], key?: string): void {
    const change = this.#changes.get(target) ?? new Content();
    this.#changes.set(target, change);
    // `Object.values` skips the holes of a list, which may be billions.
    for (const value of Object.values(removed)) change.add(value, key, -1);
    for (const value of added) change.add(value, key, 1);
  }

  /**
   * The growth after the command's last change. The state must have been checked, so that it has no cycle.
   */
  total(changed: Iterable<Nested>): number {
    let bytes = 0;
    for (const each of changed) {
      const change = this.#changes.get(each.target);
      if (change !== undefined && this.#isKept(each)) bytes += this.#bytesOfChange(change);
    }
    return bytes;
  }

  #bytesOfChange({ bytes, children }: Content): number {
    let sum = bytes;
    for (const [child, times] of children)
      if (times !== 0) sum += times * this.#sizeOf(child, times < 0 ? "before" : "after");
    return sum;
  }

  /**
   * Whether an object still has its former ancestors. Any other object counts as a whole, where it was
   * removed and where it was added.
   */
  #isKept({ target, parent }: Nested): boolean {
    if (parent === undefined) return true;
    return (this.#changes.get(parent.target)?.children.get(target) ?? 0) >= 0 && this.#isKept(parent);
  }

  #contentOf(target: object): Content {
    const content = new Content();
    if (Array.isArray(target))
      for (const item of Object.values(target)) content.add(this.#unwrap(item), undefined, 1);
    else for (const [key, value] of Object.entries(target)) content.add(this.#unwrap(value), key, 1);
    return content;
  }

  #sizeOf(target: object, when: "before" | "after"): number {
    const content = this.#contentOf(target);
    const undone = when === "before" ? this.#changes.get(target) : undefined;
    for (const [child, times] of undone?.children ?? []) content.addChild(child, -times);
    let bytes = 1 + content.bytes - (undone?.bytes ?? 0);
    for (const [child, times] of content.children) if (times > 0) bytes += times * this.#sizeOf(child, when);
    return bytes;
  }
}

/** A value that is not plain data counts as nothing, because it cannot stay in the state. */
function scalarBytes(value: unknown): number {
  if (typeof value === "string") return utf8Length(quote(value));
  return value === null || typeof value === "number" || typeof value === "boolean" ? String(value).length : 0;
}

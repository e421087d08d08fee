import { utf8Length } from "../../../wire/utf8.ts";
import { parseStored, quote } from "../../values/canonical-json.ts";

/** An inner node of an index. Its JSON lists, for each child, the lower bound of its keys and its id. */
export class Branch {
  readonly bounds: string[];
  readonly ids: number[];
  #json: string | undefined;

  constructor(bounds: string[], ids: number[], json?: string) {
    this.bounds = bounds;
    this.ids = ids;
    this.#json = json;
  }

  static decode(json: string): Branch {
    const children = parseStored(json) as [string, number][];
    return new Branch(
      children.map((child) => child[0]),
      children.map((child) => child[1]),
      json,
    );
  }

  get json(): string {
    this.#json ??= JSON.stringify(this.bounds.map((bound, at) => [bound, this.ids[at]]));
    return this.#json;
  }

  /** The size of the JSON. */
  get length(): number {
    return utf8Length(this.json);
  }

  get isEmpty(): boolean {
    return this.ids.length === 0;
  }

  /** The last child whose lower bound is at most `key`, or with `isStrict` below it; otherwise the first child. */
  find(key: string, isStrict: boolean): number {
    const { bounds } = this;
    let low = 0;
    for (let high = bounds.length - 1; low < high;) {
      const middle = (low + high + 1) >> 1;
      const bound = bounds[middle] as string;
      if (isStrict ? bound < key : bound <= key) low = middle;
      else high = middle - 1;
    }
    return low;
  }

  /** Adds a child after the first. */
  insert(at: number, bound: string, id: number): void {
    // The end of the previous child shows the place in the JSON, unless a key has the same characters.
    const json = this.json;
    const mark = `",${this.ids[at - 1]}]`;
    const end = json.indexOf(mark) + mark.length;
    this.#json = json.includes(mark, end)
      ? undefined
      : `${json.slice(0, end)},[${quote(bound)},${id}]${json.slice(end)}`;
    this.bounds.splice(at, 0, bound);
    this.ids.splice(at, 0, id);
  }

  remove(at: number): void {
    this.#json = undefined;
    this.bounds.splice(at, 1);
    this.ids.splice(at, 1);
  }

  /** Moves the second half of the children to a new branch. Returns null if there are fewer than `childrenMin`. */
  split(childrenMin: number): { readonly first: string; readonly half: Branch } | null {
    if (this.ids.length < childrenMin) return null;
    const middle = this.ids.length >> 1;
    const half = new Branch(this.bounds.splice(middle), this.ids.splice(middle));
    this.#json = undefined;
    return { first: half.bounds[0] as string, half };
  }
}

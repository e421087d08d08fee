import { decodeUtf8, utf8Length } from "../../../wire/utf8.ts";
import { parseStored, quote } from "../../canonical-json.ts";

/** An inner node of an index. Its JSON lists, for each child, the lower bound of its keys and its id. */
export class Branch {
  readonly bounds: string[];
  readonly ids: number[];
  /** The size of the JSON. */
  length: number;

  constructor(bounds: string[], ids: number[], length?: number) {
    this.bounds = bounds;
    this.ids = ids;
    this.length = length ?? utf8Length(this.json);
  }

  static decode(json: Uint8Array): Branch {
    const children = parseStored(decodeUtf8(json)) as [string, number][];
    return new Branch(
      children.map((child) => child[0]),
      children.map((child) => child[1]),
      json.length,
    );
  }

  get json(): string {
    return JSON.stringify(this.bounds.map((bound, at) => [bound, this.ids[at]]));
  }

  get isEmpty(): boolean {
    return this.ids.length === 0;
  }

  /** The last child whose lower bound is at most `key`, or with `isStrict` below it; otherwise the first child. */
  find(key: string, isStrict: boolean): number {
    const { bounds } = this;
    let low = 0;
    for (let high = bounds.length - 1; low < high; ) {
      const middle = (low + high + 1) >> 1;
      const bound = bounds[middle] as string;
      if (isStrict ? bound < key : bound <= key) low = middle;
      else high = middle - 1;
    }
    return low;
  }

  insert(at: number, bound: string, id: number): void {
    this.bounds.splice(at, 0, bound);
    this.ids.splice(at, 0, id);
    this.length += this.#sizeOf(at);
  }

  remove(at: number): void {
    this.length -= this.#sizeOf(at);
    this.bounds.splice(at, 1);
    this.ids.splice(at, 1);
  }

  /** Moves the second half of the children to a new branch. Returns null if there are fewer than `childrenMin`. */
  split(childrenMin: number): { readonly first: string; readonly half: Branch } | null {
    if (this.ids.length < childrenMin) return null;
    const middle = this.ids.length >> 1;
    const half = new Branch(this.bounds.splice(middle), this.ids.splice(middle));
    this.length -= half.length - 1;
    return { first: half.bounds[0] as string, half };
  }

  #sizeOf(at: number): number {
    return utf8Length(`[${quote(this.bounds[at] as string)},${this.ids[at]}],`);
  }
}

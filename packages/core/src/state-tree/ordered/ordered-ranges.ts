// Reads of ranges of the ordered tree.
import type { OrderedRange } from "../entries.ts";
import type { HotNodes } from "../hot-nodes.ts";
import { Branch, type Node } from "../node.ts";
import { endOf, keyAt } from "../page-bytes.ts";
import { childFor, KeySearch } from "./key-search.ts";
import { addEntries } from "./ordered-page.ts";
import { addTo, NO_SUMS, type Total } from "./totals.ts";

/** Appends the keys of a range below a node to `keys`, until the list has reached the range's limit. */
export function collectKeys(nodes: HotNodes, node: Node, range: OrderedRange, keys: Uint8Array[]): void {
  const { from, to, reverse, limit } = range;
  if (!(node instanceof Branch)) return collectInPage(nodes.bytesOf(node), range, keys);
  const cells = nodes.cellsOf(node);
  const first = childFor(cells, from);
  const last = childFor(cells, to);
  for (let step = 0; step <= last - first && keys.length < limit; step += 1)
    collectKeys(nodes, cells[reverse ? last - step : first + step] as Node, range, keys);
}

function collectInPage(
  page: Uint8Array,
  { from, to, reverse, limit }: OrderedRange,
  keys: Uint8Array[],
): void {
  const offsets: number[] = [];
  for (
    let at = new KeySearch(from).offsetIn(page), end = new KeySearch(to).offsetIn(page);
    at < end;
    at = endOf(page, at)
  )
    offsets.push(at);
  for (const at of reverse ? offsets.reverse() : offsets) if (keys.push(keyAt(page, at)) === limit) return;
}

/** The total of all entries whose keys are below this key. Reads one page. */
export function totalBelow(nodes: HotNodes, root: Branch, key: Uint8Array, withSums: boolean): Total {
  const total = { count: 0, sums: NO_SUMS };
  let node: Node = root;
  while (node instanceof Branch) {
    const cells = nodes.cellsOf(node);
    const cell = childFor(cells, key);
    for (const { count, sums } of cells.slice(0, cell)) addTo(total, count, withSums ? sums : NO_SUMS);
    node = cells[cell] as Node;
  }
  const page = nodes.bytesOf(node);
  addEntries(total, page, new KeySearch(key).offsetIn(page), withSums);
  return total;
}

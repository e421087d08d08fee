// Reads of ranges of the ordered tree.
import type { OrderedRange } from "../../entries.ts";
import type { HotNodes } from "../../hot-nodes.ts";
import { addTo, NO_SUMS, type Total } from "../../totals.ts";
import { endOf, FIRST, keyAt } from "../page-bytes.ts";
import { cellsOf, TrieBranch, type TrieNode } from "../trie-node.ts";
import { KeySearch } from "./key-search.ts";
import { addEntries } from "./ordered-page.ts";

/** A loop over a range asks for its keys in portions, so this many portions are read ahead. */
const LIMITS_AHEAD = 4;

/** The searches for the two ends of a range. An end is undefined below a node that it does not cut. */
type Ends = readonly [from: KeySearch | undefined, to: KeySearch | undefined];

/** The keys of a range, as brief views. */
export function keysInRange(nodes: HotNodes, root: TrieBranch, range: OrderedRange): Uint8Array[] {
  const keys: Uint8Array[] = [];
  const ends: Ends = [new KeySearch(range.from), new KeySearch(range.to)];
  for (const [page, [start, end]] of pagesBetween(nodes, root, ends, range)) {
    const offsets: number[] = [];
    const stop = end?.offsetIn(page) ?? page.length;
    for (let at = start?.offsetIn(page) ?? FIRST; at < stop; at = endOf(page, at)) offsets.push(at);
    if (range.reverse) offsets.reverse();
    for (const at of offsets.slice(0, range.limit - keys.length)) keys.push(keyAt(page, at));
    if (keys.length === range.limit) break;
  }
  return keys;
}

function* pagesBetween(
  nodes: HotNodes,
  node: TrieNode,
  ends: Ends,
  range: OrderedRange,
): Generator<[Uint8Array, Ends]> {
  if (!(node instanceof TrieBranch)) return yield [nodes.bytesOf(node), ends];
  const [start, end] = ends;
  const cells = cellsOf(nodes, node);
  const first = start?.childIn(node, cells) ?? 0;
  const last = end?.childIn(node, cells) ?? cells.length - 1;
  if (last > first && nodes.readsAhead) nodes.prefetch(childrenAhead(cells.slice(first, last + 1), range));
  for (let step = 0; step <= last - first; step += 1) {
    const cell = range.reverse ? last - step : first + step;
    const cutting: Ends = [cell === first ? start : undefined, cell === last ? end : undefined];
    yield* pagesBetween(nodes, cells[cell] as TrieNode, cutting, range);
  }
}

/** The children that a range reads first. It may need only one key of the very first, whose keys therefore do not count. */
function childrenAhead(children: TrieNode[], { reverse, limit }: OrderedRange): TrieNode[] {
  if (reverse) children.reverse();
  let end = 1;
  for (let keys = 0; end < children.length && keys < LIMITS_AHEAD * limit; end += 1) {
    const child = children[end] as TrieNode;
    keys += child.count;
  }
  return children.slice(0, end);
}

/** The total of all entries whose keys are below this key. Reads one page. */
export function totalBelow(nodes: HotNodes, root: TrieBranch, key: Uint8Array, withSums: boolean): Total {
  const total = { count: 0, sums: NO_SUMS };
  const search = new KeySearch(key);
  let node: TrieNode = root;
  while (node instanceof TrieBranch) {
    const cells = cellsOf(nodes, node);
    const cell = search.childIn(node, cells);
    for (const { count, sums } of cells.slice(0, cell)) addTo(total, count, withSums ? sums : NO_SUMS);
    node = cells[cell] as TrieNode;
  }
  const page = nodes.bytesOf(node);
  addEntries(total, page, search.offsetIn(page), withSums);
  return total;
}

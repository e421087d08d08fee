// The nodes of the state's tree, which peers, disks and exports deliver, and the proofs of its entries.
import * as proven from "@destiny/core/replica/checkpoints/proven-entry";
import { HotNodes } from "@destiny/core/state-tree/hot-nodes";
import { ORDERED_DEPTH, writeOrderedBranch } from "@destiny/core/state-tree/level-9/ordered/branch-bytes";
import {
  checkPage,
  EMPTY_PAGE,
  entriesOf,
  findEntry,
  valueAt,
} from "@destiny/core/state-tree/level-9/page-bytes";
import { proofOf, verifyProof } from "@destiny/core/state-tree/level-9/proof";
import { decodeBranch, decodeRecord } from "@destiny/core/state-tree/node";
import { MemoryNodes } from "@destiny/core/state-tree/node-store";
import { Sealing } from "@destiny/core/state-tree/sealing";
import { StateTree } from "@destiny/core/state-tree/state-tree";
import { CheckpointProof } from "@destiny/core/wire/peers/progress";
import { digestOf } from "@destiny/crypto/hash/sha256";
import { assertSameBytes, canonical, decoder } from "../codecs.ts";
import type { Parsers } from "../parser.ts";
import { bytes, DIGEST } from "../samples.ts";

const KEY = Uint8Array.of(1, 2);

const store = new MemoryNodes();
const nodes = new HotNodes(digestOf, store);
const tree = new StateTree(nodes);
for (let index = 0; index < 5; index += 1) tree.put(Uint8Array.of(1, index), bytes(index));
const { root } = tree.capture();
new Sealing(root, nodes).advance(Number.POSITIVE_INFINITY);
const entry = proofOf(nodes, root, KEY);
const top = entry.branches[0] as Uint8Array;

const checkpoint = new CheckpointProof({ seq: 64, root: DIGEST, aggregate: bytes(48) });
const summary = { digest: DIGEST, length: 90, pages: 1, branchBytes: 0, count: 2, sums: [] };
const orderedBranch = writeOrderedBranch(["", "m"].map((bound) => ({ ...summary, bound }))).finish();

/** Each entry of a valid page can be found. */
function readPage(page: Uint8Array): Uint8Array {
  checkPage(page);
  for (const { key, value } of entriesOf(page)) assertSameBytes(valueAt(page, findEntry(page, key)), value);
  return page;
}

/** Checks the proof against its own root, so that the fuzzer gets past the first digest. */
function readProof(input: Uint8Array): unknown {
  const proof = proven.decodeProvenEntry(input).entry;
  return verifyProof(proof, KEY, { root: digestOf(...proof.branches.slice(0, 1)), hash: digestOf });
}

const provenEntry = proven.encodeProvenEntry({ checkpoint, part: DIGEST, entry });

/** The parsers of this target. */
export const PARSERS: Parsers = {
  page: decoder(readPage, [entry.page, EMPTY_PAGE]),
  branch: decoder((input) => decodeBranch(input, 0), [top]),
  "ordered branch": decoder((input) => decodeBranch(input, ORDERED_DEPTH), [orderedBranch]),
  "record of a branch": decoder((input) => decodeRecord(input, 0), [store.read(root.id) as Uint8Array]),
  "proven entry": canonical(proven.decodeProvenEntry, proven.encodeProvenEntry, [provenEntry]),
  proof: decoder(readProof, [provenEntry]),
};

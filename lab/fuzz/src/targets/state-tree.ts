// The nodes of the state's tree, which peers, disks and exports deliver, and the proofs of its entries.
import assert from "node:assert/strict";
import { compareBytes } from "@destiny/core/kernel/bytes";
import { rulesOf } from "@destiny/core/kernel/rules";
import * as proven from "@destiny/core/replica/checkpoints/proven-entry";
import { HotNodes } from "@destiny/core/state-tree/hot-nodes";
import {
  checkPage,
  childrenInRecord,
  entriesOfPage,
  isBranchRecord,
  rootFor,
} from "@destiny/core/state-tree/node-formats";
import { MemoryNodes } from "@destiny/core/state-tree/node-store";
import { prove, verifyProof } from "@destiny/core/state-tree/proof";
import { StateTree } from "@destiny/core/state-tree/state-tree";
import { TreeHashing } from "@destiny/core/state-tree/tree-hashing";
import { CheckpointProof } from "@destiny/core/wire/peers/progress";
import { encodeUtf8 } from "@destiny/core/wire/utf8";
import { digestOf } from "@destiny/crypto/hash/sha256";
import { canonical, decoder } from "../codecs.ts";
import type { Parsers } from "../parser.ts";
import { bytes, DIGEST } from "../samples.ts";

const KEYS = [Uint8Array.of(1, 2), Uint8Array.of(15, 2)];
const checkpoint = new CheckpointProof({ seq: 64, root: DIGEST, aggregate: bytes(48) });

/** The proof of {@link KEYS} in a small tree, and the record of its root. */
function sampleAt(featureLevel: number): { nodes: readonly Uint8Array[]; record: Uint8Array } {
  const store = new MemoryNodes();
  const hot = new HotNodes(digestOf, store);
  const tree = new StateTree(hot, rulesOf({ featureLevel }));
  for (let index = 0; index < 5; index += 1) tree.put(Uint8Array.of(1, index), bytes(index));
  tree.ordered.put(Uint8Array.of(2), encodeUtf8("=1.5;"));
  const { root } = tree.capture();
  new TreeHashing(root, hot).advance(Number.POSITIVE_INFINITY);
  return { nodes: prove(hot, root, KEYS).proof, record: store.read(root.id) as Uint8Array };
}

const samples = [9, 10].map(sampleAt);
const nodes = samples.flatMap((sample) => sample.nodes);
const pages = nodes.filter((node) => !isBranchRecord(node));
const provenEntries = samples.map((sample) =>
  proven.encodeProvenEntry({ checkpoint, part: DIGEST, nodes: sample.nodes }),
);

/** The keys of a valid page rise. */
function readPage(page: Uint8Array): Uint8Array {
  checkPage(page);
  const keys = [...entriesOfPage(page)].map(({ key }) => key);
  assert.ok(keys.slice(1).every((key, at) => compareBytes(keys[at] as Uint8Array, key) < 0));
  return page;
}

/** Checks the proof against its own root, so that the fuzzer gets past the first digest. */
function readProof(input: Uint8Array): unknown {
  const proof = proven.decodeProvenEntry(input).nodes;
  return verifyProof(proof, KEYS, { root: digestOf(...proof.slice(0, 1)), hash: digestOf });
}

/** The parsers of this target. */
export const PARSERS: Parsers = {
  page: decoder(readPage, pages),
  branch: decoder((input) => rootFor(input).decode(input), nodes.filter(isBranchRecord)),
  "record of a branch": decoder(
    (input) => childrenInRecord(rootFor(input), input),
    samples.map(({ record }) => record),
  ),
  "proven entry": canonical(proven.decodeProvenEntry, proven.encodeProvenEntry, provenEntries),
  proof: decoder(readProof, provenEntries),
};

import { present } from "@destiny/core/kernel/invariant";
import { Part } from "@destiny/core/replica/state/tree/tree-parts";
import { UserEntry } from "@destiny/core/replica/state/users/entry-keys";
import { StateTree } from "@destiny/core/state-tree/state-tree";
import { encodeUploadStatus } from "@destiny/core/wire/attachments";
import { Leaf } from "@destiny/core/wire/merkle";
import { DecodeError, Reader } from "@destiny/core/wire/reader";
import { Writer } from "@destiny/core/wire/writer";
import { digestOf } from "@destiny/crypto/hash/sha256";
import type { ExportHeader } from "@destiny/node/host/export/format";
import { exportChunks } from "@destiny/node/host/export/tree-frames";
import { TreeMachine } from "@destiny/testkit/state/tree-machine";
import { expect, test } from "vitest";
import { TreeCheck } from "./tree-check.ts";

const NO_BYTES = new Uint8Array(0);
const IDS = Array.from({ length: 150 }, (_, at) => digestOf(Uint8Array.of(at)));

/** A state in which each part that a check notes has several pages, between the pages of other parts. */
function filled(featureLevel: number): TreeMachine {
  const machine = new TreeMachine(featureLevel);
  const { tree } = machine;
  const taken = encodeUploadStatus({ state: "taken", holders: [0] });
  for (const [at, id] of IDS.entries()) {
    const keyOf = (...start: number[]): Uint8Array =>
      new Writer().raw(Uint8Array.from(start)).digest(id).finish();
    for (const part of [Part.Clients, Part.Members, Part.Map]) tree.put(keyOf(part), new Uint8Array(100));
    const organisation = new Writer().u8(1).u8(0x61).u32(at).u32(0).u32(0);
    tree.put(keyOf(Part.Users, UserEntry.Organisation), organisation.finish());
    const attachment = new Writer().digest(id).u32(at).u48(0).u48(0).u8(0).raw(taken);
    tree.put(keyOf(Part.Attachments, 1), attachment.finish());
    // At level 9, the keys of collections lack the byte of their part.
    tree.ordered.put(keyOf(Part.Members), new Uint8Array(1_000));
  }
  return machine;
}

function nodesOf(machine: TreeMachine): Uint8Array[] {
  const { id, digest } = machine.checkpoint();
  const header = { identity: NO_BYTES, handovers: [], slot: 0, state: digest, anchor: null, word: null };
  const [, ...chunks] = exportChunks(header as ExportHeader, { nodes: machine.disk, root: id });
  const input = new Reader(Buffer.concat(chunks));
  const nodes: Uint8Array[] = [];
  while (input.remaining > 0) nodes.push(input.bytes(input.remaining));
  return nodes;
}

function checked(nodes: readonly Uint8Array[], isEnough = (check: TreeCheck) => check.isDone): TreeCheck {
  const rest = nodes.toReversed();
  const check = new TreeCheck(digestOf(present(rest.at(-1), "a root")), () => 1);
  while (!isEnough(check)) check.add(present(rest.pop(), "a further node"));
  return check;
}

function expectAllRecords(nodes: readonly Uint8Array[], hasSortedTree: boolean): void {
  const check = checked(nodes);
  expect(check.hasSortedTree).toBe(hasSortedTree);
  expect(check.members).toHaveLength(IDS.length);
  for (const found of [check.attachments, check.issuers])
    expect(found.map(({ id }) => id).sort()).toEqual(IDS.toSorted());
  expect(check.progress.done).toBe(check.progress.total);
  expect(checked(nodes, ({ hasMembers }) => hasMembers).members).toHaveLength(IDS.length);
}

test.for([9, 10])("a state of level %i has all its records, and its members come early", (level) => {
  const nodes = nodesOf(filled(level));
  expectAllRecords(nodes, level === 10);
  const { done, total } = checked(nodes, ({ hasMembers }) => hasMembers).progress;
  expect(done).toBeLessThan(total / 4);
});

test("a state has all its records after each step of the move", () => {
  const machine = filled(9);
  machine.checkpoint();
  machine.tree = new StateTree(machine.nodes);
  machine.tree.adopt(present(machine.saved ?? undefined, "a checkpoint"));
  let steps = 0;
  for (; machine.tree.move !== undefined; steps += 1) {
    machine.tree.move.step();
    expectAllRecords(nodesOf(machine), true);
  }
  expect(steps).toBeGreaterThan(1);
});

/** A page or a branch of the sorted tree with one entry. */
function sortedNode(tag: number, key: Uint8Array, value: Uint8Array): Uint8Array {
  return new Writer().u8(tag).u16(key.length).raw(key).raw(value).u16(1).u16(1).finish();
}

/** The nodes of a tree with so many branches above one page. */
function above(page: Uint8Array, levels: number, length = page.length): Uint8Array[] {
  const nodes = [page];
  while (nodes.length <= levels) {
    const child = nodes[0] as Uint8Array;
    const summary = new Writer().digest(digestOf(child)).u48(1).u48(length).u32(1);
    summary.u32(child === page ? 0 : child.length);
    nodes.unshift(sortedNode(Leaf.SortedBranch, NO_BYTES, summary.finish()));
  }
  return nodes;
}

const PAGE = sortedNode(Leaf.SortedPage, Uint8Array.of(Part.Map), NO_BYTES);

test.for([
  ["a tree that is too deep", above(PAGE, 65)],
  ["a page that its branch describes otherwise", above(PAGE, 1, PAGE.length + 1)],
  ["a page that its branch describes otherwise", above(Uint8Array.of(Leaf.TreePage), 1)],
  ["a page that ends within an entry", above(PAGE.with(1, 9), 1)],
  ["a page with bytes that belong to no entry", above(PAGE.with(-1, 0xff), 1)],
  ["no branch of a state's tree", [PAGE]],
] as const)("nodes with right digests are refused if they are %s", ([reason, nodes]) => {
  expect(checked(above(PAGE, 64)).isDone).toBe(true);
  expect(() => checked(nodes)).toThrow(new DecodeError(reason));
});

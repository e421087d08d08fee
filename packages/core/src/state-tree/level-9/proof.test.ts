import { hash as hashOf } from "node:crypto";
import { ModelDisk } from "@destiny/testkit/state/model-disk";
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { DecodeError } from "../../wire/reader.ts";
import { HotNodes } from "../hot-nodes.ts";
import { Sealing } from "../sealing.ts";
import { StateTree } from "../state-tree.ts";
import { type EntryProof, proofOf, verifyProof } from "./proof.ts";

const RUNS = { numRuns: 200 };

const hash = (bytes: Uint8Array): string => hashOf("sha256", bytes, "binary");
const keyOf = (i: number): Uint8Array => new TextEncoder().encode(`${i % 7} account ${i}`);

const nodes = new HotNodes(hash, new ModelDisk(), 50_000);
const tree = new StateTree(nodes);
for (let i = 0; i < 3_000; i += 1) tree.put(keyOf(i), new Uint8Array(100).fill(i));
const { root: branch } = tree.capture();
const sealing = new Sealing(branch, nodes);
sealing.advance(Number.POSITIVE_INFINITY);
const root = sealing.digest;

test("a proof shows the value of a key, or that there is none", async () => {
  await fc.assert(
    fc.property(fc.nat(6_000), (i) => {
      const value = verifyProof(proofOf(nodes, branch, keyOf(i)), keyOf(i), { root, hash });
      expect(value?.[0]).toBe(i < 3_000 ? i % 256 : undefined);
    }),
    RUNS,
  );
});

test("a proof of another key, of another tree, or with a changed byte shows nothing", async () => {
  const proof = proofOf(nodes, branch, keyOf(5));
  const verify = (given: EntryProof, key = keyOf(5), digest = root): unknown =>
    verifyProof(given, key, { root: digest, hash });
  expect(() => verify(proof, keyOf(5), hash(new Uint8Array(1)))).toThrow(DecodeError);
  expect(() => verify(proof, keyOf(6))).toThrow(DecodeError);
  expect(() => verify({ ...proof, branches: proof.branches.slice(0, -1) })).toThrow(DecodeError);
  expect(() => verify({ ...proof, branches: [] })).toThrow(DecodeError);
  await fc.assert(
    fc.property(
      fc.nat(),
      fc.integer({ min: 1, max: 255 }),
      fc.nat(proof.branches.length),
      (at, by, which) => {
        const flip = (bytes: Uint8Array): Uint8Array =>
          bytes.with(at % bytes.length, (bytes[at % bytes.length] ?? 0) ^ by);
        const branches = proof.branches.map((each, index) => (index === which ? flip(each) : each));
        const page = which === proof.branches.length ? flip(proof.page) : proof.page;
        expect(() => verify({ branches, page })).toThrow(DecodeError);
      },
    ),
    RUNS,
  );
});

import { hash as hashOf } from "node:crypto";
import { TreeMachine } from "@destiny/testkit/state/tree-machine";
import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import { DecodeError } from "../wire/reader.ts";
import { prove, verifyProof } from "./proof.ts";

const RUNS = { numRuns: 60 };
const COUNT = 1_500;

const hash = (bytes: Uint8Array): string => hashOf("sha256", bytes, "binary");
const keyOf = (part: number, i: number): Uint8Array => Uint8Array.of(part, i % 7, i >> 8, i);

describe.each([9, 10])("level %i", (level) => {
  const machine = new TreeMachine(level, 50_000);
  for (let i = 0; i < COUNT; i += 1) {
    machine.tree.put(keyOf(4, i), new Uint8Array(100).fill(i));
    machine.tree.ordered.put(keyOf(15, i).subarray(1), new Uint8Array(100).fill(i, 1));
  }
  const branch = machine.checkpoint();
  const root = branch.digest as string;
  const keysOf = (i: number): Uint8Array[] => [keyOf(4, i), keyOf(15, i)];
  const proofOf = (i: number): readonly Uint8Array[] => prove(machine.nodes, branch, keysOf(i)).proof;

  test("a proof shows the value of a key, or that there is none", async () => {
    await fc.assert(
      fc.property(fc.nat(2 * COUNT), (i) => {
        const expected = i < COUNT ? i % 256 : undefined;
        const values = verifyProof(proofOf(i), keysOf(i), { root, hash });
        expect(values.map((value) => value?.[1])).toEqual([expected, expected]);
      }),
      RUNS,
    );
  });

  test("a proof of another key or tree, or with other nodes or a changed byte, shows nothing", () => {
    const proof = proofOf(5);
    const expectRefusal = (given: readonly Uint8Array[], keys = keysOf(5), digest = root): void =>
      expect(() => verifyProof(given, keys, { root: digest, hash })).toThrow(DecodeError);
    expectRefusal(proof, keysOf(5), hash(new Uint8Array(1)));
    expectRefusal(proof, [keyOf(4, 6), keyOf(15, 5)]);
    expectRefusal(proof, [keyOf(4, 5), keyOf(15, 6)]);
    expectRefusal([]);
    for (const [at, node] of proof.entries()) {
      expectRefusal(proof.toSpliced(at, 1));
      expectRefusal([...proof, node]);
      expectRefusal(proof.with(at, node.with(node.length >> 1, ~(node[node.length >> 1] as number))));
    }
  });
});

import { findProtocol } from "@destiny/core/catalogue";
import { present } from "@destiny/core/kernel/invariant";
import { isTested } from "@destiny/testkit/test-scope";
import { expect, test } from "vitest";
import { playSeed } from "./subject.ts";

// Seeds that have shown a violation, and what was wrong. A plan follows from its seed and the way plans are drawn, so a change to
// the latter may draw something else; what a bug needs is then pinned down by the test beside its code.
const SEEDS: readonly [protocol: string, n: number, seed: number, fault: string][] = [
  [
    "destiny",
    3,
    20,
    "a home's own word did not count for its reinstatement: with f silent replicas none came home",
  ],
  ["destiny", 3, 132, "those who had left a view and those who had stayed waited for each other"],
  ["destiny", 3, 761, "a server that restarted no longer served the stable state that the others needed"],
  ["destiny", 4, 16, "a primary proposed below a checkpoint that it had learned of"],
  ["destiny", 5, 368, "a value fetched alone was executed although nobody had checked its clients"],
  [
    "destiny",
    7,
    358,
    "a home that may not vote was given its D-instance again before another could open a view",
  ],
  [
    "single-linear-hybster",
    7,
    91,
    "the key tables in a rotten log were taken for everybody's: a fault of the simulation itself",
  ],
  [
    "dqhybster",
    5,
    109,
    "a forged step into a configuration that was not known yet left its receiver with a wrong key table for good",
  ],
  [
    "single-hybster",
    3,
    340,
    "a slot number that the disk had changed made a restart look at billions of slots",
  ],
  [
    "single-hybster",
    3,
    447,
    "the state of a replica that was down was read: a fault of the simulation itself",
  ],
  ["dqsbft", 4, 31, "a view that was slow to open met what a later one had decided otherwise"],
  ["dqsbft", 4, 281, "a share that was signed and dropped counted as given: a fault of the oracle itself"],
  ["dqpbft", 4, 6, "a crash made a replica forget the view changes that it had acknowledged"],
  ["single-pbft", 4, 311, "a new primary died, and those whom its NewView had not reached could not go on"],
  ["chained-hotstuff", 5, 364, "who missed a commit that later blocks did not show never heard of it"],
  ["rcc", 4, 387, "a slot number that the disk had changed made a new view of billions of slots"],
  [
    "rcc",
    7,
    184,
    "all crashed at once, and what one replica's disk had kept was told to no oracle: a fault of the simulation itself",
  ],
  ["rcc-sbft", 4, 281, "a vote that the disk had changed made a replica ask itself for a view, and stop"],
  ["dispel", 7, 412, "a replica that saw no stable checkpoint executed beyond its window"],
];

test.each(SEEDS.filter(([name]) => isTested(name)))("%s of %i, seed %i: %s", (name, n, seed) => {
  const { finding } = playSeed({ protocol: present(findProtocol(name), "a protocol"), n }, seed);
  expect(finding).toBeNull();
});

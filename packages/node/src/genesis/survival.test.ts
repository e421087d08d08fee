import { expect, test } from "vitest";
import type { Genesis } from "./genesis.ts";
import { describeSurvival, intruderAdviceOf } from "./survival.ts";

/** A genesis with a replica for each letter: `x` has an external signer, and `c` has an embedded signer. */
function cluster(
  protocol: string,
  signers: string,
  more: { members?: number[]; slow?: number } = {},
): Genesis {
  const replicas = [...signers].map((letter, id) => ({
    id,
    member: more.members?.[id],
    signer: letter === "x" ? { external: true } : {},
  }));
  return { protocol, replicas, parameters: { slowReplicas: more.slow ?? 0 } } as unknown as Genesis;
}

test.each([
  [
    ["destiny", "ccc"],
    "crashes and faults of 1 of its 3 replicas, but no intruder, because each signer is embedded in its replica's process",
  ],
  [
    ["single-hybster", "cccccc"],
    "crashes and faults of up to 2 of its 6 replicas, but no intruder, because each signer is embedded in its replica's process",
  ],
  [
    ["destiny", "xcx"],
    "crashes and faults of 1 of its 3 replicas, but no intruder, because the signer of replica 1 is embedded in that replica's process",
  ],
  [
    ["destiny", "cxcxc"],
    "crashes and faults of up to 2 of its 5 replicas, but no intruder, because the signers of replicas 0, 2 and 4 are embedded in their replicas' processes",
  ],
  [
    ["destiny", "xxx"],
    "crashes, faults and an intruder on 1 of its 3 replicas, as long as no signer is compromised and all other keys stay secret",
  ],
  [
    ["destiny", "xxxxx"],
    "crashes, faults and intruders on up to 2 of its 5 replicas, as long as no signer is compromised and all other keys stay secret",
  ],
  [
    ["dqpbft", "cccc"],
    "any behaviour of 1 of its 4 replicas, even with an intruder there, as long as all other keys stay secret",
  ],
  [
    ["rcc", "ccccccc"],
    "any behaviour of up to 2 of its 7 replicas, even with intruders there, as long as all other keys stay secret",
  ],
] as const)("%j survives %s", ([protocol, signers], expected) => {
  expect(describeSurvival(cluster(protocol, signers))).toBe(`This cluster survives ${expected}.`);
});

test("replicas are named by their member numbers, in ascending order", () => {
  expect(describeSurvival(cluster("destiny", "cxc", { members: [10, 1, 2] }))).toContain(
    "replicas 2 and 10 are embedded",
  );
});

test("the room for slow replicas does not count as faulty replicas", () => {
  expect(describeSurvival(cluster("dqsbft", "ccccccc", { slow: 1 }))).toContain("of 1 of its 7 replicas");
});

test("the advice names the size of a dqpbft cluster with the same f, unless the cluster survives intruders", () => {
  expect(intruderAdviceOf(cluster("destiny", "xcx"))).toMatch(/an intruder, .* 4 replicas .* dqpbft/);
  expect(intruderAdviceOf(cluster("destiny", "ccccc"))).toMatch(/intruders on 2 replicas, .* 7 replicas/);
  expect(intruderAdviceOf(cluster("destiny", "xxx"))).toBeNull();
  expect(intruderAdviceOf(cluster("dqpbft", "cccc"))).toBeNull();
});

import { expect, test } from "vitest";
import { NodeGarbage } from "./garbage.ts";

test("after a roll-back neither the nodes of that checkpoint nor numbers that are given again are freed", () => {
  const before = new NodeGarbage();
  before.add(64, { end: 10, dropped: [1] }, () => []);
  before.add(128, { end: 20, dropped: [5, 12] }, () => []);
  const garbage = NodeGarbage.decode(before.encode([2, 15]));
  garbage.rollBack({ seq: 64, end: 10 });
  expect([...garbage.take([])].sort()).toEqual([1, 2]);
});

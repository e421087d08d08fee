import { expect, test } from "vitest";
import { Writer } from "../wire/writer.ts";
import { NodeGarbage } from "./garbage.ts";

test("after a roll-back neither the nodes of that checkpoint nor numbers that are given again are freed", () => {
  const before = new NodeGarbage();
  before.add(64, { end: 10, dropped: [1] }, () => []);
  before.add(128, { end: 20, dropped: [5, 12] }, () => []);
  const garbage = NodeGarbage.decode(before.encode([2, 15]));
  garbage.rollBack({ seq: 64, end: 10 });
  expect([...garbage.take([])].sort()).toEqual([1, 2]);
});

test("a list with more numbers than bytes is refused before it is allocated", () => {
  const bytes = new Writer()
    .u48(64)
    .u32(2 ** 24)
    .finish();
  expect(() => NodeGarbage.decode(bytes)).toThrow("more items than allowed");
});

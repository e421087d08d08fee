import { expect, test } from "vitest";
import { checksumOfPowers, POWERS_OF_NODE_20 } from "../support/services/powers.ts";

test("a command computes the powers of Node 20 under this version of Node", async () => {
  expect(await checksumOfPowers()).toBe(POWERS_OF_NODE_20);
});

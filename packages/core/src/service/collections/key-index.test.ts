import { createHash } from "node:crypto";
import { expect, test } from "vitest";
import { defineService } from "../defining/define-service.ts";
import { collection } from "./collection.ts";

test("the sorted keys are stored in the same bytes as by version 0.3.0", () => {
  const churn = defineService({
    name: "churn",
    collections: { items: collection<number>() },
    commands: {
      run({ items }, round: number) {
        for (let at = 0; at < (round % 3 === 0 ? 600 : 1); at += 1) {
          const number = ((round * 601 + at) * 7_919) % 1_500;
          const key = `${number}é"`.padEnd(number % 150, "x");
          if (round > 20 || (round + at) % 4 === 0) items.delete(key);
          else items.set(key, round);
        }
      },
    },
  });
  const service = churn.create();
  const digest = createHash("sha256");
  for (let round = 0; round < 40; round += 1) {
    service.apply(new TextEncoder().encode(`["run",${round}]`));
    for (const index of service.state.takeDirty()) digest.update(service.state.page(index));
  }
  expect(digest.digest("hex")).toBe("a55dd72836f08b897d0894b4d7ab615f0dec12608d2cc8efa876d65c0f8e1752");
});

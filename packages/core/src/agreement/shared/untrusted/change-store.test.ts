import { expect, test } from "vitest";
import { ChangeStore } from "./change-store.ts";
import type { Change } from "./changes.ts";
import { PbftViewChangeAck } from "./messages.ts";

test("acknowledgements of others for the same view and digest count, and are counted again only after a new one", () => {
  const store = new ChangeStore<Change>(2);
  let counts = 0;
  const held = {
    message: { view: 1, sender: 1 } as Change,
    get digest() {
      counts += 1;
      return "a";
    },
  };
  const isEnoughWith = (from: number, view: number, digest: string): boolean => {
    store.acknowledge(from, new PbftViewChangeAck({ view, sender: 1, digest }));
    return store.isAcknowledged(held, 0, 2);
  };
  expect([0, 1, 2, 2].map((from) => isEnoughWith(from, 1, "a"))).not.toContain(true);
  expect([isEnoughWith(3, 1, "b"), isEnoughWith(4, 2, "a"), isEnoughWith(5, 1, "a")]).toEqual([
    false,
    false,
    true,
  ]);
  const before = counts;
  expect([store.isAcknowledged(held, 0, 2), counts]).toEqual([true, before]);
  expect(store.isAcknowledged({ message: held.message, digest: "b" }, 0, 2)).toBe(false);
});

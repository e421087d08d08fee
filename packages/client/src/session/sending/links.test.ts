import { expect, test } from "vitest";
import { Links } from "./links.ts";

test("an idle client closes the links that it has opened for a trial", () => {
  const closed: number[] = [];
  const links = new Links(3, { dial() {}, hangUp: (replica) => closed.push(replica) });
  links.dialAll();
  links.set(0, "up");
  for (let now = 0; Number.isFinite(now);) now = links.trim(0, now);
  expect(closed).toEqual([1, 2]);
});

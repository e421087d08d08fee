import { expect, test } from "vitest";
import { PLANTED_BUGS } from "./catalogue.ts";

test("every planted bug has a name of its own", () => {
  expect(new Set(PLANTED_BUGS.map(({ id }) => id)).size).toBe(PLANTED_BUGS.length);
});

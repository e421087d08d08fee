import * as fc from "fast-check";
import { expect, test } from "vitest";
import { ORDERED_MARK } from "./entry-map.ts";
import { SortedNames } from "./sorted-names.ts";

const name = fc.nat(30).map((number) => ORDERED_MARK + number);
const limit = fc.constantFrom(0, 1, 3, 7, Number.POSITIVE_INFINITY);
const step = fc.tuple(name, fc.boolean(), fc.record({ from: name, to: name, reverse: fc.boolean(), limit }));

test("names in blocks are listed and counted as in one sorted list", async () => {
  await fc.assert(
    fc.property(fc.uniqueArray(name), fc.array(step, { size: "medium" }), (first, steps) => {
      const names = new SortedNames(first, 2);
      const plain = new Set(first);
      for (const [written, isListed, range] of steps) {
        names.set(written, isListed);
        plain[isListed ? "add" : "delete"](written);
        const within = [...plain].filter((each) => each >= range.from && each < range.to).sort();
        expect(names.list(range)).toEqual((range.reverse ? within.reverse() : within).slice(0, range.limit));
        expect(names.countBelow(range.to)).toBe([...plain].filter((each) => each < range.to).length);
      }
    }),
  );
});

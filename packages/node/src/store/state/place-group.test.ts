import * as fc from "fast-check";
import { expect, test } from "vitest";
import { GROUP_SIZE, PLACES_END, PlaceGroup } from "./place-group.ts";

const INDICES = [0, 1, 2, 3, 700, 701, GROUP_SIZE - 2, GROUP_SIZE - 1];
const change = fc.tuple(
  fc.constantFrom(...INDICES),
  fc.constantFrom(null, null, 0, 1, 2 ** 32 + 5, PLACES_END - 1),
);

test("a group holds what a map would, up to the last index and the last place", async () => {
  const property = fc.property(fc.array(change, { maxLength: 40, size: "max" }), (changes) => {
    const group = new PlaceGroup();
    const model = new Map<number, number>();
    for (const each of [group, model]) {
      for (const [index, place] of changes) {
        if (place === null) each.delete(index);
        else each.set(index, place);
      }
    }
    expect(INDICES.map((index) => group.get(index))).toEqual(INDICES.map((index) => model.get(index)));
    const visited: number[][] = [];
    group.visit((index, place) => visited.push([index, place]));
    expect(visited).toEqual([...model].sort(([a], [b]) => a - b));
    expect(group.size).toBe(model.size);
  });
  await fc.assert(property);
});

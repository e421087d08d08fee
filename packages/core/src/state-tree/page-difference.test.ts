import * as fc from "fast-check";
import { expect, test } from "vitest";
import { changed as changedPage, EMPTY_PAGE, findEntry, withEntry } from "./level-9/page-bytes.ts";
import { differenceOf, withDifference } from "./page-difference.ts";

const key = (number: number): Uint8Array => Uint8Array.of(4, number);

/** Sets a key's value, or removes the key. */
function changed(page: Uint8Array, { of, bytes }: { of: number; bytes: number | null }): Uint8Array {
  const at = findEntry(page, key(of));
  if (bytes !== null)
    return withEntry(page, at, { key: key(of), value: new Uint8Array(bytes).fill(bytes + of) });
  return at < 0 ? page : changedPage(page, at, null).slice();
}

const change = fc.record({
  of: fc.integer({ min: 0, max: 12 }),
  bytes: fc.option(fc.integer({ min: 0, max: 40 })),
});
const changes = fc.array(change, { maxLength: 20 });

test("a page comes back from any other one and the difference to it", async () => {
  await fc.assert(
    fc.property(changes, changes, (first, then) => {
      const base = first.reduce(changed, EMPTY_PAGE);
      const page = then.reduce(changed, base);
      const difference = differenceOf(base, page, 10_000) as Uint8Array;
      expect(withDifference(base, difference)).toEqual(page);
    }),
    { numRuns: 500 },
  );
});

test("a page's difference is about as long as the new bytes, and is omitted above its limit", () => {
  const filled = [1, 3, 5, 7, 9, 11].map((of) => ({ of, bytes: 500 }));
  const base = filled.reduce(changed, EMPTY_PAGE);
  const one = changed(base, { of: 4, bytes: 500 });
  const two = changed(one, { of: 9, bytes: 400 });
  expect(differenceOf(base, one, 600)?.length).toBeLessThan(530);
  expect(differenceOf(base, two, 1_000)?.length).toBeLessThan(940);
  expect(differenceOf(base, two, 900)).toBeNull();
  expect(differenceOf(base, changed(base, { of: 5, bytes: null }), 100)?.length).toBeLessThan(20);
});

test.each([1, 2, 3, 4, 9])("a change of any one byte of a value of %i is in the difference", (bytes) => {
  const base = changed(EMPTY_PAGE, { of: 1, bytes });
  for (let at = -bytes; at < 0; at += 1) {
    const page = base.with(at, 255);
    expect(withDifference(base, differenceOf(base, page, 100) as Uint8Array)).toEqual(page);
  }
});

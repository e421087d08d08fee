import * as fc from "fast-check";
import { expect, test } from "vitest";
import { type Framed, HELD_PER_USED, PageMemory, spaceOf, viewOf } from "./page-memory.ts";

/** The free slabs of a small state, and up to two partly used slabs for each size of frames. */
const FIXED_BYTES = 48 * 65_536;

const newMemory = (): PageMemory => new PageMemory((slab) => slab.fill(0));
const newPage = (): Framed => ({ bytes: null, offset: 0, length: 0, room: 0, frame: 0 });

function pagesIn(memory: PageMemory, count: number, lengthOf: (index: number) => number): Framed[] {
  return Array.from({ length: count }, (_, index) => {
    const page = newPage();
    memory.resize(page, lengthOf(index));
    return page;
  });
}

test("memory follows the pages, also when most of them are released", () => {
  const memory = newMemory();
  const pages = pagesIn(memory, 20_000, (index) => 1_000 + ((index * 7_919) % 3_000));
  const lengthOf = (some: Framed[]): number => some.reduce((sum, { length }) => sum + length, 0);
  expect(memory.slabBytes).toBeLessThan(1.1 * lengthOf(pages));

  for (const [index, page] of pages.entries()) if (index % 20 > 0) memory.release(page);
  memory.reuse();

  expect(memory.usedBytes).toBeLessThan(1.1 * lengthOf(pages.filter(({ bytes }) => bytes !== null)));
  expect(memory.slabBytes).toBeLessThan(HELD_PER_USED * memory.usedBytes + FIXED_BYTES);
});

test("one call moves few pages, and further calls move the rest", () => {
  const memory = newMemory();
  const pages = pagesIn(memory, 8_000, () => 200);
  for (const page of pages.splice(0, 4_000)) memory.release(page);
  const countMoves = (): number => {
    const before = pages.map(({ frame }) => frame);
    memory.reuse();
    return pages.filter(({ frame }, index) => frame !== before[index]).length;
  };

  const moves = Array.from({ length: 16 }, countMoves);

  expect([moves[0], Math.max(...moves), moves.at(-1)]).toEqual([256, 256, 0]);
});

test("a cache that replaces a few pages at a time moves none, and takes no further slab", () => {
  const memory = newMemory();
  const pages = pagesIn(memory, 2_000, () => 3_000);
  const slabs = new Set<unknown>();
  const counts = Array.from({ length: 10 }, (_, round) => {
    for (const page of pages.splice(round, 100)) memory.release(page);
    pages.push(...pagesIn(memory, 100, () => 3_000));
    const before = pages.map(({ frame }) => frame);
    memory.reuse();
    expect(pages.filter(({ frame }, index) => frame !== before[index])).toEqual([]);
    for (const { bytes } of pages) slabs.add(bytes);
    return slabs.size;
  });

  expect(counts.at(-1)).toBe(counts[1]);
});

test("a growing page moves once, and has a small frame again when it is saved", () => {
  const memory = newMemory();
  const page = newPage();
  const rooms = new Set<number>();
  for (let length = 1; length <= 4_096; length += 1) {
    memory.resize(page, length);
    rooms.add(page.room);
  }

  memory.resize(page, 600);
  memory.fit(page);

  expect([...rooms, page.room, memory.usedBytes]).toEqual([256, 4_096, 768, 768]);
});

const KINDS = ["resize", "resize", "set", "fit", "move", "release", "release", "abandon", "reuse"] as const;

/** Each step acts on a run of pages, so that rows span several slabs and become sparse. */
const step = fc.record({
  kind: fc.constantFrom(...KINDS),
  first: fc.nat(99),
  count: fc.integer({ min: 30, max: 100 }),
  length: fc.constantFrom(1, 256, 257, 3_000, 4_000, 4_096, 4_097, 8_193),
});

test("no page loses its bytes or shares them, and a view lasts until the frames are reused", async () => {
  let moves = 0;
  const property = fc.property(fc.array(step, { minLength: 25, maxLength: 25 }), (steps) => {
    const memory = newMemory();
    const pages = Array.from({ length: 100 }, newPage);
    const expected = pages.map((): Buffer | null => null);
    let oldViews: [Uint8Array, Buffer][] = [];
    let serial = 0;

    const act = (kind: (typeof KINDS)[number], index: number, length: number): void => {
      const page = pages[index] as Framed;
      const before = expected[index] ?? null;
      const view = before && viewOf(page);
      const { bytes, offset } = page;
      serial += 1;
      const fresh = Buffer.alloc(length, `${serial} `);
      if (kind === "resize") {
        const kept = before?.copy(fresh) ?? 0;
        memory.resize(page, length);
        viewOf(page).set(fresh.subarray(kept), kept);
      } else if (kind === "set") memory.setCopy(page, fresh);
      else if (kind === "release") memory.release(page);
      else if (kind === "abandon") memory.abandon(page);
      else if (kind === "fit" && before !== null) memory.fit(page);
      else if (kind === "move") {
        pages[index] = newPage();
        return memory.move(page, pages[index]);
      }
      if (kind === "resize" || kind === "set") expected[index] = fresh;
      if (kind === "release") expected[index] = null;
      if (view && before && (page.bytes !== bytes || page.offset !== offset)) oldViews.push([view, before]);
    };

    for (const { kind, first, count, length } of steps) {
      if (kind === "reuse") {
        expect(oldViews.every(([view, bytes]) => bytes.equals(view))).toBe(true);
        oldViews = [];
        const before = pages.map(({ frame }) => frame);
        memory.reuse();
        moves += pages.filter(({ frame }, index) => frame !== before[index]).length;
      } else for (let at = first; at < first + count; at += 1) act(kind, at % pages.length, length);
      const isRight = (page: Framed, index: number): boolean =>
        expected[index]?.equals(viewOf(page)) ?? page.bytes === null;
      expect(pages.every(isRight)).toBe(true);
      expect(memory.usedBytes).toBe(pages.reduce((sum, page) => sum + spaceOf(page), 0));
    }
  });

  await fc.assert(property, { numRuns: 30 });

  expect(moves).toBeGreaterThan(100);
});

import { Random } from "@destiny/core/kernel/random";
import { DamageSubject } from "@destiny/testkit/node/damage-subject";
import { testSeeds } from "@destiny/testkit/test-scope";
import { afterAll, beforeAll, expect, test } from "vitest";

const PAGE_BYTES = 4_096;
/** Bytes of LMDB's header, in each of the first two pages, and of what every page begins with. */
const FILE_HEADER_BYTES = 168;
const PAGE_HEADER_BYTES = 24;
/** Bytes between two damaged places elsewhere. The seed shifts the places, so the soak reaches every byte. */
const STRIDE = 64;
const CUT_STRIDE = 61;
/** A run damages one in so many of these places. Its seed chooses which. */
const PLACES_STRIDE = 11;
const [SEED = 0] = testSeeds([0]);

let subject: DamageSubject;

beforeAll(async () => {
  subject = await DamageSubject.make();
});
afterAll(() => subject.close());

function chosen(places: readonly number[]): number[] {
  return places.filter((_, index) => index % PLACES_STRIDE === SEED % PLACES_STRIDE);
}

/** Where the keys and the values of all records begin and end, one byte more and one less. */
function boundaries(): number[] {
  const found: number[] = [];
  for (const prefix of [Buffer.of(2, 0, 0, 0), Buffer.of(0, 1)]) {
    for (let at = subject.sound.indexOf(prefix); at >= 0; at = subject.sound.indexOf(prefix, at + 1)) {
      // The head of its node is 8 bytes; the checksum follows the key.
      for (const edge of [at - 8, at, at + prefix.length, at + 10, at + 18])
        found.push(edge - 1, edge, edge + 1);
    }
  }
  return found.filter((at) => at >= 0 && at < subject.used);
}

/** All of what LMDB trusts, the edges of records, and some of what lies between. */
function offsets(): number[] {
  const found = new Set(boundaries());
  for (let at = 0; at < subject.used; at += 1) {
    const within = at % PAGE_BYTES;
    const trusted = at < 2 * PAGE_BYTES ? FILE_HEADER_BYTES : PAGE_HEADER_BYTES;
    if (within < trusted || at % STRIDE === SEED % STRIDE) found.add(at);
  }
  return [...found].sort((a, b) => a - b);
}

test("wherever a bit flips, the store is refused with advice, or nothing that it gives is changed, now or later", async () => {
  const random = new Random(SEED);
  const verdicts = { refused: 0, unharmed: 0 };
  for (const offset of chosen(offsets())) verdicts[await subject.flip(offset, random.below(8))] += 1;
  expect(verdicts.refused).toBeGreaterThan(700 / PLACES_STRIDE);
  expect(verdicts.unharmed).toBeGreaterThan(100 / PLACES_STRIDE);
});

test("a file that is truncated within its used part is refused", async () => {
  const nextToPages = [...Array(Math.floor(subject.used / PAGE_BYTES)).keys()].flatMap((page) => {
    return [-1, 0, 1].map((byte) => page * PAGE_BYTES + byte);
  });
  const strided = [...Array(Math.floor(subject.used / CUT_STRIDE)).keys()].map(
    (at) => at * CUT_STRIDE + (SEED % CUT_STRIDE),
  );
  for (const length of [...nextToPages, ...chosen(strided)]) {
    if (length >= 0) expect(await subject.cut(length), `${length} of ${subject.used} bytes`).toBe("refused");
  }
});

test("a file that is truncated in its reserved space opens", async () => {
  expect(await subject.cut(Math.ceil(subject.used / PAGE_BYTES) * PAGE_BYTES)).toBe("unharmed");
});

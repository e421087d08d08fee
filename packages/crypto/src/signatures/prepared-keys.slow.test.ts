import { hash, randomBytes } from "node:crypto";
import { describe, expect, test } from "vitest";
import { loadAddon } from "../native-addon.ts";
import { openEd25519, type Signed } from "./ed25519.ts";
import { withPreparedKeys } from "./prepared-keys.ts";
import { nodePrimitives, type Primitives } from "./primitives.ts";

/** Counts the verifications that the library below does. */
function counting(): { primitives: Primitives; count: () => number } {
  const primitives = nodePrimitives();
  let count = 0;
  const verify: Primitives["verify"] = (...signed) => {
    count += 1;
    return primitives.verify(...signed);
  };
  return { primitives: { ...primitives, verify }, count: () => count };
}

test.skipIf(loadAddon() instanceof Error)(
  "a key's fourth signature and all later ones need no library",
  () => {
    const { primitives, count } = counting();
    const ed25519 = openEd25519(withPreparedKeys(primitives));
    const { publicKey, sign } = ed25519.keyFromSeed(new Uint8Array(32));
    const message = new Uint8Array(5);
    const signature = sign(message);
    for (let i = 0; i < 20; i += 1) expect(ed25519.verify({ publicKey, message, signature })).toBe(true);
    expect(count()).toBe(3);
  },
);

test.each([true, false])(
  "random keys and messages, vectors %s: exactly what was signed is good",
  (vectors) => {
    const ed25519 = openEd25519(withPreparedKeys(nodePrimitives(), { vectors }));
    for (let key = 0; key < 20; key += 1) {
      const { publicKey, sign } = ed25519.keyFromSeed(randomBytes(32));
      let before = sign(new Uint8Array(1));
      for (let i = 0; i < 100; i += 1) {
        const message = randomBytes(5 * i); // The last are too long for the tables.
        const signature = sign(message);
        expect(ed25519.verify({ publicKey, message, signature })).toBe(true);
        expect(ed25519.verify({ publicKey, message, signature: before })).toBe(false);
        before = signature;
      }
    }
  },
);

/** Returns a function that verifies a signature of a numbered key, and tells whether that has needed the library. */
function verifierWith(options?: Parameters<typeof withPreparedKeys>[1]): (key: number) => boolean {
  const { primitives, count } = counting();
  const ed25519 = openEd25519(withPreparedKeys(primitives, options));
  const message = new Uint8Array(3);
  const signed = new Map<number, Signed>();
  const signedBy = (key: number): Signed => {
    const { publicKey, sign } = openEd25519().keyFromSeed(hash("sha256", `${key}`, "buffer"));
    return { publicKey, message, signature: sign(message) };
  };
  return (key) => {
    const before = count();
    const item = signed.get(key) ?? signedBy(key);
    signed.set(key, item);
    expect(ed25519.verify(item)).toBe(true);
    return count() > before;
  };
}

describe.skipIf(loadAddon() instanceof Error)("many keys", () => {
  const limits = { tablesMax: 4, countedKeysMax: 8, verificationsPerEviction: 100 };
  const repeat = (times: number, verify: () => boolean): boolean[] => Array.from({ length: times }, verify);

  test("600 keys that take turns all get tables", () => {
    const needsLibrary = verifierWith();
    const keys = Array.from({ length: 600 }, (_, key) => key);
    for (let round = 0; round < 3; round += 1) expect(keys.every(needsLibrary)).toBe(true);
    expect(keys.filter(needsLibrary)).toEqual([]);
  });

  test("new keys take only the free tables, however often they are used", () => {
    const needsLibrary = verifierWith({ limits });
    repeat(4, () => needsLibrary(0));
    for (let key = 1; key < 10; key += 1) {
      expect(repeat(8, () => needsLibrary(key)).at(-1)).toBe(key >= limits.tablesMax);
      expect(needsLibrary(0)).toBe(false);
    }
  });

  test("a table outlasts evictions while it is used, and else makes room for another key", () => {
    const needsLibrary = verifierWith({ limits });
    for (let key = 0; key < limits.tablesMax; key += 1) repeat(4, () => needsLibrary(key));
    for (let round = 0; round < 3; round += 1) {
      repeat(90, () => needsLibrary(10));
      expect(needsLibrary(0)).toBe(false);
    }
    expect([10, 1].map(needsLibrary)).toEqual([false, true]);
  });
});

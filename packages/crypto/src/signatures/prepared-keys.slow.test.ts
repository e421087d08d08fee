import { randomBytes } from "node:crypto";
import { expect, test } from "vitest";
import { loadAddon } from "../native-addon.ts";
import { openEd25519 } from "./ed25519.ts";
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
  "a key's eighth signature and all later ones need no library",
  () => {
    const { primitives, count } = counting();
    const ed25519 = openEd25519(withPreparedKeys(primitives));
    const { publicKey, sign } = ed25519.keyFromSeed(new Uint8Array(32));
    const message = new Uint8Array(5);
    const signature = sign(message);
    for (let i = 0; i < 20; i += 1) expect(ed25519.verify({ publicKey, message, signature })).toBe(true);
    expect(count()).toBe(7);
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

test("more keys than there are tables", () => {
  const ed25519 = openEd25519(withPreparedKeys(nodePrimitives()));
  const message = new Uint8Array(3);
  for (let key = 0; key < 520; key += 1) {
    const { publicKey, sign } = ed25519.keyFromSeed(Uint8Array.from(randomBytes(32)));
    const signature = sign(message);
    for (let i = 0; i < 9; i += 1) expect(ed25519.verify({ publicKey, message, signature })).toBe(true);
  }
});

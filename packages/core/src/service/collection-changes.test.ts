import { expect, test } from "vitest";
import { Random } from "../kernel/random.ts";
import { decodeJson, encodeJson } from "./canonical-json.ts";
import { CollectionChanges } from "./collection-changes.ts";
import { KeyIndex } from "./key-index.ts";

/** Adds and removes long keys in commands of which some fail. */
function run(forgets: boolean) {
  const [saved, random] = [new Map<string, Uint8Array>(), new Random(1)];
  let reads = 0;
  const changes = new CollectionChanges({
    get(name) {
      reads += 1;
      return saved.get(name);
    },
    put: (name, value) => saved.set(name, value),
    delete: (name) => saved.delete(name),
  });
  const index = new KeyIndex(changes, "#");
  const toggle = (): void => {
    const key = `${random.below(200)} "ä😀\n`.padEnd(200, ".");
    const [found] = index.ascending(key);
    if (found === key) index.remove(key);
    else index.add(key);
  };
  const fail = (): never => {
    for (let count = 0; count < 8; count += 1) toggle();
    throw new Error("refused");
  };
  for (let command = 0; command < 500; command += 1) {
    if (forgets) changes.forget();
    if (random.chance(0.8)) changes.change(toggle, null);
    else expect(() => changes.change(fail, null)).toThrow("refused");
  }
  return { saved, work: changes.work.units, reads };
}

test("branches that stay decoded save reads, and change neither the stored bytes nor the counted work", () => {
  const [keeping, forgetting] = [run(false), run(true)];
  expect([keeping.saved, keeping.work]).toEqual([forgetting.saved, forgetting.work]);
  expect(keeping.reads).toBeLessThan(forgetting.reads);
  for (const bytes of keeping.saved.values()) expect(bytes).toEqual(encodeJson(decodeJson(bytes)));
});

import { expect, test } from "vitest";
import { Random } from "../../../kernel/random.ts";
import { CollectionChanges } from "../../collections/collection-changes.ts";
import { CollectionMap } from "../../storage/collection-map.ts";
import { decodeJson, encodeJson } from "../../values/canonical-json.ts";
import { Branch } from "./branch.ts";
import { KeyIndex } from "./key-index.ts";

/** Adds and removes long keys in commands of which some fail. */
function run(forgets: boolean) {
  const saved = new Map<string, Uint8Array>();
  const random = new Random(1);
  let reads = 0;
  const changes = new CollectionChanges({
    get(name) {
      reads += 1;
      return saved.get(name);
    },
    ...(!forgets && { revision: 0 }),
    put: (name, value) => saved.set(name, value.slice()),
    delete: (name) => saved.delete(name),
    names: () => expect.unreachable(),
    total: () => expect.unreachable(),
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
    changes.refresh();
    if (random.chance(0.8)) changes.change(toggle, null);
    else expect(() => changes.change(fail, null)).toThrow("refused");
  }
  return { saved, work: changes.work.units, reads };
}

test("branches that stay decoded save reads, and change neither the stored bytes nor the counted work", () => {
  const keeping = run(false);
  const forgetting = run(true);
  expect([keeping.saved, keeping.work]).toEqual([forgetting.saved, forgetting.work]);
  expect(keeping.reads).toBeLessThan(forgetting.reads);
  for (const bytes of keeping.saved.values()) expect(bytes).toEqual(encodeJson(decodeJson(bytes)));
});

/** Characters that JSON escapes or uses itself, and those whose order differs between UTF-8 and UTF-16. */
const LETTERS = [...'\0\n !",[]\\aä日\ue000\uffff😀'];

test.each([1, 2, 3])("an index lists any range as a sorted list does: seed %i", (seed) => {
  const saved = new CollectionMap();
  const random = new Random(seed);
  const changes = new CollectionChanges(saved);
  const index = new KeyIndex(changes, "#");
  const model = new Set<string>();
  const anyKey = (): string =>
    Array.from({ length: random.below(3) }, () => LETTERS[random.below(LETTERS.length)]).join("") +
    "x".repeat(random.chance(0.3) ? 100 * seed : 0);
  for (let step = 0; step < 600; step += 1) {
    changes.searchesNodes = step >= 100 * (seed - 1);
    const keys = step < 400 ? [anyKey(), anyKey()] : [...model].slice(0, 2);
    changes.change(() => {
      for (const key of keys) {
        if (model.delete(key)) index.remove(key);
        else if (model.add(key)) index.add(key);
      }
    }, null);
    // A bound may end in half of a surrogate pair.
    const from = anyKey().slice(0, 1);
    const to = random.chance(0.2) ? undefined : anyKey().slice(0, 3);
    const expected = [...model].filter((key) => key >= from && (to === undefined || key < to)).sort();
    expect([...index.ascending(from, to)]).toEqual(expected);
    expect([...index.descending(from, to)]).toEqual(expected.reverse());
  }
  expect([index.size, saved.size]).toEqual([0, 2]);
});

test.each(["a", ",7]", 'a",7]'])("a branch with the bound %s keeps its JSON right", (bound) => {
  const branch = new Branch(["", bound], [0, 7]);
  branch.insert(2, "z", 8);
  expect(branch.json).toBe(new Branch(["", bound, "z"], [0, 7, 8]).json);
});

import * as fc from "fast-check";
import { expect, test } from "vitest";
import { decodeJson, encodeJson } from "../values/canonical-json.ts";
import { TEXT_BYTES_MAX } from "../values/json-writer.ts";
import { decodeStateJson, encodeStateJson } from "./state-json.ts";
import { PlainState } from "./whole-states.ts";

test("JSON that is parsed member by member gives the same data as a whole text", async () => {
  const text = fc.string({ unit: fc.constantFrom(...'"\\,:[]{}aé\n') });
  const { data } = fc.letrec((tie) => ({
    data: fc.oneof(
      { maxDepth: 4 },
      fc.oneof(text, fc.integer(), fc.constantFrom(null, true)),
      fc.array(tie("data"), { maxLength: 4 }),
      fc.dictionary(text, tie("data"), { maxKeys: 4, noNullPrototype: true }),
    ),
  }));
  const property = fc.property(data, fc.nat(30), (value, textBytesMax) => {
    const bytes = encodeStateJson(value);
    expect(bytes).toEqual(encodeJson(value));
    expect(decodeStateJson(bytes, textBytesMax)).toEqual(decodeJson(bytes));
  });
  await fc.assert(property, { numRuns: 200 });
});

test("a state that is longer than any text is saved and loaded", { tags: ["soak"] }, () => {
  const note = "x".repeat(1_000_000);
  const bytes = new PlainState({ count: 540, notes: new Array(540).fill(note) }).snapshot();
  expect(bytes.length).toBeGreaterThan(TEXT_BYTES_MAX);

  const loaded = new PlainState({ count: 0, notes: [""] });
  loaded.restore(bytes);
  expect(loaded.read(({ count, notes }) => [notes.length, notes[count - 1] === note])).toEqual([540, true]);
});

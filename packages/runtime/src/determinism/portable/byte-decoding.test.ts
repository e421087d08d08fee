import * as fc from "fast-check";
import { expect, test } from "vitest";
import { BYTE_FUNCTIONS, BYTE_METHODS } from "./byte-decoding.ts";

type Decoders = Record<string, (this: unknown, text: unknown, options: unknown) => unknown>;

const texts = (characters: string) => fc.string({ unit: fc.constantFrom(...characters), maxLength: 12 });
const OPTIONS = fc.record({
  alphabet: fc.constantFrom(undefined, "base64url"),
  lastChunkHandling: fc.constantFrom(undefined, "loose", "strict", "stop-before-partial"),
});

function outcomeOf(run: () => unknown): unknown {
  try {
    return run();
  } catch (error) {
    return (error as Error).name;
  }
}

test.each([
  ["Base64", texts("AAAAQQgw9z+_ \n==")],
  ["Hex", texts("0123456789abcdefABCDEFg\u0141")],
])("from%s and its setter give the results of Node's own", async (encoding, text) => {
  const outcomes = (functions: object, methods: object, [given, options, room]: [string, object, number]) => {
    const made = outcomeOf(() => (functions as Decoders)[`from${encoding}`]!(given, options));
    // Unlike the standard, Node also refuses a mistake behind the part that fits.
    const target = new Uint8Array(made === "SyntaxError" ? 12 : room);
    const set = outcomeOf(() => (methods as Decoders)[`setFrom${encoding}`]!.call(target, given, options));
    // It also reads the white space behind a target that is full.
    const { read = 0, written = set } = Object(set);
    return [made, given.slice(0, read).trimEnd(), written, target];
  };
  await fc.assert(
    fc.property(fc.tuple(text, OPTIONS, fc.nat(9)), (input) => {
      expect(outcomes(BYTE_FUNCTIONS, BYTE_METHODS, input)).toEqual(
        outcomes(Uint8Array, Uint8Array.prototype, input),
      );
    }),
    { seed: 1, numRuns: 2_000 },
  );
});

test.each<[unknown, unknown]>([
  [1, undefined],
  ["", null],
  ["", { alphabet: "hex" }],
  ["", { lastChunkHandling: "" }],
])("fromBase64 refuses the arguments %j and %j", (text, options) => {
  expect(() => BYTE_FUNCTIONS.fromBase64(text, options)).toThrow(TypeError);
});

import { warningOfRepeatedConversion } from "@destiny/runtime/conversions/repeated-conversions";
import { expect, test } from "vitest";
import { collection, defineService } from "./index.ts";
import { testService } from "./testing.ts";

const common = {
  name: "prices",
  collections: { prices: collection<number>() },
  commands: {},
} as const;
const v1 = defineService({ ...common, initial: ({ prices }) => void prices.set("tea", 3) });
const v2 = defineService({ ...common, version: 2, convertEach: { prices: (euros: number) => euros * 100 } });
const v3 = defineService({ ...common, version: 3, convertEach: { prices: (cents: number) => cents + 1 } });

test("an unfinished conversion goes on under a version whose definition no longer has it", () => {
  const tested = testService(v1).upgrade(v2, { steps: 0 }).upgrade(v3);
  expect(tested.state.prices.get("tea")).toBe(301);
});

test("no conversion can be left out", () => {
  expect(() => testService(v1).upgrade(v3)).toThrow("upgrade to version 2 first");
  expect(() => defineService({ ...common, version: 3, previous: v2 })).toThrow("leave previous out");
});

test("a conversion that is left over from the version before is named", () => {
  const kept = defineService({
    ...common,
    version: 3,
    convertEach: { prices: (euros: number) => euros * 100 },
  });
  const warnings = [kept, v3].map(
    ({ inPlace }) => inPlace && warningOfRepeatedConversion(inPlace.after(v2.inPlace?.after(v1))),
  );
  expect(warnings).toEqual([expect.stringContaining("the same convertEach.prices as version 2"), undefined]);
});

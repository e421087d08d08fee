import { expect, test } from "vitest";
import { collection, defineService, revertTo } from "./index.ts";
import { testService } from "./testing.ts";

const common = {
  name: "prices",
  collections: { prices: collection<number>() },
  commands: {},
} as const;
const v1 = defineService({ ...common, initial: ({ prices }) => void prices.set("tea", 3) });
const v2 = defineService({
  ...common,
  version: 2,
  convertsFrom: 1,
  convertEach: { prices: (euros: number) => euros * 100 },
});
const v3 = defineService({
  ...common,
  version: 3,
  convertsFrom: 2,
  convertEach: { prices: (cents: number) => cents + 1 },
});

test("an unfinished conversion goes on under a version whose definition no longer has it", () => {
  const tested = testService(v1).upgrade(v2, { steps: 0 }).upgrade(v3);
  expect(tested.state.prices.get("tea")).toBe(301);
});

test("no conversion can be left out", () => {
  expect(() => testService(v1).upgrade(v3)).toThrow("upgrade to version 2 first");
  expect(() => defineService({ ...common, version: 3, previous: v2 })).toThrow("leave previous out");
});

test.each<[string, object]>([
  ["convert", { convert: () => undefined }],
  ["convertEach.prices", { convertEach: { prices: (euros: number) => euros * 100 } }],
  ["repairEach.prices", { repairEach: { prices: () => 0 } }],
  ["fromPrevious", { fromPrevious: "unchanged" }],
  ["oldSealed.price", { oldSealed: { price: "fits" } }],
])("%s runs only for the version that convertsFrom names", (place, members) => {
  const second = defineService({ ...common, version: 2, previous: v1 });
  const forms = [
    (more: object) => defineService({ ...common, version: 3, ...members, ...more }),
    (more: object) => defineService({ ...common, version: 3, previous: second, ...members, ...more }),
    (more: object) => revertTo(v1, { version: 3, previous: second, ...members, ...more }),
  ];
  for (const third of forms) {
    const tested = testService(v1).upgrade(second);
    for (const start of [testService, tested.upgrade]) {
      expect(() => start(third({}))).toThrow(`does not say for which version it has ${place}`);
      expect(() => start(third({ convertsFrom: 1 }))).toThrow(
        `has ${place} for version 1, which would run a second`,
      );
    }
    expect(tested.state.prices.get("tea")).toBe(3);
    tested.upgrade(third({ convertsFrom: 2 }));
  }
});

test("a version that an upgrade skips must name the version before it, and one that has run need not", () => {
  const second = defineService({ ...common, version: 2, previous: v1, convert: () => undefined });
  const third = defineService({ ...common, version: 3, previous: second });
  expect(() => testService(v1).upgrade(third)).toThrow("version 2 of prices follows version 1");
  testService(third).upgrade(defineService({ ...common, version: 4, previous: third }));
});

test("convertsFrom alone is left over too, and revertTo takes none from the earlier version", () => {
  for (const version of [1, 3])
    expect(() => testService(defineService({ ...common, version, convertsFrom: 1 }))).toThrow(
      "delete that line",
    );
  const second = defineService({ ...common, version: 2, previous: v1, convertsFrom: 1, fromPrevious: {} });
  testService(second).upgrade(revertTo(second, { version: 3, previous: second }));
});

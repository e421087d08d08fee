import { expect, test } from "vitest";
import { collection } from "../collections/collection.ts";
import { defineService } from "../defining/define-service.ts";
import { decodeJson, type Json } from "../values/canonical-json.ts";

const initial = () => ({ item: { n: 1 }, names: ["valueOf"], counts: { toString: 1 } });
type State = ReturnType<typeof initial>;

function resultOf(use: (state: State) => unknown, args: Json = null, level = 5): unknown {
  const defined = defineService({
    name: "any",
    initial,
    commands: { run: (state, _: unknown) => use(state) },
  });
  const service = defined.create();
  service.state.setFeatureLevel?.(level);
  return decodeJson(service.apply(defined.command("run", args)));
}

test("an object of the state inherits constructor and valueOf at level 5, and nothing at level 4", () => {
  const inherits = ({ item }: State) => [
    ...[item.constructor === Object, item.valueOf === Object.prototype.valueOf, "toString" in item],
    ...[Object.hasOwn(item, "toString"), "__proto__" in item],
  ];
  expect(resultOf(inherits, "the value of a construction")).toEqual([true, true, true, false, false]);
  expect(resultOf(inherits, null, 4)).not.toContain(true);
});

test.each<[Json]>([
  ["constructor"],
  [" Constructor"],
  ["Constructor@example.org"],
  ["cón-structor"],
  [{ to: ["a/constructor"] }],
  [{ constructor: 1 }],
])("an object of the state has no constructor in a call with the argument %j", (args) => {
  expect(resultOf(({ item }) => [typeof item.constructor, "constructor" in item], args)).toEqual([
    "undefined",
    false,
  ]);
});

test("a name that a command has read from the state finds no inherited member", () => {
  const lookUp = ({ item, names, counts }: State) =>
    [...names, ...Object.keys(counts)].map((name) => typeof Reflect.get(item, name));
  expect(resultOf(lookUp)).toEqual(["undefined", "undefined"]);
});

test("an assignment to an object that inherits from the state changes the state only at level 4", () => {
  const assign = ({ item }: State) => [Object.assign(Object.create(item), { n: 2 }).n, item.n];
  expect([resultOf(assign), resultOf(assign, null, 4)]).toEqual([
    [2, 1],
    [2, 2],
  ]);
});

test.each(["value.inner.n = 2", "delete value.inner"])(
  "%s outside strict mode fails a query of a collection at level 5, and is ignored at level 4",
  (change) => {
    const defined = defineService({
      name: "any",
      collections: { items: collection<{ inner: { n: number } }>() },
      initial: ({ items }) => items.set("a", { inner: { n: 1 } }),
      commands: {},
      queries: { run: ({ items }) => new Function("value", change)(items.get("a")) as null },
    });
    const service = defined.create();
    service.state.setFeatureLevel?.(5);
    expect(() => service.query(defined.query("run"))).toThrow("read only in a query");
    service.state.setFeatureLevel?.(4);
    expect(decodeJson(service.query(defined.query("run")))).toBeNull();
  },
);

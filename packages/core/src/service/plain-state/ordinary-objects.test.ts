import { expect, test } from "vitest";
import { collection } from "../collections/collection.ts";
import { defineService } from "../defining/define-service.ts";
import { decodeJson } from "../values/canonical-json.ts";
import { markObject } from "../values/inherited-members.ts";

const initial = () => ({ item: { n: 1 } });
type State = ReturnType<typeof initial>;

function resultOf(use: (state: State) => unknown): unknown {
  const defined = defineService({
    name: "any",
    initial,
    commands: { run: (state) => use(state) },
  });
  const service = defined.create();
  return decodeJson(service.apply(defined.command("run")));
}

test("an object of the state inherits a member only for the lookup that the compiler has marked", () => {
  const lookUp = ({ item }: State) => [
    (markObject(item) as object).constructor === Object,
    typeof item.constructor,
    "toString" in (markObject(item) as object),
    "toString" in item,
    "__proto__" in (markObject(item) as object),
  ];
  expect(resultOf(lookUp)).toEqual([true, "undefined", true, false, false]);
});

test("an assignment to an object that inherits from the state does not change the state", () => {
  const assign = ({ item }: State) => [Object.assign(Object.create(item), { n: 2 }).n, item.n];
  expect(resultOf(assign)).toEqual([2, 1]);
});

test.each(["value.inner.n = 2", "delete value.inner"])(
  "%s outside strict mode fails a query of a collection",
  (change) => {
    const defined = defineService({
      name: "any",
      collections: { items: collection<{ inner: { n: number } }>() },
      initial: ({ items }) => items.set("a", { inner: { n: 1 } }),
      commands: {},
      queries: { run: ({ items }) => new Function("value", change)(items.get("a")) as null },
    });
    const service = defined.create();
    expect(() => service.query(defined.query("run"))).toThrow("read only in a query");
  },
);

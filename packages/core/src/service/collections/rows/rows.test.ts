// Binary rows, compared with the JSON that feature level 9 stores for the same values.
import { expect, test } from "vitest";
import { z } from "zod";
import { Random } from "../../../kernel/random.ts";
import { DecodeError } from "../../../wire/reader.ts";
import { decodeUtf8, encodeUtf8 } from "../../../wire/utf8.ts";
import type { CollectionMap } from "../../storage/collection-map.ts";
import { ORDERED_MARK } from "../../storage/entry-map.ts";
import { encodeJson, type Json, jsonText } from "../../values/canonical-json.ts";
import { EntryScan } from "../../versions/entry-scan.ts";
import { CATALOG_NAME } from "../changes.ts";
import { type Collections, collection } from "../collection.ts";
import { CollectionsState } from "../collections-state.ts";
import { layoutRulesOf } from "../layout-rules.ts";
import { RowReader } from "./row-reader.ts";

const Line = z.object({ item: z.string(), price: z.number(), note: z.string().optional() });
const Payment = z.union([
  z.object({ kind: z.literal("card"), digits: z.int() }),
  z.object({ kind: z.literal("bank"), account: z.string(), isShared: z.boolean().nullable() }),
  z.string(),
]);
const Order = z.object({
  title: z.string(),
  total: z.number(),
  7: z.int().optional(),
  'odd "name"\n${': z.boolean().optional(),
  lines: z.array(Line),
  grid: z.array(z.array(z.number())).optional(),
  place: z.tuple([z.int(), z.string()]).nullable(),
  payment: Payment,
  extras: z.record(z.string(), z.unknown()).optional(),
});
type Order = z.infer<typeof Order>;

const collections = { orders: collection(Order) };
type State = Collections<typeof collections>;
const PLAIN: Order = { title: "plain", total: 1, lines: [], place: null, payment: "cash" };

/** A state whose collection has its layout. */
function start(declared: Record<string, unknown> = collections, first: unknown = PLAIN) {
  const state = new CollectionsState<State>(layoutRulesOf({ name: "s", collections: declared }, undefined));
  const map = state.pages as CollectionMap;
  state.change(({ orders }) => orders.set("first", first as Order));
  state.pages.background?.beforeCheckpoint();
  const rowOf = (key: string): Uint8Array => map.get(`${ORDERED_MARK}orders:${key}`) as Uint8Array;
  return { state, map, rowOf, isBinary: (key: string) => (rowOf(key)[0] as number) < 0x20 };
}

function drawOrder(random: Random): Order {
  const pick = <Value>(...values: Value[]): Value => values[random.below(values.length)] as Value;
  const listOf = <Item>(item: () => Item): Item[] => Array.from({ length: pick(0, 1, 2, 3, 5, 130) }, item);
  const text = (): string =>
    pick("", "a", 'é"\\\n', "\u{1f600}", "\ufeffx", "\0").repeat(pick(1, 1, 31, 64, 200));
  const whole = (): number => pick(1, -1) * pick(0, 127, 128, 255, 256, 2 ** 31, 2 ** 32, 2 ** 53 - 1) || 0;
  const number = (): number => pick(whole(), whole(), -0, 0.5, -1e-7, 1e21, 2 ** 53, Number.MIN_VALUE);
  const sometimes = <Value>(value: Value): Value | undefined => pick(value, undefined);
  return {
    title: text(),
    total: number(),
    7: sometimes(whole()),
    'odd "name"\n${': sometimes(pick(true, false)),
    lines: listOf(() => ({ item: text(), price: number(), note: sometimes(text()) })),
    grid: sometimes(listOf(() => pick([], [number()]))),
    place: pick<Order["place"]>(null, [whole(), text()]),
    payment: pick<Order["payment"]>(
      text(),
      { kind: "card", digits: whole() },
      { kind: "bank", account: text(), isShared: pick(true, null) },
    ),
    extras: pick(undefined, undefined, undefined, { [text()]: [number()] }),
  };
}

test("a row gives the value that its JSON gives, to a service and to a reader, and is never longer", () => {
  const random = new Random(1);
  const { state, map, rowOf, isBinary } = start();
  let binary = 0;
  for (let count = 0; count < 100; count += 1) {
    const [order, other] = [drawOrder(random), drawOrder(random)];
    state.change(({ orders }) => orders.set("a", order));
    state.pages.background?.beforeCheckpoint();
    const changes = count % 2 === 0 ? { total: other.total } : { title: other.title, lines: other.lines };
    state.change(({ orders }) => Object.assign(orders.get("a") as Order, changes));
    const json = jsonText({ ...order, ...changes }, true);
    const value = state.change(({ orders }) => orders.get("a"));
    expect([JSON.stringify(value), jsonText(value)]).toEqual([JSON.stringify(JSON.parse(json)), json]);
    const reader = new RowReader(map.get(CATALOG_NAME));
    expect(decodeUtf8(reader.decode("orders", rowOf("a")).json)).toBe(json);
    expect(rowOf("a").length).toBeLessThanOrEqual(encodeUtf8(json).length);
    binary += Number(isBinary("a"));
  }
  expect(binary).toBeGreaterThan(50);
  expect(binary).toBeLessThan(100);
});

test("a collection has no layout before the checkpoint after its first successful write", () => {
  const state = new CollectionsState<State>(layoutRulesOf({ name: "s", collections }, undefined));
  const map = state.pages as CollectionMap;
  const failing = ({ orders }: State): never => {
    orders.set("a", { ...PLAIN });
    throw new Error("as asked");
  };
  expect(() => state.change(failing)).toThrow("as asked");
  state.pages.background?.beforeCheckpoint();
  state.change(({ orders }) => orders.set("a", { ...PLAIN }));
  state.change(({ orders }) => orders.set("b", { ...PLAIN }));
  expect(map.get(`${ORDERED_MARK}orders:b`)).toEqual(encodeJson(PLAIN));
  state.pages.background?.beforeCheckpoint();
  state.change(({ orders }) => orders.set("b", { ...PLAIN }));
  expect(map.get(`${ORDERED_MARK}orders:b`)?.length).toBeLessThan(30);
});

test("rows stay readable when the schema is edited, and values with new members are stored whole", () => {
  const { state, isBinary } = start();
  state.change(({ orders }) => orders.set("a", { ...PLAIN }));
  const edited = { orders: collection(Order.extend({ added: z.int().optional() })) };
  state.useFunctions({ rules: layoutRulesOf({ name: "s", collections: edited }, undefined) });
  state.change(({ orders }) => orders.set("b", { ...PLAIN, added: 2 } as Order));
  state.pages.background?.beforeCheckpoint();
  expect([isBinary("a"), isBinary("b")]).toEqual([true, false]);
  state.change(({ orders }) => Object.assign(orders.get("a") as Order, { added: 1 }));
  expect(state.change(({ orders }) => [orders.get("a"), orders.get("b")])).toEqual([
    { ...PLAIN, added: 1 },
    { ...PLAIN, added: 2 },
  ]);
});

test("a replay with a schema that has gained members stores the same bytes, and no caller's name", () => {
  const edited = { orders: collection(Order.extend({ added: z.object({ inner: z.int() }).optional() })) };
  const [before, after] = [collections, edited].map((declared) => {
    const random = new Random(3);
    const { state, map, rowOf } = start(declared);
    for (let count = 0; count < 12; count += 1) {
      state.change(({ orders }) => orders.set("b", { ...PLAIN, extras: { secret: count } }));
      state.change(({ orders }) => orders.set("a", drawOrder(random)));
      state.pages.background?.beforeCheckpoint();
    }
    return [decodeUtf8(map.get(CATALOG_NAME) as Uint8Array), rowOf("a")];
  });
  expect(after).toEqual(before);
  expect([before?.[0]?.includes("digits" as never), before?.[0]?.includes("secret" as never)]).toEqual([
    true,
    false,
  ]);
});

test("a scan for an upgrade reads rows whose layout was added after the scan began", () => {
  const { state, map, isBinary } = start();
  const scan = new EntryScan(map, ["orders"]);
  expect(scan.read(map, "orders:first")?.json).toEqual(encodeJson(PLAIN));
  for (let count = 0; count < 2; count += 1) {
    state.change(({ orders }) => orders.set("a", { ...PLAIN, 7: 1 }));
    state.pages.background?.beforeCheckpoint();
  }
  expect([isBinary("a"), scan.read(map, "orders:a")?.json]).toEqual([true, encodeJson({ ...PLAIN, 7: 1 })]);
});

class Instance {
  item = "";
  price = 1;
}

test.each<[string, Partial<Record<keyof Order | "other" | symbol, unknown>>, string]>([
  ["NaN", { total: Number.NaN }, "NaN is not plain data"],
  ["a function", { total: () => 1 }, "function is not plain data"],
  ["two halves of a pair", { payment: "\ud83d", title: "\ude00" }, "half of a surrogate pair"],
  ["a symbol as a key", { [Symbol("key")]: 1 }, "a symbol as a key"],
  ["an instance", { lines: [new Instance()] }, "an instance of a class"],
  ["a hole", { lines: new Array(1) }, "undefined is not plain data"],
  ["a member that the schema lacks", { other: 1 }, "the schema lacks this member"],
  ["a value of another type", { total: "1" }, "does not fit its schema"],
  ["too much text", { title: "\n".repeat(600_000) }, "bytes of JSON, and may have"],
])("%s is refused, also as a change in place", (_, members, message) => {
  const { state } = start();
  state.change(({ orders }) => orders.set("a", { ...PLAIN }));
  expect(() => state.change(({ orders }) => orders.set("a", { ...PLAIN, ...members } as Order))).toThrow(
    message,
  );
  expect(() => state.change(({ orders }) => Object.assign(orders.get("a") as Order, members))).toThrow(
    message,
  );
  expect(state.change(({ orders }) => orders.get("a"))).toEqual(PLAIN);
});

test("a value from a binary row is frozen to its depth after its command", () => {
  const { state, isBinary } = start();
  for (let count = 0; count < 2; count += 1) {
    state.change(({ orders }) => orders.set("a", { ...PLAIN, lines: [{ item: "x", price: 1 }] }));
    state.pages.background?.beforeCheckpoint();
  }
  const order = state.change(({ orders }) => orders.get("a")) as Order;
  expect([isBinary("a"), ...[order, order.lines, order.lines[0]].map(Object.isFrozen)]).not.toContain(false);
});

test("a getter that uses the collection while its value is written damages no row", () => {
  const { state } = start();
  state.change(({ orders }) => {
    const get = (): string => {
      orders.set("inner", { ...PLAIN, title: "inner" });
      return "outer";
    };
    orders.set("outer", Object.defineProperty({ ...PLAIN }, "title", { get, enumerable: true }));
  });
  expect(state.change(({ orders }) => ["outer", "inner"].map((key) => orders.get(key)?.title))).toEqual([
    "outer",
    "inner",
  ]);
});

test("a member with an inherited name is kept", () => {
  const value = { constructor: "maker", toString: 1, otherMember: 2 };
  const schema = z.object({ constructor: z.string(), toString: z.int(), otherMember: z.int() });
  const { state } = start({ orders: collection(schema) }, value);
  state.change(({ orders }) => orders.set("a", value as never));
  expect(jsonText(state.change(({ orders }) => orders.get("a")))).toBe(jsonText(value));
});

test("a stranger's rows and catalogs decode, or throw DecodeError and nothing else", () => {
  const random = new Random(2);
  const { state, map, rowOf } = start();
  const altered = (bytes: Uint8Array): Uint8Array =>
    bytes.slice(0, bytes.length - random.below(2)).with(random.below(bytes.length - 1), random.below(256));
  const outcomes = new Set<Json>();
  for (let count = 0; count < 900; count += 1) {
    state.pages.background?.beforeCheckpoint();
    if (count % 50 === 0) state.change(({ orders }) => orders.set("a", { ...drawOrder(random), lines: [] }));
    const catalog = map.get(CATALOG_NAME) as Uint8Array;
    try {
      if (count % 3 === 0) new RowReader(altered(catalog)).decode("orders", rowOf("a"));
      else new RowReader(catalog).decode("orders", altered(rowOf("a")));
      outcomes.add("decoded");
    } catch (error) {
      outcomes.add(error instanceof DecodeError ? "refused" : String(error));
    }
  }
  expect(outcomes).toEqual(new Set(["decoded", "refused"]));
});

import { plainValueIn } from "@destiny/core/service/values/declared/sealed-places";
import { type } from "arktype";
import * as v from "valibot";
import { describe, expect, expectTypeOf, test, vi } from "vitest";
import { z } from "zod";
import { Connection } from "../connection.ts";
import {
  command,
  defineService,
  internal,
  query,
  type Sealed,
  type StandardSchema,
  sealed,
  sealedAttachment,
} from "../index.ts";
import { sealingOf, testService } from "../testing.ts";

const Price = sealed("price", z.int().positive());
const readers = [{ organisation: "acme", role: "buyer" }, { organisation: "globex" }];
const entry = "7";
const take = command(Price, () => "taken");

const tenders = defineService({
  name: "tenders",
  initial: () => ({ prices: [] as Sealed<number>[] }),
  commands: {
    bid: command(z.object({ id: z.string(), price: Price }), ({ prices }, { id, price }) => {
      Price.require(price, { entry: id, readers });
      prices.push(price);
    }),
    share: command(Price.grant, (state, grant) => {
      state.prices = state.prices.map((price) => Price.addReaders(price, grant));
    }),
    wrapped: command(Price, (state, price, context) => take(state, price, context)),
    hidden: (state, price: Sealed<number>, context) => take(state, price, context),
    award: ({ prices }, _, { schedule, now }) => prices.map((price) => schedule(now, "record", price)),
    record: internal(Price, () => undefined),
  },
  queries: { prices: query({ result: z.array(Price) }, ({ prices }) => prices) },
});

async function afterBid() {
  const tested = testService(tenders);
  const acme = tested.user("ann", { organisation: "acme", roles: ["buyer"] });
  const globex = tested.user("gus", { organisation: "globex" });
  const initech = tested.user("ida", { organisation: "initech" });
  const price = await sealingOf(globex).seal(Price, 900, { entry, readers });
  await globex.bid({ id: entry, price });
  return { tested, acme, globex, initech, price };
}

test("sealing a wrong content gives the schema's own sentence", async () => {
  const { globex } = await afterBid();
  const Count = sealed("count", z.int("Enter a whole number."));
  await expect(sealingOf(globex).seal(Count, 0.5, { entry, readers })).rejects.toMatchObject({
    code: "BAD_ARGUMENT",
    issue: { path: "", message: "Enter a whole number." },
  });
});

test("a call that is held back has the schema's own sentence", async () => {
  const { price } = await afterBid();
  const db = new Connection({ id: "", execute: vi.fn(), close: async () => undefined });
  const bid = command(z.object({ id: z.string("Choose a tender."), price: Price }), () => null);
  const service = defineService({ name: "one", initial: () => ({}), commands: { bid } });
  await expect(service(db).bid({ id: 7 as never, price })).rejects.toMatchObject({
    message: expect.stringContaining("Nothing was sent"),
    issue: { path: "id", message: "Choose a tender." },
  });
});

test("a service refuses a value of another writer, entry, field or role", async () => {
  const { tested, globex, initech, price } = await afterBid();
  const refused = (call: Promise<unknown>, text: string) =>
    expect(call).rejects.toMatchObject({ code: "BAD_ARGUMENT", message: expect.stringContaining(text) });
  await refused(initech.bid({ id: entry, price }), "names the writer globex, but the caller is initech");
  await refused(initech.wrapped(price), "names the writer globex");
  expect(await globex.wrapped(price)).toBe("taken");
  await expect(globex.hidden(price)).rejects.toThrow("a wrapper hides the schema of the sealed price");
  await refused(globex.bid({ id: "8", price }), 'belongs to the entry "7", not to "8"');
  await refused(globex.bid({ id: entry, price: { ...price, name: "tax" } }), "not a sealed tax");
  await refused(globex.bid({ id: entry, price: { ...price, added: [price] } }), "only a command can add");
  for (const others of [readers.slice(1), [...readers, { organisation: "acme" }]])
    await refused(
      globex.bid({
        id: entry,
        price: await sealingOf(globex).seal(Price, 900, { entry, readers: others }),
      }),
      "must be for acme (buyer) and globex",
    );
  await initech.award();
  expect(tested.advance(1).map(({ error }) => error)).toEqual([undefined]);
});

test("a reader opens a value only where it belongs, also in another cluster", async () => {
  const { price } = await afterBid();
  const other = testService(tenders, { names: { acme: ["books"] } });
  const db = sealingOf(other.client("books"));
  expect(await db.open(Price, price, { entry, writer: "globex" })).toBe(900);
  const wrong = { code: "BAD_SEALED_VALUE" };
  await expect(db.open(Price, price, { entry: "8" })).rejects.toMatchObject(wrong);
  await expect(db.open(Price, price, { entry, writer: "initech" })).rejects.toMatchObject(wrong);
  await expect(db.open(sealed("tax", z.int()), price, { entry })).rejects.toMatchObject(wrong);
  await expect(db.open(Price, price, {} as never)).rejects.toThrow("open needs the option entry");
  await expect(sealingOf(other.user("al")).open(Price, price, { entry })).rejects.toMatchObject({
    code: "FORBIDDEN",
    message: "the price is sealed for acme (buyer) and globex",
  });
});

test("bad values do not break a reader's list", async () => {
  const { acme, initech, price } = await afterBid();
  const lax = sealed("price", z.any());
  await expect(sealingOf(initech).seal(Price, -1, { entry, readers })).rejects.toThrow("price: Too small");
  const rubbish = await sealingOf(initech).seal(lax, "cheap", { entry, readers });
  // The label of `rubbish` before the rest of another writer's file.
  const [own = "", copied = ""] = [rubbish, price].map((each) => atob(each.sealed));
  const relabelled = own.slice(0, own.indexOf("-> X")) + copied.slice(copied.indexOf("-> X"));
  for (const bad of [
    rubbish,
    { ...rubbish, sealed: btoa(relabelled) },
    { ...rubbish, sealed: rubbish.sealed.slice(0, -40) },
  ])
    await initech.bid({ id: entry, price: bad });
  const list = async () =>
    (await acme.prices()).map((each) => sealingOf(acme).tryOpen(Price, each, { entry }));
  const first = await list();
  const second = await list();
  const shown = (await Promise.all(first)).map(({ status, value }) => value ?? status);
  expect(shown).toEqual([900, "invalid", "invalid", "invalid"]);
  expect(first.every((each, at) => each === second[at])).toBe(true);
});

test("a value is no longer than its schema allows, whatever its label is", async () => {
  const { globex } = await afterBid();
  const db = sealingOf(globex);
  const Short = sealed("price", z.any());
  const long = await db.seal(sealed("price", z.any(), { maxBytes: 129 }), "x".repeat(127), {
    entry,
    readers,
  });
  await expect(globex.wrapped(long)).rejects.toThrow("may hold 128 bytes");
  await expect(db.seal(Short, "x".repeat(127), { entry, readers })).rejects.toThrow("has 129 bytes");
  for (const each of ["", "ab", "\u0001€".repeat(128)])
    await globex.wrapped(await db.seal(Short, "x".repeat(126), { entry: each, readers }));
});

test("only a reader adds a reader, and only so often", async () => {
  const { acme, initech, price } = await afterBid();
  const further = { entry, readers: [{ organisation: "initech" }] };
  await expect(sealingOf(initech).grant(Price, price, further)).rejects.toMatchObject({
    code: "FORBIDDEN",
  });
  const grant = await sealingOf(acme).grant(Price, price, further);
  await expect(initech.share({ ...grant, writer: "initech" })).rejects.toThrow("initech is no reader");
  await expect(acme.share({ ...grant, entry: "8" })).rejects.toThrow("belongs to the entry");
  await acme.share(grant);
  const [shared = price] = await initech.prices();
  expect(Price.readersOf(shared)).toEqual([...readers, ...further.readers]);
  expect(await sealingOf(initech).open(Price, shared, { entry, writer: "globex" })).toBe(900);
  const grantFor = (role: string) => ({ ...grant, readers: [{ organisation: "initech", role }] });
  for (let grants = 1; grants < 16; grants += 1) await acme.share(grantFor(`r${grants}`));
  await expect(acme.share(grantFor("last"))).rejects.toThrow("16 grants");
  await acme.share(grant);
});

test("a grant replaces one of the same writer for the same readers", async () => {
  const { acme, globex, price } = await afterBid();
  const further = [{ organisation: "initech" }, { organisation: "court" }];
  const share = async (caller: typeof acme, readers: typeof further) => {
    const grant = await sealingOf(caller).grant(Price, price, { entry, readers });
    await caller.share(grant);
    return grant;
  };
  await share(acme, further);
  const others = [await share(globex, further), await share(acme, further.slice(1))];
  const newest = await share(acme, further.toReversed());
  expect((await acme.prices())[0]?.added).toEqual([newest, ...others]);
});

test("a value and an attachment keep one of two equal grants", async () => {
  const { acme, price } = await afterBid();
  const grant = await sealingOf(acme).grant(Price, price, { entry, readers });
  const Scan = sealedAttachment("price");
  const { sealed: _, ...label } = price;
  const scan = { attachment: "", size: 0, type: "", label };
  const twice = () => [
    Price.addReaders(Price.addReaders(price, grant), grant).added?.length,
    Scan.addReaders(Scan.addReaders(scan, grant), grant).label.added?.length,
  ];
  const defined = defineService({ name: "twice", initial: () => ({}), commands: { twice } });
  const service = defined.create();
  expect(defined.decode("twice", service.apply(defined.command("twice")))).toEqual([1, 1]);
});

test("a rival's file under another label is refused", async () => {
  const { globex, initech, price } = await afterBid();
  await expect(initech.wrapped({ ...price, writer: "initech" })).rejects.toThrow("has another label");
  await expect(globex.wrapped({ ...price, entry: "8" })).rejects.toThrow("has another label");
});

const SCHEMAS = {
  zod: z.object({ id: z.string(), price: Price, lots: z.array(z.object({ price: z.optional(Price) })) }),
  valibot: v.object({ id: v.string(), price: Price, lots: v.array(v.object({ price: v.optional(Price) })) }),
  arktype: type({ id: "string", price: Price, lots: type({ "price?": Price }).array() }),
};

test("each library infers the type of a sealed member", () => {
  expectTypeOf<z.input<typeof SCHEMAS.zod>["price"]>().toEqualTypeOf<Sealed<number>>();
  expectTypeOf<v.InferOutput<typeof SCHEMAS.valibot>["price"]>().toEqualTypeOf<Sealed<number>>();
  expectTypeOf<typeof SCHEMAS.arktype.infer.price>().toExtend<Sealed<number>>();
  expectTypeOf<Sealed<string>>().not.toExtend<Sealed<number>>();
  expect(z.toJSONSchema(SCHEMAS.zod.partial()).properties).toMatchObject({
    price: { description: "A sealed price" },
  });
});

describe.each(Object.entries(SCHEMAS))("with %s", (_, schema: StandardSchema) => {
  const service = defineService({
    name: "lots",
    initial: () => ({}),
    commands: { bid: command(schema, (_state, argument) => argument) },
    queries: { ask: query(schema, () => 1) },
  });

  test("the service checks the writer of each nested value", async () => {
    const { price } = await afterBid();
    const globex = testService(service).user("gus", { organisation: "globex" });
    const argument = { id: entry, price, lots: [{}, { price }] };
    expect(await globex.bid(argument)).toEqual(argument);
    expect(plainValueIn(service.describe?.().functions[0]?.sealed, argument)).toBeUndefined();
    const lots = [{ price: { ...price, writer: "initech" } }];
    await expect(globex.bid({ ...argument, lots })).rejects.toThrow("names the writer initech");
  });

  test("a plain value does not leave the client", async () => {
    const { price } = await afterBid();
    const execute = vi.fn();
    const db = new Connection({ id: "", execute, close: async () => undefined });
    for (const argument of [
      { id: entry, price: 900, lots: [] },
      { id: 7, price, lots: [{}, { price: 900 }] },
      { id: entry, price: { ...price, plain: 900 }, lots: [] },
      { id: entry, price: { ...price, sealed: "900" }, lots: [] },
      { id: entry, prise: 900, lots: [] },
      { id: entry, price, lots: [{ prise: 900 }] },
      { id: entry, price, lots: [], amount: 900 },
      900,
    ]) {
      const refusal = {
        code: "BAD_ARGUMENT",
        message: expect.stringMatching(/sealed price.*Nothing was sent/),
      };
      await expect(service(db).bid(argument)).rejects.toMatchObject(refusal);
      await expect(service(db).ask(argument)).rejects.toMatchObject(refusal);
      expect(() => service.command("bid", argument)).toThrow("Nothing was sent");
      expect(plainValueIn(service.describe?.().functions[0]?.sealed, argument)).toBeDefined();
    }
    expect(execute).not.toHaveBeenCalled();
  });
});

const Tree: z.ZodType = z.object({ price: z.optional(Price), parts: z.lazy(() => z.array(Tree)) });
const plainOrSealed = z.discriminatedUnion("kind", [
  z.object({ kind: z.literal("none") }),
  z.object({ kind: z.literal("bid"), price: Price }),
]);

test.each<[string, StandardSchema, unknown, unknown]>([
  ["a recursive schema", Tree, { parts: [] }, { parts: [{ price: 900, parts: [] }] }],
  ["a union", plainOrSealed, { kind: "none" }, { kind: "none", price: 900 }],
  ["a union with a text", z.union([z.literal("none"), z.object({ price: Price })]), "none", 900],
  [
    "a union's other members",
    z.union([z.object({ a: z.int() }), z.object({ price: Price })]),
    { a: 1 },
    { a: 1, prise: 900 },
  ],
  [
    "a union of ArkType",
    type({ a: "1", b: "unknown", c: "number = 1" }).or({ a: "2", price: Price }),
    { a: 1, b: 1, c: 1 },
    { a: 1, b: 1, prise: 900 },
  ],
  ["a loose object", v.looseObject({ price: v.optional(Price) }), { a: 1 }, { price: 900 }],
  ["a record", z.record(z.string(), z.nullable(Price)), { a: null }, { a: 900 }],
  ["further members", z.object({ id: z.string() }).catchall(Price), { id: "7" }, { id: "7", a: 900 }],
  ["a tuple", v.tuple([v.string(), v.nullable(Price)]), ["a", null], ["a", 900]],
  ["a fallback", z.nullable(Price).catch(null), null, 900],
])("a plain value is found in %s", (_, schema, good, bad) => {
  const service = defineService({
    name: "one",
    initial: () => ({}),
    commands: { bid: command(schema, () => 1) },
  });
  expect(() => service.command("bid", good)).not.toThrow();
  expect(() => service.command("bid", bad)).toThrow("Nothing was sent");
});

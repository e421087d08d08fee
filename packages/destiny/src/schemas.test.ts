import { type } from "arktype";
import * as v from "valibot";
import { expect, test } from "vitest";
import { z } from "zod";
import { command, defineService, event, query, type StandardSchema } from "./index.ts";
import { testService } from "./testing.ts";

function serviceWith(schema: StandardSchema) {
  return defineService({
    name: "shop",
    initial: () => ({ calls: 0 }),
    commands: {
      order: command(schema, (state, args) => {
        state.calls += 1;
        return args;
      }),
      later: (_state, args: never, { schedule }) => schedule(1, "order", args),
    },
    queries: { calls: (state) => state.calls, check: query(schema, () => true) },
  });
}

test.each<[string, StandardSchema]>([
  [
    "Zod",
    z.object({ items: z.array(z.object({ count: z.int().positive() })), note: z.string().default("none") }),
  ],
  [
    "Valibot",
    v.object({
      items: v.array(v.object({ count: v.pipe(v.number(), v.integer(), v.minValue(1)) })),
      note: v.optional(v.string(), "none"),
    }),
  ],
  ["ArkType", type({ items: type({ count: "number.integer > 0" }).array(), note: "string = 'none'" })],
])(
  "a schema of %s gives its output to the function, and names the member that does not fit",
  async (_, schema) => {
    const shop = testService(serviceWith(schema)).client("alice");
    expect(await shop.order({ items: [{ count: 1 }] })).toEqual({ items: [{ count: 1 }], note: "none" });
    const wrong = { items: [{ count: 1 }, { count: "9" }] };
    const refusal = (code: string, start: string) => ({ code, message: expect.stringContaining(start) });
    await expect(shop.order(wrong)).rejects.toMatchObject(refusal("BAD_ARGUMENT", "order: items[1].count: "));
    await expect(shop.check(wrong)).rejects.toMatchObject(refusal("BAD_ARGUMENT", "check: items[1].count: "));
    await expect(shop.order()).rejects.toMatchObject(refusal("BAD_ARGUMENT", "order: "));
    await expect(shop.later(...([wrong] as unknown as []))).rejects.toMatchObject(
      refusal("SERVICE_FAILED", "schedule order: items[1].count: "),
    );
    expect(await shop.calls()).toBe(1);
  },
);

test("async schemas are refused: when they are defined if they say so, and otherwise when they are used", async () => {
  expect(() => serviceWith(v.objectAsync({}))).toThrow("the first argument of command() is an async schema");
  const shop = testService(serviceWith(z.string().refine(async () => true))).client("alice");
  await expect(shop.order("a")).rejects.toThrow("order: the schema is async");
  expect(await shop.calls()).toBe(0);
});

test("a schema reads the agreed time", async () => {
  const shop = testService(serviceWith(z.int().refine((at) => at > Date.now(), "is past")), {
    now: 5,
  }).client("alice");
  expect(await shop.order(6)).toBe(6);
  await expect(shop.order(5)).rejects.toThrow("order: is past");
});

test("an error has the schema's own sentence, and the member that it is about", async () => {
  const count = z.int().max(5, "We have five: order fewer.");
  const order = z.object({ items: z.array(z.object({ count })) }, "Order something: anything.");
  const shop = testService(serviceWith(order)).client("alice");
  await expect(shop.order({ items: [{ count: 6 }] })).rejects.toMatchObject({
    issue: { path: "items[0].count", message: "We have five: order fewer." },
  });
  await expect(shop.order()).rejects.toMatchObject({
    issue: { path: "", message: "Order something: anything." },
  });
});

test("a description has the JSON Schemas that the libraries give", () => {
  const shop = defineService({
    name: "shop",
    version: 2,
    initial: () => ({}),
    events: { sold: z.object({ count: z.int().default(1) }), opened: event<null>() },
    commands: {
      zod: command(z.object({ count: z.int().default(1), odd: z.custom() }), () => null),
      ark: command(type({ note: type("string").narrow(() => true) }), () => null),
      valibot: command(v.string(), () => null),
    },
    queries: { plain: () => null },
  });
  const described = shop.create().describe?.();
  expect(shop.describe?.()).toEqual(described);
  expect(described).toEqual({
    name: "shop",
    version: "2",
    functions: [
      {
        name: "zod",
        kind: "command",
        needsArgument: true,
        arguments: expect.objectContaining({ required: ["odd"] }),
      },
      {
        name: "ark",
        kind: "command",
        needsArgument: true,
        arguments: expect.objectContaining({ properties: { note: { type: "string" } } }),
      },
      { name: "valibot", kind: "command", needsArgument: true },
      { name: "plain", kind: "query" },
    ],
    events: [{ type: "sold", data: expect.objectContaining({ required: ["count"] }) }, { type: "opened" }],
  });
});

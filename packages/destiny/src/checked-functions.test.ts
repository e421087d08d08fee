import { withVersion } from "@destiny/core/service/interface/version-tag";
import { type } from "arktype";
import * as v from "valibot";
import { expect, expectTypeOf, test } from "vitest";
import { z } from "zod";
import { command, defineService, event, internal, query, refusal, type StandardSchema } from "./index.ts";
import { testService } from "./testing.ts";

const zero = refusal("ZERO");
const initial = () => ({ sum: 0, secret: "s" });
const total = z.object({ sum: z.int().max(9), unit: z.string().default("kg") });
const scale = defineService({
  name: "scale",
  initial,
  events: { added: event<number>() },
  commands: {
    add: command({ argument: z.int(), result: total }, (state, amount, { emit }) => {
      if (amount === 0) return zero();
      state.sum += amount;
      emit("added", amount);
      return state;
    }),
    plan: (_state, sum: number, { now, schedule }) => schedule(now + 1, "set", sum),
    set: internal(z.int(), (state, sum) => {
      state.sum = sum;
    }),
    // @ts-expect-error: the event's data is a number.
    tell: internal((state, _, { emit }) => emit("added", state.secret)),
  },
  queries: {
    sum: query({ result: z.int() }, (state) => state.sum),
    above: query({ result: z.literal("yes").optional() }, (state, min) =>
      state.sum > Number(min) ? "yes" : undefined,
    ),
  },
});

test("a client gets the output and the type of a result's schema, and a returned refusal as it is", async () => {
  const client = testService(scale).client("alice");
  const result = await client.add(2);
  expectTypeOf(result).toEqualTypeOf<{ sum: number; unit: string }>();
  expect(result).toEqual({ sum: 2, unit: "kg" });
  expect([await client.above(1), await client.above(2)]).toEqual(["yes", null]);
  await expect(client.add(0)).rejects.toMatchObject({ refusal: { code: "ZERO" } });
});

test("a result that does not fit fails the command with the member's name, and changes nothing", async () => {
  const tested = testService(scale);
  const message = expect.stringContaining("the result of add does not fit its schema: sum: ");
  await expect(tested.client("alice").add(10)).rejects.toMatchObject({
    code: "SERVICE_FAILED",
    message,
    cause: { message },
  });
  expect([await tested.client("alice").sum(), tested.events]).toEqual([0, []]);
});

test.each<[string, StandardSchema<number>]>([
  ["Zod", z.number()],
  ["Valibot", v.number()],
  ["ArkType", type("number")],
])("a query with a result's schema of %s throws for a text, also when it is called directly", (_, result) => {
  // @ts-expect-error: the result must be a number.
  const wrong: (...given: never[]) => unknown = query({ result }, () => "text");
  expect(wrong).toThrow("the result of a query does not fit");
});

test("an internal command runs when it is scheduled with a fitting argument, and clients lack it", async () => {
  const tested = testService(scale, { now: 0 });
  const client = tested.client("alice");
  expectTypeOf<keyof typeof client>().toEqualTypeOf<"add" | "plan" | "sum" | "above">();
  expect(Object.keys(client)).toEqual(["add", "plan", "sum", "above"]);
  await expect(client.plan(0.5)).rejects.toThrow("schedule set: ");
  await client.plan(4);
  expect(tested.advance(1)).toEqual([{ command: "set", at: 1 }]);
  expect(await client.sum()).toBe(4);
  for (const call of [scale.command("set", 1), withVersion(scale.command("set", 1), "1")])
    expect(() => scale.create().apply(call)).toThrow("the command set is internal");
});

test("an internal command inside a user's wrapper still refuses clients", async () => {
  const hidden = internal(() => 1);
  const service = defineService({
    name: "wrapped",
    initial,
    commands: { run: (state, none, context) => hidden(state, none as never, context) },
  });
  await expect(testService(service).client("alice").run()).rejects.toThrow("is internal");
});

test("after an upgrade, old calls meet the new version's internal commands and schemas of results", async () => {
  const next = defineService({
    name: "scale",
    version: 2,
    previous: scale,
    convertsFrom: 1,
    initial,
    commands: {
      plan: internal(z.number(), () => "none"),
      put: internal(z.int(), (state, sum) => {
        state.sum = sum;
      }),
    },
    queries: { sum: query({ result: total }, (state) => state) },
    fromPrevious: {
      calls: {
        plan: "unchanged",
        set: { name: "put" },
        sum: { result: ({ sum, unit }: z.infer<typeof total>) => (unit === "kg" ? sum : -1) },
      },
    },
  });
  const tested = testService(scale);
  const old = tested.client("alice");
  await old.plan(4);
  tested.upgrade(next).advance(1);
  expect(await old.sum()).toBe(4);
  await expect(old.plan(5)).rejects.toMatchObject({
    code: "BAD_ARGUMENT",
    message: expect.stringContaining("plan is internal"),
  });
  expect(next.describe?.().formerFunctions?.map(({ name }) => name)).toEqual(["add", "above"]);
});

test.each<[string, () => unknown]>([
  ["the member result of command() must be", () => command({ result: 1 } as never, () => 1)],
  ["args", () => query({ args: total, result: total } as never, () => 1)],
  ["internal() takes a function", () => internal(1 as never)],
  ["the second argument of internal()", () => internal(type("number") as never)],
  [
    "cannot be internal",
    () => defineService({ name: "s", initial, commands: {}, queries: { q: internal(() => 1) } } as never),
  ],
])("a wrong declaration throws an error with the text %j", (text, declare) => {
  expect(declare).toThrow(text);
});

test("a schema that answers with issues: null accepts the value", async () => {
  const validate = (value: unknown) => ({ value, issues: null as never });
  const schema: StandardSchema = { "~standard": { version: 1, vendor: "own", validate } };
  const commands = { echo: command(schema, (_state: object, value) => Number(value)) };
  const tested = testService(defineService({ name: "echo", initial, commands }));
  expect(await tested.client("alice").echo(7)).toBe(7);
});

import { jsonSchemaOf } from "@destiny/core/service/values/standard-schema";
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { z } from "zod";
import { widens } from "./widening.ts";

const compare = (before: z.ZodType, after: z.ZodType): boolean =>
  widens(jsonSchemaOf(before, "input") ?? {}, jsonSchemaOf(after, "input") ?? {});

const cents = z.int();
const card = z.object({ kind: z.literal("card"), cents });
const cash = z.object({ kind: z.literal("cash") });
const treeOf = (leaf: z.ZodType): z.ZodType => {
  const tree: z.ZodType = z.object({ leaf, children: z.array(z.lazy(() => tree)) });
  return z.object({ tree });
};

test.each<[string, z.ZodType, z.ZodType]>([
  ["an optional member", z.object({ cents }), z.object({ cents, note: z.string().optional() })],
  ["a member with a default", z.object({ cents }), z.object({ cents, unit: z.string().default("EUR") })],
  ["a union with the earlier schema", z.object({ cents }), z.union([z.object({ cents }), z.string()])],
  ["a further case", z.discriminatedUnion("kind", [card]), z.discriminatedUnion("kind", [cash, card])],
  ["a further value", z.enum(["a", "b"]), z.enum(["c", "b", "a"])],
  ["any text", z.enum(["a", "b"]), z.string().max(3)],
  ["wider bounds", z.array(z.int().min(1).max(5)).max(2), z.array(z.number().positive())],
  ["null", z.email(), z.email().nullable()],
  ["a wider record", z.record(z.string(), cents), z.record(z.string(), z.number())],
  ["a wider tuple", z.tuple([cents, z.literal("a")]), z.tuple([z.number(), z.string()])],
  ["a wider recursive schema", treeOf(cents), treeOf(z.number())],
  ["a member that is still kept", z.object({ cents, title: cents }), z.looseObject({ cents })],
])("%s widens", (_, before, after) => {
  expect(compare(before, after)).toBe(true);
  expect(compare(before, before.describe("the same"))).toBe(true);
});

test.each<[string, z.ZodType, z.ZodType]>([
  ["a required member", z.object({ cents }), z.object({ cents, unit: z.string() })],
  ["a dropped member", z.object({ cents, title: cents }), z.object({ cents })],
  ["a strict object", z.object({ cents }), z.strictObject({ cents })],
  ["a member that was open", z.looseObject({ cents }), z.looseObject({ cents, unit: cents.optional() })],
  ["a pattern", z.string(), z.email()],
  ["a check that has no JSON Schema", z.string(), z.custom(() => false)],
  ["overlapping exclusive cases", cents, z.xor([cents, z.number()])],
  ["a narrower recursive schema", treeOf(z.number()), treeOf(cents)],
])("%s does not widen", (_, before, after) => {
  expect(compare(before, after)).toBe(false);
});

/** A schema with values near it, of which the schema takes some. */
interface Drawn {
  readonly schema: z.ZodType;
  readonly values: readonly unknown[];
}

const SCALARS = [null, true, -1, 0, 1, 1.5, 2, "", "a", "b", "abc"];
const LEAVES = [
  ...[z.number(), z.int(), z.number().min(0), z.number().positive(), z.number().max(1), z.number().lt(1)],
  ...[z.string(), z.string().min(1), z.string().max(1), z.string().regex(/a/), z.enum(["a", "b"])],
  ...[z.literal("a"), z.literal(1), z.literal([0, 1.5]), z.boolean(), z.null(), z.unknown()],
].map((schema): Drawn => ({ schema, values: SCALARS }));
const objects = (a: Drawn, b: Drawn) =>
  a.values.flatMap((x) => b.values.slice(0, 11).map((y) => ({ a: x, b: y })));
const lists = ({ values }: Drawn) => [[], ...values.flatMap((each) => [[each], [each, each]])];
const only = ({ values }: Drawn) => [{}, ...values.map((a) => ({ a }))];
const FORMS: readonly ((a: Drawn, b: Drawn) => Drawn)[] = [
  (a) => a,
  (a) => ({ ...a, schema: a.schema.nullable() }),
  (a, b) => ({ schema: z.union([a.schema, b.schema]), values: [...a.values, ...b.values] }),
  (a, b) => ({ schema: z.xor([a.schema, b.schema]), values: [...a.values, ...b.values] }),
  (a) => ({ schema: z.array(a.schema), values: lists(a) }),
  (a) => ({ schema: z.array(a.schema).min(1), values: lists(a) }),
  (a) => ({ schema: z.array(a.schema).max(1), values: lists(a) }),
  (a) => ({ schema: z.object({ a: a.schema }), values: only(a) }),
  (a) => ({ schema: z.strictObject({ a: a.schema.optional() }), values: only(a) }),
  (a, b) => ({
    schema: z.object({ a: a.schema, b: b.schema.optional() }),
    values: [...only(a), ...objects(a, b)],
  }),
  (a, b) => ({ schema: z.looseObject({ a: a.schema }), values: objects(a, b) }),
  (a) => ({ schema: z.record(z.string(), a.schema), values: [...only(a), ...objects(a, a)] }),
];

/** Two forms over three leaves. */
function drawnOf([outer = 0, inner = 0, ...leaves]: readonly number[]): Drawn {
  const [a, b, c] = leaves.map((at) => LEAVES[at % LEAVES.length]) as [Drawn, Drawn, Drawn];
  const form = (at: number) => FORMS[at % FORMS.length] as (typeof FORMS)[0];
  return form(outer)(form(inner)(a, b), c);
}

test("a schema that widens takes every value that the earlier one has taken", async () => {
  const choice = fc.noBias(fc.nat(LEAVES.length * FORMS.length - 1));
  let widened = 0;
  await fc.assert(
    fc.property(fc.array(choice, { minLength: 5, maxLength: 5 }), fc.nat(4), choice, (choices, at, other) => {
      const before = drawnOf(choices);
      const after = drawnOf(choices.with(at, other));
      if (!compare(before.schema, after.schema)) return;
      widened += 1;
      const stored = before.values.filter((value) => before.schema.safeParse(value).success);
      expect(stored.filter((value) => !after.schema.safeParse(value).success)).toEqual([]);
    }),
    { numRuns: 600 },
  );
  expect(widened).toBeGreaterThan(100);
});

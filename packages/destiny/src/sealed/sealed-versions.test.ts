import { flawOfNewVersion } from "@destiny/runtime/conversions/new-version";
import { describeEffects } from "@destiny/runtime/execution/upgrade-effects";
import { ServiceEdit } from "@destiny/runtime/upgrades/edits/service-edit";
import { type } from "arktype";
import * as v from "valibot";
import { expect, test } from "vitest";
import { z } from "zod";
import {
  collection,
  command,
  defineService,
  query,
  type StandardSchema,
  sealed,
  sealedAttachment,
} from "../index.ts";
import { testService } from "../testing.ts";

const cents = z.int();
const Price = sealed("price", z.object({ cents, note: z.string() }));
const Changed = sealed("price", z.object({ cents, currency: z.string() }));
const OTHER_SCHEMA = 'the schema of the sealed value "price" may refuse or drop parts of stored values';

const inArgument = (schema: StandardSchema) => ({ commands: { put: command(schema, () => 1) } });

function define(members: object, more: object = {}) {
  return defineService({ name: "deals", collections: {}, commands: {}, ...members, ...more });
}

/** Why the change is refused, or null. Fails unless an upgrade in a test and an edit within the version agree. */
function refusalOf(before: object, after: object): string | null {
  const first = define(before);
  const epoch = { service: first, parameters: { featureLevel: 10 } } as never;
  const flaw = flawOfNewVersion(new ServiceEdit(first, define(after), epoch).versions);
  const upgrade = () =>
    testService(first).upgrade(define(after, { version: 2, previous: first, convertsFrom: 1 }));
  if (flaw === null) upgrade();
  else expect(upgrade).toThrow(flaw);
  return flaw;
}

test.each<[string, (schema: typeof Price) => object]>([
  ["an argument", (price) => inArgument(z.object({ lots: z.array(z.optional(price)) }))],
  ["an argument of Valibot", (price) => inArgument(v.object({ price }))],
  ["an argument of ArkType", (price) => inArgument(type({ price }))],
  ["a result", (result) => ({ queries: { get: query({ result }, () => null as never) } })],
  ["an event", (made) => ({ events: { made } })],
  ["a collection", (price) => ({ collections: { deals: collection(price) } })],
])("a changed content in %s is refused", (_, membersOf) => {
  expect(refusalOf(membersOf(Price), membersOf(Changed as never))).toContain(OTHER_SCHEMA);
});

test.each<[string, StandardSchema, StandardSchema]>([
  ['sealed value "price"', Price, sealed("cost", Price.content)],
  ['sealed value "price"', Price, sealedAttachment("price")],
  ['sealed attachment "offer"', sealedAttachment("offer"), sealedAttachment("bid")],
])("a lost name of the %s is refused", (subject, before, after) => {
  expect(refusalOf(inArgument(before), inArgument(after))).toContain(`the ${subject} is no longer declared`);
});

test("an optional member, a new name, a dropped grant, annotations and the order of members pass", () => {
  const price = sealed(
    "price",
    z.object({ note: z.string(), cents, unit: z.string().optional() }).describe("A price"),
  );
  const offer = sealedAttachment("offer");
  const before = z.object({ price: Price, grant: Price.grant, offer });
  const after = z.object({ price, again: Price, tax: sealed("tax", cents), offer });
  expect(refusalOf(inArgument(before), inArgument(after))).toBeNull();
});

test("a content without a JSON Schema passes only as the same object", () => {
  const [members, again] = [1, 2].map(() => inArgument(sealed("price", v.number()))) as [object, object];
  expect(refusalOf(members, members)).toBeNull();
  expect(refusalOf(members, again)).toContain("has no JSON Schema");
});

test("oldSealed accepts the change of one name, and approvers see it", () => {
  const before = inArgument(z.object({ price: Price, tax: sealed("tax", cents) }));
  const after = inArgument(Changed);
  expect(refusalOf(before, { ...after, oldSealed: { price: "fits" } })).toMatch(
    /^the sealed value "tax"[^;]*$/,
  );
  const oldSealed = { price: "fits", tax: "abandoned" };
  expect(refusalOf(before, { ...after, oldSealed })).toBeNull();
  const previous = define(before);
  expect(describeEffects([previous, define(after, { version: 2, previous, oldSealed })]).slice(-2)).toEqual([
    `relies on its author's word that the stored sealed values "price" still open`,
    'abandons the stored sealed values "tax", which may no longer open',
  ]);
  expect(() => define({ oldSealed: { price: true } })).toThrow('takes "fits" or "abandoned"');
});

import { describeEffects } from "@destiny/runtime/execution/upgrade-effects";
import { ServiceEdit } from "@destiny/runtime/upgrades/edits/service-edit";
import { type } from "arktype";
import * as v from "valibot";
import { expect, onTestFinished, test, vi } from "vitest";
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
const OTHER_SCHEMA = 'the content of the sealed value "price" has another schema. No conversion reaches';

const inArgument = (schema: StandardSchema) => ({ commands: { put: command(schema, () => 1) } });

function define(members: object, more: object = {}) {
  return defineService({ name: "deals", collections: {}, commands: {}, ...members, ...more });
}

/** What `destiny build`, `destiny dev` and `testService` say about the change. Fails unless they agree. */
function warningsOf(before: object, after: object): string[] {
  const first = define(before);
  const second = define(after, { version: 2, previous: first });
  const warn = vi.spyOn(process, "emitWarning").mockImplementation(() => undefined);
  onTestFinished(() => warn.mockRestore());
  testService(first).upgrade(second);
  const warnings = warn.mock.calls.map(([text]) => `warning: ${text}`);
  const epoch = { service: first, parameters: { featureLevel: 9 } } as never;
  for (const lines of [
    describeEffects([first, second]),
    new ServiceEdit(first, second, epoch).notes,
    new ServiceEdit(first, define(after), epoch).notes,
  ])
    expect(lines.filter((line) => line.startsWith("warning"))).toEqual(warnings);
  return warnings;
}

test.each<[string, (schema: typeof Price) => object]>([
  ["an argument", (price) => inArgument(z.object({ lots: z.array(z.optional(price)) }))],
  ["an argument of Valibot", (price) => inArgument(v.object({ price }))],
  ["an argument of ArkType", (price) => inArgument(type({ price }))],
  ["a result", (result) => ({ queries: { get: query({ result }, () => null as never) } })],
  ["an event", (made) => ({ events: { made } })],
  ["a collection", (price) => ({ collections: { deals: collection(price) } })],
])("a changed content in %s is reported", (_, membersOf) => {
  expect(warningsOf(membersOf(Price), membersOf(Changed as never))).toEqual([
    expect.stringContaining(OTHER_SCHEMA),
  ]);
});

test.each<[string, StandardSchema, StandardSchema]>([
  ['sealed value "price"', Price, sealed("cost", Price.content)],
  ['sealed value "price"', Price, sealedAttachment("price")],
  ['sealed attachment "offer"', sealedAttachment("offer"), sealedAttachment("bid")],
])("a lost name of the %s is reported", (subject, before, after) => {
  expect(warningsOf(inArgument(before), inArgument(after))).toEqual([
    expect.stringContaining(`the ${subject} is no longer declared`),
  ]);
});

test("a new name, a dropped grant, annotations and the order of members cause no warning", () => {
  const price = sealed("price", z.object({ note: z.string(), cents }).describe("A price"));
  const offer = sealedAttachment("offer");
  const before = z.object({ price: Price, grant: Price.grant, offer });
  const after = z.object({ price, again: Price, tax: sealed("tax", cents), offer });
  expect(warningsOf(inArgument(before), inArgument(after))).toEqual([]);
});

test("the effects name a content that cannot be compared", () => {
  const members = inArgument(sealed("price", v.number()));
  const previous = define(members);
  expect(describeEffects([previous, define(members, { version: 2, previous })]).at(-1)).toBe(
    'cannot compare these contents, as they have no JSON Schema: sealed value "price"',
  );
});

import { expect, test } from "vitest";
import { collection } from "../collections/collection.ts";
import { defineService } from "../defining/define-service.ts";

/** The name of an object's class, and all members that it has from classes. */
function outlineOf(value: object): string {
  const prototype = Object.getPrototypeOf(value);
  expect(Object.getPrototypeOf(prototype)).toBe(Object.prototype);
  expect(Object.isFrozen(prototype)).toBe(true);
  return `${value.constructor.name}: ${Object.getOwnPropertyNames(prototype).slice(1).join(" ")}`;
}

test("a program of 0.5.0 finds the classes and members of that release", () => {
  let given: object[] = [];
  const definition = defineService({
    name: "s",
    collections: { notes: collection<string>().withIndexes({ byText: (text) => text }) },
    commands: {
      look({ notes }, _: null, context) {
        given = [notes, notes.index("byText"), context];
      },
    },
  });
  const service = definition.create();
  service.state.setFeatureLevel?.(5);
  service.apply(definition.command("look", null));
  expect(given.map(outlineOf)).toEqual([
    "StoredCollection: size get has set delete entries keys page index",
    "StoredIndex: entries keys page",
    "CallContext: end caller callerName now id scheduled random emit schedule cancel",
  ]);
});

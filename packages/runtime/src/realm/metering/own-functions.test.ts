// The functions that Destiny hands to a service are counted.
import { NEWEST_FEATURE_LEVEL } from "@destiny/core/kernel/rules";
import { encodeJson } from "@destiny/core/service/values/canonical-json";
import { failureText } from "@destiny/core/service/values/failure-text";
import { expect, test } from "vitest";
import { runGuarded } from "../../determinism/guard/guarded-invocation.ts";
import { RealmProgram } from "../realm-program.ts";
import { RealmService } from "../realm-service.ts";
import { meter } from "./meter.ts";

const WORK_MAX = 2_000;
const LIMIT = `exceeded its limit of ${WORK_MAX} units`;
/** The operands are made while the module loads, so that a call pays only for their use. */
const TOP = `import { attachment, collection, command, defineModel, defineService, sealed, sealedAttachment } from "destiny";
  const list = (length, item) => Array.from({ length }, (_, at) => item(at));
  const times = (count, run) => { for (let at = 0; at < count; at++) run(at) };
  const any = { "~standard": { version: 1, vendor: "a", validate: (value) => ({ value }) } };
  const label = (readers, name = "a") => ({ name, entry: "e", writer: "o", sealed: "YWdlLWVuY3J5cHRpb24ub3JnL3Yx",
    readers: list(readers, (at) => ({ organisation: "o", role: "r" + at })) });
  const [small, wide, grant] = [label(1), label(600), label(1, "a:grant")];
  const granted = { ...label(32), added: list(15, () => label(32, "a:grant")) };
  const Price = sealed("a", any), [Scan] = ["a"].map((name) => sealedAttachment(name)), types = list(5000, (at) => "a/" + at);
  const [model] = [{ rules: "0.7" }].map(defineModel), many = Object.fromEntries(list(2000, (at) => ["k" + at, () => at]));
  const checked = command(Price, () => 1), bytes = Buffer.from(JSON.stringify(["a", list(20000, () => 1)]));
  const Typed = attachment({ types }), file = { attachment: "a".repeat(64), size: 1, type: "b/b" };
  const guarded = command({ role: types }, () => 1), indexed = collection().withIndexes(many);
  const same = () => granted, first = (value) => value, declared = collection().withIndexes({ same, first, abs: Math.abs });
  const inner = defineService({ name: "i", rules: "0.7", initial: () => ({}), commands: { a: () => 1 } }), made = inner.create();
  const accessors = [Object, Error, URL].map((type) => Object.getOwnPropertyDescriptor(type.prototype, "toString").get);`;

const COUNTED = {
  "a method of a schema": "times(100, () => Price.readersOf(granted))",
  "a method as a callback": "list(100, () => granted).map(Price.readersOf)",
  "a bound method": "times(100, Price.addReaders.bind(null, granted, grant))",
  "a part that occurs many times": "Price.readersOf({ ...small, added: Array(200).fill(wide) })",
  "the pairs of readers": 'Price.require(wide, { entry: "e", readers: wide.readers })',
  "a text in place of grants": 'Price.readersOf({ ...small, added: "a".repeat(50_000) })',
  "a text in place of a reader": 'Price.addReaders({ ...small, readers: ["a".repeat(50_000)] }, grant)',
  "an entry that a message quotes": 'Price.require({ ...small, entry: "\\0".repeat(200_000) }, small)',
  "a sealed attachment": "const scan = { label: granted }; times(100, () => Scan.readersOf(scan))",
  "a schema's check": 'times(100, () => Price["~standard"].validate(granted))',
  "a check inside a direct call": "times(100, () => checked(state, granted, { scheduled: true }))",
  "the options of an export": "times(50, () => attachment({ types }))",
  "a text in place of options": 'attachment("a".repeat(50_000))',
  "a result of a built-in's callback": "times(20, () => model.join({ commands: many, queries: {}, first }))",
  "a result of a result": "times(20, () => collection().withKey('number').withIndexes(many))",
  "the types that a schema has kept": "times(20, () => Typed['~standard'].validate(file))",
  "the roles that a command has kept": "times(50, () => guarded(state, 1, { user: 'a', roles: ['a/0'] }))",
  "the indexes that a declaration has kept": "times(20, () => indexed.withSums())",
  "a big integer": "const big = 1n << 40000n; times(20, () => Price.readersOf({ ...small, big }))",
  "a method of an instance": "times(20, () => made.apply(bytes))",
};
const OTHERS = {
  ordinary: 'Price.require(small, { entry: "e", readers: Price.readersOf(small) })',
  getter: "let reads = 0; Price.readersOf({ get readers() { reads += 1; return [] } }); throw String(reads)",
  cycle: "const value = { ...small }; value.a = value; value.b = value; Price.readersOf(value)",
  passedThrough: "for (const each of Object.values(declared.indexes)) each(granted)",
  accessorsPassed: "collection().withIndexes(Object.fromEntries(accessors.entries()))",
  accessorsCalled: "for (const each of accessors) each.call({})",
  ofState: "state.price = small; times(n, () => 1); times(20, () => Price.readersOf(state.price))",
};
const BODIES = [...Object.values(COUNTED), ...Object.values(OTHERS)];

/** Returns a function that runs one of the bodies, and gives the text of its failure and its own steps. */
function newService(): (body: string, n?: number) => { failure?: string; ownSteps: number } {
  const content = `${TOP} const all = [${BODIES.map((body) => `(state, n) => { ${body} }`)}];
    export default defineService({ name: "s", rules: "0.7", limits: { work: ${WORK_MAX} }, initial: () => ({}),
      commands: { run(state, [at, n], context) { all[at](state, n); context.now; } } });`;
  const modules = [{ path: "/app/service.mjs", content, exports: null, imports: {} }];
  const program = new RealmProgram(modules, { name: "s", version: "1" });
  const rules = { allowsEnvironment: false, isCounted: true };
  const service = new RealmService({ program, place: 0, rules });
  service.state.setFeatureLevel?.(NEWEST_FEATURE_LEVEL);
  return (body, n = 0) => {
    let ownSteps = 0;
    const now = (): number => {
      ownSteps = meter.ownSteps;
      return 1;
    };
    try {
      const call = encodeJson(["run", [BODIES.indexOf(body), n]]);
      runGuarded({ now, check() {}, work: { units: 0 } } as never, (own) => service.apply(call, own));
      return { ownSteps };
    } catch (error) {
      return { failure: failureText(error), ownSteps };
    }
  };
}

const outcomeOf = newService();

test.each(Object.entries(COUNTED))("the limit of work covers %s", (_, body) => {
  expect(outcomeOf(body).failure).toContain(LIMIT);
});

test("an ordinary use has the recorded count, at its first call and later", () => {
  const run = newService();
  expect([run(OTHERS.ordinary), run(OTHERS.ordinary)]).toEqual([{ ownSteps: 2_111 }, { ownSteps: 2_111 }]);
});

test("measuring runs no getter, and ends at a cycle", () => {
  expect(outcomeOf(OTHERS.getter).failure).toBe("1");
  expect(outcomeOf(OTHERS.cycle).failure).toBeUndefined();
});

test("a service's functions and the built-ins get no price by passing through an own function", () => {
  expect(outcomeOf(OTHERS.passedThrough)).toEqual({ ownSteps: 0 });
});

test("a call that passes the accessors of built-ins through an own function changes no later count", () => {
  expect(outcomeOf(OTHERS.accessorsPassed).failure).toBeUndefined();
  expect(outcomeOf(OTHERS.accessorsCalled)).toEqual({ ownSteps: 0 });
});

test("own functions have room of their own in a call that is close to its limit", () => {
  let passing = 0;
  for (let step = 2 ** 16; step >= 64; step /= 2)
    if (outcomeOf(OTHERS.ofState, passing + step).failure === undefined) passing += step;
  expect(outcomeOf(OTHERS.ofState, passing + 64).failure).toContain(LIMIT);
  expect(passing).toBe(19_712);
  expect(outcomeOf(OTHERS.ofState, passing).ownSteps).toBeGreaterThan(10_000);
});

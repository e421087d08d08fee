// The work that Destiny itself does in a call: for values, the context, the state, errors and the listed built-ins.
import { runInThisContext } from "node:vm";
import { NEWEST_FEATURE_LEVEL } from "@destiny/core/kernel/rules";
import { callLimitsOf } from "@destiny/core/service/interface/call-limits";
import { encodeJson } from "@destiny/core/service/values/canonical-json";
import { withDetails } from "@destiny/core/service/values/failure-details";
import { failureText } from "@destiny/core/service/values/failure-text";
import { beforeAll, expect, onTestFinished, test, vi } from "vitest";
import { runGuarded } from "../../determinism/guard/guarded-invocation.ts";
import { fixedNodeEnv, setAllowed } from "../../determinism/guard/resource-guard.ts";
import { describeError } from "../../determinism/output/error-description.ts";
import { RecentCalls } from "../../determinism/output/recent-calls.ts";
import { withoutGetters } from "../../determinism/output/thrown-values.ts";
import { placeInRealm } from "../../placement/placement.ts";
import { RealmService } from "../realm-service.ts";
import { runCall, runStep } from "./budgets.ts";
import { countSteps } from "./counting.ts";
import { countingGuard } from "./counting-guard.ts";
import { resetMeter } from "./meter.ts";

const WORK_MAX = 1_000;
const LIMIT = `exceeded its limit of ${WORK_MAX} units`;
/** The operands are made while the module loads, so that a call pays only for their use. */
const TOP = `import { collection, defineService, refusal } from "destiny";
  import assert from "node:assert"; import crypto from "node:crypto"; import Emitter from "node:events";
  const list = (length, item) => Array.from({ length }, (_, at) => typeof item === "function" ? item(at) : item);
  const times = (count, run) => { for (let at = 0; at < count; at++) run(at) };
  const long = "k".repeat(20000), controls = "\\x01".repeat(60000), spaces = " ".repeat(20000);
  const lines = "\\n".repeat(5000), wide = "\\u20ac".repeat(100000), escapes = "%ff&".repeat(200), equals = "a&".repeat(3000);
  const labels = list(100, { [long]: 1 }), empties = list(4500, () => ({})), nested = list(200, list(200, 1));
  const members = Object.fromEntries(list(3000, (at) => ["k" + at, 1])), rows = list(60, (at) => ({ ["k" + at]: 1 }));
  const [some, others] = list(2, () => list(1200, () => ({}))), readers = list(256, "a"), no = refusal("NO");
  const emitter = new Emitter(), blob = new URL("blob:http://a/" + long); times(1000, (at) => emitter.on(at, times));
  const issues = [{ message: "no", path: list(5000, 0) }], schema = { "~standard": { validate: () => ({ issues }) } };`;
const COLLECTIONS = `collections: { plain: collection(), typed: collection().withKey(["string"]), checked: collection(schema) },
  initial: ({ plain }) => plain.set("z", empties)`;
const PLAIN = "initial: () => ({ list: list(30000, 1), short: list(3000, 1), [long]: { a: 1 } })";

const WITH_COLLECTIONS = {
  "long names in a value": 'state.plain.set("a", labels)',
  "long names in a result": "return labels",
  "long names in an event": 'context.emit("a", labels)',
  "long names in a scheduled command": 'context.schedule(1, "run", labels)',
  "long names in a refusal": "throw no(labels)",
  "escapes in JSON": "return controls",
  "the parts of a stored value": 'state.plain.get("z"); throw 1',
  "a page of a changed value":
    'const a = []; state.plain.set("a", a); a.push(nested); state.plain.page({ to: "b" }); a.pop()',
  "escapes in a key": "state.typed.has([spaces])",
  "the bounds of a range": "times(20, () => state.plain.count({ from: long, to: long }))",
  "a cursor": 'times(20, () => { try { state.plain.page({ prefix: "a", after: long }) } catch {} })',
  "unknown options": "state.plain.page(members)",
  "the path of a schema's issue": 'state.checked.set("a", 1)',
  iterators: "times(1000, () => state.plain.keys())",
  "the roles in the context": "times(5000, () => context.roles)",
  refusals: "times(100, () => no(1))",
  definitions: "times(200, () => collection())",
  cancellations: 'times(1000, () => context.cancel("scheduled-1"))',
  "the readers of events": 'times(30, () => context.emit("a", 1, { readers }))',
  "the getter of an error":
    'throw new (class extends Error { get message() { times(100000, () => 1); return "a" } })()',
  "the getter of a stack":
    'throw Object.defineProperty(new Error("a"), "stack", { get() { times(100000, () => 1) } })',
  "caught violations": "times(50, () => { try { crypto.unknown() } catch {} })",
  "the memory of a Buffer": "Buffer.alloc(700000)",
  "the conversion of a list": "new TextEncoder().encode(nested)",
  "the UTF-8 of a hashed text": 'crypto.createHash("sha256").update(wide)',
  "copies of a hash": 'const hash = crypto.createHash("sha256"); times(300, () => hash.copy())',
  "wrong escapes in parameters": "new URLSearchParams(escapes)",
  "the removal of parameters": 'new URLSearchParams(equals).delete("a")',
  "the origin of a blob": "times(10, () => blob.origin)",
  "the pattern of an assertion": "times(10, () => assert.doesNotMatch(lines, /\\s{1,50}x/))",
  "a loose comparison": 'const digits = "1".repeat(20000); times(200, () => assert.notEqual(1, digits))',
  "a deep comparison": "assert.deepEqual(some, others)",
  "the names of events": "times(100, () => emitter.eventNames())",
  "unlisted members": "times(1000, () => crypto.unknown)",
  "printed lines": "console.log(lines)",
  "a printed table": "console.table(rows)",
};
const WITH_PLAIN_STATE = {
  "the room for the indexes of a stored object": "const a = { 1000: 1 }; state.rooms = Array(1e3).fill(a)",
  "long names in an assigned value": "state.a = labels",
  "escapes in an assigned text": "state.a = controls",
  "a long path": "const inner = state[long]; times(100, () => inner.a)",
  "moved items": "const { shift } = state.list; times(300, shift)",
  "holes that would be restored": "state.list[200000] = 1; state.list.length = 0; throw 1",
  "the keys of a list": "Object.getOwnPropertySymbols(state.short)",
};
const ORDINARY = 'times(100, () => context.risingId + context.id); state.plain.set("a", { a: [1] })';
const HEAVY = 'times(20, () => no(1)); throw new Error("heavy")';

const id = vi.fn(() => "a".repeat(32));

/** Returns a function that runs one of the bodies, and gives what that body throws. */
function serviceOf(state: string, bodies: string[]): (body: string) => unknown {
  const content = `${TOP} const all = [${bodies.map((body) => `(state, context) => { ${body} }`)}];
    export default defineService({ name: "s", limits: { work: ${WORK_MAX} }, ${state},
      commands: { run: (state, at, context) => all[at](state, context) } });`;
  const modules = [{ path: "/app/service.mjs", content, exports: null, imports: {} }];
  const version = { name: "s", version: "1", allow: [] };
  const placed = placeInRealm(() => modules, version as never);
  if (typeof placed !== "object") throw new Error(placed);
  const service = new RealmService(placed);
  service.state.setFeatureLevel?.(NEWEST_FEATURE_LEVEL);
  const methods = { id, now: () => 1, check() {}, emit() {}, schedule: () => 1, cancel: () => false };
  return (body) => {
    const call = encodeJson(["run", bodies.indexOf(body)]);
    try {
      return void runGuarded({ ...methods, work: { units: 0 } } as never, (own) => service.apply(call, own));
    } catch (error) {
      return error;
    }
  };
}

const services = new Map<boolean, ReturnType<typeof serviceOf>>();

function thrownBy(body: string): unknown {
  const isPlain = Object.values(WITH_PLAIN_STATE).includes(body);
  const bodies = [...Object.values(isPlain ? WITH_PLAIN_STATE : WITH_COLLECTIONS), ORDINARY, HEAVY];
  const run = services.get(isPlain) ?? serviceOf(isPlain ? PLAIN : COLLECTIONS, bodies);
  services.set(isPlain, run);
  return run(body);
}

beforeAll(() => {
  for (const name of ["log", "table"] as const) vi.spyOn(console, name).mockReturnValue();
  return () => vi.restoreAllMocks();
});

test.each(Object.entries({ ...WITH_COLLECTIONS, ...WITH_PLAIN_STATE }))(
  "the limit of work covers %s",
  (_, body) => {
    expect(failureText(thrownBy(body))).toContain(LIMIT);
  },
);

test("a call computes each of its ids once", () => {
  id.mockClear();
  expect(thrownBy(ORDINARY)).toBeUndefined();
  expect(id).toHaveBeenCalledTimes(2);
});

test("of a costly call's error, the recent calls keep only the text", () => {
  const calls = new RecentCalls();
  calls.add({ operation: new Uint8Array(2), outcome: { ok: false }, error: thrownBy(HEAVY) } as never, "", 0);
  expect(calls.list()).toMatchObject([
    { error: null, errorText: expect.stringMatching(/^Error: heavy\n +at /) },
  ]);
});

test("no code of a thrown value runs after its call", () => {
  const read = "{ get() { times.reads = (times.reads ?? 0) + 1; return 'a' } }";
  const bodies = [
    ...["'message'", "'name'", "'stack'", "'cause'", "Symbol.for('destiny.failure-details')"].map(
      (key) => `throw Object.defineProperty(new Error("a"), ${key}, ${read})`,
    ),
    `throw new Error("a", { cause: Object.defineProperty({}, Symbol.toStringTag, ${read}) })`,
    'throw new Proxy(new Error("a"), { getPrototypeOf() { times.reads++; return Error.prototype } })',
  ];
  const reads = "throw String(times.reads)";
  const run = serviceOf(COLLECTIONS, [...bodies, reads]);
  for (const body of bodies) {
    const error = run(body);
    const before = run(reads);
    expect(error instanceof Error).toBe(true);
    expect(withDetails(failureText(error), error)).toMatch(/^a/);
    expect(describeError(error)).toContain(": a");
    expect(run(reads), body).toBe(before);
  }
});

test("a background step counts the getters of an error", () => {
  const guard = countingGuard({ call: (run) => run(), pure: (run) => run() });
  const fail = (): never => {
    throw Object.defineProperty(new Error("a"), "message", { get: () => countSteps(1e6) });
  };
  resetMeter(true);
  expect(() => runStep(callLimitsOf({ work: WORK_MAX }), () => guard.pure(fail))).toThrow(LIMIT);
});

test("the description of a rejected promise runs no getter", () => {
  const get = vi.fn();
  expect(withoutGetters(Object.defineProperty(new Error("a"), "name", { get }))).toBe("a");
  expect(withoutGetters(Object.defineProperty({ a: 1 }, "b", { get, enumerable: true }))).toEqual({ a: 1 });
  expect(get).not.toHaveBeenCalled();
});

test("a package's reads of NODE_ENV are counted", () => {
  const before = setAllowed([]);
  onTestFinished(() => void setAllowed(before));
  const reader = "(fixed) => Array.from({ length: 1000 }, () => fixed(fixed))";
  const read = () => runInThisContext(reader, { filename: "/app/node_modules/any.js" })(fixedNodeEnv);
  resetMeter(true);
  const limits = callLimitsOf({ work: WORK_MAX });
  expect(() => runCall(limits, undefined, () => runGuarded(undefined, read))).toThrow(LIMIT);
});

test("the log does not format a large thrown value", () => {
  expect(describeError({ a: [1] })).toBe("{ a: [ 1 ] }");
  expect(describeError(Array(50).fill({ ["k".repeat(1_000)]: 1 }))).toBe("a value that is too large to show");
});

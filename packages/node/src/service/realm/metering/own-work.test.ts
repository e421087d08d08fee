// The work that Destiny itself does in a call: for values, the context, the state, errors and the listed built-ins.
import { NEWEST_FEATURE_LEVEL } from "@destiny/core/kernel/rules";
import { encodeJson } from "@destiny/core/service/values/canonical-json";
import { failureText } from "@destiny/core/service/values/failure-text";
import { beforeAll, expect, test, vi } from "vitest";
import { runGuarded } from "../../guard/guarded-invocation.ts";
import { ENTERED } from "../../hosting/hosting.ts";
import { describeError } from "../../output/error-description.ts";
import { RecentCalls } from "../../output/recent-calls.ts";
import { hostingOf } from "../../placement/placement.ts";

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
  "the memory of a Buffer": "Buffer.alloc(700000)",
  "the conversion of a list": "new TextEncoder().encode(nested)",
  "the UTF-8 of a hashed text": 'crypto.createHash("sha256").update(wide)',
  "copies of a hash": 'const hash = crypto.createHash("sha256"); times(300, () => hash.copy())',
  "wrong escapes in parameters": "new URLSearchParams(escapes)",
  "the removal of parameters": 'new URLSearchParams(equals).delete("a")',
  "the origin of a blob": "times(10, () => blob.origin)",
  "the pattern of an assertion": "times(10, () => assert.doesNotMatch(lines, /\\s{1,50}x/))",
  "a loose comparison": "times(200, () => assert.notEqual(1, long))",
  "a deep comparison": "assert.deepEqual(some, others)",
  "the names of events": "times(100, () => emitter.eventNames())",
  "unlisted members": "times(1000, () => crypto.unknown)",
  "printed lines": "console.log(lines)",
  "a printed table": "console.table(rows)",
};
const WITH_PLAIN_STATE = {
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
function serviceOf(state: string, bodies: string[], countsSizes: boolean): (body: string) => unknown {
  const content = `${TOP} const all = [${bodies.map((body) => `(state, context) => { ${body} }`)}];
    export default defineService({ name: "s", rules: "0.7", limits: { work: ${WORK_MAX} }, ${state},
      commands: { run: (state, at, context) => all[at](state, context) } });`;
  const modules = [{ path: "/app/service.mjs", content, exports: null, imports: {} }];
  const version = { name: "s", version: "1", rules: "0.7", allow: [] };
  const placed = hostingOf({ rules: "0.7" }).place(() => modules, version as never, ENTERED);
  if (typeof placed !== "object") throw new Error(placed);
  const service = new placed.Service({ ...placed, rules: { ...placed.rules, countsSizes } });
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

const services = new Map<string, ReturnType<typeof serviceOf>>();

function thrownBy(body: string, countsSizes = true): unknown {
  const isPlain = Object.values(WITH_PLAIN_STATE).includes(body);
  const bodies = [...Object.values(isPlain ? WITH_PLAIN_STATE : WITH_COLLECTIONS), ORDINARY, HEAVY];
  const name = `${isPlain} ${countsSizes}`;
  const run = services.get(name) ?? serviceOf(isPlain ? PLAIN : COLLECTIONS, bodies, countsSizes);
  services.set(name, run);
  return run(body);
}

beforeAll(() => {
  for (const name of ["log", "table"] as const) vi.spyOn(console, name).mockReturnValue();
  return () => vi.restoreAllMocks();
});

test.each(Object.entries({ ...WITH_COLLECTIONS, ...WITH_PLAIN_STATE }))(
  "only level 8 counts %s",
  (_, body) => {
    expect(failureText(thrownBy(body, false))).not.toContain(LIMIT);
    expect(failureText(thrownBy(body))).toContain(LIMIT);
  },
);

test("level 7 still tells the exact size of a value that is too large", () => {
  expect(failureText(thrownBy("return labels", false))).toBe(
    "the result has 2000701 bytes, and may have 262143",
  );
});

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

test("the log does not format a large thrown value", () => {
  expect(describeError({ a: [1] })).toBe("{ a: [ 1 ] }");
  expect(describeError(Array(50).fill({ ["k".repeat(1_000)]: 1 }))).toBe("a value that is too large to show");
});

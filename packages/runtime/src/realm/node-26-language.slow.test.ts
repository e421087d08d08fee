import vm from "node:vm";
import { NEWEST_FEATURE_LEVEL, OLDEST_FEATURE_LEVEL } from "@destiny/core/kernel/rules";
import { decodeJson, encodeJson } from "@destiny/core/service/values/canonical-json";
import { failureText } from "@destiny/core/service/values/failure-text";
import { expect, test } from "vitest";
import { runGuarded } from "../determinism/guard/guarded-invocation.ts";
import { placeInRealm, type RealmParameters } from "../placement/placement.ts";
import { Realm } from "./realm.ts";
import { RealmService } from "./realm-service.ts";

const NOW = Date.UTC(2027, 6, 1, 22, 30);

/** Evaluates each expression in a command, and gives its result or failure with its units of work. */
function runAll(expressions: string[], levels: RealmParameters = { featureLevel: NEWEST_FEATURE_LEVEL }) {
  const content = `import { defineService } from "destiny";
    const all = [${expressions.map((each) => `(state) => (${each})`)}];
    export default defineService({ name: "s", initial: () => ({}), commands: { run: (state, at) => all[at](state) } });`;
  const modules = [{ path: "/app/service.mjs", content, exports: null, imports: {} }];
  const placed = placeInRealm(() => modules, { name: "s", version: "1" } as never, levels);
  if (typeof placed !== "object") throw new Error(placed);
  const service = new RealmService(placed);
  service.state.setFeatureLevel?.(levels.featureLevel ?? NEWEST_FEATURE_LEVEL);
  return expressions.map((_, at) => {
    const work = { units: 0 };
    try {
      const invocation = { work, now: () => NOW, check() {} } as never;
      const result = runGuarded(invocation, (own) => service.apply(encodeJson(["run", at]), own));
      return { outcome: decodeJson(result), ...work };
    } catch (error) {
      return { outcome: failureText(error), ...work };
    }
  });
}

function expectOutcomes(table: Record<string, unknown>, levels?: RealmParameters): void {
  const expressions = Object.keys(table);
  const outcomes = runAll(expressions, levels).map(({ outcome }, at) => [expressions[at], outcome]);
  expect(Object.fromEntries(outcomes)).toEqual(table);
}

/** An accessor for instances throws for the prototype. */
function memberOf(owner: object, key: PropertyKey): unknown {
  try {
    return Reflect.get(owner, key);
  } catch {
    return null;
  }
}

/** The paths of all members that have a value, up to those of a class in a namespace. */
function pathsIn(owner: object, path: string, depth = 4): string[] {
  return Reflect.ownKeys(owner).flatMap((key) => {
    const isSkipped = /^(globalThis|global|console|constructor|arguments|caller|__proto__)$/.test(
      String(key),
    );
    const member = isSkipped ? null : memberOf(owner, key);
    if (member === undefined) return [];
    const hasMembers = depth > 1 && Object(member) === member && /^([A-Z]|prototype$)/.test(String(key));
    return [
      path + String(key),
      ...(hasMembers ? pathsIn(member as object, `${path}${String(key)}.`, depth - 1) : []),
    ];
  });
}

function languageOf(global: typeof globalThis): string[] {
  const TypedArray = Object.getPrototypeOf(global.Int8Array);
  return [...pathsIn(global, ""), ...pathsIn({ TypedArray }, "")];
}

// A member that a later Node adds needs a price, and a new feature level.
test("a service has all of this Node's language, except shared memory, WebAssembly and the locale", () => {
  const ofRealm = new Set(languageOf(new Realm().global));
  const lacking = languageOf(vm.createContext(vm.constants.DONT_CONTEXTIFY) as never).filter(
    (path) => !ofRealm.has(path) && !/^(Intl|Atomics|SharedArrayBuffer|WebAssembly)\./.test(path),
  );
  expect(lacking.filter((path) => !/^(WeakRef|FinalizationRegistry).*toStringTag/.test(path)).sort()).toEqual(
    ["Atomics", "SharedArrayBuffer", "WebAssembly"],
  );
});

const ZONED = 'Temporal.ZonedDateTime.from("2027-03-27T02:30[Europe/Berlin]")';
const USES = {
  'Temporal.PlainDate.from("2027-01-31").add({ months: 1 }).toString()': "2027-02-28",
  [`${ZONED}.add({ days: 1 }).toJSON()`]: "2027-03-28T03:30:00+02:00[Europe/Berlin]",
  [`String(${ZONED}.getTimeZoneTransition("next").toInstant())`]: "2027-03-28T01:00:00Z",
  '[Temporal.Now.plainDateISO(), Temporal.Now.plainDateISO("Asia/Tokyo"), Temporal.Now.timeZoneId()].join()':
    "2027-07-01,2027-07-02,UTC",
  "new Date(5).toTemporalInstant().epochMilliseconds": 5,
  '[Uint8Array.fromHex("fbff").toBase64({ alphabet: "base64url" }), Buffer.from("a").toHex()]': [
    "-_8=",
    "61",
  ],
  'Uint8Array.fromBase64("AQI=") instanceof Uint8Array': true,
  'new RegExp(RegExp.escape("a.b")).source': "\\x61\\.b",
  'JSON.parse("[9007199254740993]", (key, value, { source }) => source ?? value)': ["9007199254740993"],
  'JSON.stringify([JSON.rawJSON("9007199254740993"), JSON.isRawJSON({})])': "[9007199254740993,false]",
  "[Error.isError(new TypeError()), Error.isError(Object.create(Error.prototype))]": [true, false],
  "[new Float16Array([1.1])[0], Math.f16round(1.1)]": [1.099609375, 1.099609375],
  "[...new Uint16Array(Float16Array.of(-(0 * Infinity), -NaN).buffer)]": [0x7e00, 0x7e00],
  "((bytes) => [bytes.transfer(3).byteLength, bytes.detached])(new ArrayBuffer(2))": [3, true],
  "[...Iterator.concat([1], new Set([2])).map((n) => 2 * n), [].values() instanceof Iterator]": [2, 4, true],
  "new (class extends Iterator { next() { return { value: 7 }; } })().take(2).toArray()": [7, 7],
  "((log) => { { using stack = new DisposableStack(); stack.defer(() => log.push(1)); } return log; })([])": [
    1,
  ],
  "((closed) => { { using each = (function* () { try { yield; } finally { closed.push(1); } })(); each.next(); } return closed; })([])":
    [1],
  'eval("{ using a = null; 1 }")': 1,
  'new SuppressedError(1, 2, "both").message': "both",
  "((log) => (Promise.try((n) => log.push(n), 4), [log, Object.keys(Promise.withResolvers())]))([])": [
    [4],
    ["promise", "resolve", "reject"],
  ],
};

test("the newer built-ins give their results", () => {
  expectOutcomes(USES);
});

test("what a service cannot use names its cause", () => {
  const naming = (cause: string) => expect.stringContaining(cause);
  expectOutcomes({
    "new SharedArrayBuffer(1)": naming("SharedArrayBuffer is not defined, or cannot be used in a service"),
    "(() => { try { Atomics; } catch ({ message }) { return message; } })()": naming("in a service"),
    "(() => { try { WebAssembly; } catch (error) { throw error; } })()": naming("in a service"),
    'new URLPattern("https://a.example")': naming("URLPattern cannot be used in a service"),
    "new Intl.DurationFormat()": naming("Intl cannot be used in a service"),
    [`${ZONED}.toLocaleString()`]: naming("the machine's locale"),
    [`${ZONED}.withCalendar("hebrew")`]: naming("only the calendars iso8601 and gregory"),
    [`${ZONED}.withTimeZone("Europe/Atlantis")`]: "Temporal: Invalid TimeZone: Europe/Atlantis",
    'Temporal.Instant.from("1".repeat(257))': naming("at most 256 characters"),
    [`void (state.due = ${ZONED})`]: naming("state.due: an instance of a class is not plain data"),
    [`structuredClone(${ZONED})`]: naming("cannot copy a Temporal.ZonedDateTime"),
  });
});

test("no object of the library reaches a service", () => {
  const caught = (code: string) => `(() => { try { ${code}; } catch (error) { return error; } })()`;
  expectOutcomes({
    [`${caught('Temporal.PlainDate.from("a")')}.constructor === RangeError`]: true,
    [`${caught("new Temporal.PlainDate(Symbol())")}.constructor === TypeError`]: true,
    [`[${ZONED}.add, Temporal.Duration, Temporal.Now.instant].every((each) => each instanceof Function)`]: true,
    [`(/b/.test("abc"), ${ZONED}, RegExp.lastMatch)`]: "b",
  });
});

test("the first use counts as much as a later one, which finds the library loaded and its caches filled", () => {
  const use = `String(${ZONED}.withTimeZone("America/Nuuk").until(${ZONED}.withTimeZone("America/Nuuk").add({ days: 9 })))`;
  const [first, second] = runAll([use, use]);
  expect(first).toEqual({ outcome: "PT215H", units: second?.units });
});

test("large operands and many uses end at the limit of work", () => {
  const expressions = [
    `((day) => { for (let at = 0; at < 5e5; at += 1) day.dayOfWeek; })(${ZONED})`,
    `((day) => Array(1e5).fill(day).map(day.equals, day).length)(${ZONED})`,
    'Uint8Array.fromBase64("AAAA".repeat(3e6)).length',
    'RegExp.escape(".".repeat(1e7)).length',
    "new Uint8Array(4e7).toHex().length",
    "new ArrayBuffer(0).transfer(1e9).byteLength",
    "void Array.fromAsync({ length: 3e7 })",
    'JSON.stringify(Array(100).fill(JSON.rawJSON("1".repeat(1e6)))).length',
  ];
  expectOutcomes(
    Object.fromEntries(expressions.map((each) => [each, expect.stringContaining("units of work")])),
  );
});

test.each([{ featureLevel: OLDEST_FEATURE_LEVEL }, { featureLevel: 10, versionLevel: 9 }])(
  "a version of level 9 keeps its language under %j",
  (levels) => {
    expectOutcomes(
      {
        "[Temporal, RegExp.escape, JSON.rawJSON, Date.prototype.toTemporalInstant].filter(Boolean)": [],
        'JSON.parse("1", (...args) => args.length)': 2,
        "typeof Iterator": "object",
        'eval("{ using a = null; }")': "the service threw a SyntaxError",
      },
      levels,
    );
  },
);

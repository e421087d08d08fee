import { NEWEST_FEATURE_LEVEL } from "@destiny/core/kernel/rules";
import type { Invocation } from "@destiny/core/service/interface/invocation";
import { decodeJson, encodeJson } from "@destiny/core/service/values/canonical-json";
import { packagedProgram } from "@destiny/testkit/packaged-program";
import { expect, test } from "vitest";
import { framesOf } from "../../determinism/output/error-description.ts";
import { RealmProgram } from "../realm-program.ts";
import { RealmService } from "../realm-service.ts";

/** A service with one command for each body, outside strict mode. A call also increments `state.calls`. */
function serviceOf(
  bodies: readonly string[],
  members = "version: 1",
  isCounted = true,
  level = NEWEST_FEATURE_LEVEL,
) {
  const content = `const { defineService } = require("destiny"); let kept = 0;
    const nest = (n, value = []) => { while (n--) value = [value]; return value; };
    const bodies = [${bodies.map((body) => `function (n, state) { ${body} }`).join(",\n")}];
    module.exports = defineService({ name: "s", ${members}, initial: () => ({ calls: 0, list: [{}] }),
      commands: { run: (state, [at, n]) => (state.calls += 1, bodies[at](n, state)) }, queries: { calls: (state) => state.calls } });`;
  const program = new RealmProgram(packagedProgram(content));
  const service = new RealmService({ program, place: 0, rules: { allowsEnvironment: false, isCounted } });
  service.state.setFeatureLevel?.(level);
  const work = { units: 0 };
  function run(body: string, n = 0, isOrdered = true): unknown {
    work.units = 0;
    const invocation = { work, isOrdered, check() {} } as Invocation;
    return decodeJson(service.apply(encodeJson(["run", [bodies.indexOf(body), n]]), invocation));
  }
  return { run, work, calls: () => decodeJson(service.query(encodeJson(["calls"]))) };
}

const lines = (text: string): string[] => text.trim().split("\n");

function once<Value>(make: () => Value): () => Value {
  let value: Value;
  return () => (value ??= make());
}

const ORDINARY = lines(`
var f = 1; function f() {} function g() { return 1 } function g() { return 2 } return [f, g()]
function f() { return 1 } { function f() { return 2 } } return f()
return (function (a) { "use strict"; function a() {} return [typeof a, this === undefined] })(1)
return [String((a, b = [...a]) => ({ a }).a.map((x) => x + b)), String(class { m() { for (;;); } })]
return [String(Function("a", "for (;;) a()")), String(Function), String(Function.prototype.toString), (() => {}).constructor === Function]
class F extends Function {} const f = new F("return this === globalThis"); return [f(), f instanceof F, f.name]
const a = 2; return [eval("for (var i = 0; i < 3; i++) a * i"), (0, eval)("typeof a"), eval(5), globalThis.eval("1")]
const a = null, b = { c: [1, 2] }; return [a?.c.slice(n++).join().length ?? "cut", b?.c.slice(a?.c.slice()).join(), a?.slice().join() ?? n]
const b = {}; return b?.c.slice()
const b = { c: 1 }; return b?.c.slice()
const items = { a: {} }; return items.a.map(String)
const { keys } = {}; return keys()
return [[].trim?.() ?? 1, " a".trim?.(), ({ m() { return this.l }, l: [1] }).m?.().slice(), 8/"ab".indexOf("b")/2]
outer: for (const a of [1, 2]) for (const b in [1, 2]) if (b) continue outer; else n++; do n++; while (n < 3); return n
function* g() { try { const x = yield; yield x + (yield* [1, 2]) } finally { yield 9 } } const i = g(); return [i.next(), i.next(1), i.return(4), i.next()]
function* h() { try { yield 1 } catch (e) { return e } } function* g() { yield yield* h() } const i = g(); i.next(); return i.throw(3)
const all = Array.from({ length: 3000 }, function* () { yield* [1, 2] }); return all.map((each) => each.next()).length
for (let i = 0; i < 3000; i++) (async () => { await i; for await (const each of [1]); })(); return 1
for (let i = 0; i < 3000; i++) try { [1].map(() => { throw 1 }) } catch { n++ } return n
class L extends Array { map(f) { return super.map(f).concat(7) } #keys() { return 1 } k() { return this.#keys() } } return [[...L.from([1]).map(String)], new L().k()]
return JSON.stringify({ get a() { return ++n }, b: { toJSON: (k) => k }, c: [new Number(1), undefined] }, null, 1) + JSON.stringify({ a: 1, b: 2 }, ["b"])
return JSON.stringify({ a: [1] }, function (k, v) { return k === "0" ? this.length + v : v })
const a = [1]; a.push(a); return [a.join(), String(a), a.flat(2).length, structuredClone(a).length]
return [Math.max(...new Set([1, 2]), ..."3"), [].slice.call("ab"), Math.hypot.apply(null), Array(2).length, new Map([[1, 2]]).size]
return [new (Function.prototype.bind.apply(Array, [null, 2]))().length, Object.keys.bind(null)({ a: 1 }), new globalThis.Set([1]).size]
let a = 2n; a **= 3n; a <<= 1n; return String(a * a + -(a ** a)) + (n + n) * n
with (new Proxy({ a: [1] }, { has: () => true })) return a.map((x) => x)
const r = /a/g; return [r.test("aa"), r.lastIndex, r.exec("aa").index, "ab".replace(/(a)/, () => RegExp.$1 + 1)]
switch (n) { case 0: const a = [new Map(), new Set()]; default: return a.length }
try { throw { a: 1 } } catch ({ a }) { return a }
function* g() { let a = 1; yield\r[a] = [2]; a += n++\r[n] = [a] } return [[...g()].length, n]
class P { static apply(a, text) { return text.length } } return P.apply(1, "x".repeat(140000))
const o = {}, a = "a"; try { o[a + a].push(1) } catch ({ message }) { return message }
let u; return Math.max(...u)
let s = "word ".repeat(4000); while (s && !/^!/.test(s)) s = s.slice(s.match(/^[a-z]+ /)[0].length); return s
const a = Array(20000).fill(0); for (; n < 20000; n++) a.fill(1, n, n + 1).some((each) => each); return n
`).map((body) => `try { return (function () { ${body} })() } catch (error) { return error.message }`);

const counted = once(() => serviceOf(ORDINARY));
const inV8 = (body: string): unknown => JSON.parse(JSON.stringify(new Function("n", body)(0) ?? null));

test.each(ORDINARY)("counting changes no result: %s", (body) => {
  expect(counted().run(body)).toEqual(inV8(body));
});

test("an object that begins with a spread keeps its members and their order", () => {
  const body = `const a = { z: 1, 1: 2, get y() { return ++n } }, make = () => [
    { ...a, x: 1, w: 2, x: 3, z: 4 }, { ...a, get b() { return 1 }, c: 2 }, { ...a, __proto__: a, constructor: 1 },
    { ...[1].map(String), ...a, m() {} }, { ...JSON.parse('{"__proto__":1}'), a }];
    return [String(make), JSON.stringify(make())]`;
  expect(serviceOf([body]).run(body)).toEqual(inV8(body));
});

const ENDLESS = lines(`
for (;;);
for (;;) try { for (;;); } catch {}
try { while (true) n++ } finally { return 1 }
new Promise(() => { do; while (1) }).catch(Object); return 1
const f = (n) => n && f(n - 1) + f(n - 1); return f(99)
const F = Function; new F("for (;;);")()
[...(function* () {}).constructor("for (;;) yield")()]
eval("for (;;);")
(0, eval)("for (;;);")
for (const each of state.list) state.list.push(each)
Array(1e9).fill(0)
Array.from({ length: 1e9 })
"x".repeat(5e8).split("")
const a = []; a.length = 4e9; a.forEach(Boolean)
const a = []; a.length = 4e9; Array.prototype.includes.call(a, 1)
const a = { b: [] }; a.b.length = 4e9; a?.b.includes(1)
let a = [1]; for (let i = 0; i < 60; i++) a = [a, a]; a.flat(Infinity)
let a = [1]; for (let i = 0; i < 60; i++) a = [a, a]; const { stringify } = JSON; stringify(a)
let a = [1]; for (let i = 0; i < 60; i++) a = [a, a]; [a].map(String)
let a = [1]; for (;;) a = [...a, ...a]
let a = {}; for (;;) a = { ...a, ["k" + n++]: 1 }
let a = 3n; for (;;) a *= a
return 7n ** 300000000n
return (10n ** 60n) ** 4000000n
"-".repeat(1.5e8).split("")
const a = Array(15000).fill(0); a.flatMap(() => a)
const a = Array(15000).fill(0); [].concat(...a.map(() => a))
const a = []; a[4e9] = 1; a.indexOf(1)
const a = []; a[4e9] = 1; [...a]
Uint8Array.from({ length: "1000000000" })
new Uint8Array(2 ** 32 + 1)
"a".repeat(4e5).includes("a".repeat(5e4) + "b" + "a".repeat(5e4))
String.fromCharCode(0x301, 0x316).repeat(1e5).normalize()
return Array(30000).fill("x".repeat(2e5))
state.list = Array(30000).fill("x".repeat(2e5))
let a = [1]; for (let i = 0; i < 60; i++) a = [a, a]; state.list = a
`);
const DEEP = lines(`
const f = (n) => n && 1 + f(n - 1); return f(n)
const f = (n) => n && [n - 1].map(f)[0] + 1; return f(n / 2)
function f(n) { return n && f.apply(null, [n - 1]) + 1 } return f(n / 2)
function* f(n) { if (n) yield* f(n - 1); else yield 1 } return [...f(n / 2)]
const o = { get a() { return n-- && this.a } }; return o.a
return Function("n", "const f = (n) => n && 1 + f(n - 1); return f(n)")(n)
return JSON.stringify(nest(n / 2)).length
return JSON.parse("[".repeat(n / 2) + "]".repeat(n / 2), () => 1)
return nest(n / 2).flat(Infinity)
return nest(n / 2).join()
return structuredClone(nest(n / 2)).length
`);
const WIDE = lines(`
return [].push(...Array(n).fill(0))
return Math.max.apply(null, Array(n).fill(0))
return Reflect.apply((...rest) => rest.length, null, Array(n).fill(0))
return [].concat(...Array(n).fill(0)).length
`);
const UNSEEN = "function f(a = f()) {} f()";
const CAUGHT = "const f = () => f(); try { f() } catch (error) { return error instanceof RangeError }";
const LOOP = "while (n--);";
const KEEP = "kept += 1; while (n--); return kept";
const LATE = "(async () => { for (;;) await 0 })().catch(Object); return 1";
const ALL = [...DEEP, ...WIDE, UNSEEN, CAUGHT, LOOP, KEEP, LATE];
const limited = once(() => serviceOf(ALL));
const endless = once(() => serviceOf(ENDLESS, "limits: { work: 20_000 }"));

test.each(ENDLESS)("the limit of work ends, and undoes: %s", (body) => {
  const { run, calls, work } = endless();
  const before = calls();
  expect(() => run(body)).toThrow("limit of 20000 units of work");
  expect([calls(), work.units]).toEqual([before, 60_000]);
});

test.each(DEEP)("the counted depth ends a call before the stack does: %s", (body) => {
  const { run } = limited();
  run(body, 980);
  expect(() => run(body, 1_000)).toThrow("limit of 1000 nested function calls");
});

test.each(WIDE)("arguments are counted: %s", (body) => {
  const { run } = limited();
  run(body, 50_000);
  expect(() => run(body, 50_001)).toThrow("limit of 50000 arguments");
});

test("an overflow of the real stack gives the error and the work of the counted limit", () => {
  expect(() => limited().run(UNSEEN)).toThrow("limit of 1000 nested function calls");
  expect(limited().work.units).toBe(600_000);
});

test("a call cannot catch the limit of depth", () => {
  expect(() => limited().run(CAUGHT)).toThrow("limit of 1000 nested");
});

test("outside a call, the depth has a higher limit, whose error can be caught", () => {
  const depth = "let n = 0; const f = () => f(n++); try { f() } catch (error) { kept = [error.name, n] }";
  const [name, reached] = serviceOf(["return kept"], `version: (() => { ${depth} return 1 })()`).run(
    "return kept",
  ) as [string, number];
  expect([name, Math.round(reached / 100)]).toEqual(["RangeError", 200]);
});

test("an endless callback of a promise ends too", () => {
  expect([limited().run(LATE), limited().work.units]).toEqual([1, 600_000]);
});

test("modules are loaded anew after a limit", () => {
  expect(() => limited().run(KEEP, -1)).toThrow("limit of");
  expect([limited().run(KEEP), limited().run(KEEP)]).toEqual([1, 2]);
});

test("a definition can raise the limit of work", () => {
  expect(() => limited().run(LOOP, 6e6)).toThrow("raise limits.work");
  expect(serviceOf([LOOP], "limits: { work: 250_000 }").run(LOOP, 6e6)).toBeNull();
  expect(() => serviceOf([], "limits: { work: 0.5 }")).toThrow("work must be a whole number");
  expect(() => serviceOf([], 'limits: {}, allow: ["files"]')).toThrow("outside the realm");
});

test("computing is work outside the order, and inside it unless the environment is allowed", () => {
  const thousandsOf = ({ run, work }: ReturnType<typeof serviceOf>): number[] =>
    [true, false].map((isOrdered) => Number(run(LOOP, 1e6, isOrdered)) + Math.round(work.units / 1_000));
  expect(thousandsOf(limited())).toEqual([33, 40]);
  expect(thousandsOf(serviceOf([LOOP], 'allow: ["environment"]'))).toEqual([0, 40]);
});

test("the costs stay as they are, because they decide results", () => {
  const stepsOf = ({ run, work }: ReturnType<typeof serviceOf>): number[] =>
    ORDINARY.map((body) => {
      run(body, 0, false);
      return Math.round(100 * work.units);
    });
  const steps = stepsOf(serviceOf(ORDINARY, undefined, true, 9));
  // Level 10 counts the nodes of generated code.
  expect(stepsOf(counted()).filter((each, at) => each !== steps[at])).toMatchInlineSnapshot(`
    [
      34874,
      63013,
    ]
  `);
  expect(steps.join(" ")).toMatchInlineSnapshot(
    `"2558 2457 2574 10328 32914 26649 53493 2724 11105 11019 11047 11004 2780 2948 4769 6777 2679360 10406411 4781420 4991 3755 2748 4243 3546 6147 2815 2749 3096 2726 3932 3684 109002 11219 11083 1509847 9122500"`,
  );
});

test("a logged stack has the columns of the source", () => {
  const body = "[1].map((each) => each.a.b)";
  const frameOf = (isCounted: boolean): unknown => {
    try {
      return serviceOf([body], "version: 1", isCounted).run(body);
    } catch (error) {
      return framesOf(error)[0];
    }
  };
  expect([frameOf(true), frameOf(false)]).toEqual(
    Array(2).fill("    at /app/node_modules/service/index.js:3:68"),
  );
});

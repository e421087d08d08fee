import { NEWEST_FEATURE_LEVEL } from "@destiny/core/kernel/rules";
import type { Invocation } from "@destiny/core/service/interface/invocation";
import { decodeJson, encodeJson } from "@destiny/core/service/values/canonical-json";
import { packagedProgram } from "@destiny/testkit/packaged-program";
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { usePortablePowers } from "../../determinism/portable/portable-powers.ts";
import { RealmProgram } from "../realm-program.ts";
import { RealmService } from "../realm-service.ts";

// The plain code then has the powers of the counted code.
usePortablePowers();

const PLAIN = { isCounted: false };
const COUNTED = { isCounted: true };
const work = { units: 0 };

/** Returns a function that runs one of the bodies as a command. The service is made at the first run. */
function runnerOf(
  bodies: readonly string[],
  compilation: object,
  limit = 200_000,
): (body: string) => unknown {
  const content = `const { defineService } = require("destiny");
    const text = (n, part = "1") => part.repeat(n), list = (n) => Array.from({ length: n }, (_, i) => i);
    const wide = (n) => Object.fromEntries(list(n).map((i) => ["k" + i, i]));
    const bodies = [${bodies.map((body) => `function () { ${body} }`).join(",\n")}];
    module.exports = defineService({ name: "s", limits: { work: ${limit} }, initial: () => ({}),
      commands: { run: (_, at) => (0, bodies[at])() } });`;
  let service: RealmService | undefined;
  return (body) => {
    if (service === undefined) {
      const program = new RealmProgram(packagedProgram(content));
      const rules = { allowsEnvironment: false, ...compilation };
      service = new RealmService({ program, place: 0, rules });
      service.state.setFeatureLevel?.(NEWEST_FEATURE_LEVEL);
    }
    work.units = 0;
    const invocation = { work, check() {} } as Invocation;
    return decodeJson(service.apply(encodeJson(["run", bodies.indexOf(body)]), invocation));
  };
}

const lines = (text: string): string[] => text.trim().split("\n");

const ORDINARY = lines(`
let u; for (const a of u);
const o = {}, k = "a"; for (const a of o[k]);
const o = { f() {} }; for (const a of o.f(1));
const o = { f() {} }; const { a } = o.f(1);
const o = { f() {} }; const [a] = o.f(1);
const o = {}; const [a] = o.b;
const o = {}; const [a] = o;
let u; const [a] = u;
const [, a] = "a".match(/b/);
const o = {}; return [...o.b]
const o = {}; return [...o]
const o = {}; return o.push(1)
const o = {}; return o.a.push(1)
const o = { a: [] }; return [o?.a.push(1), o.b?.push(1) ?? 0, o.b?.c.pop() ?? 0]
class L extends Array { m() { return super.push(this.push(1)) } } return new L().m()
const o = {}; return o.charAt(1)
const o = { a: 1 }; return o.a?.(1)
const o = { a: {} }; return o?.a.b(1)
const o = {}; return new o.A(1)
const o = {}; o.a.b += 1
const o = {}, k = "b"; o.a[k] = 1
const o = { f: () => 1 }; return o.f()()
const f = Object.assign(function () { return this.a }, { call: 1 }); return { f, a: 2 }.f()
const seen = [], f = new Proxy(() => 1, { get: (_, key) => seen.push(key) }); return [{ f }.f(), seen]
class A { #n = 1; m = this.#n + 1; static { A.s = [1].map(String)[0] } k(a = this.#n++ + this.m) { return [a, this.#n **= 2, #n in this] } } return [new A().k(), A.s]
class A { m(a) { return a } } class B extends A { m(a) { super.x += a; return super.m?.(a) + super["m"](a) } } return new B().m(1)
class S extends Set { add(a) { return super.add(a + 1) } } return [[...new S([1])], new S().constructor.name, [...Reflect.construct(Set, [[1]], S)]]
const o = { a: { b: 1, f() { return this.b } } }, k = "b"; return [(o?.a.f)(), (o.a.f)(), delete o?.a[k], o.a[k] ?? 0]
const o = {}, k = "a"; o[k] = () => {}; return [o[k].name, (function () {})["name"], { [k]: () => {} }.a.name]
let a, r; ({ a, ...r } = { a: 1, b: 2 }); for (const [, ...s] of ["ab"]) a = s; const { b, ...t } = r, u = 1; return [a, r, t, u]
return [Number.bind(null).name, Number(), String(), parseInt("11", 2), ["1", "2"].map(parseInt)[0], new String("a").length, String(Symbol("a"))]
return [String([].toString), [].toString === Int8Array.prototype.toString, [1, [2, null], {}] + "", [].join.call("ab", 1), new Int8Array(2) + ""]
return ["abc".includes("c", 9), "abc".indexOf("", 9), "abc".lastIndexOf("c", NaN), "abc".endsWith("b", 2), "a".padEnd(3, 1), [1, 2].lastIndexOf(2), [1, 2].lastIndexOf(2, undefined)]
return "a".includes(/a/)
return new Map([1])
return new Set(1)
return Set([1])
return [[...new Uint8Array(new Set([1]))], [...Uint8Array.from("12")], new Uint8Array(new ArrayBuffer(4), 1).length, [3, 10, 2].sort(), [, 1].findIndex((a) => a)]
return [Object.groupBy([1, 2], (a) => a % 2)[1], new Set([1]).union(new Set([2])).size, [1, 2].values().drop(1).toArray(), new AggregateError([1], "a").errors]
return [String.raw\`a\${1}\`, ((parts, a) => parts[0] + a)\`a\${1}\`, new Date(0).toISOString(), new Error("a", { cause: 1 }).cause]
class C extends Set { get size() { return [...this].length } } return new C().add(1).size
class C extends Map { #n = 0; get size() { return this.#n } set(a, b) { return super.set(a, b) } } return new C([[1, 2]]).get(1)
for (const a of new Proxy(new Set([1]), { get: (all, key) => all[key].bind(all) })) return a
const Bound = Map.bind(null); return new Bound() instanceof Bound
const a = 1; return a + a + a + "b" + (a + a + a) + a
const f = (a, [b, ...c] = [a, 2], d = () => b + 1, /* ) */) => [c, d(), d.name]; return [f(1), f(1, "xy", undefined, 4), f.length, String(f)]
return (([a, ...b]) => 1)()
return (([a, ...b], { c }) => 1)([])
const o = { set a([b, ...c]) { this.c = c }, f: ([a, ...b], ...c) => [b, c] }; o.a = "xy"; return [o.c, o.f("xy", 1)]
const o = { f() {} }; for (const [a, ...b] of o.f());
for (const [a, ...b] of [1]);
let closed; function* g() { try { yield "ab" } finally { closed = 1 } } for (var [a, ...b] of g()) break; return [b, closed]
return [function* (a,) { var a; yield a }, { *g(/* ) */) { yield 1 } }.g, function* ([a, ...b]) { yield b }].map((g) => [...g("xy", 1), g.length, String(g)])
return [function* (a) { a = 3; yield arguments[0] }, function* (a, a) { yield a }, function* (a) { "use strict"; yield a }].map((g) => [...g(1, 2)])
const k = "a"; return [({ a, ...b }) => 1, ({ a = 1, ...b }) => 1, ({ "a-b": a, ...b } = { c: 1 }) => b, ({ ...b }) => 1, ({ 0: a, ...b }) => 1, ({ [k]: a, ...b }) => 1, ({ a: { c }, ...b }) => 1].flatMap((f) => [null, undefined, "x"].map((a) => { try { return f(a) } catch (error) { return error.message } }))
for (const { a, ...b } of [null]);
const a = new Proxy([NaN, 0, , "a"], {}); return [NaN, -0, undefined, "a", 1].map((each) => a.includes(each))
let f; return f()
const log = [], of = (a) => ({ valueOf: () => (log.push(String(a)), a) }); return [of(2) ** of("3"), String(of(2n) ** 3n), 2 ** 3 ** 2, null ** null, log]
return 2n ** 2
return Symbol() ** 2
let a = 2, o = { b: [3] }; (a) **= a **= 2; o.b[a = 0] **= 2; return [a, o, o?.b[0] ** 2]
const a = 2; a **= 2
const o = { __proto__: { a: 3 }, m(k) { super.a **= 2; super[k] **= k.length + 2; return this.a } }; return o.m("a")
function* g() { let a = 2; a **= yield; return a ** (yield) } const i = g(); i.next(); i.next(3); return i.next(2)
const a = 2; return [...a ** 2]
const a = 1; return ((_ = eval("var a = " + 2), b = a) => b)()
const a = [NaN, 0, , "a", text(50), "b", text(50)]; return [NaN, -0, undefined, "a", "", text(50), text(49) + 2].flatMap((each) => [undefined, 4, -1, 99, "5", NaN].map((at) => [a.includes(each, at), a.indexOf(each, at)]))
return [["", "a", "ab", "x"].flatMap((each) => ["abaab".split(each), "abaab".split(each, 2), "abaab".replace(each, "$&$&"), "abaab".replaceAll(each, "-")]), Math.max(...list(20)), [1, -0, 0.5, null].join()]
const f = () => {}; const [a] = f();
const f = (a) => a; const [a, ...b] = f("xy"), [c] = f({});
const f = () => {}; const { a } = f();
with ({ a: 1, f() { return this.a } }) return f(1)
`).map((body) => `try { return (function () { ${body} })() } catch (error) { return error.message }`);
const plain = runnerOf(ORDINARY, PLAIN);
const sized = runnerOf(ORDINARY, COUNTED);

test.each(ORDINARY)("counting sizes changes no result or message: %s", (body) => {
  expect(sized(body)).toEqual(plain(body));
});

/** `E` stands for an expression, `R` for one that gives an object, and `T` for the target of an assignment. */
const FORMS = {
  T: "x y R.n R[E] (R.n) R.s R.length".split(" "),
  R: "o o R.o R.f(E) R[(E,'f')](E) f(E,E) (R?.o) (R.f)(E) R.valueOf() (E,R)".split(" "),
  E: `x y 2 'n' T (E+E) (E+E+E-E+E+E) (E-E*E) (E<E) (E===E) (E==E) (E>>E) (T+=E) (y=y+E+E) (T*=E) (T**=E) ((E)**E) (T=E) (T??=E) (T++) (--T) (-E) \`\${E}\${E}\`
    R?.f(E).n R.u?.f(E).n R.f?.(E)?.[E] R.u?.(E).o.f(E) R?.o?.valueOf().s.charAt(E) f?.(E).n (E\tin\tR) Math.max(E,E)
    (delete\tR?.[E]) ((a=E)=>a+E)() (new\t(class{a=E})).a [...[E]][0] ({[E]:E}).n`.split(/[ \n]+/),
};

function expressionOf(choices: number[], kind = "E", depth = 0): string {
  const forms = FORMS[kind as "E"];
  const form = forms[(choices.pop() ?? 0) % (depth > 3 ? 2 : forms.length)] as string;
  return form.replaceAll(/[ERT]/g, (inner) => expressionOf(choices, inner, depth + 1));
}

test("random expressions keep their results and the order of their effects", async () => {
  const drawn = await fc.sample(fc.array(fc.noBias(fc.nat()), { minLength: 60 }), { numRuns: 400 });
  const bodies = drawn.map(
    (choices) => `let x = 1, y = "3"; const log = [];
    function f(...given) { log.push(this === o, ...given.map(String)); return o }
    const o = new Proxy({ n: 1, s: "s", f, get o() { return o } }, {
      get: (all, key) => (log.push("get " + String(key)), all[key]), set: (all, key, value) => (log.push("set " + key), all[key] = value, true) });
    try { log.push(String(${expressionOf(choices)})) } catch (error) { log.push(error.name) } return [log, String(x), String(y)]`,
  );
  const expected = runnerOf(bodies, PLAIN);
  const actual = runnerOf(bodies, COUNTED);
  for (const body of bodies) expect(actual(body), body).toEqual(expected(body));
});

/** The values, and an operation that is repeated a thousand times. */
const COSTLY = lines(`
a = text(1e5), b = text(1e5) | a === b
a = text(1e5), b = text(1e5) | a < b
a = text(1e5), b = text(1e5) | switch (a) { case b: }
a = text(1e4) | a * 1
a = text(1e4), o = { toString() { return a } } | o * 1
a = new String(text(1e4)) | a * 1
a = text(1e4) | ({ a }).a++
a = text(1e4) | Math.round(a)
a = text(1e4), o = { convert: Number } | o.convert(a)
a = text(1e4) | [a].map(parseFloat)
a = text(1e4), bytes = new Uint8Array(1) | bytes[0] = a
a = text(1e4) | (a + i)[0]
a = text(1e4), kept = [] | a += i, kept.push(a), a.endsWith("x")
a = text(1e4), kept = [] | a = a + i, kept.push(a), a.endsWith("x")
a = text(1e4) | a.link("")
a = text(1e5), o = {} | o[a]
a = 1n << 20000n, b = (a >> 10000n) - 1n | a / b
a = 1n << 5000n | a + ""
a = list(1e3) | \`\${a}\`
a = list(2e3), name = "slice" | a?.[name]()
a = list(2e3) | { const [, ...rest] = a }
a = wide(200) | for (const key in a) break
a = wide(100) | (({ k1, ...rest }) => 1)(a)
a = 2e3 | [].length = a
a = { length: 2e3 } | Object.assign([], a)
a = 1e3 | ({})[a] = 1
a = list(200), A = class extends Set {} | new A(a)
a = 1n << 5000n | /x/.test(a)
a = 2e3, A = class extends Array {} | new A(a)
a = 1n << 5000n | Date.parse(a)
a = new Proxy(list(1e3), {}) | a.lastIndexOf(-1)
a = new Proxy([], {}) | for (let j = 0; j < 10; j++) a.push(j)
a = function* () {} | for (let j = 0; j < 40; j++) a()
a | for (let j = 0; j < 60; j++) a = [/a/, /b/]
a = text(1e5), e = new Error() | e.hasOwnProperty(a)
a = []; a[1e6] = 1 | for (let j = 0; j < 50; j++) a.pop()
a = Error | a(), a(), a()
a = new Set() | for (const j of [0, 1000]) a.add(BigInt(i + j) << 64n)
`).map((line) => `let ${line.replace(" | ", "; for (let i = 0; i < 1000; i++) ")}`);
const costly = runnerOf(COSTLY, COUNTED, 10_000);

test.each(COSTLY)("the size counts in: %s", (body) => {
  expect(() => costly(body)).toThrow("limit of 10000 units of work");
});

test.each([
  "(([, ...rest]) => 1)(a)",
  "for (const [, ...rest] of [a]);",
  "new (class extends Set {})(a)",
  "(({ ...rest }) => 1)(a)",
  "for (const { ...rest } of [a]);",
])("a list counts before it is copied: %s", (use) => {
  const body = `const a = Object.defineProperty(Array(9e6), 1, { enumerable: true, get() { throw new Error("read") } }); ${use}`;
  expect(() => runnerOf([body], COUNTED)(body)).toThrow("units of work");
});

const CHEAP = lines(`
let csv = ""; for (let i = 0; i < 5e4; i++) csv += i + ",a;"; csv.trim()
let out = ""; for (const each of text(1e4, "ab ")) if (!out.endsWith("  ")) out += each
let rest = text(2e4, "word "), out = ""; while (rest) { out = out + rest[0]; rest = rest.slice(5) }
const a = text(5e5); let sum = 0; for (let i = 0; i < a.length; i++) sum += a.charCodeAt(i) + (a[i] === "1")
const a = list(1e5), o = { is: Array.isArray }; for (const each of a) o.is(a), a.at(-1)
const a = []; for (let i = 5000; i--; ) a[i] = i; for (let i = 0; i < 1000; i++) a.includes(i)
const byId = {}; for (let i = 0; i < 1e5; i++) byId[i * 7919] = i
new Set(list(1e5).map((i) => 1.7e12 + i * 1000))
text(2400, "Vertrag über Lieferungen – ").normalize("NFC")
const recent = new Set(list(2e4)); for (let i = 0; i < 5e4; i++) recent.delete(i % 2e4), recent.add(i % 2e4)
const a = text(2e4, "12,"); for (let i = 0; i < a.length; i += 3) parseInt(a.slice(i))
const keys = list(2e3).map((i) => String(i).padEnd(64)); for (let i = 0; i < 1e4; i++) keys.indexOf(keys[i % 9])
const a = list(1e4); for (const each of a) Object.isFrozen(a)
let out = ""; for (let i = 0; i < 6e3; i++) if (!out.endsWith("x")) out = out + "line " + i
const a = new Proxy(list(1e4), {}); for (let i = 0; i < 500; i++) a.includes(i), a.lastIndexOf(9999 - i)
let n = 4.9e6; while (n--); Number(text(1e6))
`);
const cheap = runnerOf(CHEAP, COUNTED);

test.each(CHEAP)("a large operand alone fails no call: %s", (body) => {
  expect(cheap(body)).toBeNull();
});

/** The values, and an operation that is repeated 200 times. */
const EVERYDAY = lines(`
a = text(2e4) | a.indexOf("Z")
a = text(2e3) | a.split("Z")
a = text(2e3) | a.replace("1", "2")
a = text(500) | a.split("")
a = text(500) | [...a]
a = text(2e3) | encodeURIComponent(a)
a = text(2e3) | decodeURIComponent(a)
a = text(1e5) | a += a.endsWith("x") ? "" : "y"
a = list(2e3) | a.includes(2)
a = list(500).map((k) => String(k).padEnd(64)) | a.includes(text(64, "a"))
a = list(500) | a.join()
a = list(2e3) | Math.max(...a)
a = list(2e3) | a.push(a.shift())
a = list(2e3) | a.splice(1, 1, 0)
a = wide(8) | ({ ...a })
a = wide(8), key = "k1" | a[key] = i
a = new Date(0) | a.toDateString()
`).map((line) => `let ${line.replace(" | ", "; for (let i = 0; i < 200; i++) ")}`);

test("everyday operations have low prices", () => {
  const run = runnerOf(EVERYDAY, COUNTED);
  expect(EVERYDAY.map((body) => run(body) ?? Math.round(work.units)).join(" ")).toMatchInlineSnapshot(
    `"409 202 3192 6139 6195 5156 5156 14023 366 3044 14744 8316 470 460 345 91 304"`,
  );
});

/** The costly operands of those operations. */
const STILL_COSTLY = lines(`
a = text(2e4) | a.indexOf("12")
a = text(2e4) | a.split("12")
a = text(2e4) | a.replace("1", "2")
a = text(400, "語") | [...a]
a = text(400, "語") | encodeURIComponent(a)
a = list(4e3).fill(text(40)) | a.includes(text(39) + 2)
a = list(200).fill(text(256)), b = text(255) + 2 | a.includes(b)
a = list(400) | ((...all) => all)(...a)
a = new Proxy(wide(16), {}) | for (let j = 0; j < 6; j++) ({ ...a })
a = {} | for (let j = 0; j < 16; j++) a["k" + j + i] = 1
`).map((line) => `let ${line.replace(" | ", "; for (let i = 0; i < 1000; i++) ")}`);
const stillCostly = runnerOf(STILL_COSTLY, COUNTED, 10_000);

test.each(STILL_COSTLY)("the size still counts in: %s", (body) => {
  expect(() => stillCostly(body)).toThrow("limit of 10000 units of work");
});

test("with the parameter limitsLevel, a version has more room for sizes, and no more for steps", () => {
  const copying = (count: number) => `const a = list(1e4); for (let i = 0; i < ${count}; i++) a.slice()`;
  const bodies = [copying(12_000), copying(15_000), "let n = 6e6; while (n--);"];
  const kept = runnerOf(bodies, { ...COUNTED, limitsLevel: 7 });
  const renewed = runnerOf(bodies, COUNTED);
  expect(kept(copying(12_000))).toBeNull();
  expect(() => renewed(copying(12_000))).toThrow("limit of 200000 units");
  expect(() => kept("let n = 6e6; while (n--);")).toThrow("limit of 200000 units");
  expect(() => kept(copying(15_000))).toThrow("limit of 200000 units");
  expect(work.units).toBe(4_200_000);
});

test("a sum of thousands of terms compiles", () => {
  const body = `const a = 1; return a${" + a".repeat(3_499)}`;
  expect(runnerOf([body], COUNTED)(body)).toBe(3_500);
});

test.each([
  ["the words of an error", "try { a } catch (e) { console.assert(1, e + '') }", "a }", "another }"],
  ["the hidden members of a function", "Object.assign({}, function () { 'a' })", "'a'", "'use strict'"],
])("a count does not depend on %s", (_, body, part, other) => {
  const bodies = [body, body.replace(part, other)];
  const run = runnerOf(bodies, COUNTED);
  const [first, second] = bodies.map((each) => run(each) ?? work.units);
  expect(second).toBe(first);
});

test("the prices stay as they are, because they decide results", () => {
  const bodies = COSTLY.map((body) => body.replace("i < 1000", "i < 2"));
  const run = runnerOf(bodies, COUNTED);
  const steps = bodies.map((body) => run(body) ?? Math.round(100 * work.units));
  expect(steps.join(" ")).toMatchInlineSnapshot(
    `"164282 164282 164282 29273 29526 29437 29317 29283 29352 39467 29439 24304 24409 24409 84502 170510 92905 30833 45557 41891 293793 59811 56927 13875 14007 19995 43295 33485 39569 31858 136409 10195 12737 12493 172380 11110 9061 2585"`,
  );
});

test("a count does not depend on earlier calls", () => {
  const leaves = "const a = text(500); a + a; ({})[text(2e4)]; Array.prototype[5e3] = 1";
  const reads = "text(1000)[0]; ({})[text(2e4, 'b')]; for (const key in Array.prototype);";
  const run = runnerOf([leaves, reads], COUNTED);
  const [first, , second] = [reads, leaves, reads].map((body) => run(body) ?? work.units);
  expect(second).toBe(first);
});

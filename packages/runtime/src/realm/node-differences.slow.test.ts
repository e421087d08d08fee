// Pins the results on whichever Node runs the test. tests/lab/node-versions.soak.test.ts compares two versions.
import { Random } from "@destiny/core/kernel/random";
import { NEWEST_FEATURE_LEVEL } from "@destiny/core/kernel/rules";
import { decodeJson, encodeJson } from "@destiny/core/service/values/canonical-json";
import { relativeCost } from "@destiny/testkit/processor-time";
import { expect, onTestFinished, test } from "vitest";
import { setGuardPolicy } from "../determinism/guard/guard-policy.ts";
import { runGuarded } from "../determinism/guard/guarded-invocation.ts";
import { placeInRealm } from "../placement/placement.ts";
import { isPlainPart, isPlainUrl } from "./plain-urls.ts";
import type { RealmVersion } from "./realm-program.ts";
import { RealmService } from "./realm-service.ts";
import { readUrlLibrary } from "./url-library.ts";

const VERSION = { name: "s", version: "1", allow: [] } as const;

/** The result or the caught message of each expression, and its work. */
function evaluate(expressions: readonly string[]): { result: unknown; units: number }[] {
  const content = `import { defineService } from "destiny"; import crypto from "node:crypto"; import url from "node:url";
    const all = [${expressions.map((each) => `() => (${each})`)}];
    const run = (_, at) => { try { return all[at](); } catch (error) { return error.code ?? error.message; } };
    export default defineService({ name: "s", initial: () => ({}), commands: { run } });`;
  const modules = [{ path: "/app/service.mjs", content, exports: null, imports: {} }];
  const placed = placeInRealm(() => modules, VERSION as never) as RealmVersion;
  onTestFinished(setGuardPolicy(VERSION));
  const service = new RealmService(placed);
  service.state.setFeatureLevel?.(NEWEST_FEATURE_LEVEL);
  return expressions.map((_, at) => {
    const work = { units: 0 };
    const result = runGuarded(undefined, () =>
      service.apply(encodeJson(["run", at]), { work, check() {} } as never),
    );
    return { result: decodeJson(result), units: work.units };
  });
}

const PRIVATE_KEY = (version: string): string =>
  `{ key: Buffer.from("302e0201${version}300506032b657004220420${"07".repeat(32)}", "hex"), format: "der", type: "pkcs8" }`;
const JWK = `crypto.createPrivateKey(${PRIVATE_KEY("00")}).export({ format: "jwk" })`;
const NO_PRIVATE_KEY = expect.stringContaining("needs a private key for Ed25519");

const DISPUTED: Record<string, unknown> = {
  'new URL("https://a\\u10a0.com").host': "xn--a-9us.com",
  'new URL("https://xn--z")': "ERR_INVALID_URL",
  'new URL("a^b", "http://h/c/").href': "http://h/c/a%5Eb",
  'new URL("constructor://a").origin': "null",
  'Object.assign(new URL("http://a:8"), { port: "x" }).port': "8",
  '((u, p = u.searchParams) => ((u.host = "\\u00fc"), p.append("b", "c"), u.href))(new URL("http://a/?a"))':
    "http://xn--tda/?a=&b=c",
  '[url.domainToASCII("xn--z"), url.domainToUnicode("xn--tda.DE"), url.fileURLToPath("file:///a%20b")]': [
    "",
    "ü.de",
    "/a b",
  ],
  "[1].map({})": "the value is not a function",
  '[1].map("a")': "a is not a function",
  "({}).items.map()": "Cannot read properties of undefined (reading 'map')",
  "((order) => order.map())({})": "order.map is not a function",
  "((order) => order?.a.b?.c())({ a: { b: {} } })": "order?.a.b?.c is not a function",
  '[1].map("a".repeat(100_000))': "the value is not a function",
  "[].sort(1)": "The comparison function must be either a function or undefined",
  "2n ** -1n": "Exponent must be positive",
  "new Date(NaN).setHours(1, 1n)": "Cannot convert a BigInt value to a number",
  "[...new Uint8Array(2).fill(7, undefined, 1)]": [7, 0],
  '((d) => ["ef", "bbbf61", "efbbbf"].map((hex) => d.decode(Buffer.from(hex, "hex"), { stream: true })))(new TextDecoder())':
    ["", "a", "\ufeff"],
  "Object.seal(Uint8Array.of(1))": "a typed array with items cannot be sealed",
  "Symbol.dispose.description": "Symbol.dispose",
  'eval("import.source(0)")': "the code is not valid in ECMAScript 2026",
  'Function("import.source(0)")': "the code is not valid in ECMAScript 2026",
  '[Buffer.from("ab").indexOf("b", 0, null), Buffer.of(0, 97, 0, 0, 97, 0).indexOf("a", "utf16le")]': [1, 4],
  'Buffer.from("61eda080efbfbd", "hex").indexOf("\\ud800")': 4,
  'crypto.hash("RSA-sha512-256", "a") === crypto.hash("sha512-256", "a")': true,
  'crypto.pbkdf2Sync("a", "b", 1, 0, "sha1")': "crypto.pbkdf2Sync() needs a length above 0",
  '((c) => (c.update("a"), c.setAAD(Buffer.of(1))))(crypto.createCipheriv("chacha20-poly1305", Buffer.alloc(32), Buffer.alloc(12)))':
    "setAAD() must be called before update()",
  [`crypto.createPrivateKey(${PRIVATE_KEY("08")})`]: NO_PRIVATE_KEY,
  [`crypto.createPrivateKey({ key: { ...${JWK}, x: "A".repeat(43) }, format: "jwk" })`]: NO_PRIVATE_KEY,
  [`crypto.createPrivateKey({ key: ${JWK}, format: "jwk" }).type`]: "private",
  [`crypto.verify(null, Buffer.of(), { key: ${JWK}, format: "jwk", saltLength: -4 }, Buffer.alloc(64))`]:
    "saltLength must be at least -3",
};

test("what versions of Node dispute has one result", () => {
  expect(evaluate(Object.keys(DISPUTED)).map(({ result }) => result)).toEqual(Object.values(DISPUTED));
});

test("base64 skips every character that is not in its alphabet, and hex ends there", () => {
  const text = '"YW\\u0141J\\u013dj"';
  const expressions = [
    `Buffer.from(${text}, "base64").toString()`,
    'Buffer.from("616263\\u0141\\u0141", "hex").toString()',
    `Buffer.alloc(3, ${text}, "BASE64URL").toString()`,
    `((bytes) => (bytes.write(${text}, 0, 3, "base64"), bytes.toString()))(Buffer.alloc(3))`,
    `crypto.createHash("md5").update(${text}, "base64").digest("hex") === crypto.hash("md5", "abc") && "abc"`,
  ];
  expect(evaluate(expressions).map(({ result }) => result)).toEqual(expressions.map(() => "abc"));
});

test.each([
  "floats[0] = value",
  "floats[0] = 1, floats[0] += value",
  "floats.fill(value)",
  "floats.set([value])",
  "floats.set({ length: 1, 0: value })",
  "new DataView(floats.buffer).setFloat64(0, value, true)",
  "Buffer.from(floats.buffer).writeDoubleLE(value)",
  "floats = new Float64Array([value])",
  "floats = Float64Array.of(value)",
  "floats = Float64Array.from([value])",
  "floats = floats.map(() => value)",
  "floats = floats.with(0, value)",
])("%s writes every NaN with the same bits", (code) => {
  const unusual = "new Float64Array(BigUint64Array.of(0xfff9000000000001n).buffer)[0]";
  const written = `[...new Set([undefined, -undefined, ${unusual}].flatMap((value) =>
    Array.from({ length: 100 }, () => {
      let floats = new Float64Array(1); ${code};
      return new BigUint64Array(floats.buffer)[0].toString(16);
    })))]`;
  expect(evaluate([written])[0]?.result).toEqual(["7ff8000000000000"]);
});

test("a view of floating-point numbers leaves its bytes as they are", () => {
  const viewed = "Buffer.from(new Float64Array(Buffer.alloc(8, 255).buffer).buffer).toString('hex')";
  expect(evaluate([viewed])[0]?.result).toBe("ff".repeat(8));
});

test("an error that a service has made keeps its message", () => {
  const message = "the option filter is not a function";
  const makers = ["new Error", "new TypeError", "TypeError", "new (class extends TypeError {})"];
  const thrown = makers.map((make) => `(() => { throw ${make}("${message}"); })()`);
  expect(evaluate(thrown).map(({ result }) => result)).toEqual(makers.map(() => message));
});

const catchingOften = (code: string, length: number): string =>
  `((text, error) => { for (let at = 0; at < 100; at++) try { ${code}; } catch {} return 1; })("a".repeat(${length}), new TypeError())`;

test("a catch counts the value that V8 has copied into the message", () => {
  const lengths = [1e3, 1e5, 2e5];
  const expressions = lengths.map((length) => catchingOften("Map.prototype.get.call(text)", length));
  const [short = 0, long = 0, twice = 0] = evaluate(expressions).map(({ units }) => units);
  expect(long).toBeGreaterThan(2 * short);
  expect((twice - short) / (long - short)).toBeCloseTo(2, 0);
});

/** Uses up the work of one call in an empty loop. */
const reachLimit = (): void => expect(() => evaluate(["(() => { for (;;); })()"])).toThrow("units of work");

test("a loop that catches errors which quote a long text soon reaches its limit", () => {
  const often = catchingOften("for (;;) try { Map.prototype.get.call(text); } catch {}", 1e7);
  const run = () => expect(() => evaluate([often])).toThrow("units of work");
  expect(relativeCost(run, reachLimit)).toBeLessThan(50);
});

test("the time of a catch does not grow with a message that the service has set", () => {
  const often = catchingOften("error.message = at + text; throw error", 1e7);
  const run = () => expect(evaluate([often, often, often]).map(({ result }) => result)).toEqual([1, 1, 1]);
  expect(relativeCost(run, reachLimit)).toBeLessThan(6);
});

test("a plain URL has Node's result, and only any other pays for the library", () => {
  const often = (code: string) => `Array.from({ length: 100 }, () => ${code})[0]`;
  const plain = [
    'new URL("https://shop.example:8443/stra\\u00dfe/a%20b?q=1#top").href',
    'new URL("items/1?a", "http://127.0.0.1/").href',
    'Object.assign(new URL("https://a.example"), { pathname: "/b", search: "c" }).href',
    'new URL("https://a.example/annual report.pdf?q=a b#c d").href',
    'new URL("mailto:a@b.example").pathname',
    '(/(b)/.test("b"), new URL("https://a.example"), RegExp.$1)',
  ];
  const expressions = [...plain, 'new URL("https://b\\u00fccher.example/a b/../c").href'].map(often);
  const outcomes = evaluate(expressions);
  expect(outcomes.map(({ result }) => result)).toEqual(
    expressions.map((each) => new Function(`return ${each}`)()),
  );
  expect(outcomes.map(({ units }) => Math.round(units)).join(" ")).toMatchInlineSnapshot(
    `"1770 937 2322 1098 827 985 6502"`,
  );
});

test("a call that has used its room for sizes has further room for the library", () => {
  const call = `("a".repeat(79_000_000), Array.from({ length: 300 }, () => new URL("https://\\u00fc.example").host)[0])`;
  expect(evaluate([call])[0]?.result).toBe("xn--tda.example");
});

test("Node parses and changes plain URLs as the library does", () => {
  const random = new Random(1);
  const pick = (pieces: string): string => {
    const list = pieces.split(" ");
    return list[random.below(list.length)] ?? "";
  };
  const tail = (): string =>
    Array.from({ length: random.below(6) }, () =>
      pick("/ / . .a a. %2e % %41 ? # : @ [ ' ~ ü 😀 \ud800 ^ | \\ c: _").replace("_", " "),
    ).join("");
  const outcomes = [URL, readUrlLibrary()().URL].map(
    (Parser) => (text: string, base: string | undefined, change: object) => {
      const { href, origin, host, pathname, search } = Object.assign(
        Parser.parse(text, base) ?? new Parser("x:"),
        change,
      );
      return [href, origin, host, pathname, search].join(" ");
    },
  );
  let compared = 0;
  while (compared < 3_000) {
    const start = pick(
      "http://a HTTPS://A-.b:443 ws://1.2.3.4:99999 wss://256.0.0.1 http://0x1 http://1.a data:a mailto:a  ",
    );
    const text = start + tail();
    const base = random.below(2) === 0 ? `http://b/${tail()}` : undefined;
    const value = tail();
    if (!isPlainUrl(text, base) || !isPlainPart(value)) continue;
    const change = { [pick("pathname search hash other")]: value };
    const [native, library] = outcomes.map((outcome) => outcome(text, base, change));
    expect(native, JSON.stringify([text, base, change])).toBe(library);
    compared += 1;
  }
});

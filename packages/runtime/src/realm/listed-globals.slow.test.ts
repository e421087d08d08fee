import crypto from "node:crypto";
import { builtinModules, createRequire } from "node:module";
import { gzipSync } from "node:zlib";
import { NEWEST_FEATURE_LEVEL } from "@destiny/core/kernel/rules";
import { decodeJson, encodeJson } from "@destiny/core/service/values/canonical-json";
import { failureText } from "@destiny/core/service/values/failure-text";
import { expect, onTestFinished, test, vi } from "vitest";
import { setGuardPolicy } from "../determinism/guard/guard-policy.ts";
import { runGuarded } from "../determinism/guard/guarded-invocation.ts";
import { VIOLATION_GUARD } from "../determinism/guard/violations.ts";
import { describeError } from "../determinism/output/error-description.ts";
import { placeInRealm } from "../placement/placement.ts";
import { Realm } from "./realm.ts";
import { RealmService } from "./realm-service.ts";

const LIBRARY = "/app/node_modules/library/index.js";
const MODULES = ["assert", "crypto", "events", "fs", "os", "path", "util", "zlib"];
const require = createRequire(import.meta.url);

/** A service whose command evaluates one of the expressions. Throws if the program cannot run. */
function serviceOf(expressions: string[], { top = "", library = "", allow = [] as "environment"[] } = {}) {
  const content = `import { defineService } from "destiny"; import library from "library"; ${top}
    ${MODULES.map((name) => `import ${name} from "node:${name}";`).join("")}
    const all = [${expressions.map((each) => `(state) => (${each})`)}];
    export default defineService({ name: "s", initial: () => ({}), commands: { run: (state, at) => all[at](state) } });`;
  const modules = [
    { path: "/app/service.mjs", content, exports: null, imports: { "import library": LIBRARY } },
    { path: LIBRARY, content: library, exports: [], imports: {} },
  ];
  const placed = placeInRealm(() => modules, { name: "s", version: "1", allow } as never);
  if (typeof placed !== "object") throw new Error(placed);
  onTestFinished(setGuardPolicy({ allow }));
  const service = new RealmService(placed);
  service.state.setFeatureLevel?.(NEWEST_FEATURE_LEVEL);
  const run = (at: number, work = { units: 0 }) =>
    runGuarded(undefined, () =>
      decodeJson(service.apply(encodeJson(["run", at]), { work, check() {} } as never)),
    );
  return {
    realm: placed.program.realm,
    run,
    outcomes: () => expressions.map((_, at) => outcomeOf(() => run(at))),
  };
}

function outcomeOf(run: () => unknown, describe = failureText): unknown {
  try {
    return run();
  } catch (error) {
    return `failed: ${describe(error)}`;
  }
}

const pem = (key: crypto.KeyObject): string =>
  JSON.stringify(key.export({ format: "pem", type: key.type === "public" ? "spki" : "pkcs8" }));
const ED = crypto.generateKeyPairSync("ed25519");
const EC = crypto.generateKeyPairSync("ec", { namedCurve: "P-256" });
const RSA = crypto.generateKeyPairSync("rsa", { modulusLength: 1024 });
const bytes = (of: Buffer): string => `Buffer.from("${of.toString("hex")}", "hex")`;
const signed = (key: crypto.KeyObject): string => bytes(crypto.sign("sha256", Buffer.from("a"), key));
const PACKED = bytes(gzipSync("ab".repeat(50_000)));

const ORDINARY = [
  'Buffer.from("gr\\u00fc\\u00df").toString("base64url")',
  'Buffer.concat([Buffer.from([1, 2]), Uint8Array.of(3), Buffer.alloc(3, "ab")], 5)',
  '((b) => [b.writeUInt32BE(7, 1), b.slice(1).fill(9, 0, 1), b.readUint16LE(1), b.write("a", 7), b])(Buffer.alloc(8))',
  '((b) => [b.indexOf("c", 3), b.lastIndexOf(97), b.includes("x"), b.toString("utf8", 1, 3), String(b)])(Buffer.from("abcabc"))',
  "((b) => [b.copy(b, 1, 0, 2), b.map((x) => x + 1), b.equals(b), Buffer.compare(b, b.subarray(1))])(Buffer.of(1, 2, 3))",
  "[Buffer.from(Uint8Array.of(1, 2, 3).buffer, 1, 1), Buffer.from(Buffer.of(4).toJSON()), Buffer.of() instanceof Uint8Array]",
  '[atob("YQ=="), btoa("a"), new TextEncoder().encode("\\u00fc"), new TextDecoder().decode(Uint8Array.of(195, 188))]',
  '((u) => (u.searchParams.append("c", "d e"), u.port = 8, [u, u.origin, [...u.searchParams]]))(new URL("b?a=1", "http://x/"))',
  '((p) => [p.getAll("a"), p.has("a"), p.delete("b"), String(p), URL.canParse("a")])(new URLSearchParams({ a: 1, b: 2 }))',
  '[crypto.createHash("sha256").update("a").copy().digest(), crypto.createHmac("sha512", "k").update("a").digest("hex")]',
  '[crypto.hash("sha1", "a"), crypto.pbkdf2Sync("a", "b", 9, 40, "sha256"), crypto.scryptSync("a", "b", 8, { N: 16 })]',
  'Buffer.from(crypto.hkdfSync("sha256", "a", "b", "c", 8))',
  '((c) => [c.update("a"), c.final(), c.getAuthTag()])(crypto.createCipheriv("aes-128-gcm", Buffer.alloc(16), Buffer.alloc(12)))',
  'crypto.createCipheriv("aes-128-cbc", Buffer.alloc(16), Buffer.alloc(16)).final("hex")',
  `crypto.verify(null, Buffer.of(1), ${pem(ED.publicKey)}, crypto.sign(null, Buffer.of(1), ${pem(ED.privateKey)}))`,
  `["a", "b"].map((text) => crypto.verify("sha256", Buffer.from(text), ${pem(EC.publicKey)}, ${signed(EC.privateKey)}))`,
  `crypto.createVerify("RSA-SHA256").update("a").verify(${pem(RSA.publicKey)}, ${signed(RSA.privateKey)})`,
  `crypto.createPublicKey({ format: "jwk", key: crypto.createPublicKey(${pem(EC.publicKey)}).export({ format: "jwk" }) }).export({ format: "der", type: "spki" })`,
  `crypto.hash("md5", zlib.gunzipSync(${PACKED}))`,
  '[path.join("a", "../b"), path.parse("/a/b.c").ext, path.relative("/a", "/b")]',
  '((e, seen) => (e.once("a", (x) => seen.push(x)).prependListener("a", () => seen.push(0)), [e.emit("a", 1), e.emit("a", 2), e.removeAllListeners().emit("a"), seen]))(new (class extends events {})(), [])',
  '[[[1], [1]], [[1], ["1"]], [{ a: 1 }, { b: 1 }], [[], {}], [new Date(1), new Date(2)], [new Map([[1, [2]]]), new Map([[1, [3]]])], [new Set([1]), new Set([1])]].map(([a, b]) => util.isDeepStrictEqual(a, b))',
  '[assert.deepEqual([1], ["1"]), assert.strict.notEqual(1, "1"), assert.match("a", /a/)]',
  '((c) => [c[0] === c[1].get(1), c[2], c[3], c[4].name, c[4].cause])(((o) => structuredClone([o, new Map([[1, o]]), new Date(5), Uint16Array.of(1, 2).subarray(1), new RangeError("a", { cause: [1] })]))({}))',
];

test("the listed functions give the results of Node's own", () => {
  const expressions = ORDINARY.map((each) => `JSON.stringify(${each})`);
  const inNode = expressions.map((each) =>
    new Function(...MODULES, `return ${each}`)(...MODULES.map((name) => require(name))),
  );
  expect(serviceOf(expressions).outcomes()).toEqual(inNode);
});

/** The objects that members lead to, each with its shortest path. */
function reachable(roots: Record<string, unknown>): Map<object, string> {
  const found = new Map<object, string>();
  const add = (value: unknown, path: string): unknown =>
    Object(value) === value && !found.has(value as object) && found.set(value as object, path);
  for (const [name, root] of Object.entries(roots)) add(root, name);
  for (const [owner, path] of found) {
    if (path.endsWith(".env")) continue;
    for (const key of namesOf(owner))
      add(
        outcomeOf(() => Reflect.get(owner, key)),
        `${path}.${key}`,
      );
    // The realm's errors inherit from the replica's, which recognises them by that.
    if (!path.endsWith("Error.prototype")) add(Object.getPrototypeOf(owner), `${path}.__proto__`);
  }
  return found;
}

const namesOf = (owner: object): string[] => Object.getOwnPropertyNames(owner).sort();

function listOf(found: readonly [object, string][]): string {
  const lines = found.flatMap(([owner, path]) => {
    const names = path.endsWith(".env")
      ? []
      : namesOf(owner).filter((name) => !/^(length|name|prototype|constructor|toJSON)$/.test(name));
    return names.length === 0 ? [] : [`${path.replace("global.", "")}: ${names.join(" ")}\n`];
  });
  return lines.sort().join("");
}

function reachableIn(realm: Realm): [object, string][] {
  const modules = builtinModules.map((name) => [`node:${name}`, realm.provided(name)] as const);
  return [
    ...reachable({
      global: realm.global,
      "Object.prototype": realm.global.Object.prototype,
      "Function.prototype": realm.global.Function.prototype,
      ...Object.fromEntries(modules),
    }),
  ];
}

test("a service reaches only the recorded members, and none is changeable or of the process", async () => {
  const found = reachableIn(serviceOf([]).realm);
  // Intl's getters make a new function at each read.
  const isOpen = (each: object, path: string) =>
    (Object.isExtensible(each) && !/Intl.*\.(compare|format)$/.test(path)) ||
    (each instanceof Object && !(each instanceof Error));
  expect(found.filter(([each, path]) => isOpen(each, path)).map(([, path]) => path)).toEqual([
    "global",
    "node:process.env",
  ]);
  await expect(listOf(found)).toMatchFileSnapshot("listed-globals.txt");
});

test("a version of level 9 reaches the members that release 0.9.0 has recorded", () => {
  expect(crypto.hash("sha256", listOf(reachableIn(new Realm({ hasNode26: false }))))).toBe(
    "26a60a659e0725d3a4afeb5707ec65a724f098eb13bb9c5cfec638b428344b6c",
  );
});

test("the listed functions return only objects of the realm", () => {
  const top =
    "const isOwn = (v) => Object(v) !== v || (Object.prototype.isPrototypeOf(v) && [v.buffer, ...Object.values(v)].every(isOwn));";
  expect(
    serviceOf(
      ORDINARY.map((each) => `isOwn(${each})`),
      { top },
    ).outcomes(),
  ).toEqual(ORDINARY.map(() => true));
});

test("a costly function fails at the call's limit", () => {
  const often = (use: string) => `Array.from({ length: 20_000 }, () => void ${use}).length`;
  const uses = [
    "Buffer.alloc(2 ** 30).length",
    'crypto.pbkdf2Sync("a", "b", 1e7, 32, "sha256").length',
    'crypto.scryptSync("a", "b", 8, { p: 100 }).length',
    'big.indexOf(Buffer.alloc(1e4, "ab"))',
    'URL.canParse("http://" + "\\u00fc".repeat(1e5))',
    `zlib.gunzipSync(Buffer.concat(Array(1e3).fill(${PACKED}))).length`,
    often('big.toString("hex")'),
    often('crypto.createHash("sha256").update(big)'),
    often("new TextDecoder().decode(big)"),
    often(`crypto.verify(null, Buffer.of(), ${pem(ED.publicKey)}, Buffer.alloc(64))`),
  ];
  const { outcomes } = serviceOf([often("0"), ...uses], { top: "const big = Buffer.alloc(1e5);" });
  expect(outcomes()).toEqual([20_000, ...uses.map(() => expect.stringContaining("units of work"))]);
});

test("the listed functions count the recorded steps", () => {
  const uses = ORDINARY.map((each) => `void (${each})`).filter((each) => !/KEY|gunzip/.test(each));
  const { run } = serviceOf(uses);
  const steps = uses.map((_, at) => {
    const work = { units: 0 };
    run(at, work);
    return Math.round(100 * work.units);
  });
  expect(steps.join(" ")).toMatchInlineSnapshot(
    `"2748 3544 3758 4150 4076 3774 5691 8830 8723 9738 33227 6857 8550 7291 5543 5786 8502 3128 9217"`,
  );
});

test("the use of anything else fails the call, and names what was used", () => {
  const uses = {
    WebAssembly: "WebAssembly.validate()",
    SharedArrayBuffer: "new SharedArrayBuffer(1)",
    Atomics: "Atomics.wait()",
    Event: 'new Event("a").timeStamp',
    File: '(() => { try { new File([], "a"); } catch { return 0; } })()',
    "process.pid": "process.pid",
    "process.execPath": "process.execPath",
    "process.cwd()": "process.cwd()",
    "os.hostname()": "os.hostname()",
    "async_hooks.AsyncLocalStorage": "new AsyncLocalStorage()",
    "v8.serialize": "v8.serialize(1)",
    "fs.promises.stat": 'fs.promises.stat("a")',
    "zlib.gzipSync": 'zlib.gzipSync("a")',
    "crypto.createECDH": 'crypto.createECDH("secp256k1")',
    "the hash function sm3": 'crypto.createHash("sm3")',
    "a private key for Ed25519": `crypto.sign("sha256", Buffer.of(), ${pem(EC.privateKey)})`,
    "util.inspect": "util.inspect(1)",
    Intl: "new Intl.Collator() && 0",
  };
  const top = 'import { AsyncLocalStorage } from "node:async_hooks"; import * as v8 from "node:v8";';
  expect(serviceOf(Object.values(uses), { top }).outcomes()).toEqual(
    Object.keys(uses).map((name) => expect.stringContaining(name)),
  );
});

test.each([
  ["const id = process.pid;", "process.pid cannot be used"],
  ["const text = (1000).toLocaleString();", "toLocaleString() cannot be used"],
])("%s keeps a program from loading", (top, cause) => {
  expect(() => serviceOf([], { top })).toThrow(cause);
});

test("a package finds the same process and paths on every machine", () => {
  const library =
    "module.exports = [process.pid, process.version, Object.keys(process.env), __filename, typeof Object.groupBy, typeof Promise.try]";
  expect(serviceOf(["library", "import.meta.url"], { library }).outcomes()).toEqual([
    [1, "v20.19.0", [], "/service/1/module.js", "function", "function"],
    "file:///service/0/module.js",
  ]);
});

test("a package loads that patches Intl.DurationFormat where it finds a prototype, as the polyfill of Temporal does", () => {
  const library = `"use strict";
    if (Intl.DurationFormat?.prototype) Intl.DurationFormat.prototype.format = () => "patched";
    module.exports = "loaded";`;
  expect(serviceOf(["library"], { library }).outcomes()).toEqual(["loaded"]);
});

test("the console prints copies of a service's values, and an error with its frames", () => {
  const log = vi.spyOn(console, "log").mockReturnValue();
  onTestFinished(() => log.mockRestore());
  serviceOf(['(state.a = [1], console.log("is", state, new Set([2]), new Error("b")))']).run(0);
  expect(log.mock.calls).toStrictEqual([
    ["is", { a: [1] }, new Set([2]), expect.stringContaining("service.mjs:3")],
  ]);
});

test("a definition can allow the environment", () => {
  const { outcomes } = serviceOf(["process.pid", "process.cwd()", "os.arch()"], { allow: ["environment"] });
  expect(outcomes()).toEqual([process.pid, process.cwd(), process.arch]);
});

test("the log gets an error's frames and Node's words, and the service does not", () => {
  const stackOf = (code: string) => `(() => { try { ${code}; } catch (error) { return error.stack; } })()`;
  const { run } = serviceOf([
    '(Error.prepareStackTrace = (_, sites) => String(sites), new Error("a").stack)',
    stackOf("Object.freeze(state)"),
    stackOf('new URL("a")'),
    'new URL("a")',
  ]);
  expect([run(0), run(1), run(2)]).toEqual([
    "Error: a",
    expect.stringMatching(/^.*frozen.*$/),
    "TypeError: URL has refused its input",
  ]);
  expect(outcomeOf(() => run(3), describeError)).toMatch(
    /\/app\/service\.mjs:3.*caused by TypeError: Invalid URL/s,
  );
});

test("a Buffer shows no other bytes", () => {
  const sizes = [
    'Buffer.from("abc")',
    "Buffer.allocUnsafe(3)",
    "Buffer.concat([Buffer.of(1, 2, 3)])",
    "loaded",
  ];
  const { outcomes } = serviceOf(
    sizes.map((each) => `${each}.buffer.byteLength`),
    { top: 'const loaded = Buffer.from("abc");' },
  );
  expect(outcomes()).toEqual([3, 3, 3, 3]);
});

const THROWING = [
  'assert(false, "too low")',
  'assert.strictEqual(1, 2, "too low")',
  'assert.fail(Object.assign(new Error("too low"), { code: "ERR_LOW" }))',
  "assert.equal(1, 2)",
  "null.a",
];

test("callers get the texts of assertions, and none of V8's", () => {
  const texts = [
    "too low",
    "too low",
    "too low",
    "assert.equal() has failed",
    "the service threw a TypeError",
  ];
  expect(serviceOf(THROWING).outcomes()).toEqual(texts.map((text) => `failed: ${text}`));
});

test("outside the realm, callers get an assertion's own text and none of Node's", () => {
  onTestFinished(setGuardPolicy({ allow: [] }));
  const outcomes = THROWING.map((each) =>
    outcomeOf(() => VIOLATION_GUARD.call(() => new Function("assert", each)(require("node:assert")))),
  );
  expect(outcomes).toEqual(
    [/too low$/, /too low$/, /logs have/, /logs have/, /TypeError$/].map((text) =>
      expect.stringMatching(text),
    ),
  );
});

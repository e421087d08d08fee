import { hash } from "node:crypto";
import { runInNewContext } from "node:vm";
import { NEWEST_FEATURE_LEVEL } from "@destiny/core/kernel/rules";
import type { Invocation } from "@destiny/core/service/interface/invocation";
import { decodeJson, encodeJson } from "@destiny/core/service/values/canonical-json";
import { packagedProgram } from "@destiny/testkit/packaged-program";
import { relativeCost } from "@destiny/testkit/processor-time";
import { randomPatterns } from "@destiny/testkit/random-patterns";
import { expect, test } from "vitest";
import { RealmProgram } from "../../realm-program.ts";
import { RealmService } from "../../realm-service.ts";
import { classOf } from "./code-points.ts";
import { casesOf, charactersOf } from "./unicode.ts";
import TABLES from "./unicode-17.json" with { type: "json" };

const ROUNDS = Number(process.env["DESTINY_PATTERN_ROUNDS"] ?? 300);
const SEED = Number(process.env["DESTINY_TEST_SEED"] ?? 1);

/** A constructed pattern runs in the matcher for its first short texts, and after a long one in V8 where it can. */
const OBSERVE = `(source, flags, texts) => {
  const regExp = new RegExp(source, flags);
  return texts.map((text) => {
    /(b)(e)/.test("a before");
    regExp.lastIndex = 0;
    const found = regExp.exec(text);
    const parts = found && [{ ...found }, found.indices?.groups, regExp.lastIndex];
    return [parts, RegExp.input, RegExp.$1, RegExp.lastParen, RegExp.leftContext, RegExp.rightContext];
  });
}`;
const HELPERS = `const LONG = "-".repeat(1100);
  const NOTE = "Dear Customer 12, " + "the pallets of your order have left our depot, and the carrier will call. ".repeat(7);
  const observe = ${OBSERVE};
  const inBoth = (source, flags, text) => observe(source, flags, [text, LONG, text]).map(([parts]) => parts?.[0][0] ?? null);
  const atLoad = [/[^\\P{Lu}]/iv.test("a"), new RegExp("(?i:a)b").test("Ab"), "a\\u{1f600}".split(/\\B/u).length];`;

/** Returns a function that evaluates an expression in a call. */
function newEvaluator(): (code: string) => { value: unknown; units: number } {
  const content = `${HELPERS}
    module.exports = require("destiny").defineService({ name: "s", rules: "0.7", initial: () => ({}), limits: { work: 30_000 },
      commands: { run: (_, code) => JSON.stringify([eval(code)]) } });`;
  const program = new RealmProgram(packagedProgram(content));
  const rules = { allowsEnvironment: false, isCounted: true };
  const service = new RealmService({ program, place: 0, rules });
  service.state.setFeatureLevel?.(NEWEST_FEATURE_LEVEL);
  return (code) => {
    const work = { units: 0 };
    const reply = service.apply(encodeJson(["run", code]), { work, check() {} } as Invocation);
    return { value: JSON.parse(decodeJson(reply) as string)[0], units: work.units };
  };
}

function unlessLimited<Result>(run: () => Result): Result | undefined {
  try {
    return run();
  } catch (error) {
    if (String(error).includes("exceeded its limit")) return undefined;
    throw error;
  }
}

const inCall = newEvaluator();
const inV8 = (code: string): unknown =>
  JSON.parse(runInNewContext(`${HELPERS} JSON.stringify([eval(code)])`, { code }))[0];
const callOf = (name: string, ...args: unknown[]): string => `${name}(...${JSON.stringify(args)})`;

test.each<[source: string, flags: string, text: string, found: string | null]>([
  ["(a\\1)+", "", "aab", "aa"],
  // No match begins or ends inside a surrogate pair.
  ["\\B", "u", "a😀b", null],
  ["(?!\\w)(?!😀)(?!$)", "v", "a😀b", null],
  ["(?<!^|😀)", "u", "😀", null],
  ["\\ude00|\\ud83d", "u", "😀", null],
  ["(\\ud83d)x\\1", "u", "\ud83dx😀", null],
  ["\\ude00", "", "😀", "\ude00"],
  // Under the flag v, the cases are added before any operation on sets.
  ["[^]", "v", "a", "a"],
  ["\\P{Lu}", "iv", "A1", "1"],
  ["\\P{Lu}", "iu", "A1", "A"],
  ["[^\\P{Lu}]", "iv", "1a", "a"],
  ["[^\\P{Lu}]", "iu", "1a", null],
  ["[\\w--b]", "iv", "Bbc", "c"],
  ["[\\p{Lu}--k]", "iv", "kK\u212aa", "a"],
  ["[[a-z]&&[B-D]&&\\q{c|dd}]", "iv", "bdC", "C"],
  ["[\\q{ab|abc|}--\\q{ABC}]", "iv", "aBc", "aB"],
  ["(?<=[\\q{a😀|b}])c.", "v", "c1a😀c2", "c2"],
  ["[\\q{abc|ab}a]bc", "v", "abc", "abc"],
  ["\\p{RGI_Emoji}", "v", "a👩🏽‍🚀", "👩🏽‍🚀"],
  // Cases and properties are those of Unicode 17.0.
  ["\\u{16ea0}", "iu", "\u{16ebb}", "\u{16ebb}"],
  ["\\ua7ce", "i", "\ua7cf", "\ua7cf"],
  ["(.)\\1", "iu", "ßẞ", "ßẞ"],
  ["(.)\\1|k|s", "i", "ßẞ\u212aſ", null],
  ["\\b.\\B.", "iu", "-ſ\u212a", "ſ\u212a"],
  ["\\p{sc=Sidt}\\p{Letter}", "u", "\u{10940}\u{323b0}", "\u{10940}\u{323b0}"],
  ["^(\\p{Extended_Pictographic}|\\p{Emoji_Component})+$", "u", "👍🏽", "👍🏽"],
  // The syntax of ECMAScript 2025.
  ["(?i:a)a", "", "AAa", "Aa"],
  ["\\p{Lu}|(?i:A|\\b)", "uy", "a", "a"],
  ["(?:(?<a>x)|(?<a>y))\\k<a>", "", "yxyy", "yy"],
])("/%s/%s on %j finds %j, in the matcher and in V8", (source, flags, text, found) => {
  const [first, , second] = inCall(callOf("inBoth", source, flags, text)).value as unknown[];
  expect([first, second]).toEqual([found, found]);
});

test.each([
  ["(", "", "Unterminated group"],
  ["(?x:a)", "", "Invalid group"],
  ["(?<a>x)(?<a>y)", "", "Duplicate capture group name"],
  ["(?<a>x|(?<a>y))", "", "Duplicate capture group name"],
  ["(?:(?<a>x)|y)(?:z|(?<\\u0061>y))", "", "Duplicate capture group name"],
  ["(?<a>x)|(?<a>?:y)", "", "Nothing to repeat"],
  ["(?<\\u{110000}>x)", "", "Invalid unicode escape"],
  ["\\p{sc=Seal}", "u", "Invalid property name"],
])("/%s/%s is invalid", (source, flags, reason) => {
  const { value } = inCall(`try { ${callOf("RegExp", source, flags)} } catch (error) { String(error) }`);
  expect(value).toBe(`SyntaxError: Invalid regular expression: /${source}/${flags}: ${reason}`);
});

test("a pattern that V8 may not know has its source, also in its copies", () => {
  const source = "(?i:a)/[/]\\/\n\\\n";
  const { value } = inCall(`const made = ${callOf("RegExp", source, "g")};
    [String(made), new RegExp(made, "y").source, structuredClone(made).source, /x/.compile(made).source,
      "1A///\\n\\n2".split(made), [..."bA".matchAll("(?i:a)")].length, RegExp("(?!)destiny:0061").test("a")]`);
  const escaped = "(?i:a)\\/[/]\\/\\n\\n";
  expect(value).toEqual([`/${escaped}/g`, escaped, escaped, escaped, ["1", "2"], 1, false]);
});

test("a source that V8 may not know is decoded once", () => {
  const code = 'for (;;) RegExp("(?i:" + "a".repeat(2_000) + ")").test("")';
  const reachLimit = (loop: string) => () => expect(() => inCall(loop)).toThrow("exceeded its limit");
  expect(relativeCost(reachLimit(code), reachLimit("for (;;);"))).toBeLessThan(50);
});

test("split gives any flags to the constructor of a subclass", () => {
  const code = `const constructor = { [Symbol.species]: function () { return /b/y; } };
    RegExp.prototype[Symbol.split].call({ constructor, flags: "other" }, "abc")`;
  expect(inCall(code).value).toEqual(["a", "c"]);
});

test("the standard also decides while a module loads", () => {
  expect(inCall("atLoad").value).toEqual([true, true, 1]);
});

test("the last match is the service's own, and no call sees that of another", () => {
  const code = `/(a)/.exec("ab")[1] = "x"; "É".toLowerCase(); /^\\d{3}/m.test(LONG + "123"); [RegExp.$1, RegExp.$_]`;
  expect(inCall(code).value).toEqual(["a", "ab"]);
  expect(inCall("[RegExp.$1, RegExp.$_]").value).toEqual(["", ""]);
});

test("random patterns have one result in both engines, and V8's where V8 is right", () => {
  const draw = randomPatterns(SEED);
  let compared = 0;
  for (let round = 0; round < ROUNDS; round += 1) {
    const { source, flags } = draw.regExp();
    const short = [draw.text(12), draw.text(12)];
    const sparse = Array.from({ length: 3 }, () => "-".repeat(draw.random.below(40)) + draw.text(6)).join("");
    const code = callOf("observe", source, flags, [...short, "-".repeat(1_000), ...short, sparse]);
    const outcome = unlessLimited(() => inCall(code));
    if (outcome === undefined) continue;
    const label = `/${source}/${flags}`;
    const own = outcome.value as unknown[];
    expect(own.slice(3, 5), label).toEqual(own.slice(0, 2));
    if (/i.*v/.test(flags) || (/[uv]/.test(flags) && /\\B|\(\?<?!/.test(source))) continue;
    expect(own, label).toEqual(inV8(code));
    compared += 1;
  }
  expect(compared).toBeGreaterThan(ROUNDS / 2);
});

test("the tables of Unicode stay as they are, because they decide results", () => {
  expect(hash("sha1", JSON.stringify(TABLES))).toMatchInlineSnapshot(
    `"3d4f61639deb3b4b6063d7b6b8ce6773a4262628"`,
  );
});

test.runIf(process.versions["unicode"] === "17.0")("the tables agree with V8's", () => {
  const planes = [0, 0xe000].map((first) =>
    Array.from({ length: first ? 0x2_6000 : 0xd800 }, (_, at) => first + at),
  );
  const all = planes.flat().reduce((text, code) => text + String.fromCodePoint(code), "");
  for (const name of ["gc=L", "gc=Cn", "scx=Latn", "ExtPict", "space"]) {
    const [key = "", value = null] = name.split("=");
    const own = new RegExp(`${classOf(charactersOf(key, value) ?? [], true)}+`, "gu");
    expect(all.match(own)?.join() === all.match(new RegExp(`\\p{${name}}+`, "gu"))?.join(), name).toBe(true);
  }
  const cased = all.match(/\p{Changes_When_Casemapped}/gu)?.join("") ?? "";
  for (const flags of ["gi", "giu"])
    for (const [each] of cased.matchAll(flags === "gi" ? /[\0-\ud7ff\ue000-\uffff]/g : /./gu)) {
      const code = each.codePointAt(0) as number;
      const own = classOf(casesOf(flags === "giu").close([code, code + 1]), true);
      expect(cased.match(new RegExp(own, "gu"))?.join()).toBe(cased.match(new RegExp(each, flags))?.join());
    }
});

const EVERYDAY = String.raw`/urgent|asap|immediately/i.test(NOTE)
/\b(late|delay(ed)?|overdue)\b/i.test(NOTE)
/\b[A-Z]{2}\d{2}[A-Z0-9]{11,30}\b/.test(NOTE)
/https?:\/\/\S+/.test(NOTE)
/(\w+)@(\w+)\.com/.test(NOTE)
/^[^\s@]+@[^\s@]+\.[^\s@]+$/.test("maria.schneider@mail.example.com")
/^(?<year>\d{4})-(\d\d)-(\d\d)$/.exec("2027-03-01")
/^[\p{L} .'-]+$/u.test("José-María Müller")
/^\p{RGI_Emoji}+$/v.test("👍🏽😀")
/\b(\w+) \1\b/i.test("it is IS")
NOTE.split(/\s+/)
NOTE.replace(/(\w+) (\w+)/g, "$2 $1")
NOTE.match(/\d+/g)
new RegExp("^ab" + i, "i").test(NOTE)`.split("\n");
const repeated = (code: string): string => `let last; for (let i = 0; i < 100; i += 1) last = ${code}; last`;

test("everyday patterns have V8's results and the recorded counts", () => {
  const counts = EVERYDAY.map((code) => {
    const { value, units } = inCall(repeated(code));
    expect(value, code).toEqual(inV8(repeated(code)));
    return Math.round(units);
  });
  expect(counts.join(" ")).toMatchInlineSnapshot(
    `"577 673 539 487 492 988 685 511 626 691 3703 16924 598 5639"`,
  );
});

test.each(EVERYDAY.slice(0, 5))("%s costs less than a step for each character", (code) => {
  const { units } = inCall(repeated(code));
  expect(units - inCall(repeated("NOTE")).units).toBeLessThan(inCall("NOTE.length").value as number);
});

test.each(['"-"', "() => 1"])(
  "a replacement by %s pays for a copy of the text only after a match",
  (replacer) => {
    const unitsFor = (end: string): number =>
      inCall(`const text = LONG.repeat(10) + "${end}"; ${repeated(`text.replace(/</g, ${replacer})`)}`).units;
    expect(unitsFor("<") - unitsFor(">")).toBeGreaterThan(8_000);
  },
);

test("a scan costs more in a text that slows it down", () => {
  const unitsFor = (part: string): number =>
    inCall(`const text = "${part}".repeat(10_000); ${repeated("/urgent|asap/i.test(text)")}`).units;
  expect(unitsFor("eåpð")).toBeGreaterThan(4 * unitsFor("xyz-"));
});

test.each([
  "/^(a+)+\\1b/.test('a'.repeat(40))",
  "for (const text = LONG.repeat(500); ; ) /needle/.test(text)",
  "for (const text = LONG.repeat(500); ; ) /\\w+@/.test(text)",
  "RegExp('[\\\\q{' + 'a'.repeat(2_000) + 'b}]', 'v').test('a'.repeat(50_000))",
])("the limit ends %s", (code) => {
  expect(() => inCall(code)).toThrow("exceeded its limit");
});

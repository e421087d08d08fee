import { callLimitsOf } from "@destiny/core/service/interface/call-limits";
import { randomPatterns } from "@destiny/testkit/random-patterns";
import { afterAll, expect, test } from "vitest";
import { runCall } from "../../metering/budgets.ts";
import { meter, resetMeter } from "../../metering/meter.ts";
import { patternOf } from "./compiled-patterns.ts";
import { Matcher } from "./matcher.ts";
import { firstCharacters } from "./native-bound.ts";
import { patternPrices } from "./pattern-prices.ts";
import { Program } from "./program.ts";
import { parse } from "./syntax.ts";

type Call = (self: unknown, name: PropertyKey, ...args: unknown[]) => unknown;

const ROUNDS = Number(process.env["DESTINY_PATTERN_ROUNDS"] ?? 500);
const SEED = Number(process.env["DESTINY_TEST_SEED"] ?? 1);
const EMAIL = /^[^\s@]+@[^\s@]+\.[^\s@]+$/;
const statics = Object.getOwnPropertyDescriptors(RegExp);
const sourceMember = Object.getOwnPropertyDescriptor(RegExp.prototype, "source")!;
const rules = new Map(patternPrices());
afterAll(() => {
  for (const [name, each] of Object.entries(statics)) if (each.get) Object.defineProperty(RegExp, name, each);
  Object.defineProperty(RegExp.prototype, "source", sourceMember);
  resetMeter(false);
});

const native: Call = (self, name, ...args) => Object(self)[name].apply(self, args);
const priced: Call = (self, name, ...args) => rules.get(Object(self)[name])!(Object(self)[name], self, args);

function counted<Result>(code: () => Result, work = 200_000): { result: Result; steps: number } {
  return runCall(callLimitsOf({ work }), undefined, () => ({ result: code(), steps: meter.sizeSteps }));
}

/** All that a program can see of an operation. Only instrumented code finds the matcher's last match. */
function observe(call: Call, code: () => unknown): string {
  resetMeter(call === priced);
  call(/(b)(e)/, "test", "a before");
  let result: unknown;
  try {
    result = code();
  } catch (error) {
    result = String(error);
  }
  resetMeter(call === priced);
  const last = ["input", "$&", "$1", "$2", "$9", "lastParen", "$`", "$'"].map((name) =>
    Reflect.get(RegExp, name),
  );
  return JSON.stringify([result, last], (_, value) =>
    Array.isArray(value) ? { ...value } : (value ?? `${value}!`),
  );
}

/** Runs the matcher, also for syntax that this version of V8 lacks. */
function offsetsOf(source: string, flags: string, text: string): readonly number[] | undefined {
  const program = new Program(parse(source, flags));
  const last = program.isAnchored ? 0 : text.length;
  return new Matcher(program, text, 0).search(firstCharacters(program), last)?.offsets;
}

test("the matcher finds what V8 finds, for random patterns", () => {
  const draw = randomPatterns(SEED);
  const differences: string[] = [];
  for (let round = 0; round < ROUNDS; round += 1) {
    const regExp = draw.regExp();
    // The first alternative fails after so many steps that the matcher begins to remember its visits.
    const slow = new RegExp(`^(?:|){9}\\0|${regExp.source}`, regExp.flags);
    for (const each of [regExp, regExp, regExp, slow, slow]) {
      const text = draw.text(12);
      const from = each.global || each.sticky ? draw.random.below(text.length + 1) >> 1 : 0;
      each.lastIndex = from;
      const own = observe(priced, () => counted(() => patternOf(each).findCounting(text, from)).result);
      const expected = observe(native, () => each.exec(text));
      if (own !== expected) differences.push(`${each} ${from} ${JSON.stringify(text)} ${own} ${expected}`);
    }
  }
  expect(differences).toEqual([]);
});

test("all methods give V8's results, for random patterns and for subclasses", () => {
  const draw = randomPatterns(SEED + 1);
  const differences: string[] = [];
  // V8 follows the specification step by step for a subclass, as it does in a realm with frozen built-ins.
  class Derived extends RegExp {}
  for (let round = 0; round < ROUNDS; round += 1) {
    const { source, flags } = draw.regExp();
    // With this flag, Node 20 repeats an empty match before a surrogate pair for ever.
    const text = flags.includes("v") ? draw.text(12).replaceAll("😀", "-") : draw.text(12);
    const uses: Record<string, (call: Call, regExp: RegExp) => unknown> = {
      exec: (call, regExp) => [call(regExp, "test", text), call(regExp, "exec", text)],
      match: (call, regExp) => [call(text, "search", regExp), call(text, "match", regExp)],
      matchAll: (call, regExp) => [...(call(text, "matchAll", regExp) as [])],
      replaceAll: (call, regExp) => call(text, "replaceAll", regExp, "-"),
      template: (call, regExp) => call(text, "replace", regExp, "$2$`$<n>$$$&"),
      callback: (call, regExp) =>
        call(text, "replace", regExp, (...args: unknown[]) => JSON.stringify(args) + RegExp.$1),
      split: (call, regExp) => call(text, "split", regExp, round % 3 === 0 ? round % 5 : undefined),
    };
    for (const [name, use] of Object.entries(uses)) {
      const run = (call: Call, Type: typeof Derived): string => {
        const regExp = Object.assign(new Type(source, flags), { lastIndex: round % 3 });
        return observe(call, () => counted(() => [use(call, regExp), regExp.lastIndex]).result);
      };
      const own = run(priced, round % 4 === 0 ? Derived : RegExp);
      const expected = run(native, Derived);
      if (own !== expected)
        differences.push(`/${source}/${flags} ${name} ${JSON.stringify(text)} ${own} ${expected}`);
    }
  }
  expect(differences).toEqual([]);
});

test("unusual arguments give V8's results and errors", () => {
  const values = (): unknown[] => [
    ...[
      undefined,
      null,
      "",
      ".",
      "g",
      "(",
      "$'",
      1,
      Symbol.iterator,
      ["a"],
      /a/g,
      Object.freeze(/a/g),
      () => "$&",
    ],
    Object.assign(/a/, { exec: () => Object.assign(["b"], { index: 1 }) }),
    Object.assign(/a/, { exec: () => 1 }),
    { [Symbol.replace]: (...args: unknown[]) => args.length, [Symbol.split]: 1 },
    { [Symbol.match]: () => 7, source: "b", flags: "g" },
  ];
  const methods = ["match", "search", "replace", "replaceAll", "split"].map(
    (name) => [() => "a.1.null", name] as const,
  );
  for (const [self, name] of [
    ...methods,
    [() => globalThis, "RegExp"],
    [() => /x/, "compile"],
    [() => /l/, "exec"],
  ] as const)
    for (const first of values().keys())
      for (const second of values().keys()) {
        const run = (call: Call) =>
          observe(call, () =>
            String(counted(() => call(self(), name, values()[first], values()[second])).result),
          );
        expect(run(priced), `${name} ${first} ${second}`).toBe(run(native));
      }
});

test.each([
  [EMAIL, `a@${".".repeat(100_000)}@`],
  [/(a+)+$/, `${"a".repeat(100_000)}!`],
  [/^(\w+\s?)*$/, `${"a".repeat(100_000)}!`],
  [/(?:a|a)*?b/, "a".repeat(100_000)],
  [/\s+$/, `${" ".repeat(100_000)}!`],
])("%s takes linear time", (regExp, text) => {
  const { result, steps } = counted(() => priced(regExp, "test", text));
  expect(result).toBe(false);
  expect(steps).toBeGreaterThan(text.length);
  expect(steps).toBeLessThan(100 * text.length);
});

const LONG = "a".repeat(20_000);
test.each<[string, ...Parameters<Call>]>([
  ["backtracking with a reference", /^(a+)+\1b/, "test", LONG.slice(0, 40)],
  ["a lookahead at each position", /(?=.*b)/, "test", LONG],
  ["empty repetitions", /(?:(?:){9999}){9999}/, "test", ""],
  ["reading far behind each match", LONG, "match", /a.*b|a/g],
  ["the text before each match", LONG, "replace", /a/g, "$`"],
  ["the text behind each occurrence", LONG, "replaceAll", "a", "$'"],
  ["a long replacement", LONG, "replace", /a/g, LONG],
  ["long results of a function", LONG, "replaceAll", "", () => LONG],
  ["many pieces", LONG.repeat(50), "split", ""],
  ["a long source", globalThis, "RegExp", LONG],
  ["references to many groups", globalThis, "RegExp", "(?<a>x)\\k<a>|".repeat(200)],
  ["wide classes under a modifier", globalThis, "RegExp", `(?i:${"\\S".repeat(50)})`],
  ["wide ranges", globalThis, "RegExp", "[\\u0100-\\ud7ff]".repeat(50), "i"],
  ["many properties", globalThis, "RegExp", "\\p{L}".repeat(100), "u"],
])("the limit ends %s", (_, ...call) => {
  expect(() => counted(() => priced(...call), 10_000)).toThrow("exceeded its limit");
});

test("narrow ranges are cheap to compile under the flag i", () => {
  const source = `[${"\\u2010-\\u2027\\u3001".repeat(500)}]`;
  expect(counted(() => priced(globalThis, "RegExp", source, "i")).steps).toBeLessThan(3e6);
});

test("ordinary uses cost few steps for each character", () => {
  const words = 'let name = "text";\n'.repeat(3_000);
  const token = /\s+|\w+|"[^"]*"|[=;]/y;
  for (const use of [
    () => priced(/^(?:[A-Za-z\d+/]{4})*(?:[A-Za-z\d+/]{2}==)?$/, "test", "a".repeat(words.length)),
    () => priced(words, "split", /\s+/),
    () => priced(words, "replace", /(\w+) =/g, "$1:"),
    () => {
      while (priced(token, "test", words));
    },
  ])
    expect(counted(use).steps).toBeLessThan(120 * words.length);
});

test("the bound is constant for harmless patterns, and grows for ambiguous ones", () => {
  const width = (regExp: RegExp, length: number) =>
    counted(() => patternOf(regExp).bound.width(length)).result;
  for (const each of [/\s+/, /^[\da-f]{8}-[\da-f]{4}$/, /^(?:[a-z]+\.)+[a-z]{2,}$/])
    expect(width(each, 1e6)).toBeLessThan(10);
  for (const each of [/\s+$/, EMAIL, /(?=a+)b/, /^(a|a)*$/, /^(?:é|É)*$/i])
    expect(width(each, 30)).toBeGreaterThan(25);
});

test("a count does not depend on what earlier calls have compiled", () => {
  const use = () => priced(priced(globalThis, "RegExp", "(?<=é)[^x]+once", "i"), "test", "éäonce");
  expect(counted(use)).toEqual(counted(use));
});

test("each call pays for the bound of a pattern that it uses often", () => {
  const use = () => priced("often, ".repeat(50), "split", priced(globalThis, "RegExp", "ten,\\s"));
  expect(counted(use)).toEqual(counted(use));
});

const LINE = "The quick brown fox, which was 12 years old, jumps over the lazy dog, and sleeps";
const WORDS = Array.from({ length: 300 }, (_, at) => `${(at % 36).toString(36)}x${at}`).join("|");
const ANY_WORD = new RegExp(`\\b(?:${WORDS})\\b`, "i");
test.each<[number, string, (row: number) => unknown]>([
  [50_000, "a few sources", (row) => priced(globalThis, "RegExp", `^ab${row % 5}`, "i")],
  [8_000, "a source each", (row) => priced(globalThis, "RegExp", `^The${row}$`)],
  [8_000, "a list of words", () => ANY_WORD],
  [30_000, "a leading .*", () => /.*needle.*/i],
])("the default limit suffices for %i rows with %s", (rows, _, regExpOf) => {
  const use = () => {
    for (let row = 0; row < rows / 50; row += 1) priced(regExpOf(row), "test", LINE);
  };
  expect(() => counted(use, 200_000 / 50)).not.toThrow();
});

test.each([
  ["(?i:a)a", "", "AAa", [1, 3]],
  ["[(](?<a>x)|(?<\\u0061>y)\\k<a>", "", "yy", [0, 2, -1, -1, 0, 1]],
  ["(?-i:a)a", "i", "AaA", [1, 3]],
  ["(?m:^)a(?s:.)$", "", "\na\n\na\n", [4, 6]],
  ["(a)(?i:\\1)\\1", "", "aAAaAa", [3, 6, 3, 4]],
  ["(?:(?<a>x)|(?<a>y))\\k<a>", "", "yxyy", [2, 4, -1, -1, 2, 3]],
])("/%s/%s works where V8 accepts it", (source, flags, text, offsets) => {
  expect(offsetsOf(source, flags, text)).toEqual(offsets);
  const run = (call: Call) =>
    observe(call, () => counted(() => call(call(globalThis, "RegExp", source, flags), "exec", text)).result);
  expect(run(priced)).toBe(run(native));
});

test("a modifier around a whole random pattern equals a flag", () => {
  const draw = randomPatterns(SEED + 2);
  for (let round = 0; round < ROUNDS; round += 1) {
    const { source, flags } = draw.regExp();
    const text = draw.text(12);
    const absent = [..."ims"].filter((flag) => !flags.includes(flag)).join("");
    const wrapped = `(?${flags.replace(/[^ims]/g, "")}-${absent}:${source})`;
    const opposite = flags.replace(/[ims]/g, "") + absent;
    expect(`${offsetsOf(wrapped, opposite, text)}`, wrapped).toBe(`${offsetsOf(source, flags, text)}`);
  }
});

test("the nesting of groups has a limit", () => {
  const source = `${"(".repeat(201)}${")".repeat(201)}`;
  expect(() => counted(() => priced(globalThis, "RegExp", source))).toThrow("more than 200 nested groups");
});

test("the matcher's stack has a limit", () => {
  expect(() => counted(() => priced(/^((((a))))*$/, "test", LONG.repeat(30)))).toThrow("more than 64 MiB");
});

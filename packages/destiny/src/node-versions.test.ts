import { expect, test } from "vitest";
import { type Context, defineService } from "./index.ts";
import { testService } from "./testing.ts";

/**
 * Runs an expression in a command. The source is text, because the types of this package lack the newer built-ins.
 */
function evaluate(source: string): Promise<unknown> {
  const compiled = new Function("context", `return ${source}`) as (context: Context) => unknown;
  const service = defineService({
    name: "expression",
    initial: () => ({}),
    commands: { run: (_state, _, context) => compiled(context) },
  });
  return testService(service).client("alice").run();
}

const SETS = "((a, b) => [a, b])(new Set([3, 2, 1]), new Set([1, 4, 2, 5]))";

test.each<[string, unknown]>([
  ["Object.groupBy([1, 2, 3], (n) => n % 2)", { 0: [2], 1: [1, 3] }],
  [
    "[...Map.groupBy('abc', (_, at) => at > 0)]",
    [
      [false, ["a"]],
      [true, ["b", "c"]],
    ],
  ],
  ["[new Map([[1, 2]]).getOrInsert(1, 3), new Map().getOrInsertComputed(1, (key) => key + 3)]", [2, 4]],
  [
    `(([a, b]) => [a.union(b), a.intersection(b), b.intersection(a), a.difference(b), a.symmetricDifference(b)])(${SETS}).map((set) => [...set].join(""))`,
    ["32145", "21", "21", "3", "345"],
  ],
  [
    `(([a, b]) => [a.isSubsetOf(b), a.isSubsetOf(a), a.isSupersetOf(b), a.isDisjointFrom(b)])(${SETS})`,
    [false, true, false, false],
  ],
  [
    "Iterator.from([1, 2, 3, 4, 5]).drop(1).filter((n) => n !== 3).map((n, at) => n + at).take(2).flatMap((n) => [n, n]).toArray()",
    [2, 2, 5, 5],
  ],
  [
    "[[5, 6].values().reduce((sum, n) => sum + n), [5, 6].values().find((n) => n > 5), [5].values().some((n) => n > 5), [5].values().every(Boolean)]",
    [11, 6, false, true],
  ],
  ["[RegExp.escape('.'), Uint8Array.fromHex('01').toBase64(), Error.isError(1)]", ["\\.", "AQ==", false]],
  ["Temporal.Now.instant().epochMilliseconds === context.now", true],
  [
    "new Date(0).toTemporalInstant().toZonedDateTimeISO('Asia/Kathmandu').toString()",
    "1970-01-01T05:30:00+05:30[Asia/Kathmandu]",
  ],
  [
    "((calls) => ([3, 1, 2, 0].sort((a, b) => (calls.push([a, b].join(String())), a - b)), calls))([])",
    ["13", "02", "01", "21", "23"],
  ],
  [
    "[3, , undefined, 1].sort((a, b) => a - b).map(String).join() + [2, 1].toSorted((a, b) => a - b)",
    "1,3,undefined,1,2",
  ],
  [
    "(() => { try { JSON.parse('{a') } catch (error) { return error.message } })()",
    "the text is not valid JSON",
  ],
  ["JSON.parse('1', (...args) => args.length)", 3],
  // U+A7DC, the capital of U+019B, came with Unicode 16, and so did U+1CCD6, an outlined A.
  [
    "['\\u019bé\\u03b1'.toUpperCase(), '\\ua7dcΑΣ'.toLowerCase(), '\\u{1ccd6}ﬁ'.normalize('NFKC')]",
    ["\u019bÉΑ", "\ua7dcας", "\u{1ccd6}fi"],
  ],
])("on every version of Node, a command computes %s alike", async (source, result) => {
  expect(await evaluate(source)).toEqual(result);
});

test("the built-ins are Node's own again after a call", async () => {
  const own = () => [
    Array.prototype.sort,
    JSON.parse,
    Temporal,
    Object.getOwnPropertyDescriptor(Object, "groupBy"),
  ];
  const before = own();
  await evaluate("1");
  expect(own()).toEqual(before);
});

test.each([
  ["emit('a', 1, { key: 'k' })", 'there is no option "key"'],
  ["schedule(1, 'run', null, { every: 5 })", "takes no options"],
])("context.%s is refused for its option", (call, message) =>
  expect(evaluate(`context.${call}`)).rejects.toThrow(message),
);

import { open } from "node:fs/promises";
import vm from "node:vm";
import { NEWEST_FEATURE_LEVEL } from "@destiny/core/kernel/rules";
import { decodeJson, encodeJson } from "@destiny/core/service/values/canonical-json";
import { describe, expect, onTestFinished, test, vi } from "vitest";
import { RealmProgram } from "./realm-program.ts";
import { RealmService } from "./realm-service.ts";

/** Each case has code for an earlier call, and code that queues `mark` as a callback. */
const CASES: Record<string, readonly [earlier: string, queueing: string]> = {
  "then()": ["", "Promise.resolve().then(mark)"],
  "an async function": ["", "(async () => { await 0; mark() })()"],
  "an async generator": ["kept = (async function* () { await 0; mark() })()", "kept.next()"],
  "for await": ["", "(async () => { for await (const each of [1]) mark() })()"],
  "a thenable": ["", "Promise.resolve({ then: mark })"],
  "a combinator": ["", "Promise.all([{ then: mark }])"],
  queueMicrotask: ["", "queueMicrotask(mark)"],
  "process.nextTick": ["", "process.nextTick(mark)"],
  "generated code": ["", "new Function('mark', '(async () => { await 0; mark() })()')(mark)"],
  "import()": ["", "import('node:util').then(mark)"],
  "a subclass without a prototype": [
    "kept = class extends Promise {}; Object.setPrototypeOf(kept.prototype, null)",
    "new kept((resolve) => resolve({ then: mark }))",
  ],
  "a kept resolver": ["new Promise((resolve) => (kept = resolve)).then(mark)", "kept()"],
  "a kept resolver with a thenable": ["new Promise((resolve) => (kept = resolve))", "kept({ then: mark })"],
  "a resolver that a thenable has kept": [
    "(async () => ({ then: (resolve) => (kept = resolve) }))()",
    "kept({ then: mark })",
  ],
};

const each = (part: 0 | 1): string =>
  Object.entries(CASES)
    .map(([name, code]) => `${JSON.stringify(name)}() { ${code[part]} }`)
    .join();
const content = `import { defineService } from "destiny";
  let kept, marks = 0;
  const mark = () => void (marks += 1);
  const earlier = { ${each(0)} }, queueing = { ${each(1)} };
  export default defineService({ name: "s", initial: () => ({}), queries: { read: () => 0 }, commands: {
    earlier: (_, name) => void earlier[name](), queue: (_, name) => void queueing[name](), marks: () => marks } });`;
const programOf = (text: string) =>
  new RealmProgram([{ path: "/app/service.mjs", content: text, exports: null, imports: {} }]);
const program = programOf(content);

function serviceOf(isCounted: boolean, given = program) {
  const service = new RealmService({
    program: given,
    place: 0,
    rules: { allowsEnvironment: false, isCounted },
  });
  service.state.setFeatureLevel?.(NEWEST_FEATURE_LEVEL);
  return { service, call: (...parts: string[]) => decodeJson(service.apply(encodeJson(parts))) };
}

describe.each([true, false])("with counting %s", (isCounted) => {
  test.each(Object.keys(CASES))("the callback of %s runs at the end of its call", (name) => {
    const { service, call } = serviceOf(isCounted);
    call("earlier", name);
    // A read enters another evaluation.
    service.query(encodeJson(["read"]));
    expect(call("marks")).toBe(0);
    call("queue", name);
    expect(call("marks")).toBe(1);
  });
});

test("a resolver that a module has kept while loading queues a callback", () => {
  const { call } = serviceOf(
    true,
    programOf(`import { defineService, serve } from "destiny";
      let kept, marks = 0;
      new Promise((resolve) => (kept = resolve)).then(() => (marks += 1));
      serve(defineService({ name: "s", initial: () => ({}), commands: { queue: () => kept(), marks: () => marks } }));`),
  );
  expect([call("marks"), call("queue"), call("marks")]).toEqual([0, null, 1]);
});

test("only an evaluation that has made a promise has its callbacks run", async () => {
  const { service, call } = serviceOf(true);
  const runs = vi.spyOn(vm.Script.prototype, "runInContext");
  onTestFinished(() => runs.mockRestore());
  const runsOfCall = (): number => {
    runs.mockClear();
    call("marks");
    return runs.mock.calls.length;
  };
  call("queue", "then()");
  expect(runsOfCall()).toBe(1);

  service.state.onCheckpoint?.();
  call("marks");
  // Node closes a file with a class of promises of its own.
  await (await open(import.meta.filename)).close();
  expect(runsOfCall()).toBe(0);
});

// biome-ignore-all lint/suspicious/noConsole: the output of a service is under test.
import { expect, onTestFinished, test, vi } from "vitest";
import { collection, defineService } from "./index.ts";
import { testService } from "./testing.ts";

function mistake(): never {
  throw new TypeError("the original text");
}

const cause = expect.objectContaining({
  message: "the original text",
  stack: expect.stringMatching(/mistake .*testing-errors\.test\.ts\S*:7:9/),
});
const first = defineService({
  name: "buggy",
  version: 1,
  collections: { plain: collection<number>(), indexed: collection<number>().withIndexes({ by: mistake }) },
  commands: {
    bug: () => mistake(),
    later: (_state, _, { now, schedule }) => schedule(now + 1, "bug"),
    add: ({ plain }) => void plain.set("a", 1),
    index: ({ indexed }) => void indexed.set("a", 1),
  },
  queries: { ask: () => mistake() },
});

test.each(["bug", "ask", "index"] as const)(
  "a TypeError in the call %s is the cause of the error that a client would get",
  async (name) => {
    const message = expect.stringMatching(/the service threw a TypeError$/);
    await expect(testService(first).client("ada")[name]()).rejects.toMatchObject({
      code: "SERVICE_FAILED",
      message,
      cause,
    });
  },
);

test("a TypeError in a scheduled command is the cause of the error that advance returns", async () => {
  const tested = testService(first);
  await tested.client("ada").later();
  expect(tested.advance(1)[0]?.error?.cause).toEqual(cause);
});

test.each([{ convert: mistake }, { convertEach: { plain: mistake } }])(
  "a TypeError in %o is the cause of the error that upgrade throws",
  async (conversion) => {
    const tested = testService(first);
    await tested.client("ada").add();
    const collections = { plain: collection<number>(), indexed: collection<number>() };
    const next = defineService({
      name: "buggy",
      version: 2,
      previous: first,
      convertsFrom: 1,
      collections,
      commands: {},
      ...conversion,
    });
    expect(() => tested.upgrade(next)).toThrow(expect.objectContaining({ cause }));
  },
);

test("a TypeError in initial is the cause of the error that testService throws", () => {
  const service = defineService({ name: "s", initial: (_: number) => ({ a: mistake() }), commands: {} });
  expect(() => testService(service, { with: 1 })).toThrow(expect.objectContaining({ cause }));
});

test("a command can print to a test runner's console that reads the clock", async () => {
  const log = vi.spyOn(console, "log").mockImplementation(() => void performance.now());
  onTestFinished(() => log.mockRestore());
  const service = defineService({
    name: "s",
    initial: () => ({}),
    commands: { say: () => console.log("a") },
  });
  await testService(service).client("ada").say();
  expect(console.log).toHaveBeenCalledExactlyOnceWith("a");
});

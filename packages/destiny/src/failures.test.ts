import { expect, test } from "vitest";
import { z } from "zod";
import { command, defineService, type FailureOptions, internal, query } from "./index.ts";
import { testId, testService, testUserId } from "./testing.ts";

const desk = defineService({
  name: "desk",
  initial: () => ({}),
  commands: {
    plan: command(z.string(), (_state, text, { now, schedule }) => schedule(now + 1, "remind", text)),
    remind: internal(z.string(), (_state, text) => {
      throw new Error(text);
    }),
    dismiss: command(z.string(), (_state, id, { dismissFailure }) => dismissFailure(id)),
  },
  queries: {
    failed: query(z.custom<FailureOptions>(), (_state, options, { failures }) => failures(options).failures),
    dismissing: (_state, _, context) => Reflect.get(context, "dismissFailure")("failure-1"),
  },
});

test("a test shows failures, and the keys and users of one name are one organisation", async () => {
  const tested = testService(desk, { names: { acme: ["ann"] } });
  const [ann, amy, bob] = [
    tested.client("ann"),
    tested.user("amy", { organisation: "acme" }),
    tested.client("bob"),
  ];
  const source = await amy.plan("😀".repeat(450));
  await bob.plan("secret");
  tested.advance(1);
  expect(tested.failures).toMatchObject([
    {
      source,
      caller: testUserId("amy", { organisation: "acme" }),
      callerName: "acme",
      user: "amy",
      error: "😀".repeat(400),
    },
    { argument: "secret", caller: testId("bob"), callerName: testId("bob"), user: null },
  ]);
  expect(await ann.failed({})).toEqual(tested.failures.slice(0, 1));
  await expect(ann.dismiss("failure-2")).rejects.toMatchObject({ code: "BAD_ARGUMENT" });
  expect([await ann.dismiss("failure-1"), tested.failures.length]).toEqual([true, 1]);
});

test("mistakes name their causes", async () => {
  const ann = testService(desk).client("ann");
  await expect(ann.failed({ limit: 101 })).rejects.toThrow("limit must be a whole number from 1 to 100");
  await expect(ann.failed({ after: "x" })).rejects.toThrow("after must be the next of an earlier page");
  await expect(ann.failed({ sorce: "x" } as never)).rejects.toThrow('did you mean "source"?');
  await expect(ann.failed({ name: 1 } as never)).rejects.toThrow("name must be a text");
  await expect(ann.dismiss("scheduled-1")).rejects.toThrow("must be an id from context.failures");
  await expect(ann.dismissing()).rejects.toThrow("a query cannot call context.dismissFailure");
});

test("an upgrade must take the call of a failed command, and can then mend it", async () => {
  const tested = testService(desk);
  await tested.client("ann").plan("late");
  tested.advance(1);
  const next = { name: "desk", version: 2, previous: desk, initial: () => ({}) };
  expect(() => tested.upgrade(defineService({ ...next, commands: {} }))).toThrow(
    "does not take commands that have failed (remind of version 1): declare them in fromPrevious, or dismiss them",
  );
  const mended = tested.upgrade(
    defineService({
      ...next,
      convertsFrom: 1,
      fromPrevious: { others: "unchanged" },
      commands: {
        remind: internal(z.string(), () => undefined),
        again: (_state, _, { repeatFailure }) => repeatFailure("failure-1"),
      },
    }),
  );
  await mended.client("ann").again();
  expect([mended.advance(1), mended.failures]).toEqual([[{ command: "remind", at: mended.now }], []]);
});

import { flawAtLevel } from "@destiny/core/service/versions/needed-rules";
import { expect, test } from "vitest";
import { z } from "zod";
import booking from "../../../../tests/support/services/booking-service.ts";
import { collection, command, defineService, internal } from "../index.ts";
import { testService } from "../testing.ts";

test("a test reads the messages of the commands that have returned, and answers each once", async () => {
  const tested = testService(booking);
  const ann = tested.client("ann");
  const [first = "", second] = await ann.book({ to: ["alpina", "beacon"], amount: 5 });
  await expect(ann.book({ to: ["alpina"], amount: -1 })).rejects.toThrow("a negative amount");
  await expect(ann.book({ to: ["alpina"], amount: 0.5 })).rejects.toThrow(/send erp: amount/);
  const body = { amount: 5, text: "" };
  expect(tested.messages).toEqual([
    { id: first, channel: "erp", to: "alpina", body },
    { id: second, channel: "erp", to: "beacon", body },
  ]);

  expect(tested.deliver(first, { voucher: "v1" })).toEqual([{ command: "booked", at: tested.now }]);
  expect(() => tested.deliver(first, { voucher: "v2" })).toThrow("one of the waiting messages");
  expect(tested.deliver(await ann.write({ to: "alpina", text: "hello" }), "ignored")).toEqual([]);
  expect(tested.state).toEqual({ sent: 1, booked: ["alpina 5 v1"] });
  expect(tested.messages.map(({ id }) => id)).toEqual([second]);
});

test("an answer that does not fit fails its command, and the message stays delivered", async () => {
  const tested = testService(booking);
  const [id = ""] = await tested.client("ann").book({ to: ["alpina"], amount: 5 });
  expect(tested.deliver(id, { voucher: 7 })[0]?.error?.message).toContain("answer.voucher");
  expect(tested.messages).toEqual([]);
  expect(tested.failures).toMatchObject([{ name: "booked", argument: { id, answer: { voucher: 7 } } }]);
});

const base = { name: "sender", initial: () => ({}) };
const channels = { erp: { message: z.unknown() } };

test.each([
  [["fax", { to: "a" }], "must be a channel: erp"],
  [["erp", { body: 1 }], "an organisation's name as to"],
  [["erp", { to: "a", bdy: 1 }], 'did you mean "body"'],
  [["erp", { to: "a", key: 7 }], "key must be a text"],
  [["erp", { to: "a", body: "x".repeat(65_535) }], "has 65537 bytes, and may have 65536"],
])("a mistake in send names its cause (%#)", async (call, cause) => {
  const send = command(z.any(), (_state, [channel, message], context) =>
    Object(context).send(channel, message),
  );
  const service = defineService({ ...base, channels, commands: { send } });
  await expect(testService(service).client("ann").send(call)).rejects.toThrow(cause);
});

test("a cluster at feature level 9 refuses a version with channels", () => {
  expect(flawAtLevel([booking], { featureLevel: 9 })).toContain("has channels, which feature level 9 lacks");
  expect(flawAtLevel([booking], { featureLevel: 10 })).toBeNull();
});

test("a later version must take the answers to the messages that wait, and gets them converted", async () => {
  const first = defineService({
    ...base,
    channels: { erp: { message: z.null(), answer: "booked" } },
    commands: {
      bill: (_state, _, { send }) => send("erp", { to: "a", body: null }),
      booked: internal(() => null),
    },
  });
  const tested = testService(first);
  const id = await tested.client("ann").bill();
  const second = { ...base, version: 2, previous: first, commands: { noted: internal(() => null) } };
  expect(() => tested.upgrade(defineService(second))).toThrow(
    "answers to messages that wait (booked of version 1)",
  );
  const fromPrevious = { calls: { booked: { name: "noted" } } } as never;
  const upgraded = tested.upgrade(defineService({ ...second, convertsFrom: 1, fromPrevious }));
  expect(upgraded.deliver(id)).toEqual([{ command: "booked", at: upgraded.now }]);
});

test("a job sends more messages than one command may, each with an id of its own, and none of a failed entry", async () => {
  const tested = testService(
    defineService({
      name: "sender",
      collections: { rows: collection(z.int()) },
      initial({ rows }) {
        for (let row = 0; row < 900; row += 1) rows.set(`row ${row}`, row);
      },
      channels,
      jobs: {
        notify: {
          over: "rows",
          each(_state, [, row], _argument, { send }) {
            for (const to of ["a", "b", "c"]) send("erp", { to, body: null });
            if (row === 500) throw new Error("as planned");
          },
        },
      },
      commands: { start: (_state, _, { startJob }) => startJob("notify") },
    }),
  );
  await tested.client("ann").start();
  tested.runSteps();
  const ids = tested.messages.map(({ id }) => id);
  expect([ids.length, new Set(ids).size, tested.failures.length]).toEqual([3 * 899, 3 * 899, 1]);
});

test("only the commands of a service with channels have send", async () => {
  const has = (_state: object, _: unknown, context: object) => ["send" in context, "send" in { ...context }];
  const functions = { commands: { has }, queries: { asks: has } };
  const sender = testService(defineService({ ...base, ...functions, channels })).client("ann");
  expect([await sender.has(), await sender.asks()]).toEqual([
    [true, true],
    [false, false],
  ]);
  expect(
    await testService(defineService({ ...base, ...functions }))
      .client("ann")
      .has(),
  ).toEqual([false, false]);
});

test.each([
  [{ "e r p": { message: z.null() } }, "a name begins with a letter"],
  [{ erp: z.null() }, "the member message of the channel erp"],
  [{ erp: { message: z.null(), answer: "open" } }, "any client could forge an answer"],
  [{ erp: { message: z.null(), answer: "missing" } }, "a command that internal() has made"],
  [{ erp: { message: z.null(), reply: "done" } }, 'no option "reply"'],
])("a mistake in channels names its cause (%#)", (declared, cause) => {
  const commands = { open: () => null, done: internal(() => null) };
  expect(() => defineService({ ...base, commands, channels: declared as never })).toThrow(cause);
});

// `npm run types` checks the types in this file.

import { NEWEST_FEATURE_LEVEL } from "@destiny/core/kernel/rules";
import { OperationRunner } from "@destiny/core/replica/execution/operation-runner";
import { encodeOperation, OperationKind } from "@destiny/core/service/interface/operation";
import { OutcomeCode } from "@destiny/core/wire/clients/reply";
import { digestOf } from "@destiny/crypto/hash/sha256";
import { expect, expectTypeOf, test } from "vitest";
import { z } from "zod";
import { defineService, refusal } from "./index.ts";
import { testService } from "./testing.ts";

const soldOut = refusal<{ left: number }>("SOLD_OUT");
const closed = refusal("CLOSED");
const banned = refusal("BANNED", z.object({ reason: z.string() }));

const shop = defineService({
  name: "shop",
  initial: () => ({ stock: { left: 2 } }),
  refusals: [soldOut, banned],
  commands: {
    buy({ stock }, count: number, { emit }) {
      stock.left -= count;
      emit("bought", count);
      return stock.left < 0 ? soldOut(stock, "not enough") : stock.left;
    },
    ban(_state, reason: unknown) {
      throw banned({ reason: reason as string });
    },
    fail(_state, message: string) {
      throw new Error(message);
    },
    buyLater: (_state, count: number, { now, schedule }) => void schedule(now + 1, "buy", count),
  },
  queries: { left: ({ stock }) => stock.left, hours: () => closed() },
});

test("a returned refusal reaches the client with its code and data, and undoes the command", async () => {
  const tested = testService(shop);
  const calls = tested.client("a");
  const error: unknown = await calls.buy(3).catch((thrown) => thrown);
  expect(error).toMatchObject({ code: "SERVICE_FAILED", message: "not enough", mayHaveExecuted: false });
  expect([banned.is(error), soldOut.is(null)]).toEqual([false, false]);
  if (!soldOut.is(error)) expect.unreachable();
  expectTypeOf(error.refusal.data).toEqualTypeOf<{ left: number }>();
  expect(error.refusal).toEqual({ code: "SOLD_OUT", data: { left: -1 } });
  expect([await calls.left(), tested.events]).toEqual([2, []]);
  expectTypeOf(await calls.buy(1)).toEqualTypeOf<number>();
});

test("thrown refusals, queries and scheduled commands have a code and data too", async () => {
  const tested = testService(shop);
  await expect(tested.client("a").ban("a\nb")).rejects.toMatchObject({
    refusal: { data: { reason: "a\nb" } },
  });
  await expect(tested.client("a").hours()).rejects.toMatchObject({
    message: "CLOSED",
    refusal: { code: "CLOSED", data: null },
  });
  await tested.client("a").buyLater(5);
  expect(tested.advance(1)).toMatchObject([{ error: { refusal: { data: { left: -3 } } } }]);
});

test("data that is too large or does not fit its schema gives a failure that names the cause", async () => {
  const { ban } = testService(shop).client("a");
  await expect(ban("x".repeat(4083))).rejects.toMatchObject({
    refusal: { data: { reason: "x".repeat(4083) } },
  });
  await expect(ban("x".repeat(4084))).rejects.toThrow(
    "refusal BANNED: the data has 4097 bytes, and may have 4096",
  );
  await expect(ban(7)).rejects.toThrow("refusal BANNED: reason:");
});

test.each(['{"refusal":{"code":"SOLD_OUT"}}', '{"versions":{"service":"2"}}'])(
  "an error whose message ends with %s is an ordinary failure",
  async (line) => {
    const error = await testService(shop)
      .client("a")
      .fail(`no\n${line}`)
      .catch((thrown) => thrown);
    expect([error.code, error.refusal]).toEqual(["SERVICE_FAILED", undefined]);
  },
);

test("a refusal is an ordinary failure whose text ends with a line of JSON", () => {
  const text = 'not enough\n{"refusal":{"code":"SOLD_OUT","data":{"left":-1}}}';
  const service = shop.create();
  service.state.setFeatureLevel?.(NEWEST_FEATURE_LEVEL);
  const runner = new OperationRunner({
    service,
    hash: digestOf,
    explainsFailures: true,
    parameters: { featureLevel: NEWEST_FEATURE_LEVEL },
  });
  const occasion = { caller: "", origin: "", isScheduled: false, seq: 1, entry: 0, time: 0 };
  const operation = encodeOperation(OperationKind.Command, shop.command("buy", 3));
  expect(runner.runOne(operation, occasion, 0)).toEqual({ ok: false, code: OutcomeCode.ServiceFailed, text });
});

test("an invalid declaration is refused where it is made", () => {
  for (const code of ["", "sold out", "x".repeat(65)]) expect(() => refusal(code)).toThrow("1 to 64 letters");
  const definition = { name: "shop", initial: () => ({}), commands: {}, refusals: { soldOut } as never };
  expect(() => defineService(definition)).toThrow("refusals must be a list");
});

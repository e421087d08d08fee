// `npm run types` checks the lines that must not compile.
import { expect, expectTypeOf, test } from "vitest";
import { z } from "zod";
import {
  type ContextOf,
  collection,
  command,
  defineModel,
  defineService,
  internal,
  query,
  type StateOf,
} from "./index.ts";
import { testService } from "./testing.ts";

const Loan = z.object({ cents: z.int(), due: z.iso.date(), lender: z.string() });
const collections = {
  loans: collection(Loan)
    .withKey("number")
    .withIndexes({ byDue: ({ lender, due }) => [lender, due] }),
  seen: collection<{ id: string; random: number; caller: string; user: string | null }>(),
};

const loans = defineService({
  name: "loans",
  collections,
  events: { charged: z.int() },
  channels: { erp: { message: z.int() } },
  commands: {
    lend: command(z.array(Loan), ({ loans }, added) => {
      for (const loan of added) loans.set(loans.size, loan);
    }),
    charge: command(z.any(), (_state, fee, { startJob }) => startJob("fees", fee)),
    chargeLater: command(z.null(), (_state, _, { schedule, now }) => schedule(now + 1_000, "chargeAll")),
    chargeAll: internal((_state, _, { startJob }) => startJob("fees", { lender: "a", before: "2999-01-01" })),
    look: (_state, _, context) => ({ ...context }).startJob("look"),
    mistakes: command(z.int(), (_state, number, { startJob }) => {
      // @ts-expect-error: the service has no such job
      if (number === 0) startJob("fess");
      // @ts-expect-error: the job takes no argument
      if (number === 1) startJob("look", 1);
      // @ts-expect-error: the argument lacks a member
      if (number === 2) startJob("fees", { lender: "a" });
    }),
  },
  jobs: {
    fees: {
      argument: z.object({ lender: z.string(), before: z.iso.date(), cents: z.int().default(5) }),
      over: "loans",
      index: "byDue",
      range: ({ lender, before }) => ({ from: [lender], to: [lender, before] }),
      each(_state, [id, loan], fee, { emit, send, schedule }) {
        expectTypeOf([id, loan.cents, fee.cents]).toEqualTypeOf<number[]>();
        emit("charged", id);
        send("erp", { to: "acme", body: id });
        // @ts-expect-error: the service has no such command
        if (id < 0) schedule(0, "nothing");
        if (loan.cents < 0) throw new Error("no loan");
        if (loan.cents === 13) fee.cents = 0;
        loan.cents += fee.cents;
      },
      done: (_state, _fee, { emit }, { failed }) => emit("charged", -1 - failed),
    },
    look: {
      over: "loans",
      each: ({ seen }, _entry, _argument, { risingId, id, random, caller, user = null }) =>
        seen.insert(risingId, { id, random: random(), caller, user }),
    },
  },
  queries: { progress: query(z.string(), (_state, id, { job }) => job(id)) },
});

async function lent(...cents: number[]) {
  const tested = testService(loans);
  const client = tested.client("ann");
  await client.lend(cents.map((each, at) => ({ cents: each, due: `2027-01-0${9 - at}`, lender: "a" })));
  const balances = () => [...tested.state.loans.entries()].map(([, loan]) => loan.cents);
  return { tested, client, balances };
}

test("a job visits its range in the index's order, with the schema's output", async () => {
  const { tested, client, balances } = await lent(100, 200, 300);
  const id = await client.charge({ lender: "a", before: "2027-01-09" });
  expect(await client.progress(id)).toMatchObject({ status: "running", total: 2, visited: 0 });
  tested.runSteps();
  expect([balances(), tested.events.map(({ data }) => data)]).toEqual([
    [100, 205, 305],
    [2, 1, -1],
  ]);
  expect(await client.progress(id)).toMatchObject({ status: "done", visited: 2 });
});

test("advance runs a job that a scheduled command has started", async () => {
  const { tested, client, balances } = await lent(100);
  await client.chargeLater(null);
  tested.advance(1_000);
  expect(balances()).toEqual([105]);
});

test("a failed entry sends no message, and an entry cannot change the argument for later ones", async () => {
  const { tested, client, balances } = await lent(100, -1, 13, 400);
  const source = await client.charge({ lender: "a", before: "2028-01-01" });
  tested.runSteps();
  expect([balances(), tested.messages.map(({ body }) => body)]).toEqual([
    [105, -1, 13, 405],
    [3, 0],
  ]);
  expect(tested.failures).toMatchObject(
    [2, 1].map((key) => ({ kind: "job", name: "fees", source, argument: { key } })),
  );
  expect(tested.events.at(-1)?.data).toBe(-3);
});

test("each entry has the starter as its caller, and ids and random numbers of its own", async () => {
  const { tested } = await lent(1, 2, 3);
  for (const _ of [1, 2]) await tested.user("una").look();
  tested.runSteps();
  const seen = [...tested.state.seen.entries()].map(([, each]) => each);
  const distinct = (["id", "random", "caller", "user"] as const).map(
    (name) => new Set(seen.map((each) => each[name])).size,
  );
  expect([distinct, seen[0]?.user]).toEqual([[6, 6, 1, 1], "una"]);
});

test("a mistake in a start fails the starting command, and names the cause", async () => {
  const { client } = await lent();
  await expect(client.mistakes(0)).rejects.toThrow('startJob: the service has no job "fess"');
  await expect(client.mistakes(1)).rejects.toThrow("the job look declares no schema as argument");
  await expect(client.mistakes(2)).rejects.toThrow("the argument of the job fees: before");
  await expect(client.progress("7")).rejects.toThrow("an id that startJob has returned");
});

const model = defineModel({ collections });
const doubling = model.part({
  jobs: {
    multiply: {
      argument: z.int(),
      over: "loans",
      each(_state, [, loan], by) {
        loan.cents *= by;
      },
    },
  },
});

function triple({ startJob }: ContextOf<typeof model>): string {
  // @ts-expect-error: the argument is a number
  if (Math.PI < 0) startJob<typeof doubling>("multiply", "3");
  return startJob<typeof doubling>("multiply", 3);
}

test("the parts of a model declare jobs, and start those of other parts", async () => {
  const starting = model.part({
    commands: { triple: command(z.null(), (_state, _, context) => triple(context)) },
  });
  const initial = ({ loans }: StateOf<typeof model>) =>
    loans.set(0, { cents: 2, due: "2027-01-01", lender: "a" });
  const tested = testService(defineService({ name: "parts", ...model.join(doubling, starting), initial }));
  await tested.client("ann").triple(null);
  tested.runSteps();
  expect(tested.state.loans.get(0)?.cents).toBe(6);
  expect(() => model.join(doubling, doubling)).toThrow("two parts have jobs called multiply");
});

test("a definition's mistake names its job", () => {
  const each = (): void => undefined;
  const common = { name: "wrong", collections, commands: {} };
  // @ts-expect-error: there is no such collection
  expect(() => defineService({ ...common, jobs: { a: { over: "lones", each } } })).toThrow(
    "the job a of wrong: over must be",
  );
  // @ts-expect-error: there is no such index
  expect(() => defineService({ ...common, jobs: { a: { over: "loans", index: "due", each } } })).toThrow(
    "index must be",
  );
  // @ts-expect-error: each is missing
  expect(() => defineService({ ...common, jobs: { a: { over: "loans" } } })).toThrow(
    "each must be a function",
  );
  // @ts-expect-error: there is no such member
  expect(() => defineService({ ...common, jobs: { a: { over: "loans", each, finish: each } } })).toThrow(
    "finish",
  );
  // @ts-expect-error: the function is async
  expect(() => defineService({ ...common, jobs: { a: { over: "loans", async each() {} } } })).toThrow(
    "not async",
  );
});

test("a range that reads the time fails the start", async () => {
  const service = defineService({
    name: "timed",
    collections,
    jobs: { old: { over: "loans", range: () => ({ to: Date.now() }), each() {} } },
    commands: { start: (_state, _, { startJob }) => startJob("old") },
  });
  await expect(testService(service).client("ann").start()).rejects.toThrow(/Date\.now/);
});

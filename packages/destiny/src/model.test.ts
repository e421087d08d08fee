// `npm run types` checks the lines that must not compile.
import { expect, expectTypeOf, test } from "vitest";
import { z } from "zod";
import {
  type Attachment,
  attachment,
  type ContextOf,
  collection,
  command,
  defineModel,
  defineService,
  event,
  internal,
  query,
  type StateOf,
} from "./index.ts";
import { attachmentsOf, testService } from "./testing.ts";

const model = defineModel({
  roles: ["clerk"],
  collections: { stock: collection<number>() },
  events: { changed: event<number>() },
});

function change({ stock }: StateOf<typeof model>, count: number, { emit }: ContextOf<typeof model>): number {
  stock.set("nails", count);
  emit("changed", count, { anyone: true });
  return count;
}

const isClerk = ({ roles }: ContextOf<typeof model, "query">): boolean => roles.includes("clerk");

const expiry = model.part({
  commands: { reset: internal(z.int(), (state, to, context) => change(state, to, context)) },
});
const writing = model.part({
  commands: {
    fill: command({ role: "clerk", argument: z.int() }, (state, count, context) => {
      context.schedule<typeof expiry>(1, "reset", 0);
      return change(state, count, context);
    }),
    mistakes: command({ anyone: true }, ({ stock }, _, { emit, schedule }) => {
      schedule(1, "fill", 1);
      // @ts-expect-error: an entry is a number
      stock.set("nails", "1");
      // @ts-expect-error: the event has a number
      emit("changed", "1");
      // @ts-expect-error: the part has no such command
      schedule(1, "flil");
      // @ts-expect-error: the argument is a number
      schedule<typeof expiry>(1, "reset", "0");
    }),
  },
});
const reading = model.part({
  queries: {
    count: query({ anyone: true, argument: z.string() }, ({ stock }, name) => stock.get(name)),
    mayFill: query({ anyone: true }, (_state, _, context) => isClerk(context)),
  },
});

test("parts have the model's types, and clients have those of all parts", async () => {
  const service = defineService({
    name: "store",
    ...model.join(expiry, writing, reading),
    initial: ({ stock }) => stock.set("bolts", 1),
  });
  const tested = testService(service, { now: 0 });
  const clerk = tested.user("cal", { roles: ["clerk"] });
  expectTypeOf<keyof typeof clerk>().toEqualTypeOf<"fill" | "mistakes" | "count" | "mayFill">();
  expectTypeOf(clerk.fill).parameters.toEqualTypeOf<[number]>();
  expectTypeOf(await clerk.count("nails")).toEqualTypeOf<number | null>();
  expect([await clerk.fill(5), await clerk.count("bolts"), await clerk.mayFill()]).toEqual([5, 1, true]);
  tested.advance(1);
  expect(tested.events.map(({ data }) => data.toFixed())).toEqual(["5", "0"]);
});

test("a model can have a plain state with founding data", async () => {
  const plain = defineModel({ initial: (count: number) => ({ count }) });
  const part = plain.part({ commands: { add: (state, more: number) => (state.count += more) } });
  const service = defineService({ name: "counter", founding: z.int(), ...plain.join(part) });
  expect(await testService(service, { with: 2 }).client("ann").add(3)).toBe(5);
});

test("mistakes in joining are named", () => {
  expect(() => model.join(writing, reading, writing)).toThrow("two parts have commands called fill");
  expect(() => model.join(writing, undefined as never)).toThrow("argument 2 is not a result of part()");
  // @ts-expect-error: the member is called commands
  expect(() => model.part({ command: {} })).toThrow(/^part: .*command/);
  // @ts-expect-error: the role is misspelt
  const wrong = model.part({ commands: { count: command({ role: "clark" }, ({ stock }) => stock.size) } });
  expect(() => defineService({ name: "store", ...model.join(wrong) })).toThrow('the role "clark"');
});

test("a test can build the context of a model without attachments", () => {
  const plain = defineModel({ initial: () => ({}) });
  const part = plain.part({ commands: { who: (_state, _: null, context) => context.caller } });
  const context: ContextOf<typeof plain> = {
    caller: "ann",
    callerName: "acme",
    user: undefined,
    roles: [],
    now: 0,
    id: "",
    risingId: "",
    scheduled: false,
    random: () => 0,
    emit: () => undefined,
    schedule: () => "",
    cancel: () => true,
    failures: () => ({ failures: [], next: null }),
    repeatFailure: () => true,
    dismissFailure: () => true,
    startJob: () => "",
    job: () => undefined,
  };
  expect(part.commands.who({}, null, context)).toBe("ann");
  defineService({
    name: "plain",
    initial: () => ({}),
    // @ts-expect-error: the service has no attachments
    commands: { drop: command(z.null(), (_state, _, { erase }) => erase) },
  });
});

test("the attachments of a model give its parts and helpers erase", async () => {
  const filing = defineModel({
    roles: ["clerk"],
    collections: { files: collection<Attachment>() },
    attachments: { mayUpload: ({ files }, _file, { roles }) => files.size === 0 && roles.includes("clerk") },
  });
  const drop = (file: Attachment, { erase }: ContextOf<typeof filing>): boolean => erase(file);
  const part = filing.part({
    commands: {
      drop: command({ role: "clerk", argument: attachment() }, (_, file, context) => drop(file, context)),
    },
  });
  const tested = testService(defineService({ name: "files", ...filing.join(part) }));
  const clerk = tested.user("cal", { roles: ["clerk"] });
  expect(await clerk.drop(await attachmentsOf(clerk).upload("Ann"))).toBe(true);
  await expect(attachmentsOf(tested.client("bo")).upload("Bo")).rejects.toMatchObject({ code: "FORBIDDEN" });
});

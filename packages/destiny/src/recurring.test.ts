// `npm run types` checks the lines that must not compile.
import { expect, test } from "vitest";
import { z } from "zod";
import {
  collection,
  command,
  defineModel,
  defineService,
  internal,
  type Occurrence,
  query,
} from "./index.ts";
import { testService } from "./testing.ts";

const DAY = 86_400_000;
const now = new Date("2027-01-10T12:00Z");
const MONTHLY = { cron: "0 2 1 * *", timeZone: "Europe/Berlin" };
const monthOf = (at: number): string => new Date(at).toISOString().slice(0, 7);

const model = defineModel({ collections: { months: collection(z.string()), locks: collection(z.null()) } });
const closing = model.part({
  commands: {
    close: internal(({ months, locks }, { at }: Occurrence) => {
      if (locks.has(monthOf(at))) throw new Error(`${monthOf(at)} is locked`);
      months.set(monthOf(at), "closed");
    }),
    lock: command(z.string(), ({ locks }, month) => locks.set(month, null)),
    unlock: command(z.string(), ({ locks }, month, { failures, repeatFailure }) => {
      locks.delete(month);
      return failures({ name: "close", anyCaller: true }).failures.map(({ id }) =>
        repeatFailure({ id, anyCaller: true }),
      );
    }),
  },
  queries: { failed: query(z.boolean(), (_state, anyCaller, { failures }) => failures({ anyCaller })) },
  recurring: { close: MONTHLY },
});
const books = defineService({ name: "books", ...model.join(closing) });

test("advancing the time runs a recurring command, whose failure stays until the service repeats it", async () => {
  const tested = testService(books, { now });
  const ann = tested.client("ann");
  await ann.lock("2027-03");
  expect(
    tested.advance(90 * DAY).map(({ at, error }) => [new Date(at).toISOString(), error?.message]),
  ).toEqual([
    ["2027-02-01T01:00:00.000Z", undefined],
    ["2027-03-01T01:00:00.000Z", "2027-03 is locked"],
    ["2027-04-01T00:00:00.000Z", undefined],
  ]);
  expect(tested.failures).toMatchObject([{ kind: "recurring", name: "close", error: "2027-03 is locked" }]);
  expect([(await ann.failed(false)).failures, (await ann.failed(true)).failures]).toEqual([
    [],
    tested.failures,
  ]);

  expect(await ann.unlock("2027-03")).toEqual([true]);
  tested.advance(1);
  expect([[...tested.state.months.keys()], tested.failures]).toEqual([["2027-02", "2027-03", "2027-04"], []]);
});

test("a later version changes the times, and repeats a failure of the earlier one with its own code", async () => {
  const mended = defineService({
    name: "books",
    version: 2,
    previous: books,
    ...model.join(closing),
    commands: {
      ...closing.commands,
      close: internal(({ months }, { at }: Occurrence) => months.set(monthOf(at), "mended")),
    },
    recurring: { close: { cron: "0 0 L * *", timeZone: "UTC" } },
  });
  const before = testService(books, { now });
  await before.client("ann").lock("2027-02");
  before.advance(25 * DAY);
  const tested = before.upgrade(mended);
  await tested.client("ann").unlock("none");
  expect(tested.advance(30 * DAY).map(({ at }) => at)).toEqual([
    tested.now - 30 * DAY + 1,
    Date.parse("2027-02-28"),
  ]);
  expect([tested.state.months.get("2027-02"), tested.failures]).toEqual(["mended", []]);
});

const base = {
  name: "clock",
  initial: () => ({}),
  commands: {
    tick: internal(() => undefined),
    checked: internal(z.object({ at: z.number() }), () => undefined),
    ofDay: internal(z.object({ day: z.string() }), () => undefined),
    open: () => undefined,
  },
};

test("types and the definition's check refuse a command that cannot recur", () => {
  expect(() => defineService({ ...base, recurring: { tick: MONTHLY, checked: MONTHLY } })).not.toThrow();
  // @ts-expect-error: the service has no such command
  expect(() => defineService({ ...base, recurring: { tik: MONTHLY } })).toThrow(
    'recurring.tik of clock: there is no such command (did you mean "tick"?)',
  );
  // @ts-expect-error: the command is not internal
  expect(() => defineService({ ...base, recurring: { open: MONTHLY } })).toThrow(
    "must be made by internal()",
  );
  // @ts-expect-error: the command takes another argument
  expect(() => defineService({ ...base, recurring: { ofDay: MONTHLY } })).toThrow(
    "schema must take { at: number",
  );
  // @ts-expect-error: the part has no such command
  model.part({ commands: { tick: internal(() => undefined) }, recurring: { close: MONTHLY } });
});

test.each([
  [{ cron: "0 25 * * *", timeZone: "UTC" }, "cron is invalid, because the hour must be from 0 to 23, not 25"],
  [{ cron: "0 2 * * *" }, "timeZone must name a time zone"],
  [{ cron: "0 2 * * *", timezone: "UTC" }, 'did you mean "timeZone"?'],
  ["0 2 * * *", "must be an object with any of cron, timeZone"],
  [{ cron: "0 2 * * *", timeZone: "Europe/Berln" }, 'there is no time zone "Europe/Berln"'],
])("%j is refused with its cause", (tick, cause) => {
  expect(() => testService(defineService({ ...base, recurring: { tick: tick as never } }))).toThrow(cause);
});

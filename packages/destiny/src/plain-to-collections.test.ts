import { expect, test } from "vitest";
import { z } from "zod";
import { collection, command, defineService, internal } from "./index.ts";
import { testService } from "./testing.ts";

const Account = z.object({ owner: z.string(), cents: z.int().min(0) });
type Account = z.infer<typeof Account>;

const v1 = defineService({
  name: "bank",
  initial: () => ({ accounts: {} as Record<string, Account>, fees: 7 }),
  commands: {
    open: command(z.int(), ({ accounts }, count) => {
      for (let n = 0; n < count; n++) accounts[`a${n}`] = { owner: `owner ${n}`, cents: n };
    }),
    remind: command(z.int(), (_, at, { schedule }) => void schedule(at, "charge")),
    charge: internal(z.undefined(), (state) => void state.fees++),
  },
});
type Old = NonNullable<typeof v1.stateType>;

const collections = {
  accounts: collection(Account)
    .withIndexes({ byOwner: { key: ({ owner }) => owner, unique: true } })
    .withSums("cents"),
  totals: collection(z.int()),
};

const v2 = defineService({
  name: "bank",
  version: 2,
  previous: v1,
  convertsFrom: 1,
  collections,
  convert({ accounts, totals }, before) {
    for (const [id, account] of Object.entries(before.accounts)) accounts.set(id, account);
    totals.set("fees", before.fees);
  },
  fromPrevious: { calls: { charge: "unchanged" } },
  commands: {
    charge: internal(z.undefined(), ({ totals }) => void totals.set("fees", (totals.get("fees") ?? 0) + 1)),
  },
});

/** A version that is edited in place. */
const moving = (convert?: (state: NonNullable<typeof v2.stateType>, before: Old) => void) =>
  defineService({
    name: "bank",
    version: 2,
    convertsFrom: 1,
    collections,
    commands: {},
    ...(convert && { convert }),
  });

test("a plain state moves into collections, with more entries than another conversion may touch", async () => {
  const before = testService(v1, { now: 0 });
  await before.client("ann").open(5_001);
  await before.client("ann").remind(1_000);
  const after = before.upgrade(v2);
  const { accounts } = after.state;
  expect([accounts.size, accounts.sum("cents"), after.conversions]).toEqual([5_001, 12_502_500, []]);
  expect([...accounts.index("byOwner").keys({ equals: "owner 42" })]).toEqual(["a42"]);
  expect(after.advance(1_000)).toEqual([{ command: "charge", at: 1_000 }]);
  expect(after.state.totals.get("fees")).toBe(8);
});

test("an upgrade can skip the version that moves the state", async () => {
  const v3 = defineService({
    name: "bank",
    version: 3,
    previous: v2,
    convertsFrom: 2,
    collections,
    convertEach: { totals: (total) => 10 * total },
    commands: {},
  });
  expect(testService(v1).upgrade(v3).state.totals.get("fees")).toBe(70);
});

test.each<[string, Parameters<typeof moving>[0], string]>([
  ["is missing", undefined, "write convert(collections, before)"],
  [
    "forgets a member",
    ({ totals }, { fees }) => totals.set("fees", fees),
    'has not read "accounts" of the old state',
  ],
  [
    "stores an unfit value",
    ({ totals }, { fees }) => totals.set("fees", fees / 2),
    "does not fit its schema",
  ],
  [
    "repeats a unique key",
    ({ accounts }, before) => {
      for (const id of Object.keys(before.accounts)) accounts.set(id, { owner: "ann", cents: before.fees });
    },
    "byOwner",
  ],
  [
    "writes without end",
    ({ totals }) => {
      for (let n = 0; ; n++) totals.set(String(n), n);
    },
    "may touch",
  ],
])("a move whose convert %s changes nothing", async (_, convert, message) => {
  const tested = testService(v1);
  await tested.client("ann").open(2);
  expect(() => tested.upgrade(moving(convert))).toThrow(message);
  await tested.client("ann").open(3);
  expect(tested.upgrade(v2).state.accounts.size).toBe(3);
});

test("convert drops a member by deleting it", () => {
  const next = moving(({ totals }, before: Partial<Old>) => {
    delete before.accounts;
    totals.set("fees", before.fees ?? 0);
  });
  expect(testService(v1).upgrade(next).state.totals.get("fees")).toBe(7);
});

test("a state with its own snapshot moves as restore gives it", () => {
  const first = defineService({
    name: "bank",
    initial: () => new Map([["fees", 7]]),
    snapshot: (state) => new TextEncoder().encode(JSON.stringify([...state])),
    restore: (bytes) => new Map<string, number>(JSON.parse(new TextDecoder().decode(bytes))),
    commands: {},
  });
  const second = defineService({
    name: "bank",
    version: 2,
    previous: first,
    convertsFrom: 1,
    collections,
    convert({ totals }, before) {
      for (const [name, total] of before) totals.set(name, total);
    },
    commands: {},
  });
  expect(testService(first).upgrade(second).state.totals.get("fees")).toBe(7);
});

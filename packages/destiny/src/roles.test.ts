// `npm run types` checks the lines that must not compile.
import { noteModules } from "@destiny/runtime/placement/module-sources";
import { expect, expectTypeOf, test } from "vitest";
import { z } from "zod";
import { command, defineService, internal, query } from "./index.ts";
import { testService, testUserId } from "./testing.ts";

const common = { name: "shop", initial: () => ({ log: [] as string[] }) } as const;
const guarded = command({ role: "clerk" }, (_state: object, _, { user }) => user);

const shop = defineService({
  ...common,
  roles: ["buyer", "clerk"],
  commands: {
    buy: command(
      { role: "buyer", argument: z.string().transform(Number) },
      ({ log }, count, { user, roles }) => {
        expectTypeOf(user).toEqualTypeOf<string>();
        expectTypeOf(roles).toEqualTypeOf<readonly ("buyer" | "clerk")[]>();
        return log.push(`${user} buys ${count.toFixed()}`);
      },
    ),
    double: command({ role: "buyer", argument: z.int() }, (_state, count) => 2 * count),
    wrapped: command({ anyone: true }, (state, _, context) => guarded(state, _, context)),
    plan: command({ anyone: true }, (_state, _, { schedule }) => {
      schedule(1, "note");
      schedule(2, "buy", "2");
    }),
    note: internal(
      ({ log }, _, { callerName, user, roles }) => void log.push(`${callerName} ${user} ${roles}`),
    ),
  },
  queries: {
    size: query({ role: ["buyer", "clerk"], result: z.int() }, ({ log }) => log.length),
    me: query({ anyone: true }, (_state, _, context) => {
      expectTypeOf(context.user).toEqualTypeOf<string | undefined>();
      expectTypeOf(context.roles).toEqualTypeOf<readonly ("buyer" | "clerk")[]>();
      return { ...context };
    }),
  },
});

const forbidden = (message: string): object => ({ code: "FORBIDDEN", mayHaveExecuted: false, message });

test("a service sees a user's organisation, name and roles, and none for a plain key", async () => {
  const tested = testService(shop, { now: 0 });
  const caller = testUserId("ann", { organisation: "globex" });
  const seen = await tested.user("ann", { organisation: "globex", roles: ["clerk"] }).me();
  expect(seen).toEqual({ caller, callerName: "globex", user: "ann", roles: ["clerk"], now: 0 });
  expect((await tested.user("ann").me()).caller).not.toBe(caller);
  const { user, roles } = await tested.client("ann").me();
  expect([user, roles]).toEqual([undefined, []]);
  expect(() => tested.user("ann", { roles: ["byer"] })).toThrow('no role "byer", only buyer, clerk');
});

test("a missing role is refused before the argument is checked, also behind a wrapper", async () => {
  const tested = testService(shop);
  const buyer = tested.user("bea", { roles: ["buyer"] });
  const clerk = tested.user("cal", { roles: ["clerk"] });
  // @ts-expect-error: the argument is a text
  await expect(clerk.buy(1)).rejects.toMatchObject(
    forbidden('buy needs the role "buyer", which this user does not have'),
  );
  await expect(buyer.buy(1 as never)).rejects.toMatchObject({ code: "BAD_ARGUMENT" });
  await expect(tested.client("bea").size()).rejects.toMatchObject(
    forbidden('size needs the role "buyer" or "clerk", and the caller is not a signed-in user'),
  );
  expect([await buyer.buy("3"), await buyer.size(), await clerk.size(), await buyer.double(2)]).toEqual([
    1, 1, 1, 4,
  ]);
  expectTypeOf(buyer.double).parameters.toEqualTypeOf<[number]>();
  await expect(buyer.wrapped()).rejects.toMatchObject({ code: "FORBIDDEN" });
  expect(await clerk.wrapped()).toBe("cal");
});

test("scheduling a command needs its role, and the command runs with the roles of that moment", async () => {
  const tested = testService(shop, { now: 0 });
  await tested.user("bea", { roles: ["buyer"] }).plan();
  await expect(tested.user("bea").plan()).rejects.toMatchObject(
    forbidden('the scheduled command buy needs the role "buyer", which this user does not have'),
  );
  tested.advance(2);
  expect(tested.state.log).toEqual(["acme bea buyer", "bea buys 2"]);
});

test("an older version's call needs the role of the version in force, which sees only its own roles", async () => {
  const first = defineService({
    ...common,
    commands: { old: command(z.int(), (_state, _, { roles }) => [...roles]) },
  });
  const second = defineService({
    ...common,
    version: 2,
    previous: first,
    convertsFrom: 1,
    roles: ["buyer"],
    fromPrevious: { calls: { old: { name: "buy", argument: String } } },
    commands: { buy: command({ role: "buyer", argument: z.string() }, (_state, _, { roles }) => [...roles]) },
  });
  const tested = testService(first);
  const bea = tested.user("bea", { roles: ["buyer", "other"] });
  expect(await bea.old(1)).toEqual(["buyer", "other"]);
  tested.upgrade(second);
  expect(await bea.old(1)).toEqual(["buyer"]);
  await expect(tested.user("cal").old(0.5)).rejects.toMatchObject({ code: "FORBIDDEN" });
});

test("a misspelt, undeclared or missing role is refused at the definition", () => {
  expect(() =>
    // @ts-expect-error: the role is misspelt
    defineService({ ...common, roles: ["buyer"], commands: { buy: command({ role: "byer" }, () => 1) } }),
  ).toThrow('buy requires the role "byer", but shop declares only buyer');
  expect(() =>
    // @ts-expect-error: the role is misspelt
    defineService({ ...common, roles: ["a"], commands: {}, queries: { q: query({ role: ["b"] }, () => 1) } }),
  ).toThrow('q requires the role "b"');
  expect(() => defineService({ ...common, commands: { guarded } })).toThrow('add roles: ["clerk"]');
  for (const role of [undefined, [], "", [1]])
    expect(() => command({ role: role as never }, () => 1)).toThrow("the member role of command()");
});

test("a version with roles is refused until each function says who may call it", () => {
  const first = defineService({ ...common, commands: {} });
  const forgetful = {
    ...common,
    roles: ["clerk"],
    commands: {
      guarded,
      inherited: command(z.null(), guarded),
      open: command(
        z.null(),
        command({ anyone: true }, () => 1),
      ),
      later: internal(() => 1),
      withdraw: command(z.string(), () => 1),
    },
    queries: { all: () => 1 },
  } as const;
  const message =
    'shop has roles, but does not say who may call withdraw, all: write withdraw: command({ role: "clerk",';
  expect(() => testService(defineService(forgetful))).toThrow(message);
  expect(() =>
    testService(first).upgrade(defineService({ ...forgetful, version: 2, previous: first })),
  ).toThrow(message);
  for (const checks of [{ anyone: true, role: "clerk" }, { anyone: false }, { anyone: undefined }])
    expect(() => command(checks as never, () => 1)).toThrow("either role or anyone: true");
});

test("a version from a built file runs as the last release has accepted it, and its successor does not", async () => {
  const tell = command({ role: "clerk" }, (_state: object, _, { emit }) => emit("told", 1));
  const built = defineService({ ...common, roles: ["clerk"], commands: { tell, open: () => 1 } });
  noteModules(built, () => []);
  const tested = testService(built, { realm: false });
  await tested.user("cal", { roles: ["clerk"] }).tell();

  const next = defineService({
    ...common,
    version: 2,
    previous: built,
    roles: ["clerk"],
    commands: { tell },
  });
  const clerk = tested.upgrade(next).user("cal", { roles: ["clerk"] });
  await expect(clerk.tell()).rejects.toThrow("a service with roles says who gets each event");
});

test("a description has the roles", () => {
  const { roles, functions = [] } = shop.describe?.() ?? {};
  expect(roles).toEqual(["buyer", "clerk"]);
  expect(Object.fromEntries(functions.map((each) => [each.name, each.roles]))).toEqual({
    buy: ["buyer"],
    double: ["buyer"],
    size: ["buyer", "clerk"],
  });
});

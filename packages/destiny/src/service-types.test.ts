// `npm run types` checks most of this file.

import { type } from "arktype";
import * as v from "valibot";
import { expectTypeOf, test } from "vitest";
import { z } from "zod";
import {
  type CallingUser,
  type CommandContext,
  type Context,
  collection,
  command,
  defineService,
  event,
  type NamedCaller,
  type OrderedCollection,
  type QueryContext,
  query,
  type Service,
} from "./index.ts";

type EventsOf<S> = S extends { readonly eventTypes?: infer Events } ? Events : never;

test("state, arguments and context are inferred inside command and query", () => {
  const auction = defineService({
    name: "auction",
    collections: { bids: collection<number>() },
    events: { bid: event<{ id: string }>(), note: z.string().transform(Number) },
    commands: {
      bid: command(z.object({ escrow: z.string().transform(Number) }), (state, { escrow }, context) => {
        expectTypeOf(state.bids).toEqualTypeOf<OrderedCollection<number>>();
        expectTypeOf(escrow).toEqualTypeOf<number>();
        context.emit("bid", { id: context.id });
        context.emit("note", "1");
        // @ts-expect-error the event has other data
        context.emit("bid", { id: 1 });
        // @ts-expect-error there is no such event
        context.emit("other", {});
        return escrow;
      }),
      valibot: command(v.object({ n: v.number() }), ({ bids }, { n }) => bids.size + n),
      ark: command(type({ n: "string.numeric.parse" }), ({ bids }, { n }) => bids.size + n),
      plain(state, { id }: { id: string }, { emit }) {
        emit("bid", { id });
        // @ts-expect-error there is no such event
        emit("other", {});
        return state.bids.has(id);
      },
      mine: (_state, _none, { caller }) => caller,
      annotated: (_state, _none: undefined, context: Context) => context.now,
    },
    queries: {
      one: query(z.string().optional(), ({ bids }, id, context) => {
        expectTypeOf(context).toExtend<QueryContext & NamedCaller & CallingUser>();
        expectTypeOf(context).not.toHaveProperty("emit");
        return bids.get(id ?? context.caller);
      }),
    },
  });
  type Calls = ReturnType<typeof auction>;
  expectTypeOf<Parameters<Calls["bid"]>>().toEqualTypeOf<[{ escrow: string }]>();
  expectTypeOf<Awaited<ReturnType<Calls["bid"]>>>().toEqualTypeOf<number>();
  expectTypeOf<Parameters<Calls["valibot"]>>().toEqualTypeOf<[{ n: number }]>();
  expectTypeOf<Parameters<Calls["ark"]>>().toEqualTypeOf<[{ n: string }]>();
  expectTypeOf<Parameters<Calls["plain"]>>().toEqualTypeOf<[{ id: string }]>();
  expectTypeOf<Parameters<Calls["mine"]>>().toEqualTypeOf<[unknown?]>();
  expectTypeOf<Parameters<Calls["one"]>>().toEqualTypeOf<[(string | undefined)?]>();
  expectTypeOf<Awaited<ReturnType<Calls["one"]>>>().toEqualTypeOf<number | null>();
  expectTypeOf<EventsOf<typeof auction>>().toEqualTypeOf<{
    readonly bid: { id: string };
    readonly note: number;
  }>();
  const nameOf = <Commands, Queries>(service: Service<Commands, Queries>): string => service.name;
  nameOf(auction);
});

test("the state is inferred from an initial that takes founding data, and a service without declared events may emit", () => {
  const checked = defineService({
    name: "checked",
    founding: z.object({ owner: z.string() }),
    initial: ({ owner }: { owner: string }) => ({ owner, count: 0 }),
    commands: {
      add: command(z.int(), (state, step, { emit }) => {
        expectTypeOf(state).toEqualTypeOf<{ owner: string; count: number }>();
        emit("anything", { step });
        return state.count + step;
      }),
      own: (state, _none, context: Context<{ owned: string }>) => context.emit("owned", state.owner),
    },
    queries: { owner: query(z.undefined(), (state) => state.owner) },
  });
  expectTypeOf<Awaited<ReturnType<ReturnType<typeof checked>["owner"]>>>().toEqualTypeOf<string>();

  defineService({
    name: "inferred",
    founding: z.int(),
    initial: (start) => ({ count: start }),
    commands: { add: (state, step: number) => state.count + step },
    queries: { count: (state) => state.count + 1 },
  });
  defineService({
    name: "stored",
    collections: { owners: collection<number>() },
    founding: z.array(z.string()),
    initial: ({ owners }, keys) => owners.set("count", keys.length),
    commands: { count: command(z.string(), ({ owners }, key) => owners.get(key)) },
  });
});

test("a context that a test has built is a Context, and a CommandContext can cancel", () => {
  type Events = { rang: number };
  const own: Context<Events> = {
    caller: "",
    now: 0,
    id: "",
    scheduled: false,
    random: () => 0,
    emit: () => undefined,
    schedule: () => undefined,
  };
  const ring = command(z.int(), (_: object, at, context: Context<Events>) => context.emit("rang", at));
  ring({}, 1, own);
  const undo = command(z.int(), (_: object, at, { schedule, cancel }: CommandContext<Events>) =>
    cancel(schedule(at, "ring")),
  );
  const withoutName: CommandContext<Events> = { ...own, schedule: () => "1", cancel: () => true };
  undo({}, 1, withoutName);
  defineService({
    name: "bell",
    initial: () => ({}),
    events: { rang: event<number>() },
    commands: { ring, undo },
  });
});

test("an async function in command is a type error", () => {
  // @ts-expect-error commands must not be async
  defineService({ name: "late", initial: () => ({}), commands: { late: command(z.int(), async () => 1) } });
});

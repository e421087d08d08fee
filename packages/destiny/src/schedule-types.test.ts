// `npm run types` checks the lines that must not compile.
import { expect, test } from "vitest";
import { z } from "zod";
import {
  type CommandContext,
  collection,
  command,
  defineService,
  event,
  internal,
  type NamedCommandContext,
} from "./index.ts";
import { testService } from "./testing.ts";

const remind = (context: NamedCommandContext<{ rung: number }>): string => context.schedule(1, "reset");
const forget = (context: CommandContext<{ rung: number }>): boolean => context.cancel("1");

const alarm = defineService({
  name: "alarm",
  initial: () => ({ rung: 0, id: "" }),
  events: { rung: event<number>() },
  commands: {
    set: command(z.int(), (state, times, { schedule }) => {
      state.id = schedule<typeof alarm>(1, "ring", { times });
      return state.id;
    }),
    setOnce: (_state, _, { schedule }): string => schedule<typeof alarm>(1, "reset"),
    helpers: command(z.null(), (_state, _, context) => [remind(context), forget(context)]),
    wrongName: command(z.null(), (_state, _, { schedule, emit }) => {
      // @ts-expect-error: the service has no such command
      schedule(1, "rnig");
      // @ts-expect-error: the event has a number
      emit("rung", "1");
    }),
    wrongArgument(_state, _, { schedule }) {
      // @ts-expect-error: times is a number
      schedule<typeof alarm>(1, "ring", { times: "2" });
      // @ts-expect-error: the argument is missing
      schedule<typeof alarm>(1, "ring");
      // @ts-expect-error: the service has no such command
      schedule(1, "rnig");
    },
    ring: internal(z.object({ times: z.int() }), (state, { times }, { schedule }) => {
      state.rung += times;
      schedule(9, "reset");
    }),
    reset: internal((state) => {
      state.rung = 0;
    }),
  },
});

test("types refuse the calls of schedule that fail when they run", async () => {
  const tested = testService(alarm, { now: 0 });
  const alice = tested.client("alice");
  await expect(alice.wrongName(null)).rejects.toThrow('no command "rnig"');
  await expect(alice.wrongArgument()).rejects.toThrow(/schedule ring: .*times.*expected number/);
  await alice.set(2);
  tested.advance(1);
  expect(tested.state.rung).toBe(2);
});

test("a definition must schedule a known name", async () => {
  const common = { name: "any", collections: { items: collection<number>() } };
  const planner = defineService({
    ...common,
    // @ts-expect-error: not every text is a command's name
    commands: { plan: command(z.string(), (_state, name, { schedule }) => void schedule(1, name)) },
  });
  await expect(testService(planner).client("alice").plan("x")).rejects.toThrow("no command");
});

import { command, defineService, event, query } from "destiny";
import { z } from "zod";

/** Counts each caller's entries, whose events only that caller reads. */
// biome-ignore lint/style/noDefaultExport: a replica loads the default export of the file.
export default defineService({
  name: "diary",
  roles: ["clerk", "editor"],
  initial: () => ({ counts: {} as Record<string, number> }),
  events: { written: event<{ count: number; at: number }>() },
  commands: {
    skip: command(
      { anyone: true },
      ({ counts }, _, { caller }) => (counts[caller] = (counts[caller] ?? 0) + 1),
    ),
    tellEditors: command(
      { anyone: true, argument: z.int() },
      (_, count, { emit, callerName: organisation }) =>
        emit("written", { count, at: 0 }, { readers: [{ role: "editor", organisation }] }),
    ),
    write: command({ role: "clerk" }, ({ counts }, _, { caller, emit, now }) => {
      const count = (counts[caller] ?? 0) + 1;
      counts[caller] = count;
      emit("written", { count, at: now }, { readers: [caller] });
      return count;
    }),
  },
  queries: {
    count: query({ anyone: true }, ({ counts }, _, { caller }) => counts[caller] ?? 0),
    caller: query({ anyone: true }, (_state, _, { caller }) => caller),
  },
});

import { command, defineService } from "destiny";
import { z } from "zod";
import { addInterest, book, model } from "./positions.ts";

const interest = model.part({
  jobs: {
    interest: {
      argument: z.iso.date(),
      over: "positions",
      index: "open",
      each: (_state, [, position], day) => addInterest(position, day),
      done: ({ runs }, day) => runs.set(day, { day, isDone: true, after: null, watchdog: "" }),
    },
  },
  commands: {
    start: command(z.iso.date(), (_state, day, { startJob }) => void startJob("interest", day)),
  },
});

/** @public */
// biome-ignore lint/style/noDefaultExport: replicas load the default export of a service's module.
export default defineService({ name: "interest", ...model.join(book, interest) });

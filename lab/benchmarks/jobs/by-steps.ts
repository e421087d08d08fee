// Interest without jobs, as release 0.9.0 needs it: each scheduled step takes a page, and renews a watchdog.
import { command, defineService, internal } from "destiny";
import { z } from "zod";
import { addInterest, book, model } from "./positions.ts";

const PAGE_ENTRIES = 500;
const PAUSE_MILLIS = 50;
const WATCHDOG_MILLIS = 30_000;

const steps = model.part({
  commands: {
    start: command(z.iso.date(), ({ runs }, day, { now, schedule }) => {
      schedule(now + PAUSE_MILLIS, "step", day);
      const watchdog = schedule(now + WATCHDOG_MILLIS, "watch", day);
      runs.insert(day, { day, isDone: false, after: null, watchdog });
    }),
    step: internal(z.iso.date(), ({ runs, positions }, day, { now, schedule, cancel }) => {
      const run = runs.get(day);
      if (run === undefined) return;
      const page = positions.index("open").page({ after: run.after, limit: PAGE_ENTRIES });
      for (const [, position] of page.entries) addInterest(position, day);
      cancel(run.watchdog);
      run.after = page.next ?? null;
      run.isDone = !page.more;
      if (run.isDone) return;
      schedule(now + PAUSE_MILLIS, "step", day);
      run.watchdog = schedule(now + WATCHDOG_MILLIS, "watch", day);
    }),
    // No step fails here, so the watchdog has nothing to repeat.
    watch: internal(z.iso.date(), () => undefined),
  },
});

// biome-ignore lint/style/noDefaultExport: replicas load the default export of a service's module.
export default defineService({ name: "interest", ...model.join(book, steps) });

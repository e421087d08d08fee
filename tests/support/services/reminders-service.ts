import { command, defineService, internal, query } from "destiny";
import { z } from "zod";

/** Its reminders fail until it is mended. */
// biome-ignore lint/style/noDefaultExport: a replica loads the default export of the file.
export default defineService({
  name: "reminders",
  initial: () => ({ isMended: false, sent: [] as string[] }),
  commands: {
    plan: command(z.string(), (_state, text, { now, schedule }) => schedule(now, "remind", text)),
    mend(state) {
      state.isMended = true;
    },
    remind: internal(z.string(), ({ isMended, sent }, text) => {
      if (!isMended) throw new Error(`no address for ${text}`);
      sent.push(text);
    }),
    closeYear: internal(() => undefined),
  },
  queries: {
    sent: ({ sent }) => sent,
    failed: query(z.null(), (_state, _, { failures }) => failures().failures.map(({ argument }) => argument)),
  },
  recurring: { closeYear: { cron: "0 0 1 1 *", timeZone: "Asia/Tokyo" } },
});

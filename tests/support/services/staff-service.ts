import { command, defineService, query } from "destiny";

/** Counts the entries of clerks, and tells callers who they are. */
// biome-ignore lint/style/noDefaultExport: a replica loads the default export of the file.
export default defineService({
  name: "staff",
  roles: ["clerk", "chief"],
  initial: () => ({ count: 0 }),
  commands: { enter: command({ role: "clerk" }, (state) => (state.count += 1)) },
  queries: {
    who: query({ anyone: true }, (_state, _, { callerName, user = null, roles }) => [
      callerName,
      user,
      ...roles,
    ]),
    count: query({ anyone: true }, ({ count }) => count),
  },
});

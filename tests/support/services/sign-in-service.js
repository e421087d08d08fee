import { command, defineService, event, query } from "destiny";

/** A registry whose entries only clerks add. It is JavaScript, so that a page imports it as it is. */
// biome-ignore lint/style/noDefaultExport: replicas load the default export
export default defineService({
  name: "registry",
  roles: ["clerk", "viewer"],
  initial: () => ({ entries: [] }),
  events: { added: event() },
  commands: {
    add: command({ role: "clerk" }, ({ entries }, text, { caller, callerName, emit }) => {
      emit("added", text, { readers: [caller] });
      return entries.push(`${callerName}: ${text}`);
    }),
  },
  queries: {
    entries: query({ anyone: true }, ({ entries }) => entries),
    me: query({ anyone: true }, (_, __, { caller, callerName, user, roles }) => ({
      caller,
      callerName,
      user,
      roles,
    })),
  },
});

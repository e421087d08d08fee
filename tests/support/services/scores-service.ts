import { collection, defineService, event } from "destiny";

const ERRORS = { team: { absent: "no such team" } };

/** Counts points. Its query has the name of a connection's method, with which it must not collide. */
// biome-ignore lint/style/noDefaultExport: replicas load the default export of a service's module.
export default defineService({
  name: "scores",
  collections: { teams: collection<{ points: number }>() },
  events: { scored: event<number>() },
  commands: {
    score({ teams }, team: string, { emit }) {
      const points = (teams.get(team)?.points ?? 0) + 1;
      teams.set(team, { points });
      emit("scored", points);
    },
  },
  queries: {
    live({ teams }, team: string) {
      const found = teams.get(team);
      if (found === undefined) throw new Error(ERRORS.team.absent);
      return found;
    },
    points: ({ teams }, team: string) => teams.get(team)?.points ?? 0,
    own: ({ teams }, team: string, { caller }) => ({ caller, points: teams.get(team)?.points ?? 0 }),
  },
});

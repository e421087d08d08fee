import { defineService } from "destiny";

let cached: number | undefined;

/** A counter as written for 0.5.0: it names no rules, and its command clears the cache of its query. */
// biome-ignore lint/style/noDefaultExport: replicas load the default export of a service's module.
export default defineService({
  name: "cached",
  initial: () => ({ count: 0 }),
  commands: {
    add(state) {
      state.count += 1;
      cached = undefined;
    },
  },
  queries: {
    count(state) {
      cached ??= state.count;
      return cached;
    },
  },
});

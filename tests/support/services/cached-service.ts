import { defineService } from "destiny";

function createCache() {
  let kept: number | undefined;
  return {
    remember(value: number): number {
      kept ??= value;
      return kept;
    },
    forget(): void {
      kept = undefined;
    },
  };
}

const cache = createCache();

/** A counter whose command clears the cache of its query. */
// biome-ignore lint/style/noDefaultExport: replicas load the default export of a service's module.
export default defineService({
  name: "cached",
  initial: () => ({ count: 0 }),
  commands: {
    add(state) {
      state.count += 1;
      cache.forget();
    },
  },
  queries: {
    uncached: (state) => state.count,
    count(state) {
      return cache.remember(state.count);
    },
  },
});

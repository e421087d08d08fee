import { collection, defineService } from "destiny";

/** The lists that each watcher opens. */
export const LISTS: readonly number[] = [0, 1, 2, 3];

/** A list, and the number of the write that made it. */
export interface List {
  readonly edition: number;
  readonly text: string;
}

/** Lists of a given size, which one command replaces together. */
// biome-ignore lint/style/noDefaultExport: replicas load the default export of a service's module.
export default defineService({
  name: "lists",
  collections: { lists: collection<List>().withKey("number") },
  commands: {
    replace({ lists }, { edition, bytes }: { edition: number; bytes: number }) {
      for (const list of LISTS) lists.set(list, { edition, text: `${list}`.repeat(bytes) });
    },
  },
  queries: { list: ({ lists }, list: number) => lists.get(list) as List },
});

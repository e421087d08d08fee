import { collection } from "@destiny/core/service/collections/collection";
import { defineService } from "@destiny/core/service/defining/define-service";
import type { Collection } from "@destiny/core/service/interface/collection-types";
import type { Service } from "@destiny/core/service/interface/service";

export type Item = { owner: string; place: { shelf: string; count: number }; notes: string[] };

/** One step of a command. Every key begins with its owner's name. */
export type Step =
  | { kind: "set"; key: string; item: Item }
  | { kind: "move"; key: string; shelf: string; count: number }
  | { kind: "note"; key: string; text: string }
  | { kind: "get" | "delete"; key: string }
  | { kind: "list"; by: "key" | "shelf" | "count"; owner: string; reverse: boolean; limit: number }
  | { kind: "fail" };

function runOnKey(items: Collection<Item>, step: Extract<Step, { key: string }>): Item | boolean {
  if (step.kind === "delete") return items.delete(step.key);
  if (step.kind === "set") {
    items.set(step.key, step.item);
    return true;
  }
  const item = items.get(step.key);
  if (item === undefined) return false;
  if (step.kind === "move") Object.assign(item.place, { shelf: step.shelf, count: step.count });
  if (step.kind === "note") item.notes.push(step.text);
  return step.kind === "get" ? item : true;
}

/** The command `run` returns each step's result as it was at that step. */
const definition = defineService({
  name: "stock",
  collections: {
    items: collection<Item>().withIndexes({
      shelf: ({ owner, place }) => [owner, place.shelf],
      count: ({ owner, place }) => (place.count === 0 ? undefined : [owner, place.count]),
    }),
  },
  commands: {
    run({ items }, steps: Step[]) {
      const run = (step: Step) => {
        if (step.kind === "fail") throw new Error("the command fails after its writes");
        if (step.kind !== "list") return runOnKey(items, step);
        const { by, owner, reverse, limit } = step;
        if (by === "key") return [...items.entries({ prefix: owner, reverse, limit })];
        return [...items.index(by).entries({ prefix: [owner], reverse, limit })];
      };
      return steps.map((step) => JSON.stringify(run(step)));
    },
    size: ({ items }) => items.size,
  },
});

/** The service of the campaign with collections, and its encoded commands. */
export const stock = {
  create: (): Service => definition.create(),
  run: (steps: Step[]): Uint8Array => definition.command("run", steps),
  size: (): Uint8Array => definition.command("size"),
};

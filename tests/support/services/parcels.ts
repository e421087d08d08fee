// A service and its clients as sources, so that each runs with the package `destiny` of the last release and with this one.
import { mkdirSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { PAUSE } from "../releases/mixed-cluster.ts";

/** Each step of a route adds a parcel, moves an earlier one in the index, and may delete one. */
const SERVICE = `import { collection, defineService } from "destiny";
export default defineService({
  name: "parcels",
  rules: "0.7",
  collections: {
    steps: collection(),
    parcels: collection().withIndexes({ byDepot: ({ route, seen }) => [route, seen.depot, seen.at] }),
  },
  commands: {
    step({ steps, parcels }, { route, added, moved, deleted, depot, ending }, { now }) {
      const number = steps.get(route) ?? 0;
      steps.set(route, number + 1);
      parcels.set(added, { route, seen: { depot, at: now } });
      if (parcels.has(moved)) Object.assign(parcels.get(moved).seen, { depot, at: new Date().getTime() });
      parcels.delete(deleted);
      if (ending === "throws") throw new Error("the step throws");
      if (ending === "quota") for (let part = 0; part < 11; part++) steps.set("ballast" + part, "x".repeat(200_000));
      return { number, now };
    },
  },
  queries: {
    steps: ({ steps }, route) => steps.get(route) ?? 0,
    list: ({ parcels }, route) => [
      [...parcels.entries({ prefix: route })],
      [...parcels.index("byDepot").keys({ prefix: [route] })],
    ],
  },
});`;

/** The ballast of one step exceeds it. */
export const PARCELS_QUOTA = "2MiB";

/**
 * Ends at the first difference from its model. It prints a line only after it has compared all that a route has
 * ever written, by key and by index. It also waits for a live query after every fifth step.
 */
const WRITER = `import { deepEqual, equal, ok, rejects } from "node:assert/strict";
import { connect } from "destiny";
import parcels from "./service.mjs";
const db = await connect("cluster", { timeoutMillis: 120_000 });
const calls = parcels(db);
const compare = (a, b) => (a > b) - (a < b);
await Promise.all(["süd", "北", "west"].map(async (name) => {
  const [route, model] = [process.argv[2] + "/" + name + "/", new Map()];
  const counts = db.live(parcels).steps(route).values();
  let shown = -1;
  const keyOf = (number) => route + ["ｚ", "📦", "é"][number % 3] + (number % 300);
  for (let number = 0, last = 0; ; number++) {
    const depot = ["Köln", "東京", "a b", "🚚", "ｚ"][number % 5];
    const step = { route, depot, added: keyOf(number), moved: keyOf(number >> 1), deleted: keyOf(5 * (number >> 3)) };
    const failing = { ...step, added: route + "failed", deleted: step.moved };
    if (number % 5 === 1) await rejects(calls.step({ ...failing, ending: "throws" }), /the step throws/);
    // Such a step writes megabytes, and again at each replica that restarts.
    if (number % 7 === 2 && name === "süd")
      await rejects(calls.step({ ...failing, ending: "quota" }), { code: "QUOTA_EXCEEDED" });
    const result = await calls.step(step);
    equal(result.number, number, "a step was lost or has executed twice");
    ok(result.now >= last && result.now <= Date.now(), "the time has gone back or is ahead");
    last = result.now;
    const parcel = { route, seen: { depot, at: last } };
    model.set(step.added, parcel);
    if (model.has(step.moved)) model.set(step.moved, parcel);
    model.delete(step.deleted);
    const byKey = [...model].sort(([a], [b]) => compare(a, b));
    const byDepot = byKey.toSorted(([, a], [, b]) => compare(a.seen.depot, b.seen.depot) || a.seen.at - b.seen.at);
    deepEqual(await calls.list(route), [byKey, byDepot.map(([key]) => key)]);
    while (number % 5 === 0 && shown <= number) {
      const { value } = await counts.next();
      ok(value > shown && value <= number + 1, "a live query has gone from " + shown + " to " + value);
      shown = value;
    }
    console.log("acknowledged " + route + number);
    ${PAUSE}
  }
}));`;

/** Makes a project that has a checkout's `destiny` installed. The writer's argument is its name. */
export function installParcels(folder: string, checkout: string): { service: string; writer: string } {
  const service = join(folder, "service.mjs");
  const writer = join(folder, "writer.mjs");
  mkdirSync(join(folder, "node_modules"), { recursive: true });
  symlinkSync(join(checkout, "packages/destiny"), join(folder, "node_modules/destiny"));
  writeFileSync(service, SERVICE);
  writeFileSync(writer, WRITER);
  return { service, writer };
}

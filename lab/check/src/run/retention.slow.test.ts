import { setImmediate } from "node:timers/promises";
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { present } from "@destiny/core/kernel/invariant";
import { loadedProtocol } from "@destiny/protocols/catalogue";
import { expect, test } from "vitest";
import { planOf } from "../campaign/subject.ts";
import type { Harness } from "../harness/harness.ts";
import type { Decision } from "../plan/decisions.ts";
import { run } from "./run.ts";

/** For one sender and one slot, a replica keeps one vote of each kind that a flooder sends. */
const KEPT_PER_SLOT = 3;

setFlagsFromString("--expose-gc");
const collectGarbage = runInNewContext("gc") as () => void;
setFlagsFromString("--no-expose-gc");

/** Messages of a flooder that correct replicas got, and how many of them are still somewhere in memory. */
async function flood(name: string, seed: number): Promise<{ received: number; kept: number; most: number }> {
  const protocol = present(loadedProtocol(name), "a protocol");
  const n = 4;
  const plan = planOf({ protocol, n }, seed);
  const decisions: Decision[] = [
    ...plan.decisions.filter(({ kind }) => kind === "command"),
    { kind: "byzantine", replica: 3, behaviour: "flooder", from: 0, seed },
  ];
  const received: WeakRef<object>[] = [];
  // Keeps each harness alive, so that the garbage collector does not free its replicas' data.
  const harnesses: Harness[] = [];
  const { finding } = run({
    plan: { ...plan, overTheWire: true, decisions },
    protocol,
    watchers(harness) {
      harnesses.push(harness);
      const stepping = (replica: number, cause: { type: string; from?: number; message?: object }): void => {
        if (replica !== 3 && cause.from === 3 && cause.message !== undefined) {
          received.push(new WeakRef(cause.message));
        }
      };
      return [{ stepping }];
    },
  });
  expect(finding).toBeNull();
  // References that were made or followed in a task keep what they refer to until it ends.
  await setImmediate();
  collectGarbage();
  const kept = received.filter((reference) => reference.deref() !== undefined).length;
  const { orderWindow } = present(harnesses[0], "a harness").parameters;
  const most = (n - 1) * orderWindow * KEPT_PER_SLOT;
  return { received: received.length, kept, most };
}

test.each(["destiny", "single-pbft"])(
  "S14: under a flood, the messages that survive garbage collection in %s fit into its windows",
  async (name) => {
    const { received, kept, most } = await flood(name, 5);
    expect(received).toBeGreaterThan(5 * most);
    expect(kept).toBeLessThanOrEqual(most);
  },
);

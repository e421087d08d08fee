// Runs a program with the realm, the guard and the operation runner of a built checkout.

import { createRequire } from "node:module";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import type { Outcome } from "@destiny/core/wire/clients/reply";
import type { ProgramModule } from "@destiny/runtime/program/version-file/program-module";

interface Modules {
  "core/kernel/rules": typeof import("@destiny/core/kernel/rules");
  "core/replica/execution/operation-runner": typeof import("@destiny/core/replica/execution/operation-runner");
  "core/replica/execution/time/schedule": typeof import("@destiny/core/replica/execution/time/schedule");
  "core/replica/checkpoints/forms/tree-form": typeof import("@destiny/core/replica/checkpoints/forms/tree-form");
  "core/replica/state/tree/tree-parts": typeof import("@destiny/core/replica/state/tree/tree-parts");
  "core/state-tree/hot-nodes": typeof import("@destiny/core/state-tree/hot-nodes");
  "core/state-tree/node-store": typeof import("@destiny/core/state-tree/node-store");
  "core/state-tree/state-tree": typeof import("@destiny/core/state-tree/state-tree");
  "crypto/hash/sha256": typeof import("@destiny/crypto/hash/sha256");
  "runtime/placement/placement": typeof import("@destiny/runtime/placement/placement");
  "runtime/realm/metering/meter": typeof import("@destiny/runtime/realm/metering/meter");
  "runtime/execution/guard-service": typeof import("@destiny/runtime/execution/guard-service");
  "runtime/execution/guard-process": typeof import("@destiny/runtime/execution/guard-process");
  "runtime/realm/realm-service": typeof import("@destiny/runtime/realm/realm-service");
}

const [checkout = ""] = process.argv.slice(2);
const { resolve } = createRequire(join(checkout, "package.json"));
const load = <Name extends keyof Modules>(name: Name): Promise<Modules[Name]> =>
  import(pathToFileURL(resolve(`@destiny/${name}`)).href);

const { NEWEST_FEATURE_LEVEL } = await load("core/kernel/rules");
const { OperationRunner } = await load("core/replica/execution/operation-runner");
const { Schedule } = await load("core/replica/execution/time/schedule");
const { PartEntries } = await load("core/replica/checkpoints/forms/tree-form");
const { Part } = await load("core/replica/state/tree/tree-parts");
const { HotNodes } = await load("core/state-tree/hot-nodes");
const { MemoryNodes } = await load("core/state-tree/node-store");
const { StateTree } = await load("core/state-tree/state-tree");
const { digestOf } = await load("crypto/hash/sha256");
const { placeInRealm } = await load("runtime/placement/placement");
const { CountedCall, meter, STEPS_PER_UNIT, SIZE_MARGIN, OWN_MARGIN } = await load(
  "runtime/realm/metering/meter",
);
const { guardService } = await load("runtime/execution/guard-service");
const { useCommonSettings } = await load("runtime/execution/guard-process");
const { RealmService } = await load("runtime/realm/realm-service");

const LEVELS = { featureLevel: NEWEST_FEATURE_LEVEL };
const VERSION = { name: "prices", version: "1" };
const CALLER = digestOf(Uint8Array.of(1));
const OCCASION = { caller: CALLER, origin: CALLER, isScheduled: false, seq: 1, entry: 0, time: 1.8e12 };

/** How a call has ended. */
export interface Ending {
  outcome?: Outcome | null;
  error?: unknown;
  isAtLimit: boolean;
  /** The part of its limit that the call has used. */
  share: number;
  /** The same without size steps. */
  plainShare: number;
  /** All that the call has counted, in steps. */
  steps: number;
}

let ending: Ending = { isAtLimit: false, share: 0, plainShare: 0, steps: 0 };
let work = { units: 0 };

type Call = InstanceType<typeof CountedCall>;

/** A replica rounds the count of a call, so the exact count is read before the call ends. */
function noteCount({ failure }: Call): void {
  const limit = meter.limits.workMax * STEPS_PER_UNIT;
  const plainSteps = meter.steps + work.units * STEPS_PER_UNIT;
  const margin = SIZE_MARGIN + (meter.ownSteps > 0 ? OWN_MARGIN : 0);
  ending.steps = plainSteps + meter.sizeSteps + meter.ownSteps;
  ending.plainShare = plainSteps / limit;
  ending.share = Math.max(ending.plainShare, ending.steps / limit / margin);
  ending.isAtLimit = failure !== undefined;
}

const { end } = CountedCall.prototype;
CountedCall.prototype.end = function (this: Call): void {
  noteCount(this);
  end.call(this);
};

/** Runs an encoded command or query. */
export type Execute = (operation: Uint8Array) => Ending;

/** Loads a program, and returns the function that starts its service with an empty state. */
export function place(modules: readonly ProgramModule[]): () => Execute {
  useCommonSettings();
  const placed = placeInRealm(() => modules, VERSION as never);
  if (typeof placed !== "object") throw new Error(`the cases cannot be loaded: ${placed}`);
  return () => {
    const empty = new Schedule({
      get: () => undefined,
      put: () => false,
      delete: () => false,
      entries: () => [],
    });
    const service = guardService(new RealmService(placed), LEVELS, () => undefined, { isInRealm: true });
    const tree = new StateTree(new HotNodes(digestOf, new MemoryNodes()));
    service.state.moveInto?.(new PartEntries(tree, Part.Map));
    const runner = new OperationRunner({
      service,
      parameters: LEVELS,
      explainsFailures: true,
      hash: digestOf,
      onCall: ({ error }) => Object.assign(ending, { error }),
      schedule: {
        lastNumber: 0,
        refusal: empty.refusal.bind(empty),
        find: empty.find.bind(empty),
        add() {},
        remove() {},
      },
    });
    return (operation) => {
      work = Object.assign(runner.work, { units: 0 });
      ending = { isAtLimit: false, share: 0, plainShare: 0, steps: 0 };
      return Object.assign(ending, { outcome: runner.runOne(operation, OCCASION, 0) });
    };
  };
}

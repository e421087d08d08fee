import type { Protocol } from "@destiny/core/catalogue";
import { TESTED_PROTOCOLS } from "@destiny/testkit/test-scope";
import { afterEach, describe, test } from "vitest";
import { FaultScene } from "../support/faults/fault-scene.ts";
import { killWhileUndisseminated } from "../support/faults/undisseminated.ts";

interface Sized {
  readonly protocol: string;
  readonly replicas: number;
  readonly f: number;
}

function clusterOf({ name, faults }: Protocol, f: number): Sized {
  return { protocol: name, replicas: (faults(4).kind === "hybrid" ? 2 : 3) * f + 1, f };
}

const SMALLEST = TESTED_PROTOCOLS.map((protocol) => clusterOf(protocol, 1));
const LARGER = TESTED_PROTOCOLS.map((protocol) => clusterOf(protocol, 2));
/** Protocols in which references to batches are ordered apart from the batches. */
const COMPOSED = [...SMALLEST, ...LARGER].filter(({ protocol }) => /^(destiny|dq)/.test(protocol));

let scene: FaultScene | undefined;

afterEach(async () => {
  await scene?.cluster.close();
  scene = undefined;
});

async function start(...cluster: Parameters<typeof FaultScene.start>): Promise<FaultScene> {
  scene = await FaultScene.start(...cluster);
  return scene;
}

// One cluster for what can follow one another: the second fault meets instances that are in later views.
async function killInTurn({ protocol, replicas, f }: Sized): Promise<void> {
  const it = await start(protocol, replicas);
  const { primary } = await it.order();
  await it.strike(`${protocol}: the primary is killed`, () => it.kill(primary));
  await it.strike(`${protocol}: it is back`, () => it.restart(primary));
  // The primary that took over, and those after it.
  const { primary: next } = await it.order();
  const some = Array.from({ length: f }, (_, step) => (next + step) % replicas);
  await it.strike(`${protocol}: the next ${f} are killed`, () => it.kill(...some));
  await it.strike(`${protocol}: they are back`, () => it.restart(...some));
  // All of them know their later views from their logs.
  const all = [...it.cluster.local.processes.keys()];
  await it.strike(`${protocol}: all are killed, and are back`, async () => {
    await it.kill(...all);
    await it.restart(...all);
  });
  await it.settle();
}

test.each(SMALLEST)(
  "$protocol: SIGKILL of the primary that orders, of another, of all, and restarts",
  killInTurn,
);
test.each(LARGER)("$protocol: the same with two replicas at once", { tags: ["soak"] }, killInTurn);

test.each(COMPOSED)(
  "$protocol, $replicas replicas: a restart of all, one after the other",
  { tags: ["soak"] },
  async ({ protocol, replicas }) => {
    const it = await start(protocol, replicas);
    for (let id = 0; id < replicas; id += 1) {
      await it.cluster.local.stopReplica(id);
      await it.strike(`${protocol}: replica ${id} is restarted`, () => it.restart(id));
    }
    await it.settle();
  },
);

/**
 * Megabytes wait for replicas that are woken up. On a busy machine they take longer to read them than quick replicas trust a primary,
 * and correct ones would be replaced, one after the other: here suspicion takes as long as by default.
 */
const USUAL = {};

/** A batch can be ordered but not disseminated only if the O-primary and a coordinator alone are no quorum. */
const DISSEMINATING = COMPOSED.filter(({ replicas }) => replicas > 3);

describe.each(DISSEMINATING)(
  "$protocol, $replicas replicas",
  { tags: ["soak"] },
  ({ protocol, replicas, f }) => {
    test("SIGKILL of a coordinator with commands ordered but not disseminated, and its restart", async () => {
      const it = await start(protocol, replicas, { parameters: USUAL });
      const killed = await it.strike(`${protocol}: a coordinator is killed, undisseminated`, () =>
        killWhileUndisseminated(it, "coordinator"),
      );
      await it.strike(`${protocol}: it is back`, () => it.restart(...killed));
      await it.settle();
    });

    test.runIf(f > 1)("SIGKILL of both at once, and their restart", async () => {
      const it = await start(protocol, replicas, { parameters: USUAL });
      const killed = await it.strike(
        `${protocol}: the primary and a coordinator are killed, undisseminated`,
        () => killWhileUndisseminated(it, "primary", "coordinator"),
      );
      await it.strike(`${protocol}: they are back`, () => it.restart(...killed));
      await it.settle();
    });
  },
);

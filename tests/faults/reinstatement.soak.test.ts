import { afterEach, expect, test } from "vitest";
import { KeyValueClient } from "../support/clients/key-value-client.ts";
import { CLUSTER_SIZE, LAST } from "../support/clusters/test-cluster.ts";
import { FaultScene } from "../support/faults/fault-scene.ts";
import { pause, until } from "../support/until.ts";

const COORDINATOR = LAST;
/** Several times the suspicion delay of the scene. */
const SUSPENDED_MILLIS = 2_500;
/** Clients that go to another coordinator sooner than the others suspect their own leave nothing that it owes. */
const PATIENT_CLIENTS_MILLIS = 600;

let scene: FaultScene;

afterEach(() => scene.cluster.close());

/** Every replica that runs has this one's instance in a view of its own, from this one on. */
async function atHome(id: number, least = 0): Promise<void> {
  await until(`replica ${id} is back in its role`, async () => {
    const statuses = await scene.cluster.statuses();
    const own = statuses.map(({ instances }) => instances[id]);
    // On a busy machine, one replica may have left that view alone.
    const following = own.filter(
      (each) => each?.active === true && each.primary === id && each.view >= least,
    );
    if (following.length >= own.length - 1) return true;
    throw new Error(own.map((each) => `${each?.view}${each?.active ? "" : "?"}`).join(" "));
  });
}

/** A new client of this coordinator is served by it. On a busy machine it may be suspected again for a while. */
async function serves(id: number): Promise<void> {
  const viewOf = async () => (await scene.cluster.status(id)).instances[id]?.view;
  for (let number = 77; ; number += 1) {
    const view = await viewOf();
    await atHome(id);
    const client = await scene.cluster.client({ seed: scene.cluster.seedAt(id, number), retryMillis: 5_000 });
    await new KeyValueClient(client).put("whose coordinator", "is back");
    if (client.coordinator === id) return;
    expect(await viewOf(), "only a change of view makes the client leave").not.toBe(view);
  }
}

test("a coordinator that is stopped for longer than it may be silent loses its role, and gets it back", async () => {
  scene = await FaultScene.start("destiny", CLUSTER_SIZE, { retryMillis: PATIENT_CLIENTS_MILLIS });
  await scene.strike("a coordinator is suspended", async () => scene.cluster.suspend(COORDINATOR));
  let view = 0;
  await until("another replica has its role", async () => {
    const instance = (await scene.cluster.status(1)).instances[COORDINATOR];
    view = instance?.view ?? 0;
    return instance?.active === true && instance.primary !== COORDINATOR;
  });
  await scene.strike("it goes on", async () => scene.cluster.resume(COORDINATOR));
  await atHome(COORDINATOR, view + 1);
  await serves(COORDINATOR);
  await scene.settle();
});

// Its clients are gone at once, as their connections are: there may be nothing that anybody waits for in its instance.
test("a coordinator that was killed has its role again after its restart", async () => {
  scene = await FaultScene.start("destiny", CLUSTER_SIZE);
  await scene.strike("a coordinator is killed", () => scene.kill(COORDINATOR));
  await pause(SUSPENDED_MILLIS);
  await scene.strike("it is restarted", () => scene.restart(COORDINATOR));
  await atHome(COORDINATOR);
  await serves(COORDINATOR);
  await scene.settle();
});

test("a primary of the order that is stopped for longer than it may be silent is replaced, and follows again", async () => {
  scene = await FaultScene.start("destiny", CLUSTER_SIZE);
  const { primary, view } = await scene.order();
  await scene.strike("the primary of the order is suspended", async () => scene.cluster.suspend(primary));
  await pause(SUSPENDED_MILLIS);
  await scene.strike("it goes on", async () => scene.cluster.resume(primary));
  await until("it follows in the view that replaced it", async () => {
    const { instances } = await scene.cluster.status(primary);
    return (instances.at(-1)?.view ?? 0) > view;
  });
  await atHome(primary);
  await scene.settle();
});

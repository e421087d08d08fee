import { randomBytes } from "node:crypto";
import type { ReplicaId } from "@destiny/core/kernel/ids";
import { KeyValueClient } from "../clients/key-value-client.ts";
import type { TestCluster } from "../clusters/test-cluster.ts";
import { until } from "../until.ts";
import type { FaultScene } from "./fault-scene.ts";

/** All together more than a coordinator proposes, and than a link sends, without an answer. */
const CLIENTS = 4;
const VALUE_BYTES = 200_000;
/** On a busy machine a replica may lose its role, or count as slow, just before the scene. */
const ATTEMPTS = 4;
const STEP_MILLIS = 10_000;

type Roles = Readonly<Record<"primary" | "coordinator", ReplicaId>>;

/**
 * Kills the replicas with these roles, and returns their ids. At that moment the O-primary has ordered a batch of the coordinator,
 * and further batches follow it. None can have been decided, because all other replicas are suspended. These then run again, with
 * what they find in their buffers.
 */
export async function killWhileUndisseminated(
  scene: FaultScene,
  ...victims: (keyof Roles)[]
): Promise<ReplicaId[]> {
  const { cluster } = scene;
  for (let attempt = 1; ; attempt += 1) {
    const roles = await findRoles(scene);
    const others = [...cluster.local.processes.keys()].filter((id) => !Object.values(roles).includes(id));
    const clients = await Promise.all(
      Array.from({ length: 1 + CLIENTS }, (_, number) =>
        cluster.client({
          seed: cluster.seedAt(roles.coordinator, 1_000 * attempt + number),
          retryMillis: 60_000,
        }),
      ),
    );
    const stores = clients.map((client) => new KeyValueClient(client));
    // A client that has had no answer yet sends one request and waits.
    await Promise.all(stores.map((store) => store.put("small", "")));
    for (const id of others) cluster.suspend(id);
    try {
      // A long batch and all later ones are ordered only after their decision, so a short batch must come first.
      await putUntilUndecided(cluster, roles, stores.slice(0, 1), { bytes: 1, batches: 1 });
      await putUntilUndecided(cluster, roles, stores.slice(1), { bytes: VALUE_BYTES, batches: 2 });
      const ids = victims.map((role) => roles[role]);
      await scene.kill(...ids);
      return ids;
    } catch (error) {
      if (attempt === ATTEMPTS) throw error;
      process.stdout.write(`attempt ${attempt}: ${error}: ${(error as Error).cause}\n`);
    } finally {
      await Promise.all(clients.map((client) => client.close()));
      for (const id of others) cluster.resume(id);
    }
  }
}

/** The O-primary and the replica before it, once both lead their instances. */
async function findRoles(scene: FaultScene): Promise<Roles> {
  const { n } = scene.cluster;
  const roles = () => scene.order().then(({ primary }) => ({ primary, coordinator: (primary + n - 1) % n }));
  await until("both replicas have their roles", async () => {
    const { primary, coordinator } = await roles();
    const { instances } = await scene.cluster.status(primary);
    const own = instances[coordinator];
    if (instances.at(-1)?.active && own?.active && own.primary === coordinator) return true;
    throw new Error(await scene.describe());
  });
  return roles();
}

/** Begins a put with each client. Waits until the O-primary has an undecided slot, and so many undecided batches of the coordinator. */
async function putUntilUndecided(
  cluster: TestCluster,
  { primary, coordinator }: Roles,
  stores: readonly KeyValueClient[],
  { bytes, batches }: { readonly bytes: number; readonly batches: number },
): Promise<void> {
  for (const store of stores) store.put("undisseminated", randomBytes(bytes)).catch(() => undefined);
  const holds = async (): Promise<boolean> => {
    const { instances } = await cluster.status(primary);
    const undecided = instances.map(({ known, decided }) => known - decided);
    if ((undecided[coordinator] ?? 0) >= batches && (undecided.at(-1) ?? 0) > 0) return true;
    throw new Error(JSON.stringify(instances));
  };
  await until("commands that are ordered and not disseminated", holds, STEP_MILLIS);
}

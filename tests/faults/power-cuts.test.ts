import { execFileSync } from "node:child_process";
import { existsSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { ReplicaId } from "@destiny/core/kernel/ids";
import { Random } from "@destiny/core/kernel/random";
import { afterEach, expect, test, vi } from "vitest";
import { TestCluster } from "../support/clusters/test-cluster.ts";
import { endOfLog, expectSoundCounters, storeOf } from "../support/clusters/written-log.ts";
import { Load } from "../support/load/load.ts";
import { pause, until } from "../support/until.ts";

const POWER_CUT = new URL("../support/faults/power-cut.mjs", import.meta.url).href;
const WRITTEN_SECTORS = ["all but the last", "all but the first", "all but a middle one"];

const random = new Random(Number(process.env["DESTINY_TEST_SEED"] ?? 1));
let cluster: TestCluster;
let ids: ReplicaId[];

afterEach(() => cluster.close());

async function start(threads: number): Promise<void> {
  vi.stubEnv("DESTINY_THREADS", `${threads}`);
  cluster = await TestCluster.start({ replicas: 3, runtimeOptions: ["--import", POWER_CUT] });
  ids = [...cluster.local.processes.keys()];
}

test("SIGKILL of one replica and its restart under load loses no acknowledged write", {
  tags: ["soak"],
}, async () => {
  await start(3);
  const load = await Load.start(cluster);
  await load.more(300);
  await cluster.local.kill(2);
  await load.more(100);
  await cluster.local.startReplica(2);
  await load.more(100);
  await load.sealed();
  await load.stop();
  expect(load.failures).toEqual([]);
  const { checkpoint } = await cluster.converged();
  expect(checkpoint.seq).toBeGreaterThan(0);
  expect(await load.verify()).toBeGreaterThan(500);
});

// Each of the large values makes a group of the log that another thread writes.
test.each([
  { threads: 1, valueBytes: 1_200, pipeline: 4, puts: 100 },
  { threads: 3, valueBytes: 70_000, pipeline: 1, puts: 10 },
])(
  "with $threads threads, SIGKILL of all replicas, torn last writes and full disks lose no acknowledged write, and no counter value is certified twice",
  async ({ threads, valueBytes, pipeline, puts }) => {
    await start(threads);
    const load = await Load.start(cluster, { valueBytes, pipeline });
    await load.more(2 * puts);
    for (const harm of [() => pause(random.below(200)), cutPower, fillDisks]) {
      await harm();
      await killAll();
      await Promise.all(ids.map((id) => cluster.local.startReplica(id)));
      await load.more(puts, 60_000);
    }
    await load.sealed();
    await load.stop();
    expect(load.failures).toEqual([]);
    await cluster.converged();
    expect(await load.verify()).toBeGreaterThan(5 * puts);
    await Promise.all(ids.map((id) => cluster.local.stopReplica(id)));
    expectSoundCounters(cluster);
  },
);

async function killAll(): Promise<void> {
  await Promise.all([...cluster.local.processes.keys()].map((id) => cluster.local.kill(id)));
  for (const id of ids)
    for (const name of ["power-cut", "power-cut.done"])
      rmSync(join(storeOf(cluster, id), name), { force: true });
}

/** Tears the next group of each log. A minority may have nothing more to write once the others have stopped. */
async function cutPower(): Promise<void> {
  const first = random.below(3);
  const orderOf = (id: ReplicaId): string => join(storeOf(cluster, id), "power-cut");
  for (const id of ids) writeFileSync(orderOf(id), WRITTEN_SECTORS[(id + first) % 3] ?? "");
  const torn = (): number => ids.filter((id) => existsSync(`${orderOf(id)}.done`)).length;
  await until("a majority has torn a group", () => 2 * torn() > cluster.n);
}

/** Lets no file grow beyond a place in the log's next groups. The replicas must stop by themselves, and say why. */
async function fillDisks(): Promise<void> {
  for (const id of ids) {
    const bytes = Math.max(100_000, endOfLog(cluster, id) + 20_000 + random.below(20_000));
    execFileSync("prlimit", ["--pid", `${cluster.pid(id)}`, `--fsize=${bytes}`]);
  }
  await until("a majority has stopped", () => 2 * cluster.local.processes.size < cluster.n);
  await killAll();
  for (const report of cluster.takeLost()) expect(report).toMatch(/EFBIG|too large/i);
}

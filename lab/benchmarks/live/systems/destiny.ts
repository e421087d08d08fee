// The list of service.ts. Each watcher has a key and a connection, with the library's defaults.
import { randomBytes } from "node:crypto";
import { join } from "node:path";
import { connect } from "destiny";
import { BenchCluster } from "../../cluster/bench-cluster.ts";
import { follow, newestPriceOf } from "../follow.ts";
import auction, { type Rows } from "../service.ts";
import type { Plan, System, Write } from "../system.ts";

const PATIENCE = { connectTimeoutMillis: 120_000 };

/** Runs `use` with a new cluster. */
export async function withSystem(plan: Plan, use: (system: System) => Promise<void>): Promise<void> {
  const { protocol, replicas, personal } = plan;
  const program = join(import.meta.dirname, "../service.ts");
  const cluster = await BenchCluster.start({ protocol, replicas, program });
  const clientFile = join(cluster.folder, "cluster/client.json");
  await use({
    writerAddress: clientFile,
    pids: () => cluster.serverPids,
    killMember: () => cluster.killLastReplica(),
    async watch(onResult) {
      const db = await connect(clientFile, { key: randomBytes(32), ...PATIENCE });
      const live = db.live(auction);
      await follow<Rows>(personal ? live.personal() : live.shared(), (rows) => onResult(newestPriceOf(rows)));
      return () => db.close();
    },
  }).finally(cluster.stop);
}

/** Connects the bidder. */
export async function openWriter(clientFile: string): Promise<Write> {
  const calls = auction(await connect(clientFile, PATIENCE));
  return async (price) => (await calls.bid(price).withSlot()).seq;
}

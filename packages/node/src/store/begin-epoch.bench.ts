// Times `beginEpoch` on a store with a large tree and a full history.
// Run: npm run --silent build && node packages/node/dist/store/begin-epoch.bench.js [nodes] [MiB of history]
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Store } from "./store.ts";

/** 2,000,000 keys with values of 64 bytes fill fewer pages. */
const NODES = Number(process.argv[2] ?? 100_000);
const HISTORY_BYTES = Number(process.argv[3] ?? 512) * 1_048_576;
const RECORD = new Uint8Array(1_024);
const NODE = new Uint8Array(3_000);
const RECORDS_PER_CHECKPOINT = 4_096;
/** Nodes that each checkpoint replaces. */
const CHANGED_NODES = Math.ceil(NODES / 100);

const dir = mkdtempSync(join(tmpdir(), "destiny-bench-"));
const failed = (failure: Error): never => {
  throw failure;
};
const store = await Store.open({
  dir,
  cluster: "c".repeat(32),
  replica: 0,
  historyBytesMax: HISTORY_BYTES,
  failed,
});

function save(seq: number, written: number, dropped: readonly number[]): void {
  for (let count = 0; count < written; count += 1) store.nodes.write(store.nodes.end, NODE);
  const [nodes, pages] = [{ end: store.nodes.end, dropped }, [{ index: 0, bytes: RECORD }]];
  store.saveCheckpoint({ seq, cut: [], meta: new Uint8Array(0), pages, pageCount: 1, nodes, kept: [1] });
}

try {
  save(1, NODES, []);
  let seq = 0;
  while (seq * RECORD.length < HISTORY_BYTES) {
    for (let count = 0; count < RECORDS_PER_CHECKPOINT; count += 1) {
      seq += 1;
      store.append({ instance: 0, kind: 1, seq }, RECORD);
    }
    store.retire([{ instance: 0, seq }]);
    await store.flush();
  }
  save(
    seq,
    CHANGED_NODES,
    Array.from({ length: CHANGED_NODES }, (_, at) => at + 1),
  );
  // A member signs the handover only when its final checkpoint is durable.
  await store.beginEpoch(0);
  const { historyBytes } = store.statistics();
  const start = performance.now();
  await store.beginEpoch(1);
  const millis = (performance.now() - start).toFixed(1);
  process.stdout.write(`beginEpoch: ${millis} ms with ${NODES} nodes and ${historyBytes} bytes of history\n`);
} finally {
  await store.close();
  rmSync(dir, { recursive: true });
}

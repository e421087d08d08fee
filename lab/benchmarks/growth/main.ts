// Measures how the processor time of a put grows with the number of keys. Each size has a cluster of one replica, and
// the clusters take short turns, so the machine's changing speed cancels in their ratio.
//
// Run: npm run bench -- growth --help
import { randomBytes, randomInt } from "node:crypto";
import { whole } from "@destiny/cli/options/options";
import { formatTable, note, printLine } from "@destiny/cli/output/print";
import { openClient } from "@destiny/client/calls/open-client";
import { encodePutCommand } from "@destiny/core/key-value/plain-operations";
import { Command } from "commander";
import { BenchCluster } from "../cluster/bench-cluster.ts";
import { makeCalls, VALUE_BYTES } from "../cluster/clients.ts";
import { runToEnd } from "../cluster/command.ts";
import { cpuMillisOf } from "../cluster/processes.ts";
import { numberText } from "../cluster/statistics.ts";

const BUNDLE = 200;
const REQUESTS_UNDER_WAY = 4;
const PUTS_PER_TURN = 50_000;
const GROWTH = 10;

interface Options {
  readonly keys: number;
  readonly puts: number;
}

/** A store that has all its keys. `put` writes to random ones, and returns the replica's processor time in ms. */
async function filledStore(keys: number) {
  const cluster = await BenchCluster.start({ protocol: "dqpbft", replicas: 1 });
  const client = await openClient({ cluster: cluster.description, pipeline: REQUESTS_UNDER_WAY });
  const value = randomBytes(VALUE_BYTES);
  const put = async (count: number, nextKey = () => randomInt(keys)): Promise<number> => {
    const before = cpuMillisOf(cluster.serverPids);
    const send = async () => {
      const puts = Array.from({ length: BUNDLE }, () => encodePutCommand(`load-${nextKey()}`, value));
      const { outcomes } = await client.submit(puts);
      if (!outcomes.every(({ ok }) => ok)) throw new Error("the cluster has refused a put");
    };
    await makeCalls(new Array(REQUESTS_UNDER_WAY).fill(send), count / BUNDLE);
    return cpuMillisOf(cluster.serverPids) - before;
  };
  let filled = 0;
  await put(keys, () => filled++);
  note(`${numberText(keys)} keys are written`);
  return { keys, put, millis: 0, stop: () => client.close().finally(cluster.stop) };
}

async function run({ keys, puts }: Options): Promise<void> {
  const small = await filledStore(keys);
  const stores = [small, await filledStore(GROWTH * keys)];
  const turns = Math.ceil(puts / PUTS_PER_TURN);
  for (let turn = 0; turn < turns; turn += 1)
    for (const store of stores) store.millis += await store.put(PUTS_PER_TURN);
  for (const store of stores) await store.stop();
  const rows = stores.map(({ keys, millis }) => [
    numberText(keys),
    numberText((1_000 * millis) / (turns * PUTS_PER_TURN)),
    (millis / small.millis).toFixed(2),
  ]);
  printLine(formatTable(["Keys", "Processor µs a put", "Over the smaller state"], rows));
}

await runToEnd(
  new Command("npm run bench -- growth")
    .description("compare the cost of a put in two stores, of which one has ten times the keys")
    .option("--keys <n>", "the keys of the smaller store", whole(BUNDLE, 1e7), 1_000_000)
    .option(
      "--puts <n>",
      "the measured puts; the default spans the longest distance of checkpoints",
      whole(1, 1e9),
      2_000_000,
    )
    .action(run),
);

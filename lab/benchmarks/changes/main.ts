// How long clients wait while the members of a cluster change.
import { randomInt } from "node:crypto";
import { setTimeout } from "node:timers/promises";
import { whole } from "@destiny/cli/options/options";
import { protocolOption } from "@destiny/cli/options/replica-options";
import { formatTable, printLine, round } from "@destiny/cli/output/print";
import { connect } from "@destiny/client/client";
import { KeyValueClient } from "@destiny/client/key-value-client";
import { present } from "@destiny/core/kernel/invariant";
import { memberOf } from "@destiny/node/genesis/epoch";
import type { LocalCluster } from "@destiny/operator/local/local-cluster";
import { TemporaryCluster } from "@destiny/operator/local/temporary-cluster";
import { Command } from "commander";
import { KEYS_MAX, makeFilledCluster, VALUE_BYTES } from "../export/filled-cluster.ts";

const ABOUT = `
All replicas and clients run on this machine. Each client overwrites random keys, one after the other. A row has the longest time that any
put took, from the start of the new machine until three seconds after the change. The first replica is the first primary of every epoch.`;

const AFTERWARDS_MILLIS = 3_000;
const DEADLINE_MILLIS = 120_000;

interface Options {
  readonly keys: number;
  readonly replicas: number;
  readonly protocol: string;
  readonly clients: number;
  readonly think: number;
  readonly rounds: number;
}

/** The puts that have ended since the last reset. */
const seen = { count: 0, longestMillis: 0 };

await new Command("npm run bench -- changes")
  .description("measure the longest wait of a client during changes of members")
  .option("--keys <n>", `how many keys of ${VALUE_BYTES} bytes`, whole(1, KEYS_MAX), 200_000)
  .option("--replicas <n>", "how many replicas", whole(3, 9), 3)
  .addOption(protocolOption().default("destiny"))
  .option("--clients <n>", "how many clients", whole(1, 1_000), 16)
  .option("--think <ms>", "pause of a client between two puts", whole(0, 10_000), 20)
  .option("--rounds <n>", "how often each change is made", whole(1, 100), 1)
  .addHelpText("after", ABOUT)
  .action(run)
  .parseAsync();

async function run(options: Options): Promise<void> {
  const { keys, replicas, protocol } = options;
  const temporary = new TemporaryCluster();
  try {
    await makeFilledCluster({ replicas, protocol, directory: temporary.directory }, keys);
    const cluster = temporary.open();
    await cluster.start();
    await underLoad(cluster, options, () => measure(cluster, options));
  } finally {
    await temporary.remove();
  }
}

async function underLoad(
  cluster: LocalCluster,
  { keys, clients, think }: Options,
  work: () => Promise<void>,
): Promise<void> {
  const value = new Uint8Array(VALUE_BYTES);
  let isOver = false;
  const write = async (): Promise<void> => {
    const client = await connect({ cluster: cluster.description, deadlineMillis: DEADLINE_MILLIS });
    for (const store = new KeyValueClient(client); !isOver; await setTimeout(think)) {
      const begun = performance.now();
      await store.put(`key/${randomInt(keys)}`, value);
      seen.longestMillis = Math.max(seen.longestMillis, performance.now() - begun);
      seen.count += 1;
    }
    await client.close();
  };
  const working = work().finally(() => {
    isOver = true;
  });
  await Promise.all([working, ...Array.from({ length: clients }, write)]);
}

async function measure(cluster: LocalCluster, { keys, protocol, replicas, rounds }: Options): Promise<void> {
  const memberAt = (position: number): number =>
    memberOf(present(cluster.genesis.replicas.at(position), "a replica"));
  const changes: Record<string, () => Promise<void>> = {
    "no change": () => setTimeout(AFTERWARDS_MILLIS),
    "replace the first": () => cluster.replace(memberAt(0)),
    "replace the last": () => cluster.replace(memberAt(-1)),
    add: () => cluster.add(),
    remove: () => cluster.remove(memberAt(0), { lowerF: true }),
  };
  await setTimeout(AFTERWARDS_MILLIS);
  const rows: (string | number)[][] = [];
  for (let count = 0; count < rounds; count += 1) {
    for (const [name, change] of Object.entries(changes)) {
      Object.assign(seen, { count: 0, longestMillis: 0 });
      const begun = performance.now();
      await change();
      const seconds = (performance.now() - begun) / 1_000;
      await setTimeout(AFTERWARDS_MILLIS);
      const rate = (1_000 * seen.count) / (performance.now() - begun);
      rows.push([name, round(seen.longestMillis / 1_000), round(seconds, 1), Math.round(rate)]);
    }
  }
  printLine(`${protocol}, ${replicas} replicas, ${keys} keys`);
  printLine(formatTable(["", "longest put, s", "whole change, s", "puts/s"], rows));
}

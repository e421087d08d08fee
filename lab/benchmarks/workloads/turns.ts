// The measurements of this benchmark.

import { randomBytes, randomUUID } from "node:crypto";
import { once } from "node:events";
import { setTimeout as sleep } from "node:timers/promises";
import { connect } from "destiny";
import { Etcd3 } from "etcd3";
import type { BenchCluster } from "../cluster/bench-cluster.ts";
import { VALUE_BYTES } from "../cluster/clients.ts";
import { grpcClients } from "../cluster/grpc-clients.ts";
import { cpuMillisOf, peakMegabytesOf } from "../cluster/processes.ts";
import { median, millisOf, sumOf } from "../cluster/statistics.ts";
import type { ApiServer } from "../peers/api-server.ts";
import { READERS, WATCHES, type WorkloadFigures } from "./record.ts";

const LISTS = 5;
const WATCH_STREAMS = 10;
const LATE_MILLIS = 30_000;
const RANGE_VALUE_BYTES = 100_000;
const RANGE_WRITERS = 16;

/** An endpoint of etcd's API, and all processes that serve it. */
export interface Endpoint {
  readonly url: string;
  readonly pids: readonly number[];
}

/** Each caller reads a key of its own, and reads again when it has the answer. */
export async function readTurn({ url, pids }: Endpoint, seconds: number): Promise<WorkloadFigures> {
  const clients = await grpcClients(url, READERS, "Range");
  try {
    const cpuBefore = cpuMillisOf(pids);
    const end = performance.now() + 1_000 * seconds;
    let reads = 0;
    const repeat = async (read: () => Promise<unknown>): Promise<void> => {
      for (; performance.now() < end; reads += 1) await read();
    };
    const millis = await millisOf(() => Promise.all(clients.senders.map(repeat)));
    return { reads: (1_000 * reads) / millis, readCpu: (1_000 * (cpuMillisOf(pids) - cpuBefore)) / reads };
  } finally {
    await clients.close();
  }
}

/** Creates ConfigMaps in a new namespace, and lists them several times. */
export async function kubernetesTurn(server: ApiServer, count: number): Promise<WorkloadFigures> {
  const namespace = randomUUID();
  const create = await millisOf(() => server.createConfigMaps(namespace, count));
  const list = async (): Promise<void> => {
    const { length } = await server.list(`/${namespace}/configmaps`);
    if (length !== count) throw new Error(`a list has ${length} of ${count} ConfigMaps`);
  };
  const lists: number[] = [];
  while (lists.length < LISTS) lists.push(await millisOf(list));
  return { create, list: median(lists) };
}

/** Each watch has a key of its own. Puts begin at a fixed rate, whether or not earlier puts are answered. */
export async function watchTurn(
  { url, pids }: Endpoint,
  seconds: number,
  rate: number,
): Promise<WorkloadFigures> {
  const client = new Etcd3({ hosts: url });
  const keys = Array.from({ length: WATCHES }, (_, index) => Buffer.from(`watched/${index}`));
  const delays: number[] = [];
  const failures: unknown[] = [];
  const streams = await Promise.all(Array.from({ length: WATCH_STREAMS }, () => client.watchClient.watch()));
  try {
    await Promise.all(
      streams.map(async (stream, number) => {
        stream
          .on("error", (error) => failures.push(error))
          .on("data", ({ events }) => {
            for (const { kv } of events) delays.push(performance.now() - kv.value.readDoubleLE());
          });
        for (const key of keys.filter((_, index) => index % WATCH_STREAMS === number)) {
          stream.write({ create_request: { key } });
          await once(stream as never, "data");
        }
      }),
    );
    const cpuBefore = cpuMillisOf(pids);
    const puts: Promise<unknown>[] = [];
    for (const start = performance.now(); puts.length < seconds * rate;) {
      const early = start + (1_000 * puts.length) / rate - performance.now();
      if (early > 0) await sleep(early);
      const key = keys[puts.length % WATCHES] as Buffer;
      const value = Buffer.alloc(VALUE_BYTES);
      value.writeDoubleLE(performance.now());
      puts.push(client.kv.put({ key, value }).catch((error) => failures.push(error)));
    }
    await Promise.all(puts);
    const end = performance.now() + LATE_MILLIS;
    while (delays.length < puts.length && performance.now() < end) await sleep(20);
    if (delays.length !== puts.length || failures.length > 0)
      throw new Error(`${puts.length} puts gave ${delays.length} events. ${failures[0] ?? ""}`);
    delays.sort((a, b) => a - b);
    return {
      eventP50: median(delays),
      eventP99: delays[Math.ceil(0.99 * delays.length) - 1] ?? Number.NaN,
      eventCpu: (1_000 * (cpuMillisOf(pids) - cpuBefore)) / puts.length,
    };
  } finally {
    for (const stream of streams) stream.cancel();
    client.close();
  }
}

/** Fills a new cluster, and reads it in one call. The values do not go in through the gateway, so its peak comes from the range. */
export async function rangeTurn(cluster: BenchCluster, megabytes: number): Promise<WorkloadFigures> {
  const { etcdUrl, pid } = await cluster.standaloneGateway();
  const client = new Etcd3({ hosts: etcdUrl, grpcOptions: { "grpc.max_receive_message_length": -1 } });
  const db = await connect(cluster.description);
  try {
    // The first call turns on the store's index.
    await client.get("range");
    const value = randomBytes(RANGE_VALUE_BYTES);
    const numbers = new Array((megabytes * 1e6) / RANGE_VALUE_BYTES).keys();
    const write = async (): Promise<void> => {
      for (const number of numbers) await db.put(`range/${number}`, value);
    };
    await Promise.all(Array.from({ length: RANGE_WRITERS }, write));
    const range = await millisOf(async () => {
      const { kvs } = await client.getAll().prefix("range/").exec();
      const bytes = sumOf(kvs.map((kv) => kv.value.length));
      if (bytes !== megabytes * 1e6) throw new Error(`a range of ${megabytes} MB has ${bytes} bytes`);
    });
    return { range, memory: peakMegabytesOf(pid) };
  } finally {
    client.close();
    await db.close();
  }
}

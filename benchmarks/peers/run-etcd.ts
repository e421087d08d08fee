import { execFile } from "node:child_process";
import { randomBytes } from "node:crypto";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import { EtcdCluster } from "./etcd-cluster.ts";
import { cpuMillisOf, median, type Result, type Workload } from "./workload.ts";

/** etcd is compiled ahead of time, so it needs only a short warm-up. */
const WARMUP_SECONDS = 1;
const CONNECTIONS_MAX = 4;
const MILLIS_PER_TICK = 10;

/**
 * Measures a new etcd cluster under h2load, a native HTTP/2 client. The load is etcd's best case: all calls go to the leader, and all
 * write one key.
 */
export async function runEtcd(workload: Workload): Promise<Result> {
  const cluster = await EtcdCluster.start();
  try {
    writeFileSync(join(cluster.folder, "request"), putRequest(workload.valueBytes));
    await load(cluster, { ...workload, seconds: WARMUP_SECONDS }, "warm-up");
    const [servers, clients] = [cpuMillisOf(cluster.pids), cpuMillisOfEndedChildren()];
    const revision = await cluster.revision();
    const latencies = await load(cluster, workload, "measured");
    const commands = latencies.length;
    const cpuMillis = (cpuMillisOf(cluster.pids) - servers) / commands;
    // gRPC reports errors in trailers, which h2load does not read. Each successful put makes one revision.
    const written = (await cluster.revision()) - revision;
    if (commands === 0 || written < commands) throw new Error(`etcd wrote ${written} of ${commands} puts`);
    const clientCpuMillis = (cpuMillisOfEndedChildren() - clients) / commands;
    return { p50: median(latencies), throughput: commands / workload.seconds, cpuMillis, clientCpuMillis };
  } finally {
    await cluster.stop();
  }
}

/** Runs h2load, and returns the latency of each answered call in milliseconds. */
async function load(
  { folder, leader }: EtcdCluster,
  { clients, seconds }: Workload,
  log: string,
): Promise<number[]> {
  const connections = Math.min(clients, CONNECTIONS_MAX);
  const args = [
    ...["-D", `${Math.round(seconds * 1_000)}ms`, "-c", `${connections}`, "-m", `${clients / connections}`],
    ...["-d", "request", "--log-file", log, "-H", "content-type: application/grpc", "-H", "te: trailers"],
  ];
  await promisify(execFile)("h2load", [...args, `${leader}/etcdserverpb.KV/Put`], { cwd: folder });
  const calls = readFileSync(join(folder, log), "utf8").matchAll(/^\d+\t200\t(\d+)$/gm);
  return Array.from(calls, ([, micros]) => Number(micros) / 1_000);
}

/** A gRPC message with a `PutRequest`, whose field 1 is the key and field 2 the value. For values of 128 to 16,383 bytes. */
function putRequest(valueBytes: number): Buffer {
  const key = Buffer.from("load-0");
  const valueHeader = Buffer.of(0x12, 0x80 | (valueBytes % 128), valueBytes >> 7);
  const message = Buffer.concat([
    Buffer.alloc(5),
    Buffer.of(0x0a, key.length),
    key,
    valueHeader,
    randomBytes(valueBytes),
  ]);
  message.writeUInt32BE(message.length - 5, 1);
  return message;
}

/** Fields 16 and 17 of proc(5). */
function cpuMillisOfEndedChildren(): number {
  const stat = readFileSync("/proc/self/stat", "utf8");
  const fields = stat.slice(stat.lastIndexOf(")") + 2).split(" ");
  return (Number(fields[13]) + Number(fields[14])) * MILLIS_PER_TICK;
}

// What a state costs that grows: memory, restarts, lost disks, checkpoints.
import { readFileSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { formatTable, note, printJson, printLine } from "@destiny/cli/output/print";
import type { Client } from "@destiny/client/calls/client";
import { openClient } from "@destiny/client/calls/open-client";
import { HOT_BYTES_MAX } from "@destiny/core/state-tree/hot-nodes";
import type { LocalCluster } from "@destiny/operator/local/local-cluster";
import { TemporaryCluster } from "@destiny/operator/local/temporary-cluster";
import { Command, InvalidArgumentError } from "commander";
import { fill, nameOf, OBSERVED, pidOf, put, REPLICAS, UNDER_WAY } from "./filled-cluster.ts";
import { memoryOf, processorSecondsOf, writtenTo } from "./linux-counters.ts";

const ABOUT = `
Three replicas on this machine, with the cache of a small machine. For each number of keys a new cluster is filled, and then measured: memory
of a replica; what each writes for 600 puts of scattered keys, one after the other, and the longest of them; a clean restart; and
a start after its data folder was deleted, until it has what the others have. The speed of that is of keys and values, and without
the start of the process. One replica is looked at, the last, and the first for what sending its state costs. With --minutes, eight
puts of scattered keys are under way all the time before the restarts. At the end they are under way while the replica is down, and
then while it fetches the state once more. Bytes written are those of the whole disk, divided by three:
let nothing else write to it.`;

/** One of those that send their state to it. */
const SENDER = 0;
const LOST_FOLDER = "lost-data";
const VALUE_BYTES = 500;
const PUTS = 600;

interface Row {
  readonly keys: number;
  readonly residentMB: number;
  readonly peakMB: number;
  readonly writtenMB: number;
  readonly medianMillis: number;
  readonly longestMillis: number;
  /** Of the puts beside the first checkpoint, which has all of the state. */
  readonly firstLongestMillis: number;
  /** Null without load. */
  readonly load: Load | null;
  readonly restartSeconds: number;
  readonly fetchSeconds: number;
  /** Keys and values, from when the process is ready. */
  readonly fetchMBPerSecond: number;
  /** The same for further losses of the disk: the peers have just read their state. */
  readonly againMBPerSecond: readonly number[];
  /** Puts while the replica is down, and then while it fetches the state. */
  readonly without: Load;
  readonly beside: Load;
  /** Of a replica that has sent its state. */
  readonly senderPeakMB: number;
  /** Of the replica's process, from its start until then. */
  readonly fetchProcessorSeconds: number;
  readonly viewChanges: number;
}

/** What puts came to that were under way all the time. */
interface Load {
  /** By one replica, for each put. */
  readonly writtenKB: number;
  readonly putsPerSecond: number;
  readonly longestMillis: number;
}

interface Options {
  readonly keys: readonly number[];
  readonly minutes: number;
  readonly json?: true;
}

const sizes = (text: string): number[] => {
  const values = text.split(",").map(Number);
  if (!values.every((value) => Number.isInteger(value) && value > 0)) {
    throw new InvalidArgumentError("It must be whole numbers, with commas between them.");
  }
  return values;
};

const duration = (text: string): number => {
  const minutes = Number(text);
  if (!(minutes >= 0) || text.trim() === "") throw new InvalidArgumentError("It must be a number.");
  return minutes;
};

await new Command("npm run bench -- state")
  .description("measure what a large state costs")
  .option("--keys <n,n,...>", "how many keys of 500 bytes", sizes, [20_000, 200_000])
  .option("--minutes <n>", "minutes of load before the restarts", duration, 0)
  .option("--json", "one JSON value instead of a table")
  .addHelpText("after", ABOUT)
  .action(run)
  .parseAsync();

async function run({ keys, minutes, json }: Options): Promise<void> {
  const rows: Row[] = [];
  for (const count of keys) rows.push(await measure(count, minutes));
  if (json) return printJson(rows);
  const headings = ["", ...rows.map((row) => `${row.keys} keys`)];
  const line = (name: string, cell: (row: Row) => string): string[] => [name, ...rows.map(cell)];
  printLine(
    formatTable(headings, [
      line("memory of a replica, peak", (row) => `${row.residentMB} MB, ${row.peakMB} MB`),
      line(`written by a replica for ${PUTS} puts`, (row) => `${row.writtenMB} MB`),
      line("a put: median, longest", (row) => `${row.medianMillis} ms, ${row.longestMillis} ms`),
      line("the longest put beside the first checkpoint", (row) => `${row.firstLongestMillis} ms`),
      ...(minutes === 0
        ? []
        : [
            line(`${minutes} minutes of load`, ({ load }) => describe(load as Load)),
            line("written by a replica for each of these puts", ({ load }) => `${load?.writtenKB} kB`),
          ]),
      line("view changes before the restarts", (row) => `${row.viewChanges}`),
      line("restart of one replica", (row) => `${row.restartSeconds} s`),
      line("a lost disk fetched again", (row) => `${row.fetchSeconds} s`),
      line("speed of that, without the start", (row) => `${row.fetchMBPerSecond} MB/s`),
      line("processor time of that replica", (row) => `${row.fetchProcessorSeconds} s`),
      line("speed of a second and a third time", (row) => `${row.againMBPerSecond.join(", ")} MB/s`),
      line("load while that replica is down", (row) => describe(row.without)),
      line("load while it fetches the state", (row) => describe(row.beside)),
      line("peak memory of a replica that sent its state", (row) => `${row.senderPeakMB} MB`),
    ]),
  );
}

function describe({ putsPerSecond, longestMillis }: Load): string {
  return `${putsPerSecond} puts/s, longest ${longestMillis} ms`;
}

async function measure(keys: number, minutes: number): Promise<Row> {
  const temporary = new TemporaryCluster();
  const cluster = await temporary.found({ protocol: "destiny", admission: "anyone", replicas: REPLICAS });
  for (let id = 0; id < REPLICAS; id += 1) setSmallCache(join(cluster.replicaDirectory(id), "replica.json"));
  try {
    await cluster.start();
    const client = await openClient({ cluster: cluster.description, deadlineMillis: 120_000 });
    await fill(cluster, client, keys, VALUE_BYTES);
    const puts = await putScattered(cluster, client, keys);
    const load = minutes === 0 ? null : await putUntil(pause(60_000 * minutes), cluster, client, keys);
    const viewChanges = await viewsOf(cluster);
    const row = { keys, ...puts, load, viewChanges, ...memoryOf(pidOf(cluster)) };
    note(JSON.stringify(row)); // The rest may take long.
    const restart = await timeOfStart(cluster);
    const bytes = bytesOf(keys);
    const fetchAlone = () => timeOfFetch(cluster, bytes).finally(() => deleteLostData(cluster));
    const fetch = await fetchAlone();
    const fetchProcessorSeconds = processorSecondsOf(pidOf(cluster));
    const again = [await fetchAlone(), await fetchAlone()];
    await cluster.stopReplica(OBSERVED);
    const without = await putUntil(pause(10_000), cluster, client, keys);
    await cluster.startReplica(OBSERVED);
    const beside = await putUntil(timeOfFetch(cluster, bytes), cluster, client, keys);
    await client.close();
    return {
      ...row,
      fetchProcessorSeconds,
      without,
      beside,
      restartSeconds: tenths(restart.seconds),
      fetchSeconds: tenths(fetch.seconds),
      fetchMBPerSecond: fetch.speed,
      againMBPerSecond: again.map(({ speed }) => speed),
      senderPeakMB: memoryOf(pidOf(cluster, SENDER)).peakMB,
    };
  } finally {
    await temporary.remove();
  }
}

/** Writes keys that lie far apart, one after the other, until they are in a checkpoint. */
async function putScattered(
  cluster: LocalCluster,
  client: Client,
  keys: number,
): Promise<Pick<Row, "writtenMB" | "medianMillis" | "longestMillis" | "firstLongestMillis">> {
  const put600 = async (): Promise<number[]> => {
    const times: number[] = [];
    for (let i = 0; i < PUTS; i += 1) {
      const start = performance.now();
      await client.submit([put((i * 7_919) % keys, VALUE_BYTES, 2)]);
      times.push(performance.now() - start);
    }
    // Until they are in a checkpoint, and that is on the disk.
    await pause(3_000);
    return times;
  };
  note(`${keys} keys: ${PUTS} puts, after as many for the first checkpoint, which has all of the state`);
  const first = await put600();
  const before = writtenTo(cluster.replicaDirectory(OBSERVED));
  const times = await put600();
  times.sort((a, b) => a - b);
  return {
    writtenMB: Math.round((writtenTo(cluster.replicaDirectory(OBSERVED)) - before) / REPLICAS / 1e6),
    medianMillis: Math.round(times[PUTS / 2] ?? 0),
    longestMillis: Math.round(times.at(-1) ?? 0),
    firstLongestMillis: Math.round(Math.max(...first)),
  };
}

/** Writes scattered keys until something has ended, and says after each minute how fast it went. */
async function putUntil(
  end: Promise<unknown>,
  cluster: LocalCluster,
  client: Client,
  keys: number,
): Promise<Load> {
  const start = performance.now();
  const before = writtenTo(cluster.replicaDirectory(SENDER));
  let isOver = false;
  const ended = end.finally(() => {
    isOver = true;
  });
  let done = 0;
  let longest = 0;
  const one = async (): Promise<void> => {
    for (let now = performance.now(); !isOver;) {
      done += 1;
      await client.submit([put((done * 7_919) % keys, VALUE_BYTES, done % 256)]);
      const next = performance.now();
      longest = Math.max(longest, next - now);
      now = next;
    }
  };
  const report = setInterval(() => note(`${done} puts, longest ${Math.round(longest)} ms`), 60_000);
  await Promise.all([ended, ...Array.from({ length: UNDER_WAY }, one)]);
  clearInterval(report);
  const putsPerSecond = Math.round((1_000 * done) / (performance.now() - start));
  const writtenKB = tenths((writtenTo(cluster.replicaDirectory(SENDER)) - before) / REPLICAS / done / 1e3);
  return { writtenKB, putsPerSecond, longestMillis: Math.round(longest) };
}

/** Stops a replica, changes something, and starts it: seconds until it has executed what the others had, from the start and from when it is ready. */
async function timeOfStart(
  cluster: LocalCluster,
  change: () => void = () => undefined,
): Promise<{ readonly seconds: number; readonly sinceReady: number }> {
  await cluster.stopReplica(OBSERVED);
  change();
  const { executed } = await cluster.status(0);
  const start = performance.now();
  await cluster.startReplica(OBSERVED);
  const ready = performance.now();
  for (;;) {
    const ours = await cluster.status(OBSERVED).catch(() => null);
    if (ours !== null && ours.executed >= executed) break;
    await pause(50);
  }
  const end = performance.now();
  return { seconds: (end - start) / 1_000, sinceReady: (end - ready) / 1_000 };
}

/** A start without the data folder. The speed is in MB a second, of `bytes` of keys and values. */
async function timeOfFetch(
  cluster: LocalCluster,
  bytes: number,
): Promise<{ readonly seconds: number; readonly speed: number }> {
  const folder = cluster.replicaDirectory(OBSERVED);
  const { seconds, sinceReady } = await timeOfStart(cluster, () =>
    renameSync(join(folder, "data"), join(folder, LOST_FOLDER)),
  );
  return { seconds, speed: Math.round(bytes / 1e6 / sinceReady) };
}

/** Deletes the data that {@link timeOfFetch} has moved aside. Deleting gigabytes stops the clients in this process, so no put may be under way. */
function deleteLostData(cluster: LocalCluster): void {
  rmSync(join(cluster.replicaDirectory(OBSERVED), LOST_FOLDER), { recursive: true });
}

function tenths(seconds: number): number {
  return Math.round(10 * seconds) / 10;
}

/** Keys and values. */
function bytesOf(keys: number): number {
  let bytes = keys * VALUE_BYTES;
  for (let key = 0; key < keys; key += 1) bytes += nameOf(key).length;
  return bytes;
}

async function viewsOf(cluster: LocalCluster): Promise<number> {
  const { instances } = await cluster.status(0);
  return instances.reduce((sum, { view }) => sum + view, 0);
}

function pause(millis: number): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, millis));
}

function setSmallCache(file: string): void {
  const settings = JSON.parse(readFileSync(file, "utf8"));
  writeFileSync(file, JSON.stringify({ ...settings, limits: { cacheBytesMax: HOT_BYTES_MAX } }));
}

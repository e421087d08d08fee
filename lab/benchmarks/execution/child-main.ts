// Runs one build's state machine on the calls that main.ts sends, and answers with what they have cost.
import { writeFileSync } from "node:fs";
import { Session } from "node:inspector/promises";
import { crc32 } from "node:zlib";
import { Request } from "@destiny/core/wire/clients/request";
import { encodeBatch } from "@destiny/core/wire/peers/batch";
import { batchReadingFields, subjectOf } from "@destiny/core/wire/peers/batch-reading";
import { digestOf } from "@destiny/crypto/hash/sha256";
import { NodeFile } from "./node-file.ts";
import { HOST_KEYS, hash, openService, StateMachine } from "./state-machine.ts";

/** The operations of each request of one batch. */
export type Batch = readonly (readonly Uint8Array[])[];

export type Order =
  | { readonly type: "execute"; readonly batches: readonly Batch[] }
  | { readonly type: "checkpoint" }
  | { readonly type: "startProfile" }
  | { readonly type: "saveProfile"; readonly file: string };

/** The totals since the process has started. */
export interface Totals {
  /** The processor time of all threads in the state machine. */
  readonly micros: number;
  readonly checkpoints: number;
  readonly writtenBytes: number;
  /** A checksum of the results of all successful calls. */
  readonly checksum: number;
  readonly failures: number;
  readonly lastFailure: string;
  readonly residentBytes: number;
}

const FIRST_CLOCK = 1_800_000_000_000;
const MILLIS_PER_BATCH = 20;
/** A session as this version's library draws it. It is spelled out, because both builds must get the same. */
const SESSION = "\xa7sig\xa7one".padEnd(16, "s");
const CLIENTS = Array.from({ length: 256 }, (_, id) => digestOf(Uint8Array.of(id)) + SESSION);

const [cacheBytes, program] = process.argv.slice(2);
const store = new NodeFile("nodes", Number(cacheBytes));
const machine = new StateMachine(await openService(program), store);
const profiler = new Session();
const totals = { micros: 0, checksum: 0, failures: 0, lastFailure: "" };
let timestamp = 0;
let clock = FIRST_CLOCK;

function unsigned(fields: Parameters<typeof Request.create>[0]): Request {
  return Request.create(fields, hash, () => new Uint8Array(64));
}

/** Adds the readings of two clocks, which give the batch its time. */
function encode(batch: Batch): Uint8Array {
  const requests = batch.map((operations) => {
    timestamp += 1;
    return unsigned({ client: CLIENTS[timestamp % (2 * batch.length)] as never, timestamp, operations });
  });
  clock += MILLIS_PER_BATCH;
  const reading = { epoch: 0, clock, elapsed: clock, subject: subjectOf(requests, hash) };
  const readings = HOST_KEYS.slice(0, 2).map((host) => unsigned(batchReadingFields(host, reading)));
  return encodeBatch([...requests, ...readings], hash).bytes;
}

function timed<Result>(work: () => Result): Result {
  const before = process.cpuUsage();
  const result = work();
  const { user, system } = process.cpuUsage(before);
  totals.micros += user + system;
  return result;
}

function execute(batch: Batch): void {
  const bytes = encode(batch);
  const executed = timed(() => machine.execute(bytes));
  if (executed.length !== batch.length) throw new Error("a request has not executed");
  for (const result of executed.flatMap(({ results }) => results)) {
    if (result[0] === 0) totals.checksum = crc32(result, totals.checksum);
    else {
      totals.failures += 1;
      totals.lastFailure = Buffer.from(result.subarray(1)).toString();
    }
  }
}

async function obey(order: Order): Promise<void> {
  if (order.type === "execute") for (const batch of order.batches) execute(batch);
  else if (order.type === "checkpoint") timed(() => machine.checkpoint());
  else if (order.type === "startProfile") {
    profiler.connect();
    await profiler.post("Profiler.enable");
    await profiler.post("Profiler.start");
  } else writeFileSync(order.file, JSON.stringify((await profiler.post("Profiler.stop")).profile));
}

process.on("disconnect", () => process.exit());
process.on("message", async (order: Order) => {
  await obey(order);
  const { checkpoints } = machine;
  const sizes = { writtenBytes: store.writtenBytes, residentBytes: process.memoryUsage.rss() };
  process.send?.({ ...totals, ...sizes, checkpoints } satisfies Totals);
});

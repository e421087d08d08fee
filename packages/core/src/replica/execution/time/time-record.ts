import type { ReplicaId } from "../../../kernel/ids.ts";
import { Reader } from "../../../wire/reader.ts";
import { Writer } from "../../../wire/writer.ts";
import type { CountedReading } from "./agreement.ts";
import type { DeferredRequests } from "./deferred-requests.ts";
import type { ElapsedTime } from "./elapsed-time.ts";
import type { LeaseTime } from "./lease-time.ts";
import type { QueueBudgets } from "./queue-budgets.ts";

/** The plain fields of the agreed time's state. */
interface TimeCounters {
  readonly now: number;
  readonly round: number;
  readonly agreedRound: number;
  readonly lastNumber: number;
  readonly isRoundRestarted: boolean;
  readonly roundServiceTime: number;
  readonly workInBatches: number;
}

/** The objects of the agreed time's state. */
export interface TimeParts {
  readonly readings: Map<ReplicaId, CountedReading>;
  readonly timestamps: Map<ReplicaId, number>;
  readonly deferred: DeferredRequests;
  readonly elapsed: ElapsedTime;
  readonly leaseTime: LeaseTime | undefined;
  readonly budgets: QueueBudgets | undefined;
}

export function encodeTime(counters: TimeCounters, parts: TimeParts): Uint8Array {
  const { now, round, agreedRound, lastNumber, isRoundRestarted } = counters;
  const out = new Writer(256).u48(now).u48(round).u48(agreedRound).u48(lastNumber);
  const readings = [...parts.readings].sort(([a], [b]) => a - b);
  writeByReplica(out, new Map(readings.map(([replica, { clock }]) => [replica, clock])));
  writeByReplica(out, parts.timestamps);
  parts.deferred.write(out);
  out.u8(Number(isRoundRestarted)).u48(parts.elapsed.now);
  writeSigned(out, parts.elapsed.offset);
  for (const [, { offset }] of readings) writeSigned(out, offset);
  parts.leaseTime?.write(out);
  out.u48(counters.roundServiceTime).u48(counters.workInBatches);
  out.u48(parts.elapsed.atRoundStart).u48(parts.leaseTime?.ofBatches ?? 0);
  if (parts.budgets !== undefined) {
    parts.budgets.write(out);
    for (const { firstTime = 0 } of parts.deferred.all()) out.u48(firstTime);
  }
  return out.finish();
}

/** Loads a record of any feature level into `parts`, and returns its other fields. */
export function decodeTime(record: Uint8Array, parts: TimeParts): TimeCounters {
  const input = new Reader(record);
  const now = input.u48();
  const round = input.u48();
  const agreedRound = input.u48();
  const lastNumber = input.u48();
  const clocks = new Map<ReplicaId, number>();
  readByReplica(input, clocks);
  readByReplica(input, parts.timestamps);
  parts.deferred.read(input);
  // A record of feature level 3 ends here.
  const isOld = input.remaining === 0;
  const isRoundRestarted = !isOld && input.u8() === 1;
  parts.elapsed.load(isOld ? now : input.u48(), isOld ? 0 : readSigned(input));
  parts.readings.clear();
  for (const [replica, clock] of clocks)
    parts.readings.set(replica, { clock, offset: isOld ? 0 : readSigned(input) });
  parts.leaseTime?.read(input, parts.elapsed.now);
  // A record below feature level 6 ends here.
  const next = (absent: number): number => (input.remaining === 0 ? absent : input.u48());
  const roundServiceTime = next(0);
  const workInBatches = next(0);
  parts.elapsed.atRoundStart = next(parts.elapsed.now);
  const ofBatches = next(0);
  if (parts.leaseTime !== undefined) parts.leaseTime.ofBatches = ofBatches;
  // A record below feature level 8 ends here.
  if (input.remaining > 0) {
    parts.budgets?.read(input);
    for (const deferred of parts.deferred.all()) deferred.firstTime = input.u48();
  }
  input.end();
  return { now, round, agreedRound, lastNumber, isRoundRestarted, roundServiceTime, workInBatches };
}

/** Writes a number for each of some replicas, in the order of their ids. */
function writeByReplica(out: Writer, values: ReadonlyMap<ReplicaId, number>): void {
  out.u16(values.size);
  for (const [replica, value] of [...values].sort(([a], [b]) => a - b)) out.u16(replica).u48(value);
}

/** Replaces `values` by what {@link writeByReplica} has written. */
function readByReplica(input: Reader, values: Map<ReplicaId, number>): void {
  values.clear();
  for (let left = input.u16(); left > 0; left -= 1) values.set(input.u16(), input.u48());
}

/** Writes a sign and 48 bits. */
function writeSigned(out: Writer, value: number): void {
  out.u8(Number(value < 0)).u48(Math.abs(value));
}

/** Reads what {@link writeSigned} has written. */
function readSigned(input: Reader): number {
  return input.u8() === 1 ? -input.u48() : input.u48();
}

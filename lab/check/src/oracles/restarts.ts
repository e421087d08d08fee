import type { Effect, LogRecord } from "@destiny/core/effects/effects";
import type { InstanceId, ReplicaId, SequenceNumber } from "@destiny/core/kernel/ids";
import { isCounted } from "@destiny/core/wire/claim";
import { compareCounterValues } from "@destiny/core/wire/statement";
import { MESSAGES } from "@destiny/protocols/frames";
import { type CertifyRequest, requestOfClaim } from "@destiny/signer/counters/request";
import type { ThreshSign } from "@destiny/signer/counters/threshsign";
import { bootEpochOf, type Signed } from "@destiny/simulator/trust/trust";
import type { Cause, Observer } from "../harness/observer.ts";
import { demand } from "./violation.ts";

/** What a replica finds at its start. */
interface Found {
  readonly disk: { records(): Iterable<LogRecord> };
  readonly subsystem: ThreshSign;
}

/** What a replica has asked of its log since its start. */
interface Life {
  /** The recovered records, and then the written ones in their order. */
  readonly records: LogRecord[];
  readonly watermarks: Map<InstanceId, SequenceNumber>;
  /** The number of records up to the latest `persist`. */
  persisted: number;
  /** The number of records that something which has left depends on. */
  promised: number;
}

/**
 * S20: a correct replica that starts again has every record that anything it has said depends on, unless it
 * has replaced or retired the record. None of its counters is below a value that it has released. The oracle
 * takes no position from the log.
 */
export class Restarts implements Observer {
  readonly #faulty: ReadonlySet<ReplicaId>;
  readonly #found: (replica: ReplicaId) => Found;
  readonly #lives = new Map<ReplicaId, Life>();
  /** By effect: the number of records that it waits for. */
  readonly #needs = new WeakMap<Effect, number>();
  /** By replica and boot epoch, then by counter: the newest released request. */
  readonly #released = new Map<string, Map<string, CertifyRequest>>();

  constructor(faulty: ReadonlySet<ReplicaId>, found: (replica: ReplicaId) => Found) {
    this.#faulty = faulty;
    this.#found = found;
  }

  stepping(replica: ReplicaId, { type }: Cause): void {
    if (type !== "start" || this.#faulty.has(replica)) return;
    const { disk, subsystem } = this.#found(replica);
    const records = [...disk.records()];
    const before = this.#lives.get(replica);
    if (before !== undefined) demandRecords(replica, before, records);
    this.#demandCounters(replica, subsystem);
    // The retirement of a record may be lost, and the record may be retired in the log all the same later.
    const watermarks = before?.watermarks ?? new Map();
    this.#lives.set(replica, { records, watermarks, persisted: records.length, promised: 0 });
  }

  asked(replica: ReplicaId, effect: Effect): void {
    const life = this.#lives.get(replica);
    if (life === undefined) return;
    if (effect.type === "persist") life.persisted = life.records.push(effect.record);
    else if (effect.type === "note") life.records.push(effect.record);
    else if (effect.type !== "retire") this.#needs.set(effect, life.persisted);
    else
      for (const { instance, seq } of effect.watermarks)
        life.watermarks.set(instance, Math.max(seq, life.watermarks.get(instance) ?? 0));
  }

  left(replica: ReplicaId, effect: Effect): void {
    const life = this.#lives.get(replica);
    if (life !== undefined && effect.type !== "certify")
      life.promised = Math.max(life.promised, this.#needs.get(effect) ?? 0);
  }

  signed({ replica, bootEpoch, claim }: Signed): void {
    if (!isCounted(claim)) return;
    const request = requestOfClaim(claim);
    const counters = this.#released.get(`${replica} ${bootEpoch}`) ?? new Map<string, CertifyRequest>();
    this.#released.set(`${replica} ${bootEpoch}`, counters);
    const name = `${request.counter} of instance ${request.instance}`;
    const newest = counters.get(name);
    if (newest === undefined || compareCounterValues(request.value, newest.value) > 0)
      counters.set(name, request);
  }

  wiped(replica: ReplicaId): void {
    this.#lives.delete(replica);
  }

  #demandCounters(replica: ReplicaId, subsystem: ThreshSign): void {
    const counters = this.#released.get(`${replica} ${bootEpochOf(subsystem)}`) ?? [];
    for (const [name, { instance, counter, value }] of counters)
      demand(
        compareCounterValues(subsystem.current(instance, counter), value) >= 0,
        "S20 restart",
        () => `replica ${replica}'s counter ${name} is below the released [${value.view}|${value.seq}]`,
      );
  }
}

/** Each key must have its last promised record, or one that was written later. */
function demandRecords(replica: ReplicaId, life: Life, recovered: readonly LogRecord[]): void {
  const found = new Map(recovered.map((record) => [keyOf(record), record.message]));
  const settled = new Set<string>();
  for (let index = life.records.length - 1; index >= 0; index -= 1) {
    const record = life.records[index] as LogRecord;
    const { instance, seq, message } = record;
    const key = keyOf(record);
    if (found.get(key) === message) settled.add(key);
    const isRetired = MESSAGES[message.kind]?.log !== "state" && seq <= (life.watermarks.get(instance) ?? 0);
    demand(
      index >= life.promised || isRetired || settled.has(key),
      "S20 restart",
      () => `replica ${replica} has lost its ${key}`,
    );
  }
}

function keyOf({ instance, seq, message }: LogRecord): string {
  return `${MESSAGES[message.kind]?.name} of instance ${instance}, slot ${seq}`;
}

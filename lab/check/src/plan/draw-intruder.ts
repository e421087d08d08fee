import type { Micros } from "@destiny/core/kernel/ids";
import { Random } from "@destiny/core/kernel/random";
import { type Decision, faultyIn, SPLIT_MICROS } from "./decisions.ts";
import type { Plan } from "./plan.ts";

/** The number of the stream of randomness, which no other part of a plan uses. */
const STREAM = 60;
/** How long an intruder goes on asking for a readmission after the other faults have ended. */
const PATIENCE_MICROS: Micros = 2_000_000;
const COMMAND_PERIOD: Micros = 500_000;

/**
 * The plan with an intruder in the place of its faulty replicas. Two more clients keep writing, so that both
 * halves of a split cluster have something to execute. No client is evicted, because the intruder counts its
 * timestamps from 1.
 */
export function withIntruder(plan: Plan): Plan {
  const random = new Random(plan.seed).fork(STREAM);
  const replica = random.below(plan.n);
  const until = plan.troubleMicros + PATIENCE_MICROS;
  const troubleMicros = until + SPLIT_MICROS;
  const at = random.below(plan.troubleMicros);
  const kept = plan.decisions.filter(
    (decision) => faultyIn([decision]).size === 0 && !("replica" in decision && decision.replica === replica),
  );
  const writes: Decision[] = [];
  for (let time = at; time < troubleMicros; time += COMMAND_PERIOD) {
    const operations = [{ type: "put", key: 0, value: random.next() }] as const;
    writes.push({ kind: "command", at: time, client: plan.homes.length + (writes.length % 2), operations });
  }
  const homes = [...plan.homes, random.below(plan.n), random.below(plan.n)];
  const { clientsMax: _, ...parameters } = plan.parameters;
  const intruder: Decision = { kind: "intruder", replica, at, until, seed: random.next() };
  return { ...plan, parameters, homes, troubleMicros, decisions: [intruder, ...kept, ...writes] };
}

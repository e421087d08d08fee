import type { Protocol } from "@destiny/core/catalogue";
import type { Micros } from "@destiny/core/kernel/ids";
import { errorStack } from "@destiny/core/kernel/thrown";
import type { Message } from "@destiny/core/wire/peers/messages";
import { decodeFrame, encodeFrame } from "@destiny/protocols/frames";
import type { Probe } from "@destiny/simulator/cluster/probe";
import type { Parcel } from "@destiny/simulator/network/network";
import { valueHash } from "@destiny/simulator/trust/value-hash";
import { Applications } from "../applications/applications.ts";
import { applyByzantine } from "../byzantine/apply-byzantine.ts";
import { applyIntruders, hasOwnSigner } from "../byzantine/intruder.ts";
import { LyingServers } from "../byzantine/lying-servers.ts";
import { applyByzantineClients, applyConnects, applyWorkload } from "../faults/clients.ts";
import { applyMemoryFaults } from "../faults/memory-faults.ts";
import { applyNetworkFaults } from "../faults/network-faults.ts";
import { applyClockFaults, applyProcessFaults } from "../faults/process-faults.ts";
import { applySubsystemLosses } from "../faults/subsystem-losses.ts";
import { Harness } from "../harness/harness.ts";
import type { Observer } from "../harness/observer.ts";
import { checkClients } from "../oracles/client-history.ts";
import { type Oracles, setUpOracles } from "../oracles/oracles.ts";
import { demand, type OracleName, Violation } from "../oracles/violation.ts";
import { type Decision, faultyIn, type NetworkDecision, untrustedIn } from "../plan/decisions.ts";
import { encodeKeyed } from "../plan/operations.ts";
import type { Plan } from "../plan/plan.ts";
import { demandAnswers, heal, recover } from "./recovery.ts";
import { Tally } from "./tally.ts";

/**
 * The backlog may take this multiple of the time in which the thinnest link could receive all values and send
 * them to all peers.
 */
const BACKLOG_FACTOR = 1.5;
/** The messages in a row that a call may take. */
const STEPS_PER_CALL = 10;
const NORMAL_LATENCY_MICROS: Micros = 3_000_000;

/** A violation that an oracle has found. */
export interface Finding {
  readonly oracle: OracleName;
  readonly message: string;
  /** When, in virtual time, and after how many events. */
  readonly at: Micros;
  readonly event: number;
}

export interface RunResult {
  /** The violation; null if there was none. */
  readonly finding: Finding | null;
  /**
   * A trusted subsystem that broke its rules, because the plan says so, was seen at it: nothing is promised
   * from there on.
   */
  readonly sighting: Finding | null;
  readonly tally: Tally;
  readonly traceHash: string;
}

const NETWORK: readonly Decision["kind"][] = [
  "loss",
  "duplication",
  "replay",
  "reorder",
  "spikes",
  "slow-link",
  "thin-link",
  "partition",
];

export function isOfNetwork(decision: Decision): decision is NetworkDecision {
  return NETWORK.includes(decision.kind);
}

export interface RunOptions {
  readonly plan: Plan;
  readonly protocol: Protocol;
  /** Makes further observers of the run. */
  readonly watchers?: (harness: Harness) => readonly Observer[];
  readonly probe?: Probe;
}

/** Plays a plan to its end, or to the first violation. */
export function run({ plan, protocol, watchers, probe }: RunOptions): RunResult {
  const tally = new Tally();
  const harness = new Harness({ plan, protocol, probe, faulty: faultyIn(plan.decisions) });
  const oracles = setUpOracles(harness);
  const applications = oracles.applications && new Applications(() => harness, oracles.applications, tally);
  const counting: Observer = {
    sent: () => tally.add("messages"),
    transferred: () => tally.add("state transfers"),
  };
  harness.watch([...oracles.observers, counting, ...(watchers?.(harness) ?? [])]);
  const { finding, sighting } = findingOf(harness, () => {
    if (plan.overTheWire) sendBytes(harness);
    harness.start();
    applyFaults(harness, tally);
    applications?.start();
    harness.world.engine.run(plan.troubleMicros);
    heal(harness);
    demandServiceAfterBurst(harness, tally);
    recover(harness, () => oracles.amplification.rest(), applications);
    checkClients(harness, oracles.model, applications?.stateReads);
    applications?.check();
  });
  countEpoch(harness, oracles, tally);
  countRun(harness, oracles, tally);
  applications?.count();
  if (sighting !== null) tally.add("broken subsystems seen");
  return { finding, sighting, tally, traceHash: harness.world.trace.hash };
}

function applyFaults(harness: Harness, tally: Tally): void {
  const { decisions } = harness.plan;
  applyByzantine(harness, decisions, tally);
  applyIntruders(harness, decisions, tally);
  applyClockFaults(harness, decisions, tally);
  applyProcessFaults(harness, decisions, tally);
  applyMemoryFaults(harness, decisions, tally);
  applySubsystemLosses(harness, decisions, tally);
  applyByzantineClients(harness, decisions, tally);
  applyNetworkFaults(harness, decisions.filter(isOfNetwork), tally);
  new LyingServers(tally).enter(harness);
  applyConnects(harness, decisions, tally);
  applyWorkload(harness, decisions);
}

/** Plays a run, and catches what an oracle throws. */
export function findingOf(harness: Harness, play: () => void): Pick<RunResult, "finding" | "sighting"> {
  try {
    play();
    return { finding: null, sighting: null };
  } catch (error) {
    return findingIn(harness, error);
  }
}

/** What an error that has ended a run amounts to. */
export function findingIn(harness: Harness, error: unknown): Pick<RunResult, "finding" | "sighting"> {
  const { engine } = harness.world;
  const at = { at: engine.now, event: engine.happened };
  if (!(error instanceof Violation)) {
    const text = errorStack(error);
    return { finding: { oracle: "no crash", message: text, ...at }, sighting: null };
  }
  const seen = { oracle: error.oracle, message: error.message, ...at };
  return isForeseen(harness, error) ? { finding: null, sighting: seen } : { finding: seen, sighting: null };
}

/** Whether a finding is expected, because the plan itself breaks a trusted subsystem. */
function isForeseen(harness: Harness, { oracle, untrusted }: Violation): boolean {
  const { plan, faults } = harness;
  if (hasOwnSigner(harness)) return oracle !== "S1 agreement";
  return untrusted !== null && faults.kind === "hybrid" && untrustedIn(plan.decisions).has(untrusted);
}

/** Adds what happened within one epoch. */
export function countEpoch({ world }: Harness, { votes, views, members }: Oracles, tally: Tally): void {
  tally.add("certified slots", votes.certifiedSlots);
  tally.add("view changes", views.changes);
  tally.add("re-admissions", members.configuration);
  if (members.unapproved > 0) tally.add("ordered admissions without approval", members.unapproved);
  tally.add("misbehaviour reports", world.reports.length);
}

/** Adds the totals of a run, given its last epoch. */
export function countRun({ world, clients, plan }: Harness, { model, views }: Oracles, tally: Tally): void {
  tally.add("events", world.engine.happened);
  tally.add("executed requests", model.executed);
  if (plan.connections === true) tally.add("runs with connections");
  if (world.mesh?.carriesMessages === true) tally.add("runs with thin links");
  if (!views.led) tally.add("runs without primaries");
  tally.add("evicted clients", model.clients.evicted.clients);
  if (plan.connections === true) tally.add("evicted sessions", model.clients.evicted.sessions);
  for (const { calls } of clients) {
    tally.add("answered requests", calls.filter(({ answer }) => answer !== null).length);
  }
}

/**
 * Sends what replicas send each other as bytes, so that every receiver has a message of its own: what one of
 * them has noted in it no other knows. W1: whatever a correct replica sends has bytes, and they say what it
 * meant.
 */
export function sendBytes({ world, faults, faulty }: Harness): void {
  const { n } = faults;
  world.network.transcribe((parcel) => {
    if (parcel.from >= n || parcel.to >= n) return parcel;
    const content = copyOf(parcel);
    const isFaulty = faulty.has(parcel.from);
    demand(content !== null || isFaulty, "W1 wire", () => `replica ${parcel.from} sends what has no bytes`);
    return content === null ? null : { ...parcel, content };
  });
}

/** Null if the bytes are not those of a message, or not the same again. */
function copyOf({ instance, content }: Parcel): Message | null {
  try {
    const bytes = encodeFrame(instance, content as Message);
    const { message } = decodeFrame(bytes, valueHash);
    return Buffer.compare(encodeFrame(instance, message), bytes) === 0 ? message : null;
  } catch {
    return null;
  }
}

/**
 * L14: a cluster on thin links without a fault serves a burst at about the rate of its links, and answers
 * quickly again as soon as the backlog is served.
 */
function demandServiceAfterBurst(harness: Harness, tally: Tally): void {
  const { plan, clients, world } = harness;
  const rates = plan.links?.rates ?? [];
  if (rates.length === 0 || plan.decisions.some(({ kind }) => kind !== "command")) return;

  // A client may have only one request under way, so each of its calls adds a latency.
  const slowest = Math.max(0, ...clients.map(({ outstanding }) => outstanding));
  const waiting = slowest * STEPS_PER_CALL * (plan.latency.max + plan.delays.diskMicros);
  const sending = Math.max(0, backlogEnd(harness, Math.min(...rates)) - world.engine.now);
  demandAnswers(harness, sending + waiting + NORMAL_LATENCY_MICROS, "L14 burst");
  // A write of each client passes the queues in which copies of the burst may be left.
  for (const client of clients) client.submit([encodeKeyed({ type: "put", key: 0, value: 0 })]);
  demandAnswers(harness, NORMAL_LATENCY_MICROS, "L14 burst");
  tally.add("bursts served in time");
}

/** When one queue that serves the calls in their order, at the least allowed rate, would be empty. */
function backlogEnd({ clients, n }: Harness, rate: number): Micros {
  const calls = clients.flatMap((client) => client.calls).sort((a, b) => a.submittedAt - b.submittedAt);
  let end = 0;
  for (const { submittedAt, operations } of calls) {
    const bytes = operations.reduce((sum, { length }) => sum + length, 0);
    end = Math.max(end, submittedAt) + (BACKLOG_FACTOR * 1e6 * bytes * n) / rate;
  }
  return end;
}

import type { ReplicaId } from "@destiny/core/kernel/ids";
import { Applications } from "../applications/applications.ts";
import { applyByzantine } from "../byzantine/apply-byzantine.ts";
import { LyingServers } from "../byzantine/lying-servers.ts";
import { applyConnects, applyWorkload } from "../faults/clients.ts";
import { applyNetworkFaults } from "../faults/network-faults.ts";
import { applyClockFaults } from "../faults/process-faults.ts";
import { type Observer, tellAll } from "../harness/observer.ts";
import { setUpApplicationOracles } from "../oracles/application-oracles.ts";
import { checkClients } from "../oracles/client-history.ts";
import { demand } from "../oracles/violation.ts";
import { boundOf, heal, recover, waitFor } from "../run/recovery.ts";
import {
  countEpoch,
  countRun,
  findingOf,
  isOfNetwork,
  type RunOptions,
  type RunResult,
  sendBytes,
} from "../run/run.ts";
import { Tally } from "../run/tally.ts";
import { EpochCluster } from "./cluster.ts";
import type { EpochHarness } from "./epoch-harness.ts";
import { applyMachineFaults, stepWatcher } from "./machine-faults.ts";
import { Operator } from "./operator.ts";
import { Saboteurs } from "./sabotage.ts";

/**
 * Plays a plan with changes to its end, or to the first violation. Each epoch has the oracles of a plan
 * without changes.
 */
export function runWithChanges({ plan, protocol, watchers }: RunOptions): RunResult {
  const tally = new Tally();
  const cluster = new EpochCluster(plan, protocol, tally);
  const { world, clients, oracles } = cluster.newest;
  // These oracles span all epochs, so they know replicas by the numbers of their machines.
  const spanning =
    plan.applications && setUpApplicationOracles({ faulty: cluster.faulty, world, clients }, oracles.model);
  const applications = spanning ? new Applications(() => cluster.newest, spanning, tally) : null;
  const saboteurs = new Saboteurs(cluster);
  const liars = new LyingServers(tally);
  const open = (harness: EpochHarness): void => {
    const others = [byMachine(harness, spanning?.observers ?? []), saboteurs.enter(harness)];
    watchEpoch(cluster, harness, [...others, ...(watchers?.(harness) ?? [])]);
    liars.enter(harness);
    if (harness.epoch.number > 0) applications?.enter(harness);
  };
  const { finding } = findingOf(cluster.newest, () => {
    const operator = new Operator(cluster);
    applyMachineFaults(cluster, () => operator.isDone);
    applyConnects(cluster.newest, plan.decisions, tally);
    applyWorkload(cluster.newest, plan.decisions);
    open(cluster.newest);
    cluster.epochListeners.push(open);
    cluster.start();
    applications?.start();
    cluster.engine.run(plan.troubleMicros);
    complete(cluster, operator);
    recover(cluster.newest, () => cluster.newest.oracles.amplification.rest(), applications);
    checkClients(cluster.newest, cluster.newest.oracles.model, applications?.stateReads);
    applications?.check();
  });
  for (const harness of cluster.epochs) countEpoch(harness, harness.oracles, tally);
  countRun(cluster.newest, cluster.newest.oracles, tally);
  applications?.count();
  tally.add("runs with changes");
  return { finding, sighting: null, tally, traceHash: cluster.trace.hash };
}

/** Sets up the oracles of an epoch, and the faults that last. */
export function watchEpoch(cluster: EpochCluster, harness: EpochHarness, others: readonly Observer[]): void {
  const { tally, engine } = cluster;
  const { decisions, overTheWire, troubleMicros } = harness.plan;
  const started = new Set<ReplicaId>();
  const own: Observer = {
    sent: () => tally.add("messages"),
    transferred: () => tally.add("state transfers"),
    // A Byzantine behaviour needs a replica that has run.
    started(self) {
      if (started.has(self)) return;
      started.add(self);
      const ofSelf = decisions.flatMap((each) =>
        each.kind === "byzantine" && each.replica === self ? [each] : [],
      );
      applyByzantine(
        harness,
        ofSelf.map((each) => ({ ...each, from: Math.max(0, each.from - engine.now) })),
        tally,
      );
    },
  };
  harness.watch([
    ...harness.oracles.observers,
    harness.handovers,
    stepWatcher(cluster, harness),
    own,
    ...others,
  ]);
  if (overTheWire) sendBytes(harness);
  applyClockFaults(harness, decisions, tally);
  if (engine.now < troubleMicros) applyNetworkFaults(harness, decisions.filter(isOfNetwork), tally);
  // A state that has rotted in an earlier epoch may lead to other key tables.
  for (const each of decisions)
    if (each.kind === "rot" && each.at < engine.now) harness.world.trust.estrange?.(each.replica);
}

/**
 * Passes on what the oracles of applications listen to, with the number of a machine in the place of its
 * position.
 */
function byMachine({ machines }: EpochHarness, observers: readonly Observer[]): Observer {
  const told = tellAll(observers);
  const numberOf = (self: ReplicaId): number => machines.get(self)?.number ?? -1;
  return {
    started: (self) => told.started(numberOf(self)),
    readClock: (self, millis) => told.readClock(numberOf(self), millis),
    ranLeaseCommand: (self, command) => told.ranLeaseCommand(numberOf(self), command),
    replied: (self, reply) => told.replied(numberOf(self), reply),
  };
}

/** Mends the network of each epoch, and starts all correct machines. */
export function healMachines({ epochs, machines, faulty }: EpochCluster): void {
  for (const harness of epochs) heal(harness);
  for (const machine of machines.filter(({ number }) => !faulty.has(number))) machine.start();
}

/**
 * Ends the trouble. L13: every change completes, all correct members enter the last epoch, and all correct
 * leavers exit.
 */
function complete(cluster: EpochCluster, operator: Operator): void {
  const correct = () => cluster.machines.filter(({ number }) => !cluster.faulty.has(number));
  healMachines(cluster);
  for (let epochs = 0; !operator.isDone;) {
    demand(
      epochs < cluster.epochs.length,
      "L13 change",
      () => `a change never completes: ${describeMachines(cluster)}`,
    );
    epochs = cluster.epochs.length;
    waitFor(cluster.newest, boundOf(cluster.newest), () => operator.isDone || cluster.epochs.length > epochs);
  }
  const { newest } = cluster;
  const isSettled = (): boolean =>
    correct().every(({ isGone, harness, id }) => {
      if (isGone || harness !== newest) return isGone;
      return id === undefined || id >= newest.faults.n + newest.leavers || newest.serves(id);
    });
  demand(
    waitFor(newest, boundOf(newest), isSettled),
    "L13 change",
    () => `a member never enters, or a leaver never exits: ${describeMachines(cluster)}`,
  );
  cluster.stepListeners.length = 0;
  for (const { byzantineClients } of cluster.epochs.slice(0, -1))
    for (const attacker of byzantineClients) attacker.stop();
}

/** Where each correct machine is, for the message of a violation. */
export function describeMachines({ machines, faulty, newest }: EpochCluster): string {
  const lines = machines
    .filter(({ number, isGone, id }) => !faulty.has(number) && !isGone && id !== undefined)
    .map(({ number, harness, id = 0 }) => {
      const place = `machine ${number} has id ${id} in epoch ${harness.epoch.number}`;
      if (!harness.serves(id)) return `${place} and runs no replica`;
      const { executed, stable, epoch, instances } = harness.status(id);
      const views = instances.map(({ view, decided, known }) => `v${view} ${decided}/${known}`).join(", ");
      return `${place}, slot ${executed}, stable ${stable}, readiness ${epoch.pending?.readiness.join("") ?? "-"} [${views}]`;
    });
  return `the model's final slot is ${newest.model.finalSlot}; ${lines.join("; ")}`;
}

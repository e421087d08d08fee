import type { Micros } from "@destiny/core/kernel/ids";
import { present } from "@destiny/core/kernel/invariant";
import { type ClientRead, ReadTopic } from "@destiny/core/replica/base/read-source";
import type { CertifiedRead } from "@destiny/core/wire/clients/client-reads";
import { decodeBundle, encodeBundle } from "@destiny/core/wire/clients/unanimous-reads";
import { LyingServers } from "../byzantine/lying-servers.ts";
import { EpochCluster } from "../epochs/cluster.ts";
import type { EpochHarness } from "../epochs/epoch-harness.ts";
import { applyMachineFaults } from "../epochs/machine-faults.ts";
import { Operator } from "../epochs/operator.ts";
import { describeMachines, healMachines, watchEpoch } from "../epochs/run-with-changes.ts";
import { Saboteurs } from "../epochs/sabotage.ts";
import type { Harness } from "../harness/harness.ts";
import { type OracleName, Violation } from "../oracles/violation.ts";
import { boundOf } from "../run/recovery.ts";
import { countEpoch, findingIn, type RunOptions, type RunResult } from "../run/run.ts";
import { Tally } from "../run/tally.ts";
import { AccountsWorkload } from "./accounts-workload.ts";
import { BackgroundWorkload } from "./background/background-workload.ts";
import { DirectedWorkload } from "./directed/directed-workload.ts";
import { countAudiences } from "./live/subscriber.ts";
import { lieToReaders } from "./read-lies.ts";
import { Stage } from "./stage.ts";
import { storeWorkload } from "./store/store-workload.ts";
import { TablesWorkload } from "./tables/tables-workload.ts";
import { UsersWorkload } from "./users/users-workload.ts";
import type { Workload } from "./workload.ts";

/** The seeds run these in turn. */
const WORKLOADS: readonly (() => Workload)[] = [
  storeWorkload,
  storeWorkload,
  storeWorkload,
  () => new AccountsWorkload(),
];
const LOOK_MICROS: Micros = 200_000;

/** Callers are few, so only a long turn of the event loop brings their reads together. */
const TURN_MICROS = 40_000;
/** The seeds with long turns. */
const LONG_TURN_SEEDS = { period: 7, first: 0 };

/** Plays a plan whose callers run the shipped client and gateway, and judges what they were told. */
export async function runWithCallers(
  { plan, protocol }: Pick<RunOptions, "plan" | "protocol">,
  workload: Workload = workloadOf(plan),
): Promise<RunResult> {
  const tally = new Tally();
  const cluster = new EpochCluster(plan, protocol, tally, workload);
  const stage = new Stage(cluster);
  const finding = await play(cluster, stage, workload).then(
    () => null,
    (error: unknown) => findingIn(cluster.newest, error).finding,
  );
  const traceHash = cluster.trace.hash;
  stage.close();
  for (const harness of cluster.epochs) countEpoch(harness, harness.oracles, tally);
  tally.add("events", cluster.engine.happened);
  tally.add("runs with callers");
  return { finding, sighting: null, tally, traceHash };
}

function workloadOf(plan: RunOptions["plan"]): Workload {
  if (plan.users === true) return new UsersWorkload();
  if (plan.background === true) return new BackgroundWorkload();
  if (plan.isDirected === true) return new DirectedWorkload();
  if (plan.tables !== undefined) return new TablesWorkload(plan);
  return present(WORKLOADS[plan.seed % WORKLOADS.length], "a workload")();
}

async function play(cluster: EpochCluster, stage: Stage, workload: Workload): Promise<void> {
  const { engine, plan } = cluster;
  /** `lack` says what has not happened yet. */
  const demandInTime = async (oracle: OracleName, lack: () => string | false | undefined): Promise<void> => {
    const began = engine.now;
    while (lack() && engine.now < began + boundOf(cluster.newest)) await stage.timing.run(LOOK_MICROS);
    stage.told.check();
    if (lack()) throw new Violation(oracle, `${lack()}: ${describeMachines(cluster)}`);
  };
  const operator = new Operator(cluster);
  let isAnswered = false;
  workload.run(stage).then(() => {
    isAnswered = true;
  }, stage.fail);
  applyFaults(cluster, operator, workload);
  cluster.tickListeners.push(() => countAudiences(cluster));
  cluster.start();
  await stage.timing.run(plan.troubleMicros);
  healMachines(cluster);
  await demandInTime("L13 change", () => !operator.isDone && "a change never completes");
  stage.isTroubled = false;
  await demandInTime("L1 liveness", () => !isAnswered && "a caller gets no answer after the trouble");
  await demandInTime("L12 readers", () => stage.told.behind?.concat(" stays behind"));
}

function applyFaults(cluster: EpochCluster, operator: Operator, workload: Workload): void {
  const saboteurs = new Saboteurs(cluster);
  const liars = new LyingServers(cluster.tally);
  const certified: CertifiedRead[] = [];
  const open = (harness: EpochHarness): void => {
    watchEpoch(cluster, harness, [saboteurs.enter(harness), workload.enter?.(harness) ?? {}]);
    if (cluster.plan.isDirected === true) return;
    liars.enter(harness);
    gatherReads(harness, cluster.tally);
    lieToReaders(harness, certified, cluster.tally);
  };
  applyMachineFaults(cluster, () => operator.isDone);
  open(cluster.newest);
  cluster.epochListeners.push(open);
}

/** A read of the same queries under another nonce, whose answer nobody takes. */
function neighbourOf(read: ClientRead): ClientRead {
  const bundle = decodeBundle(read.request);
  const nonce = bundle.nonce.map((byte) => byte ^ 1);
  return { ...read, request: encodeBundle({ ...bundle, nonce }), reply() {} };
}

/** In some seeds, the replicas take reads without a slot at the end of long turns, so that these share trees. */
function gatherReads(harness: Harness, tally: Tally): void {
  if (harness.plan.seed % LONG_TURN_SEEDS.period !== LONG_TURN_SEEDS.first) return;
  for (const self of harness.replicas) {
    const gathered: ClientRead[] = [];
    const endTurn = (): void => {
      const together = gathered.splice(0).flatMap((read) => [neighbourOf(read), read]);
      if (!harness.serves(self)) return;
      tally.add("reads that arrived together", together.length);
      harness.step(self, ({ reads }) => reads.openUnanimous(together));
    };
    harness.falseReads.set(self, (read) => {
      if (read.topic !== ReadTopic.Unanimous) harness.read(self, read);
      else if (gathered.push(read) === 1) harness.world.engine.after(TURN_MICROS, endTurn);
    });
  }
}

import { present } from "@destiny/core/kernel/invariant";
import type { TimeZone } from "@destiny/core/kernel/time-zones";
import type { ReplicaOptions } from "@destiny/core/replica/replica";
import { OperationKind } from "@destiny/core/service/interface/operation";
import type { Service } from "@destiny/core/service/interface/service";
import { tellLevel } from "@destiny/core/service/interface/tell-level";
import { decodeJson, encodeJson, type Json } from "@destiny/core/service/values/canonical-json";
import { Convertible } from "@destiny/core/service/versions/convertible";
import { pause } from "@destiny/system/time/waits";
import { applyClocks, newestRoundIn } from "../../applications/clocks.ts";
import type { EpochHarness } from "../../epochs/epoch-harness.ts";
import type { Observer } from "../../harness/observer.ts";
import type { PlayedEpoch } from "../../harness/played-service.ts";
import { oneOf } from "../../plan/plan.ts";
import { Connection } from "../connection.ts";
import type { Stage } from "../stage.ts";
import type { Workload } from "../workload.ts";
import { Clerk } from "./clerk.ts";
import { Courier } from "./courier.ts";
import { type Note, ORGANISATIONS } from "./journal.ts";
import { judgeJobs } from "./judge-jobs.ts";
import { type Delivery, judgeMessages } from "./judge-messages.ts";
import { judgeSeries } from "./judge-series.ts";
import { FIRST, SECOND, withCostlyJobs } from "./service.ts";

const CLERKS = 2;
/** The first organisation has two gateways. */
const COURIERS = [...ORGANISATIONS, ORGANISATIONS[0]];
/** A run lasts seconds, so all clocks leap by such times, as after an outage of all machines. */
const LEAP_MINUTES = [20, 45, 45, 150];
const LEAP_PAUSE_MILLIS_MAX = 4_000;
const FAILURES_PER_CALL = 100;

const UTC: TimeZone = {
  primaryName: "UTC",
  offsetAt: () => 0,
  instantsOf: (local) => [local],
  changeAfter: () => undefined,
  changeBefore: () => undefined,
};

/** Jobs, recurring commands and messages. The service keeps a journal, which is judged once all work has ended. */
export class BackgroundWorkload implements Workload {
  readonly hasBackgroundWork = true;
  readonly #deliveries: Delivery[] = [];
  /** What clocks that lie or jump may know. */
  readonly #time = { round: 1, now: 0 };
  #stage: Stage | undefined;
  #couriers: readonly Courier[] = [];
  #leapMillis = 0;

  createService({ isUpgraded, parameters }: PlayedEpoch): Service {
    const service = (isUpgraded ? SECOND : FIRST).create();
    tellLevel(service.state, parameters, { continues: isUpgraded });
    return withCostlyJobs(service);
  }

  upgrade(service: Service | undefined): void {
    if (service === undefined) this.#stage?.tally.add("upgrades of the service");
    else new Convertible(service, [FIRST, SECOND]).prepare(SECOND.version)();
  }

  onExecuted(): void {
    // Most of the work is no operation of the log, so the oracles read the journal.
  }

  optionsOf(epoch: number): Partial<ReplicaOptions> {
    const { parameters, model } = present(this.#stage?.cluster.epochs[epoch], "an epoch that has begun");
    const names = new Map(this.#couriers.map((each) => [each.connection.client.id, each.organisation]));
    return {
      clientPolicy: { type: "anyone", clientsMax: parameters.clientsMax, removed: model.removed, names },
      findTimeZone: () => UTC,
    };
  }

  enter(harness: EpochHarness): Observer {
    const time = this.#time;
    harness.clocks.leapMillis = () => this.#leapMillis;
    applyClocks(harness, time, present(this.#stage, "a workload that runs").tally);
    return {
      delivered(self, { value }) {
        if (harness.faulty.has(self) || !harness.serves(self)) return;
        time.now = Math.max(time.now, harness.status(self).time.agreed);
        time.round = Math.max(time.round, newestRoundIn(value, harness));
      },
    };
  }

  async run(stage: Stage): Promise<void> {
    this.#stage = stage;
    this.#couriers = COURIERS.map((name) => new Courier(stage, name, this.#deliveries));
    const clerks = Array.from({ length: CLERKS }, () => new Clerk(stage));
    const auditor = new Connection(stage);
    const ask = (kind: OperationKind, ...call: Json[]): Promise<Json> => insist(stage, auditor, kind, call);
    stage.tally.add("runs with background work");
    const [from] = await Promise.all([
      ask(OperationKind.Query, "now"),
      this.#leap(stage),
      ...clerks.map((clerk) => stage.repeat(() => clerk.work())),
      ...this.#couriers.map((courier) => stage.repeat(() => courier.look().then(() => true))),
    ]);

    const until = await ask(OperationKind.Command, "mend");
    const journal: Note[] = [];
    // Each kind of work can cause the others, so the run is at rest only when a whole pass has added nothing.
    await stage.repeat(async () => {
      await ask(OperationKind.Command, "repeatFailures", FAILURES_PER_CALL);
      const areDelivered = await Promise.all(this.#couriers.map((courier) => courier.look()));
      if (areDelivered.includes(false) || (await ask(OperationKind.Query, "isAtRest")) !== true) return false;
      const added = (await ask(OperationKind.Query, "journal", journal.length)) as Note[];
      journal.push(...added);
      return added.length === 0;
    });
    for (const courier of this.#couriers) courier.close();
    stage.cluster.trace.digest(JSON.stringify(journal));
    judgeJobs(journal, stage.tally);
    judgeSeries(journal, { from: from as number, until: until as number }, stage.tally);
    judgeMessages(journal, this.#deliveries, stage.tally);
  }

  async #leap(stage: Stage): Promise<void> {
    const { timing, random, tally, cluster } = stage;
    for (;;) {
      await pause(timing, random.below(LEAP_PAUSE_MILLIS_MAX));
      if (cluster.engine.now >= cluster.plan.troubleMicros) return;
      // A false jump that spans a leap has lasted, so replicas follow it, and the agreed time then stands for a day.
      if (cluster.epochs.some(({ clocks }) => clocks.jumpMillis > 0)) continue;
      this.#leapMillis += 60_000 * oneOf(LEAP_MINUTES, random);
      tally.fault("leap of all clocks");
    }
  }
}

/** Repeats a call until it is answered. */
async function insist(
  stage: Stage,
  connection: Connection,
  kind: OperationKind,
  call: Json[],
): Promise<Json> {
  for (;;) {
    const result = connection.execute(kind, encodeJson(call));
    if (await connection.isAnswered(result.then(() => undefined))) return decodeJson(await result);
    await pause(stage.timing, 100);
  }
}

import type { OpenSocket } from "@destiny/client/links/open-socket";
import { present } from "@destiny/core/kernel/invariant";
import { KEY_VALUE, KeyValue } from "@destiny/core/key-value/key-value";
import type { BatchObserver } from "@destiny/core/ordering/orderer";
import { ServiceLog } from "@destiny/runtime/determinism/output/service-log";
import { reportDependences } from "@destiny/runtime/execution/dependence/report-dependences";
import { type Program, STORE_PROGRAM } from "@destiny/runtime/program/program";
import { RealmService } from "@destiny/runtime/realm/realm-service";
import type { ProgramCode } from "@destiny/runtime/upgrades/approval/approved-code";
import type { EditedPrograms } from "@destiny/runtime/upgrades/edits/edited-programs";
import type { ReplicaConfiguration } from "../configuration/replica-configuration.ts";
import { readServiceMemory } from "../configuration/service-memory.ts";
import { openDataPort } from "../data/data-port.ts";
import type { DataQuestion } from "../data/data-report.ts";
import { answerQuestion, type DataSource } from "../data/read-data.ts";
import { provesReplies } from "../genesis/check-genesis.ts";
import { memberOf } from "../genesis/epoch.ts";
import type { RunningReplica } from "../host/running-replica.ts";
import type { HostOptions } from "../host/setup/host-options.ts";
import { StopList } from "../host/setup/stop-list.ts";
import { startReplica } from "../host/start.ts";
import { BatchTrace } from "../live/batch-trace.ts";
import { LiveView } from "../live/live-view.ts";
import { hostLog, type Log } from "../observability/logger.ts";
import { createMetrics } from "../observability/metrics.ts";
import { ServiceVersions } from "../versions/service-versions.ts";
import type { ServiceVersionsOptions } from "../versions/version-options.ts";
import { serveDisagreement, untilDisagreement } from "./disagreeing-replica.ts";
import { readDisagreement, recordDisagreement } from "./disagreement-record.ts";
import { MovingListener, openStatusListener } from "./listeners.ts";
import { OwnGateway } from "./own-gateway.ts";
import { OwnStatus } from "./own-status.ts";
import { tellParent } from "./parent-channel.ts";
import type { Serving } from "./serving.ts";
import { WatchedService } from "./watched-service.ts";

export type { Serving };

/** The links between a replica and the life of its process. */
export interface ProcessTies {
  /** The program's code; absent if the program has no file. */
  readonly code?: ProgramCode | undefined;
  /** Whether `destiny up` has started the process. */
  readonly isDevelopment?: boolean;
  /** Present under `destiny up --watch`. */
  readonly edits?: EditedPrograms | undefined;
  /**
   * The id of a process that this process must not outlive, even while a function of the service does not
   * return.
   */
  readonly parent?: number | null;
  /** Ends a wait for an external signer. */
  readonly stopping?: AbortSignal | undefined;
  /** Opens the TCP connections to other machines; direct ones by default. */
  readonly openSocket?: OpenSocket | undefined;
}

/**
 * Starts a replica with its gateway and metrics; nothing is left running if it rejects. It replicates the
 * key-value store if no other service is given.
 */
export async function serve(
  configuration: ReplicaConfiguration,
  log: Log,
  program: Program = STORE_PROGRAM,
  { parent = null, code, isDevelopment, edits, ...ties }: ProcessTies = {},
): Promise<Serving> {
  const disagreement = readDisagreement(configuration);
  if (disagreement !== null) return serveDisagreement(configuration, log, disagreement);
  const options = {
    log: hostLog(log, "service"),
    isDevelopment,
    directory: configuration.directory,
    edits,
    assumed: readServiceMemory(configuration.directory)?.service,
    code: code ?? {
      loadedDigest: () => new Error("it has no file"),
      mayDiffer: configuration.acceptsChangedResults === true,
    },
  };
  if (program === STORE_PROGRAM || program instanceof KeyValue)
    return serveWith(configuration, log, { services: new ServiceVersions(program, options), ...ties });
  const watched = new WatchedService({ replica: configuration.member, logger: log.logger, parent });
  const serviceLog = new ServiceLog(
    options.log,
    parent === null ? undefined : (report) => tellParent({ report }),
    configuration.directory,
  );
  const watch: ServiceVersionsOptions["watch"] = (service, inner) =>
    watched.watch(
      isDevelopment === true && inner instanceof RealmService
        ? reportDependences(service, inner, (report) => tellParent({ report }))
        : service,
    );
  const parts = new StopList();
  parts.onStop(() => watched.close());
  parts.onStop(async () => serviceLog.close());
  try {
    const serving = await serveWith(configuration, log, {
      services: new ServiceVersions(program, { ...options, watch }),
      ...ties,
      serviceLog,
      onExecuting: (delivery) => {
        watched.onExecuting(delivery);
        serviceLog.onExecuting(delivery);
      },
    });
    return { ...serving, stop: () => serving.stop().finally(() => parts.stop()) };
  } catch (error) {
    await parts.stop();
    throw error;
  }
}

/** A service, and an optional callback that is called before the service executes an entry. */
type Executing = Pick<HostOptions, "services" | "serviceLog" | "stopping" | "openSocket"> &
  Pick<BatchObserver, "onExecuting">;

async function serveWith(
  configuration: ReplicaConfiguration,
  log: Log,
  executing: Executing,
): Promise<Serving> {
  const { services, serviceLog, stopping, openSocket } = executing;
  const functions = serviceLog?.functions;
  const metrics = createMetrics({ processMetrics: true, functions });
  const live = new LiveView(createBatchTrace(configuration));
  const keyValue = services.versions[0]?.name === KEY_VALUE.name;
  const own = new OwnStatus({ metrics, live, log: hostLog(log), keyValue, services, functions });
  const parts = new StopList();
  const statusListener = new MovingListener("status");
  parts.onStop(() => statusListener.close());
  const listenForStatus = async (now: ReplicaConfiguration): Promise<void> =>
    own.setPort("status", await statusListener.follow(now, () => openStatusListener(now, own, log)));
  try {
    // The status listener opens first, so that a supervisor can see that the replica is starting.
    await listenForStatus(configuration);
    const replica = await startReplica(configuration, {
      log: hostLog(log),
      recorder: metrics,
      services,
      serviceLog,
      stopping,
      openSocket,
      observerOf: (now) =>
        observerOf(now.listen.http === null ? undefined : live.follow(createBatchTrace(now)), executing),
    });
    parts.onStop(() => replica.stop());
    const gateway = new OwnGateway({ replica, services, metrics, live, own, log, openSocket });
    parts.onStop(() => gateway.close());
    parts.onStop(() => live.stop());
    own.setReplica(replica);
    metrics.watch(() => ({ ...replica.status(), ready: own.unreadiness().length === 0 }));
    live.start(() => own.sample(replica));
    const unwatch = await replica.watchRuns(async () => {
      await listenForStatus(replica.configuration);
      await gateway.follow();
    });
    parts.onStop(unwatch);
    parts.onStop(await serveData(replica, executing, log));
    const { failed, ended } = replica;
    const serving = { addresses: own.addressesOf(replica), stop: () => parts.stop(), failed, ended };
    return untilDisagreement(serving, {
      log,
      configuration: () => replica.configuration,
      record: (difference) => {
        const status = present(own.status(), "a replica that has started");
        return recordDisagreement(replica.configuration, difference, status, services.current?.service);
      },
    });
  } catch (error) {
    await parts.stop();
    throw error;
  }
}

function serveData(
  replica: RunningReplica,
  { services, serviceLog }: Executing,
  log: Log,
): Promise<() => Promise<void>> {
  const source = (): DataSource | null => {
    const { current } = services;
    const { executedParts, configuration } = replica;
    if (current === null || executedParts === null) return null;
    const { service, state, genesis } = current;
    const own = { replica: configuration.member, calls: serviceLog?.calls, names: genesis.admission.names };
    return { ...executedParts, ...own, service, state, functions: serviceLog?.functions };
  };
  const read = (question: DataQuestion, signal: AbortSignal) => answerQuestion(source, question, signal);
  return openDataPort(replica.configuration.directory, hostLog(log), read);
}

function createBatchTrace({ id, genesis }: ReplicaConfiguration): BatchTrace {
  return new BatchTrace({
    self: id,
    members: genesis.replicas.map(memberOf),
    proven: provesReplies(genesis),
  });
}

function observerOf(trace: BatchTrace | undefined, executing: Executing): BatchObserver | undefined {
  if (executing.onExecuting === undefined) return trace;
  return {
    onStage: (stage, instance, slot) => trace?.onStage(stage, instance, slot),
    onExecuting: (delivery) => executing.onExecuting?.(delivery),
    onExecuted: (instance, slot, delivery) => trace?.onExecuted(instance, slot, delivery),
    onProven: (seq, entry) => trace?.onProven(seq, entry),
  };
}

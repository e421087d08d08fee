import { Bundler } from "@destiny/client/bundler";
import { type Client, connect } from "@destiny/client/client";
import type { ClusterDescription } from "@destiny/client/cluster-description";
import { present } from "@destiny/core/kernel/invariant";
import type { BatchObserver } from "@destiny/core/ordering/orderer";
import { KEY_VALUE, KeyValue } from "@destiny/core/service/key-value";
import type { ReplicaConfiguration } from "../configuration/replica-configuration.ts";
import type { ReplicaLimits } from "../configuration/replica-settings.ts";
import { readServiceMemory } from "../configuration/service-memory.ts";
import { ServiceVersions } from "../epochs/service-versions.ts";
import type { GatewayBackend } from "../gateway/backend.ts";
import { ClientRelays } from "../gateway/client-relays.ts";
import { EventStreams } from "../gateway/event-streams.ts";
import { gatewayEvents } from "../gateway/gateway-events.ts";
import type { HostOptions } from "../gateway/host-check.ts";
import { type GatewayLimits, HttpGateway } from "../gateway/http-gateway.ts";
import { provableKey } from "../gateway/proof-access.ts";
import { route, statusRoute } from "../gateway/routes.ts";
import { takesEntityTags } from "../gateway/store/store-routes.ts";
import { provesReplies } from "../genesis/check-genesis.ts";
import { describeCluster } from "../genesis/describe-cluster.ts";
import { startReplica } from "../host/start.ts";
import type { HostLog, RunningReplica } from "../host/types.ts";
import { BatchTrace } from "../live/batch-trace.ts";
import { LiveView } from "../live/live-view.ts";
import { wallClock } from "../live/wall-clock.ts";
import { type Log, partLog } from "../observability/logger.ts";
import { createMetrics, type Metrics } from "../observability/metrics.ts";
import type { NodeAddresses, StatusReport } from "../observability/status-report.ts";
import { type Program, STORE_PROGRAM } from "../service/program.ts";
import { factsInForce } from "./facts-on-demand.ts";
import { OwnStatus } from "./own-status.ts";
import { WatchedService } from "./watched-service.ts";

/** From the first byte of an HTTP request to its last. */
const REQUEST_TIMEOUT_MILLIS = 30_000;

/** A replica that serves, its gateway included. */
export interface Serving {
  readonly addresses: NodeAddresses;
  /** Stops cleanly. */
  stop(): Promise<void>;
  /** As {@link RunningReplica.failed}. */
  readonly failed: Promise<Error>;
}

/**
 * Starts a replica with its gateway and metrics; nothing is left running if it rejects. It replicates the key-value store
 * if no other service is given. `parent` is the process that this one must not outlive, even inside a function that does not return.
 */
export async function serve(
  configuration: ReplicaConfiguration,
  log: Log,
  program: Program = STORE_PROGRAM,
  parent: number | null = null,
): Promise<Serving> {
  const options = {
    log: hostLog(log, "service"),
    assumed: readServiceMemory(configuration.directory)?.service,
  };
  if (program === STORE_PROGRAM || program instanceof KeyValue)
    return serveWith(configuration, log, { services: new ServiceVersions(program, options) });
  const watched = new WatchedService({ replica: configuration.id, logger: log.logger, parent });
  try {
    const serving = await serveWith(configuration, log, {
      services: new ServiceVersions(program, { ...options, watch: (service) => watched.watch(service) }),
      onExecuting: (delivery) => watched.onExecuting(delivery),
    });
    return { ...serving, stop: () => serving.stop().finally(() => watched.close()) };
  } catch (error) {
    await watched.close();
    throw error;
  }
}

/** A service, and an optional callback that is called before the service executes an entry. */
type Executing = { readonly services: ServiceVersions } & Pick<BatchObserver, "onExecuting">;

async function serveWith(
  configuration: ReplicaConfiguration,
  log: Log,
  executing: Executing,
): Promise<Serving> {
  const { services } = executing;
  const metrics = createMetrics({ processMetrics: true });
  const { id: self, genesis, listen } = configuration;
  const trace = new BatchTrace({ self, proven: provesReplies(genesis) });
  const live = new LiveView(trace);
  const keyValue = services.versions[0]?.name === KEY_VALUE.name;
  const own = new OwnStatus({ configuration, metrics, live, keyValue });
  // The status listener opens first, so that a supervisor can see that the replica is starting.
  const statusListener = await openStatusListener(configuration, own, log);
  try {
    const observer = observerOf(listen.http === null ? undefined : trace, executing);
    const replica = await startReplica(configuration, {
      ...{ log: hostLog(log), recorder: metrics, services, observer },
    });
    try {
      own.runs(replica);
      metrics.watch(() => ({ ...replica.status(), ready: own.unreadiness().length === 0 }));
      live.start(() => own.sample(replica));
      const gateway = await openGateway({ configuration, replica, services, metrics, live, own, log });
      const stop = async (): Promise<void> => {
        live.stop();
        await gateway?.close();
        await replica.stop();
        await statusListener?.close();
      };
      return { addresses: own.addressesOf(replica), stop, failed: replica.failed };
    } catch (error) {
      live.stop();
      await replica.stop();
      throw error;
    }
  } catch (error) {
    await statusListener?.close();
    throw error;
  }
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

/** Opens the read-only status listener, which allows monitoring without write access. */
async function openStatusListener(
  configuration: ReplicaConfiguration,
  own: OwnStatus,
  log: Log,
): Promise<HttpGateway | undefined> {
  const { listen, limits } = configuration;
  if (listen.status === null) return undefined;
  const logger = partLog(log.logger, "status");
  const listener = await HttpGateway.open({
    listen: listen.status,
    setting: "listen.status",
    answer: (request) => statusRoute(request, own),
    limits: httpLimitsOf(limits),
    origins: [],
    ...namesOf(configuration),
    answered: () => undefined,
    unexpected: (err) => logger.error({ err }, "unexpected"),
  });
  own.listens("status", listener.port);
  return listener;
}

function namesOf({ hostNames, self }: ReplicaConfiguration): Pick<HostOptions, "hostNames" | "genesisNames"> {
  const addresses = [self.client, self.http, self.status];
  return { hostNames, genesisNames: addresses.flatMap((address) => address?.host ?? []) };
}

function httpLimitsOf({ httpConnectionsMax, httpCommandsMax }: ReplicaLimits): GatewayLimits {
  return {
    connectionsMax: httpConnectionsMax,
    commandsMax: httpCommandsMax,
    requestTimeoutMillis: REQUEST_TIMEOUT_MILLIS,
  };
}

interface GatewayParts {
  readonly configuration: ReplicaConfiguration;
  readonly replica: RunningReplica;
  readonly services: ServiceVersions;
  readonly metrics: Metrics;
  readonly live: LiveView;
  readonly own: OwnStatus;
  readonly log: Log;
}

interface OpenGateway {
  close(): Promise<void>;
}

/**
 * Opens the HTTP gateway. The gateway submits commands through a {@link Bundler} and an ordinary client with
 * its own key, so it retries requests and verifies replies like any other client.
 */
async function openGateway(parts: GatewayParts): Promise<OpenGateway | undefined> {
  const { configuration, replica, metrics, own, log } = parts;
  const { listen, limits, secrets } = configuration;
  if (listen.http === null) return undefined;
  const logger = partLog(log.logger, "gateway");
  const description = describeCluster(configuration.genesis);
  const cluster = withLocalAddress(description, configuration, replica.ports.client);
  const client = await connect({
    cluster,
    seed: Uint8Array.from(Buffer.from(secrets.gatewaySeed, "hex")),
    coordinator: configuration.id,
    // The other replicas may start much later, so the gateway does not wait for them.
    awaitReplicas: false,
    log: (line) => logger.warn(line),
  });
  const context = { backend: backendOf(parts, client, cluster), deadlineMillis: limits.httpDeadlineMillis };
  try {
    const gateway = await HttpGateway.open({
      listen: listen.http,
      setting: "listen.http",
      answer: (request) => route(request, context),
      takesEntityTags: (request) => takesEntityTags(request, context),
      limits: httpLimitsOf(limits),
      origins: configuration.origins,
      ...namesOf(configuration),
      answered: (method, status, seconds) => metrics.httpAnswered(method, status, seconds),
      unexpected: (err) => logger.error({ err }, "unexpected"),
    });
    own.listens("http", gateway.port);
    const close = async (): Promise<void> => {
      await gateway.close();
      await client.close();
    };
    return { close };
  } catch (error) {
    await client.close();
    throw error;
  }
}

function backendOf(parts: GatewayParts, client: Client, cluster: ClusterDescription): GatewayBackend {
  const { configuration, replica, services, live, own, log } = parts;
  const { limits, genesis } = configuration;
  const bundler = new Bundler(client, { waitMillisMax: limits.httpDeadlineMillis / 4 });
  const status = (): StatusReport => present(own.status(), "a gateway opens once its replica runs");
  return {
    execute: async (operation, deadlineMillis) => {
      const received = wallClock();
      const { reply, position } = await bundler.execute(operation, { deadlineMillis });
      const { seq, entry } = reply;
      const answer = { outcome: present(reply.outcomes[position], "an outcome"), seq, entry };
      live.answered(answer, received);
      return answer;
    },
    prove: (key) => replica.prove(provableKey(configuration, key)),
    relays: new ClientRelays(cluster),
    service: factsInForce(services, genesis, client.id),
    events: gatewayEvents(client, cluster.cluster),
    streams: new EventStreams({
      unexpected: (err) => partLog(log.logger, "gateway").error({ err }, "unexpected"),
    }),
    status,
    unreadiness: () => own.unreadiness(),
    live: () => live.report(status),
    slot: (seq) => live.slot(configuration.id, seq),
    metrics: () => own.metrics(),
  };
}

/** Replaces this replica's advertised client address with its local listening address. */
function withLocalAddress(
  description: ClusterDescription,
  { id, listen }: ReplicaConfiguration,
  clientPort: number,
): ClusterDescription {
  const { host } = listen.client;
  const clientHost = host === "0.0.0.0" || host === "::" ? "127.0.0.1" : host;
  const replicas = description.replicas.map((replica) =>
    replica.id === id ? { ...replica, clientHost, clientPort } : replica,
  );
  return { ...description, replicas };
}

function hostLog(log: Log, part: "host" | "service" = "host"): HostLog {
  const logger = partLog(log.logger, part);
  return (level, event, fields) => logger[level](fields, event);
}

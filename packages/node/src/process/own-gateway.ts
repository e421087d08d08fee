import { join } from "node:path";
import type { Client } from "@destiny/client/calls/client";
import type { ConnectOptions } from "@destiny/client/calls/connect-options";
import { openClient } from "@destiny/client/calls/open-client";
import { spreadWhenAdvised } from "@destiny/client/calls/session-group";
import type { ReplicaAddress } from "@destiny/client/cluster-description";
import { EpochFollower } from "@destiny/client/epochs/epoch-follower";
import type { OpenLocalLink } from "@destiny/client/links/local-links";
import type { OpenSocket } from "@destiny/client/links/open-socket";
import { Subscriptions } from "@destiny/client/live/subscriptions";
import { present } from "@destiny/core/kernel/invariant";
import { KEY_VALUE } from "@destiny/core/key-value/key-value";
import { OperationKind } from "@destiny/core/service/interface/operation";
import { quoted } from "@destiny/core/service/storage/entries";
import { fromHex } from "@destiny/core/wire/hex";
import { decodeUtf8 } from "@destiny/core/wire/utf8";
import type { ReplicaBackend, ReplicaContext } from "@destiny/gateway/backend/backend";
import { EventStreams } from "@destiny/gateway/backend/event-streams";
import { gatewayEvents } from "@destiny/gateway/backend/gateway-events";
import { GatewayReads } from "@destiny/gateway/backend/gateway-reads";
import { receiptIssuer } from "@destiny/gateway/backend/receipts";
import { replyOf } from "@destiny/gateway/backend/verified-reads";
import { BearerToken } from "@destiny/gateway/http/bearer-token";
import { HttpError } from "@destiny/gateway/http/http-error";
import { refusalLog } from "@destiny/gateway/http/refusal-log";
import { HttpGateway } from "@destiny/gateway/http-gateway";
import { IdempotencyKeys } from "@destiny/gateway/idempotency/idempotency-keys";
import { ownerOf } from "@destiny/gateway/idempotency/identities";
import { isForPages } from "@destiny/gateway/page-routes";
import { ClientRelays } from "@destiny/gateway/relay/client-relays";
import { relayOnlyRoute, route } from "@destiny/gateway/routes";
import { takesEntityTags } from "@destiny/gateway/store/store-routes";
import { REAL_TIMING } from "@destiny/system/time/running-time";
import { clientsAndRelaysRoom } from "../configuration/open-files.ts";
import type { ReplicaConfiguration } from "../configuration/replica-configuration.ts";
import { FILES } from "../configuration/replica-files.ts";
import { mayReadAll } from "../genesis/access-rules.ts";
import { describeEpochs } from "../genesis/describe-cluster.ts";
import { isHistoryClosed } from "../genesis/history-readers.ts";
import type { RunningReplica } from "../host/running-replica.ts";
import type { LiveView } from "../live/live-view.ts";
import { wallClock } from "../live/wall-clock.ts";
import { type Log, partLog } from "../observability/logger.ts";
import type { Metrics } from "../observability/metrics.ts";
import type { StatusReport } from "../observability/status-report.ts";
import type { ServiceVersions } from "../versions/service-versions.ts";
import { factsInForce } from "./facts/facts-on-demand.ts";
import { httpOptionsOf, MovingListener } from "./listeners.ts";
import type { OwnStatus } from "./own-status.ts";

export interface GatewayParts {
  readonly replica: RunningReplica;
  readonly services: ServiceVersions;
  readonly metrics: Metrics;
  readonly live: LiveView;
  readonly own: OwnStatus;
  readonly log: Log;
  /** Opens the TCP connections to replicas; direct ones by default. */
  readonly openSocket?: OpenSocket | undefined;
}

/**
 * The client and the routes' context for one gateway key. The gateway gets a new key when the member's keys
 * are rotated.
 */
interface Submitter {
  readonly key: string;
  readonly client: Client;
  readonly follower: EpochFollower;
  readonly context: ReplicaContext;
}

/**
 * A replica's HTTP gateway. The gateway submits commands through an ordinary client
 * with its own key, so it retries requests, changes coordinators and follows epochs like any other client.
 * That client reaches its own replica within the process.
 */
export class OwnGateway {
  readonly #parts: GatewayParts;
  readonly #token: BearerToken | undefined;
  readonly #unfollowToken: (() => void) | undefined;
  readonly #listener = new MovingListener("http");
  /** The client of the present gateway key, and for a while those of former keys. */
  readonly #clients = new Set<Client>();
  #submitter: Submitter | undefined;

  /** Throws `ConfigurationError` if the token file is invalid. */
  constructor(parts: GatewayParts) {
    const { tokenFile } = parts.replica.configuration;
    this.#parts = parts;
    this.#token = tokenFile === undefined ? undefined : BearerToken.read(tokenFile);
    this.#unfollowToken = this.#token?.follow(partLog(parts.log.logger, "gateway"));
  }

  /**
   * Connects the gateway's client and opens its listener for the replica's present epoch. Called after each
   * start of a run. A joining machine gets no gateway yet, because the cluster may not admit its key.
   */
  async follow(): Promise<void> {
    const { replica, own } = this.#parts;
    const { configuration, role } = replica;
    if (configuration.listen.http === null || role === "joining") return;
    if (this.#submitter?.key !== configuration.self.gatewayKey) await this.#connect();
    // Tell the client the newest epoch. The replica has verified the handovers, so the client need not learn
    // them over its own links.
    this.#submitter?.follower.newerOf(describeEpochs(configuration.epochs));
    own.setPort("http", await this.#listener.follow(configuration, () => this.#listen()));
  }

  async close(): Promise<void> {
    this.#unfollowToken?.();
    this.#parts.own.setPort("http", undefined);
    await this.#listener.close();
    await Promise.all([...this.#clients].map((client) => client.close()));
  }

  async #connect(): Promise<void> {
    const { replica, log, openSocket } = this.#parts;
    const { epochs, secrets, limits, self, id, directory } = replica.configuration;
    const logger = partLog(log.logger, "gateway");
    const cluster = describeEpochs(epochs);
    const locate = (address: ReplicaAddress): ReplicaAddress => localAddressOf(address, replica);
    const pool = { epochs: new EpochFollower(cluster), locate, openSocket };
    const options: ConnectOptions = {
      cluster,
      pool,
      seed: fromHex(secrets.gatewaySeed),
      coordinator: replica.role === "leaving" ? "assigned" : id,
      // The other replicas may start much later, so the gateway does not wait for them.
      awaitReplicas: false,
      log: (line) => logger.warn(line),
    };
    const client = await openClient(options, localLinksOf(this.#parts));
    this.#clients.add(client);
    const former = this.#submitter?.client;
    // Close the former key's client only after the deadline of a request, because its commands may still be
    // answered.
    if (former !== undefined) setTimeout(() => void former.close(), limits.httpDeadlineMillis).unref();
    const idempotency = new IdempotencyKeys({
      owner: ownerOf(fromHex(secrets.gatewaySeed), join(directory, FILES.idempotency)),
      identitiesFile: join(directory, FILES.gatewayIdentities),
      epoch: () => client.cluster,
      warn: (message: string) => logger.warn(message),
    });
    await idempotency.checkJournals();
    const given = {
      relays: new ClientRelays(cluster, pool, clientsAndRelaysRoom(replica.configuration).relays),
      idempotency,
      token: this.#token,
    };
    const backend = createBackend(this.#parts, client, given);
    const context = { backend, deadlineMillis: limits.httpDeadlineMillis };
    this.#submitter = { key: self.gatewayKey, client, context, follower: pool.epochs };
  }

  #listen(): Promise<HttpGateway> {
    const { replica, metrics, log } = this.#parts;
    const { configuration } = replica;
    const context = (): ReplicaContext => present(this.#submitter, "a gateway has a client").context;
    if (configuration.gatewayAccess === "anybody")
      partLog(log.logger, "gateway").warn(
        `whoever reaches this gateway reads and writes with its key: set "relayOnly" in replica.json to true, or set "tokenFile"`,
      );
    return HttpGateway.open({
      ...httpOptionsOf(configuration, "http"),
      refused: refusalLog(partLog(log.logger, "gateway")),
      listen: present(configuration.listen.http ?? undefined, "the gateway's address"),
      setting: "listen.http",
      answer: (request) =>
        configuration.gatewayAccess === "nobody"
          ? relayOnlyRoute(request, context())
          : route(request, context()),
      takesEntityTags: (request) => takesEntityTags(request, context()),
      trustedProxies: configuration.trustedProxies,
      origins: configuration.origins,
      token: this.#token,
      needsNoToken: (request) => configuration.relaysWithoutToken && isForPages(request),
      answered: (method, status, seconds) => metrics.httpAnswered(method, status, seconds),
      unexpected: (err) => partLog(log.logger, "gateway").error({ err }, "unexpected"),
    });
  }
}

function createBackend(
  parts: GatewayParts,
  client: Client,
  given: Pick<ReplicaBackend, "relays" | "idempotency" | "token">,
): ReplicaBackend {
  const { replica, services, live, own, log } = parts;
  const { limits, genesis } = replica.configuration;
  const waitMillisMax = limits.httpDeadlineMillis / 4;
  const calls = client.calls.configure({ waitMillisMax });
  spreadWhenAdvised(client);
  const status = (): StatusReport => present(own.status(), "a gateway opens once its replica runs");
  const reads = new GatewayReads({
    caller: client.id,
    cluster: client.cluster.cluster,
    deadlineMillis: limits.httpDeadlineMillis,
    // Half of the requests remain for other work while local reads wait for the replica.
    waitingMax: Math.ceil(limits.httpCommandsMax / 2),
    source: () => replica.queries,
    measure: (query) => replica.callTimer.beginRead(() => [query]),
    execute: (operation, millis, resultBytesMax) => backend.execute(operation, millis, false, resultBytesMax),
  });
  const backend: ReplicaBackend = {
    ...given,
    client,
    reads,
    subscriptions: new Subscriptions(client, async ([query]) => {
      const { outcome, seq, entry } = await reads.read(
        present(query, "a query"),
        limits.httpDeadlineMillis,
        null,
      );
      return { outcomes: [outcome], seq, entry };
    }),
    execute: async (operation, deadlineMillis, isUrgent = false, resultBytesMax = undefined) => {
      const received = wallClock();
      const executed = await calls.execute(operation, {
        deadlineMillis,
        resultBytesMax,
        sequencing: { isUrgent },
      });
      const answer = replyOf(executed);
      // The live page shows one command of each request.
      if (executed.position === 0) live.answered(answer, received);
      return answer;
    },
    prove: (key) => replica.prove(provableKey(replica.configuration, key)),
    executeForReceipt: receiptIssuer(client),
    epochs: replica.epochs,
    service: factsInForce(services, genesis, client.id),
    // After a reply, the client knows the newest epoch, which this replica may not have reached.
    isServiceCurrent: () =>
      backend.execute(Uint8Array.of(OperationKind.Barrier), waitMillisMax, false, 0).then(
        () => (services.current?.genesis.epoch ?? 0) >= (client.cluster.epoch ?? 0),
        () => false,
      ),
    timing: REAL_TIMING,
    events: gatewayEvents(
      client,
      client.cluster.cluster,
      () => replica.configuration.self.certificate.fingerprint,
    ),
    streams: new EventStreams({
      unexpected: (err) => partLog(log.logger, "gateway").error({ err }, "unexpected"),
    }),
    status,
    unreadiness: () => own.unreadiness(),
    live: () => live.report(status),
    slot: (seq) => live.slot(replica.configuration.member, seq),
    metrics: () => own.metrics(),
  };
  return backend;
}

/**
 * Links the gateway's client to its own replica. For the built-in store, that replica's execution answers a
 * command, because users of HTTP trust the replica anyway. The results of a user's service still need a
 * proof, so that a service that is not deterministic cannot return a result that no other replica has.
 */
export function localLinksOf({
  replica,
  services,
}: Pick<GatewayParts, "replica" | "services">): OpenLocalLink {
  const isTrusted = services.versions[0]?.name === KEY_VALUE.name;
  return ({ id, fingerprint }, epoch, user) =>
    fingerprint === replica.configuration.self.certificate.fingerprint
      ? replica.localClients.open({ epoch, id }, user, isTrusted)
      : null;
}

/** Replaces this replica's advertised client address with its local listening address. */
function localAddressOf(address: ReplicaAddress, { configuration, ports }: RunningReplica): ReplicaAddress {
  const { self, listen } = configuration;
  const isOwn = address.fingerprint === self.certificate.fingerprint;
  // Keep an address that differs from the replica's configured one: the client may learn of this replica's
  // move before the replica does.
  if (!isOwn || address.clientHost !== self.client.host || address.clientPort !== self.client.port)
    return address;
  const { host } = listen.client;
  const clientHost = host === "0.0.0.0" || host === "::" ? "127.0.0.1" : host;
  return { ...address, clientHost, clientPort: ports.client };
}

/**
 * Returns the key if the gateway may ask for its proof, and otherwise throws an {@link HttpError}. The
 * gateway must be allowed to read all keys, because a proof contains the key's whole page, with other keys on
 * it. A page can also hold other clients' results, so a closed history allows no proof.
 */
function provableKey({ genesis, self }: ReplicaConfiguration, key: Uint8Array): Uint8Array {
  if (isHistoryClosed(genesis)) {
    const message =
      "The cluster's history is closed, and a proof could show other clients' data. Ask for the receipt of a query, or open the history with: destiny history --readers clients";
    throw new HttpError(403, "access-denied", message);
  }
  if (mayReadAll(genesis, self.gatewayKey)) return key;
  throw new HttpError(
    403,
    "access-denied",
    `A proof of the key ${quoted(decodeUtf8(key))} would show other keys, and the access rules do not let this gateway read the prefix "".`,
  );
}

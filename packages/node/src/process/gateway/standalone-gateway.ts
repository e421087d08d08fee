import type { Client } from "@destiny/client/calls/client";
import type { ConnectOptions } from "@destiny/client/calls/connect-options";
import { openClient } from "@destiny/client/calls/open-client";
import { spreadWhenAdvised } from "@destiny/client/calls/session-group";
import { EpochFollower } from "@destiny/client/epochs/epoch-follower";
import { LinkPool, type LinkPoolOptions } from "@destiny/client/links/link-pool";
import { subscriptionsOf } from "@destiny/client/live/client-subscriptions";
import { callerOf } from "@destiny/client/users/client-key";
import { toHex } from "@destiny/core/wire/hex";
import type { GatewayBackend, RouteContext } from "@destiny/gateway/backend/backend";
import { EventStreams } from "@destiny/gateway/backend/event-streams";
import { pageOpeners, sealingOf } from "@destiny/gateway/backend/gateway-sealing";
import { receiptIssuer } from "@destiny/gateway/backend/receipts";
import { verifiedBackend } from "@destiny/gateway/backend/verified-backend";
import { dataRoute } from "@destiny/gateway/data-routes";
import type { Delivery } from "@destiny/gateway/delivery/delivery";
import type { DeliverySettings } from "@destiny/gateway/delivery/settings";
import type { EtcdServer, EtcdServerOptions } from "@destiny/gateway/etcd/etcd-server";
import { SiblingGateways } from "@destiny/gateway/etcd/sibling-gateways";
import { refusalLog } from "@destiny/gateway/http/refusal-log";
import { type GatewayOptions, HttpGateway, REQUEST_TIMEOUT_MILLIS } from "@destiny/gateway/http-gateway";
import { IdempotencyKeys, type IdempotencyOptions } from "@destiny/gateway/idempotency/idempotency-keys";
import { isForPages, type PageBackend, pageRoute } from "@destiny/gateway/page-routes";
import { ClientRelays } from "@destiny/gateway/relay/client-relays";
import { FetchedEpochs } from "@destiny/gateway/relay/fetched-epochs";
import { takesEntityTags } from "@destiny/gateway/store/store-routes";
import type { Logger } from "pino";
import type { FileKeyring } from "../../configuration/file-keyring.ts";
import { gatewayRoom } from "../../configuration/open-files.ts";
import type { HostPort } from "../../genesis/genesis.ts";
import { createGatewayMetrics, type GatewayMetrics } from "../../observability/metrics.ts";
import type { KnownService } from "../facts/ask-facts.ts";
import { ClusterWatch } from "../facts/cluster-watch.ts";
import type { GatewaySignIn, UserRoutes } from "./gateway-sign-in.ts";
import { openMetricsListener } from "./metrics-listener.ts";

/** The limit of connections, as a multiple of the limit of requests: a pool of connections is mostly idle. */
const CONNECTIONS_PER_REQUEST = 4;

/** What `destiny gateway` is told. */
export interface StandaloneOptions
  extends Pick<GatewayOptions, "listen" | "token" | "tls" | "origins" | "hostNames" | "trustedProxies">,
    Pick<EtcdServerOptions, "clientUrls" | "progressMillis"> {
  /** The cluster, the key, the coordinator, and what to do with a new `client.json`. */
  readonly client: ConnectOptions;
  /** Whether pages need no token. Their users could call with the gateway's key if they had it. */
  readonly relaysWithoutToken?: boolean;
  /** With this, callers act as users, and never with the gateway's key. */
  readonly signIn?: GatewaySignIn | undefined;
  /** Opens the values that are sealed for the gateway's organisation. */
  readonly sealingKeys?: FileKeyring | undefined;
  /** Where the messages to the gateway's organisation go. */
  readonly deliver?: DeliverySettings | undefined;
  /** Where to serve etcd's API. */
  readonly etcd?: HostPort | undefined;
  /** Where to serve only probes and metrics. */
  readonly metricsAt?: readonly HostPort[] | undefined;
  /** The service, for a cluster that cannot describe it. */
  readonly program?: KnownService | undefined;
  readonly idempotency: Pick<IdempotencyOptions, "owner" | "former" | "identitiesFile" | "ageMillis">;
  /** How long a request waits for the cluster. */
  readonly deadlineMillis: number;
  /** The most requests of one address that are handled at once, and the most streams. */
  readonly requestsMax: number;
  readonly logger: Logger;
}

/**
 * A gateway in a process of its own (docs/gateway.md). It is an ordinary client of the cluster, so it
 * verifies every answer, retries, changes coordinators and follows epochs.
 */
export class StandaloneGateway {
  /** What the routes use. Another protocol's server can use it too. */
  readonly context: RouteContext;
  readonly #client: Client;
  readonly #watch: ClusterWatch;
  readonly #room: ReturnType<typeof gatewayRoom>;
  readonly #pages: PageBackend;
  readonly #metrics: GatewayMetrics;
  readonly #unfollowToken: (() => void) | undefined;
  readonly #unfollowTls: (() => void) | undefined;
  /** Whether all ports listen. */
  #listens = false;
  #users: UserRoutes | undefined;
  #http: HttpGateway | undefined;
  #etcd: EtcdServer | undefined;
  #delivery: Delivery | undefined;
  #siblings: SiblingGateways | undefined;
  readonly #metricsListeners: HttpGateway[] = [];

  private constructor(client: Client, options: StandaloneOptions, pool: LinkPoolOptions) {
    this.#client = client;
    this.#metrics = createGatewayMetrics(
      () => this.context.backend.streams.reserved,
      () => options.tls?.expiries ?? [],
    );
    this.#room = gatewayRoom(options.etcd !== undefined);
    const ofUsers = options.signIn?.linksMax(client.cluster.replicas.length) ?? 0;
    const unused = Math.max(0, this.#room.http - CONNECTIONS_PER_REQUEST * options.requestsMax - ofUsers);
    const ofHandshakes = options.tls === undefined ? this.#room.httpHandshakes : 0;
    this.#pages = {
      relays: new ClientRelays(client.cluster, pool, this.#room.relays + unused + ofHandshakes),
      epochs: new FetchedEpochs(new LinkPool(client.cluster, pool), client.timing),
    };
    this.#unfollowToken = options.token?.follow(options.logger);
    this.#unfollowTls = options.tls?.follow();
    this.#watch = new ClusterWatch(client, options.program, options.logger);
    this.#watch.onFacts = ({ roles = [] }) => options.signIn?.checkRoles(roles, options.logger);
    this.context = {
      backend: this.#createBackend(options),
      deadlineMillis: options.deadlineMillis,
      user: client.key.user?.id,
    };
  }

  /** Listens, whether or not the cluster answers. Rejects with `ConfigurationError`. */
  static async open(options: StandaloneOptions): Promise<StandaloneGateway> {
    let gateway: StandaloneGateway | undefined;
    const pool = { epochs: new EpochFollower(options.client.cluster), ...options.client.pool };
    const client = await openClient({
      ...options.client,
      pool,
      awaitReplicas: false,
      log: (line) => options.logger.warn(line),
      onEpoch: (json) => {
        if (gateway !== undefined) gateway.#enterEpoch(options);
        return options.client.onEpoch?.(json);
      },
    });
    gateway = new StandaloneGateway(client, options, pool);
    try {
      await gateway.#startSignIn(options, pool);
      gateway.#enterEpoch(options);
      await gateway.#start(options);
      await gateway.#startEtcd(options);
      await gateway.#startMetrics(options);
      await gateway.#startDelivery(options);
      gateway.#listens = true;
      return gateway;
    } catch (error) {
      await gateway.close();
      throw error;
    }
  }

  /** The port of the HTTP server. */
  get port(): number {
    return this.#http?.port ?? 0;
  }

  /** The port of the server for etcd's clients. */
  get etcdPort(): number {
    return this.#etcd?.port ?? 0;
  }

  /** The ports of `metricsAt`. */
  get metricsPorts(): number[] {
    return this.#metricsListeners.map(({ port }) => port);
  }

  /** Lets the requests under way finish for a moment, and then ends all connections. */
  async close(): Promise<void> {
    this.#listens = false;
    this.#unfollowToken?.();
    this.#unfollowTls?.();
    this.#siblings?.close();
    this.#delivery?.close();
    await Promise.all([this.#http, this.#etcd, ...this.#metricsListeners].map((server) => server?.close()));
    this.#watch.close();
    await Promise.all([this.#client.close(), this.#users?.close()]);
  }

  #enterEpoch({ sealingKeys }: StandaloneOptions): void {
    this.#watch.enterEpoch();
    void sealingKeys?.compareWith(this.#client.cluster);
  }

  async #startSignIn(
    { signIn, client, logger, sealingKeys, deadlineMillis }: StandaloneOptions,
    pool: LinkPoolOptions,
  ): Promise<void> {
    const openers = pageOpeners(this.#client, sealingKeys, deadlineMillis);
    this.#users = await signIn?.open(this.context, { ...client, pool }, logger, { sealingKeys, openers });
  }

  async #start({
    listen,
    token,
    relaysWithoutToken,
    tls,
    origins,
    hostNames = [],
    trustedProxies,
    requestsMax,
    logger,
  }: StandaloneOptions): Promise<void> {
    const watch = this.#watch;
    const { context } = this;
    const route: GatewayOptions["answer"] = this.#users?.answer ?? ((request) => dataRoute(request, context));
    await Promise.all([watch.learning, context.backend.idempotency.checkJournals()]);
    this.#http = await HttpGateway.open({
      listen,
      setting: "--listen",
      token,
      needsNoToken: relaysWithoutToken ? isForPages : undefined,
      tls,
      origins,
      hostNames,
      trustedProxies,
      answer: (request) =>
        pageRoute(request, this.#pages) ?? watch.learning?.then(() => route(request)) ?? route(request),
      takesEntityTags: (request) => takesEntityTags(request, context),
      limits: {
        connectionsMax: Math.min(CONNECTIONS_PER_REQUEST * requestsMax, this.#room.http),
        handshakesMax: Math.min(CONNECTIONS_PER_REQUEST * requestsMax, this.#room.httpHandshakes),
        commandsMax: requestsMax,
        requestTimeoutMillis: REQUEST_TIMEOUT_MILLIS,
      },
      refused: refusalLog(logger),
      answered: this.#metrics.httpAnswered,
      unexpected: (err) => logger.error({ err }, "unexpected"),
    });
  }

  async #startEtcd({
    etcd: listen,
    client: { seed },
    clientUrls,
    progressMillis,
    token,
    tls,
    requestsMax,
    logger,
  }: StandaloneOptions): Promise<void> {
    if (listen === undefined) return;
    const { openEtcdServer } = await import("@destiny/gateway/etcd/etcd-server");
    const cluster = toHex(this.#client.cluster.cluster);
    // A gateway on any free port does not return to it, so others must not send their clients there.
    const hasLastingPort = listen.port !== 0;
    // Without TLS, a client would give its token to whichever process has a sibling's port.
    const keepsToken = tls !== undefined || token === undefined;
    if (clientUrls === undefined && hasLastingPort && keepsToken && seed !== undefined)
      this.#siblings = new SiblingGateways({ secret: toHex(seed), cluster, host: listen.host, token, tls });
    this.#etcd = await openEtcdServer({
      ...this.context,
      listen,
      token,
      tls,
      callsMax: requestsMax,
      room: this.#room,
      refused: refusalLog(logger),
      clientUrls,
      siblings: this.#siblings,
      progressMillis,
      allMetrics: this.context.backend.metrics,
      warn: (message) => logger.warn(message),
      learning: () => this.#watch.learning,
      unexpected: (err) => logger.error({ err }, "unexpected"),
    });
    await this.#siblings?.announce(listen.port);
  }

  async #startMetrics({ metricsAt = [], hostNames = [], logger }: StandaloneOptions): Promise<void> {
    const room = Math.ceil(this.#room.probes / metricsAt.length);
    const sources = { room, hostNames, backend: this.context.backend, health: this.#etcd?.health };
    const unexpected = (err: unknown): void => logger.error({ err }, "unexpected");
    for (const listen of metricsAt)
      this.#metricsListeners.push(await openMetricsListener({ ...sources, listen, unexpected }));
  }

  async #startDelivery({ deliver: settings, logger }: StandaloneOptions): Promise<void> {
    if (settings === undefined) return;
    const { Delivery } = await import("@destiny/gateway/delivery/delivery");
    this.#delivery = new Delivery({
      settings,
      backend: this.context.backend,
      warn: (message) => logger.warn(message),
      onPosted: this.#metrics.messagePosted,
    });
  }

  #createBackend({
    client: { coordinator = "nearest" },
    token,
    tls,
    signIn,
    sealingKeys,
    idempotency,
    deadlineMillis,
    requestsMax,
    logger,
  }: StandaloneOptions): GatewayBackend {
    const client = this.#client;
    client.calls.configure({ waitMillisMax: deadlineMillis / 4, hasRemoteCallers: true });
    if (coordinator === "nearest") spreadWhenAdvised(client);
    const warn = (message: string): void => logger.warn(message);
    return {
      isStandalone: true,
      hasSignIn: signIn !== undefined,
      token,
      tls,
      subscriptions: subscriptionsOf(client),
      ...verifiedBackend(client, () => this.#watch.facts?.kind === "store"),
      sealing: sealingOf(client, sealingKeys),
      executeForReceipt: receiptIssuer(client),
      service: this.#watch.service,
      refreshService: this.#watch.refresh,
      isServiceCurrent: this.#watch.isCurrent,
      streams: new EventStreams({
        streamsMax: requestsMax,
        unexpected: (err) => logger.error({ err }, "unexpected"),
      }),
      idempotency: new IdempotencyKeys({ ...idempotency, epoch: () => client.cluster, warn }),
      status: () => this.#status(),
      unreadiness: () =>
        this.#listens ? this.#watch.unreadiness() : ["not all ports of the gateway listen"],
      metrics: async () => (await Promise.all([this.#metrics.text(), this.#etcd?.metrics.text()])).join(""),
    };
  }

  #status(): object {
    const { key, cluster, coordinator, misbehaviour } = this.#client;
    const { facts } = this.#watch;
    return {
      role: "gateway",
      caller: toHex(callerOf(key)),
      cluster: toHex(cluster.cluster),
      epoch: cluster.epoch ?? 0,
      replicas: cluster.replicas.length,
      coordinator,
      service: facts === undefined ? null : { name: facts.name, version: facts.version },
      misbehaviour: Object.fromEntries(misbehaviour),
    };
  }
}

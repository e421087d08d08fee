import { Bundler } from "@destiny/client/calls/bundler";
import { CONNECT_DEFAULTS } from "@destiny/client/calls/connect-options";
import { type SpareSession, SpareSessions } from "@destiny/client/calls/spare-sessions";
import type { SessionOptions, Settlement } from "@destiny/client/session/session-port";
import type { Outbox } from "@destiny/core/effects/port";
import type { Digest, Micros, ReplicaId } from "@destiny/core/kernel/ids";
import { present } from "@destiny/core/kernel/invariant";
import type { Driven } from "@destiny/core/replica/machine/driven";
import { KeyValue } from "@destiny/core/service/key-value";
import { ReplicaCluster } from "@destiny/simulator/cluster/replica-cluster";
import type { ClientCall } from "../harness/client-call.ts";
import { type ClientCluster, SessionClient } from "../harness/session-client.ts";
import { VirtualTiming } from "./virtual-timing.ts";

/** Keeps the clients' random streams apart from the world's. */
const FIRST_STREAM = 1_000;

/**
 * Correct replicas of the built-in store, whose clients run the library's bundler and session with their
 * defaults.
 */
export class LinkedCluster extends ReplicaCluster<KeyValue> implements ClientCluster {
  readonly faulty: ClientCluster["faulty"] = new Set();
  readonly falseGreetings: ClientCluster["falseGreetings"] = new Map();
  readonly timing: VirtualTiming = new VirtualTiming(this.world.engine);
  readonly clients: SessionClient[] = [];

  serves(self: ReplicaId): boolean {
    return this.alive(self);
  }

  override crash(self: ReplicaId): void {
    super.crash(self);
    for (const client of this.clients) client.onReplicaChanged(self);
  }

  override restart(self: ReplicaId): void {
    super.restart(self);
    for (const client of this.clients) client.onReplicaChanged(self);
  }

  /**
   * Connects a new client, for which opening a link takes `linkMicros`. `coordinator` is the option of
   * `connect`, and `changed` replaces defaults of the session. With `key`, the client is a further session.
   */
  connect(
    linkMicros: Micros,
    coordinator?: ReplicaId,
    changed: Partial<SessionOptions> = {},
    key?: Digest,
  ): Bundler {
    const firstReplica = coordinator ?? this.#nearest();
    const { world } = this;
    const { pipeline, queueMax, retryMillis, retryMaxMillis } = CONNECT_DEFAULTS;
    const client = new SessionClient({
      cluster: this,
      connection: {
        key: key ?? this.nextClientKey(firstReplica),
        firstReplica,
        random: world.random.fork(FIRST_STREAM + this.clients.length),
        clock: () => world.wallTime,
      },
      session: {
        leavesSlow: true,
        followsAdvice: coordinator === undefined,
        pipeline,
        queueMax,
        retryMicros: retryMillis * 1_000,
        retryMaxMicros: retryMaxMillis * 1_000,
        ...changed,
      },
      linkMicros,
      hangsUp: true,
      greeting: (_cluster, self, id) => {
        const replica = this.replica(self);
        return { notice: replica.notices.of(id), coordinator: replica.coordinatorOf(id) };
      },
    });
    this.clients.push(client);
    client.start();
    return bundlerOf(client, this.timing);
  }

  /** Gives the client that was connected last the library's further sessions for late calls. */
  withSpareSessions(bundler: Bundler, linkMicros: Micros): SpareSessions {
    const client = present(this.clients.at(-1), "a client");
    const open = (replica: ReplicaId): SpareSession => {
      const spare = this.connect(linkMicros, replica, { followsAdvice: true, leavesSlow: false }, client.key);
      const { session } = present(this.clients.at(-1), "a client");
      return { execute: (...call) => spare.execute(...call), close: () => session.close() };
    };
    const source = { coordinator: () => client.session.coordinator, replicas: () => this.n, open };
    return new SpareSessions(bundler, source, this.timing);
  }

  /**
   * The library's choice at equal distances: the lowest id, or each bucket in turn if clients cannot move.
   */
  #nearest(): ReplicaId {
    const first = this.replicas.find((self) => this.alive(self)) ?? 0;
    return this.replica(first).assigns ? first : this.clients.length % this.n;
  }

  protected create(self: ReplicaId, outbox: Outbox): Driven {
    return this.createMember({ self, outbox, service: new KeyValue() });
  }
}

function bundlerOf(client: SessionClient, timing: VirtualTiming): Bundler {
  const open = new WeakMap<ClientCall, (settlement: Settlement) => void>();
  client.listeners.push({
    submitted: () => {},
    settled: (call, settlement) => timing.atEndOfTurn(() => open.get(call)?.(settlement)),
  });
  return new Bundler(
    {
      get window() {
        return client.session.window;
      },
      submit: (operations, { deadlineMillis = CONNECT_DEFAULTS.deadlineMillis } = {}) =>
        new Promise((resolve, reject) => {
          const list = operations instanceof Uint8Array ? [operations] : operations;
          const call = client.submit(list, (timing.runningMillis() + deadlineMillis) * 1_000);
          open.set(call, (settlement) =>
            settlement.ok ? resolve(settlement.reply) : reject(settlement.error),
          );
        }),
    },
    { timing },
  );
}

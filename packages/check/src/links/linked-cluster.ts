import type { Calls } from "@destiny/client/calls/calls";
import { Client } from "@destiny/client/calls/client";
import { CONNECT_DEFAULTS, type FullOptions } from "@destiny/client/calls/connect-options";
import type { ClusterDescription } from "@destiny/client/cluster-description";
import type { ReplyVerifier } from "@destiny/client/proof-verifier";
import type { Outbox } from "@destiny/core/effects/port";
import type { Micros, ReplicaId } from "@destiny/core/kernel/ids";
import { rulesOf } from "@destiny/core/kernel/rules";
import { repliesOf } from "@destiny/core/parameters";
import type { Driven } from "@destiny/core/replica/machine/driven";
import { KeyValue } from "@destiny/core/service/key-value";
import { subjectOf } from "@destiny/core/wire/read-messages";
import { fromDigest } from "@destiny/core/wire/reader";
import { digestOf } from "@destiny/crypto/hash/sha256";
import { ReplicaCluster } from "@destiny/simulator/cluster/replica-cluster";
import { SimulatedLinks } from "./simulated-links.ts";
import { VirtualTiming } from "./virtual-timing.ts";

/** Keeps the clients' random streams apart from the world's. */
const FIRST_STREAM = 1_000;

/** Correct replicas of the built-in store, whose clients are the library's {@link Client} with its defaults. */
export class LinkedCluster extends ReplicaCluster<KeyValue> {
  readonly timing: VirtualTiming = new VirtualTiming(this.world.engine);
  readonly clients: Client[] = [];
  readonly #pools: SimulatedLinks[] = [];

  override crash(self: ReplicaId): void {
    super.crash(self);
    for (const pool of this.#pools) pool.onReplicaChanged(self);
  }

  override restart(self: ReplicaId): void {
    super.restart(self);
    for (const pool of this.#pools) pool.onReplicaChanged(self);
  }

  /**
   * Connects a new client, for which opening a link takes `linkMicros`. `coordinator` is the option of
   * `connect`, and `changed` replaces defaults of the client.
   */
  connect(linkMicros: Micros, coordinator?: ReplicaId, changed: Partial<FullOptions> = {}): Calls {
    const first = coordinator ?? this.#nearest();
    const { world, timing } = this;
    const id = this.nextClientKey(first);
    const random = world.random.fork(FIRST_STREAM + this.clients.length);
    const pool = new SimulatedLinks(this, id, linkMicros);
    const choice = { leavesSlow: true, followsAdvice: coordinator === undefined };
    const client = new Client({
      ...{ cluster: this.#description(), proofs: this.#verifier(), first, pool, timing },
      ...{ hasNewKey: false, sharesLinks: false, onEpoch: undefined, release: async () => undefined },
      options: { ...CONNECT_DEFAULTS, coordinator: "nearest", ...choice, ...changed },
      key: { publicKey: fromDigest(id), sign: world.trust.clientSigner(id) },
      sources: {
        clock: () => world.wallTime,
        randomBytes: (length) => Uint8Array.from({ length }, () => random.below(256)),
      },
    });
    this.#pools.push(pool);
    this.clients.push(client);
    client.start();
    return client.calls;
  }

  /** The description needs no addresses and no keys, because links and certificates are simulated. */
  #description(): ClusterDescription {
    const { faults, protocol, parameters } = this;
    const isPlain = repliesOf(protocol, parameters) === "plain";
    return {
      ...this.world.trust.preamble,
      ...{ faults, replicas: [], pipeline: parameters.pipeline, featureLevel: rulesOf(parameters).level },
      replyScheme: isPlain ? { kind: "plain" } : { kind: "list", threshold: faults.oneCorrect, keys: [] },
    };
  }

  #verifier(): ReplyVerifier {
    const { trust } = this.world;
    return {
      prove: async ({ seq, entry }, root, aggregate) => {
        const claim = { type: "execution", seq, entry, root } as const;
        return trust.holds({ type: "certificate", claim, aggregate }) ? aggregate : null;
      },
      isRead: async (topic, { question, answer, certificate }) => {
        const claim = {
          type: "read",
          subject: subjectOf(topic, question, digestOf),
          answer: digestOf(answer),
        } as const;
        return trust.holds({ type: "certificate", claim, aggregate: certificate });
      },
    };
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

import type { Client } from "@destiny/client/calls/client";
import { openClient } from "@destiny/client/calls/open-client";
import { resultOf } from "@destiny/client/calls/operation-result";
import { type OpenProofVerifier, openProofVerifier } from "@destiny/client/proof-verifier";
import type { ReplicaId } from "@destiny/core/kernel/ids";
import { encodePut } from "@destiny/core/key-value/plain-operations";
import { encodeOperation, OperationKind } from "@destiny/core/service/interface/operation";
import { encodeUtf8 } from "@destiny/core/wire/utf8";
import type { GatewayTimes } from "@destiny/node/live/live-report";
import { wallClock } from "@destiny/node/live/wall-clock";
import type { LocalCluster } from "@destiny/operator/local/local-cluster";
import { note } from "../output/print.ts";
import { admittedKey } from "./admitted-key.ts";

/**
 * For how many commands the times are kept. That is some seconds of traffic, enough for every batch in the
 * page's log.
 */
const TIMES_MAX = 2_048;

/**
 * How many replaced clients stay open. By the time that the oldest is closed, its commands have long ended.
 */
const REPLACED_MAX = 64;

/** The position of a command in the global order. */
export interface OrderPosition {
  readonly seq: number;
  readonly entry: number;
}

/**
 * The live page's clients, one for each coordinator. They verify every reply, and survive the loss of any
 * replica.
 */
export class PageClients {
  readonly #cluster: LocalCluster;
  /** The epoch whose proofs the shared verifier checks. */
  readonly #firstEpoch: number | undefined;
  readonly #verifier: OpenProofVerifier;
  readonly #clients: Client[] = [];
  /** The replaced clients, which stay open so that their pending commands can finish. */
  readonly #replaced: Client[] = [];
  readonly #times: (GatewayTimes & OrderPosition)[] = [];
  #turn = 0;
  #isClosed = false;

  private constructor(cluster: LocalCluster, verifier: OpenProofVerifier) {
    this.#cluster = cluster;
    this.#firstEpoch = cluster.description.epoch;
    this.#verifier = verifier;
  }

  /** Opens one client for each replica. Rejects if no replica answers. */
  static async open(cluster: LocalCluster): Promise<PageClients> {
    const clients = new PageClients(cluster, await openProofVerifier(cluster.description, note));
    try {
      await Promise.all(cluster.description.replicas.map(({ id }) => clients.renew(id)));
      return clients;
    } catch (error) {
      await clients.close();
      throw error;
    }
  }

  get count(): number {
    return this.#clients.length;
  }

  /**
   * Opens a new client for a replica that has come back, because its former client has moved to another
   * coordinator.
   */
  async renew(replica: ReplicaId): Promise<void> {
    const cluster = this.#cluster.description;
    if (replica >= cluster.replicas.length) return;
    const proofs = cluster.epoch === this.#firstEpoch ? this.#verifier.proofs : null;
    const options = { cluster, ...admittedKey(this.#cluster), coordinator: replica };
    const client = await openClient(proofs === null ? options : { ...options, proofs });
    const former = this.#clients[replica];
    if (this.#isClosed) return client.close();
    this.#clients[replica] = client;
    if (former !== undefined) this.#replaced.push(former);
    if (this.#replaced.length > REPLACED_MAX) await this.#replaced.shift()?.close();
  }

  /**
   * Opens clients for the members of a later epoch. Existing clients follow the epoch, but do not move to new
   * members.
   */
  async follow(): Promise<void> {
    const { replicas } = this.#cluster.description;
    for (const { id } of replicas) await this.renew(id);
    this.#replaced.push(...this.#clients.splice(replicas.length));
  }

  /** Sets a key, using the clients in turn. Rejects like {@link Client.submit}. */
  async put(key: string, value: Uint8Array | string): Promise<OrderPosition> {
    this.#turn = (this.#turn + 1) % this.#clients.length;
    const client = this.#clients[this.#turn];
    if (client === undefined) throw new Error("a cluster has replicas");
    const received = wallClock();
    const bytes = typeof value === "string" ? encodeUtf8(value) : value;
    const reply = await client.submit(encodeOperation(OperationKind.Command, encodePut(key, bytes)));
    // Throws if the put has failed.
    resultOf(reply.outcomes[0]);
    const { seq, entry } = reply;
    if (this.#times.length === TIMES_MAX) this.#times.shift();
    this.#times.push({ seq, entry, received, answered: wallClock() });
    return { seq, entry };
  }

  /** When the commands in this slot were sent, and when their replies were verified. */
  timesOf(slot: number): readonly GatewayTimes[] {
    return this.#times
      .filter(({ seq }) => seq === slot)
      .map(({ entry, received, answered }) => ({ entry, received, answered }));
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    await Promise.all([...this.#clients, ...this.#replaced].map((client) => client?.close()));
    await this.#verifier.close();
  }
}

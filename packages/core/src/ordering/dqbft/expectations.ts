import type { Digest, ReplicaId } from "../../kernel/ids.ts";
import type { Request } from "../../wire/request.ts";
import { ITEMS_MAX } from "../suspicion/stopwatches.ts";

/**
 * The newest request of each client that this replica has received and that the client's coordinator has yet
 * to execute or propose (the first row of the table in dqbft.md 8).
 */
export class Expectations {
  /** The expected timestamps by coordinator and client. Each map is allocated on first use. */
  readonly #byCoordinator: (Map<Digest, number> | null)[];
  readonly #coordinators = new Map<Digest, ReplicaId>();

  constructor(n: number) {
    this.#byCoordinator = new Array<null>(n).fill(null);
  }

  /**
   * Records an expected request. Returns the client's previous coordinator if that has changed, else null.
   */
  expect({ client, timestamp }: Request, coordinator: ReplicaId): ReplicaId | null {
    const before = this.#coordinators.get(client);
    if (before !== undefined && before !== coordinator) this.#byCoordinator[before]?.delete(client);
    const clients = this.#byCoordinator[coordinator] ?? new Map<Digest, number>();
    this.#byCoordinator[coordinator] = clients;
    if (!clients.has(client) && clients.size >= ITEMS_MAX) return null;
    clients.set(client, Math.max(timestamp, clients.get(client) ?? 0));
    this.#coordinators.set(client, coordinator);
    return before !== undefined && before !== coordinator ? before : null;
  }

  /**
   * Marks a client's requests up to the timestamp as done. Returns its coordinator if that ends the wait,
   * else null.
   */
  served(client: Digest, timestamp: number): ReplicaId | null {
    const coordinator = this.#coordinators.get(client);
    if (coordinator === undefined) return null;
    const clients = this.#byCoordinator[coordinator];
    if ((clients?.get(client) ?? 0) > timestamp) return null;
    clients?.delete(client);
    this.#coordinators.delete(client);
    return coordinator;
  }

  /** Clients that wait for this coordinator. */
  of(coordinator: ReplicaId): Iterable<Digest> {
    return this.#byCoordinator[coordinator]?.keys() ?? [];
  }

  hasAnyFor(coordinator: ReplicaId): boolean {
    return (this.#byCoordinator[coordinator]?.size ?? 0) > 0;
  }

  /** Whether a batch with this request is what the coordinator owes: the expected request or a later one. */
  isMet(coordinator: ReplicaId, { client, timestamp }: Request): boolean {
    const expected = this.#byCoordinator[coordinator]?.get(client);
    return expected !== undefined && timestamp >= expected;
  }

  /**
   * The timestamp of this client's newest request that is expected of the coordinator; 0 if there is none.
   */
  expected(coordinator: ReplicaId, client: Digest): number {
    return this.#byCoordinator[coordinator]?.get(client) ?? 0;
  }
}

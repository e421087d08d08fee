import type { ReplicaId } from "@destiny/core/kernel/ids";
import {
  type ClientId,
  EVICTED_SESSIONS,
  hasSession,
  identityOf,
} from "@destiny/core/wire/clients/client-id";

interface ModelClient {
  readonly last: number;
  /** Null until the client is assigned. */
  readonly coordinator: ReplicaId | null;
  readonly nonce: number;
}

/**
 * The client table, restated from docs/design.md#eviction. An identity's floor
 * takes one record.
 */
export class ModelClients {
  /**
   * How many clients a full table has evicted, and how many sessions the identities have lost by their own
   * limit.
   */
  readonly evicted = { clients: 0, sessions: 0 };
  readonly #records = new Map<ClientId, ModelClient>();
  #floor = 0;

  get(client: ClientId): ModelClient {
    return this.#records.get(client) ?? { last: 0, coordinator: null, nonce: 0 };
  }

  update(client: ClientId, fields: Partial<ModelClient>): void {
    this.#records.set(client, { ...this.get(client), ...fields });
  }

  /** No request or assignment of the client executes at or below this timestamp. */
  floorOf(client: ClientId): number {
    return Math.max(this.#floor, hasSession(client) ? this.get(floorRecordOf(client)).last : 0);
  }

  /** Evicts the surplus sessions of each identity, and then the surplus of the whole table. */
  evict(clientsMax: number): void {
    const sessionsMax = Math.max(2, Math.ceil(clientsMax / 16));
    const sessions = [...this.#records.keys()].filter((id) => hasSession(id) && id !== floorRecordOf(id));
    for (const record of new Set(sessions.map(floorRecordOf))) {
      const own = sessions.filter((id) => floorRecordOf(id) === record);
      if (own.length <= sessionsMax) continue;
      const { gone, staying } = this.#evictAmong(own, sessionsMax);
      const { last, nonce } = this.get(record);
      const advised = staying[Math.floor(staying.length / 4)] ?? 0;
      this.update(record, { last: Math.max(last, ...gone), nonce: Math.max(nonce, advised) });
      this.evicted.sessions += gone.length;
    }
    if (this.#records.size <= clientsMax) return;
    const { gone } = this.#evictAmong([...this.#records.keys()], clientsMax);
    this.#floor = Math.max(this.#floor, ...gone);
    this.evicted.clients += gone.length;
  }

  /**
   * The clients with the lowest timestamps leave, and among equal timestamps those with the lowest ids.
   * Returns timestamps, ascending.
   */
  #evictAmong(clients: readonly ClientId[], max: number): { gone: number[]; staying: number[] } {
    const latestOf = (id: ClientId): number => Math.max(this.get(id).last, this.get(id).nonce);
    const ranked = clients.toSorted((a, b) => latestOf(a) - latestOf(b) || (a < b ? -1 : 1));
    const timestamps = ranked.map(latestOf);
    const count = clients.length - max + Math.floor(max / 64);
    for (const id of ranked.slice(0, count)) this.#records.delete(id);
    return { gone: timestamps.slice(0, count), staying: timestamps.slice(count) };
  }
}

function floorRecordOf(client: ClientId): ClientId {
  return identityOf(client) + EVICTED_SESSIONS;
}

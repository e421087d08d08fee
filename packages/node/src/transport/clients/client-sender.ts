import { TICKS_PER_MILLI } from "@destiny/client/session/requests/timestamps";
import { CLOCK_TIMESTAMP_MAX } from "@destiny/core/kernel/ids";
import {
  type ClientId,
  EVICTED_SESSIONS,
  hasSession,
  identityOf,
} from "@destiny/core/wire/clients/client-id";
import { encodeNotice, type Notice } from "@destiny/core/wire/clients/client-link";
import { encodeReplicaMessage, type ReplicaMessage } from "@destiny/core/wire/clients/client-protocol";
import { isStale, type Refusal, RefusalCode, type Reply } from "@destiny/core/wire/clients/reply";
import type { ClientAccess } from "./client-access.ts";
import type { ClientRegistry } from "./client-registry.ts";
import type { ClientServerOptions } from "./options.ts";

/** The clients whose floors are checked in one sweep. */
const FLOORS_PER_SWEEP = 2_048;
/**
 * A session whose clock is further behind continues from the replicas' clocks. Otherwise the eviction of other
 * sessions would raise the floor above its timestamps.
 */
const CLOCK_LAG_MILLIS_MAX = 250;

/** Stands for the client in a message that concerns none. */
export const NO_CLIENT: ClientId = "\0".repeat(32);

/**
 * Sends replies and notices to the connections that have proved their client's key (docs/design.md#the-signed-hello).
 */
export class ClientSender {
  readonly #options: ClientServerOptions;
  readonly #registry: ClientRegistry;
  #floorsToCheck: Iterator<ClientId> | undefined;

  constructor(options: ClientServerOptions, registry: ClientRegistry) {
    this.#options = options;
    this.#registry = registry;
  }

  send(client: ClientId, reply: Reply): void {
    // Anybody can forge a request, so only the connection that sent it is told.
    if (reply.type === "refusal" && reply.code === RefusalCode.BadSignature) return;
    const isLate = isTimestampRefusal(reply);
    for (const access of this.#registry.of(client)) {
      if (isLate) this.sendNotice(access);
      access.connection.send(encodeReplicaMessage(reply, access.connection.takesTimes), client);
    }
  }

  /** Sends a notice to all connections of its client. */
  notify(notice: Notice): void {
    for (const { connection } of this.#registry.of(notice.client))
      connection.send(encodeNotice(notice), notice.client);
  }

  welcome(access: ClientAccess): void {
    const { client, connection } = access;
    const { replica, coordinatorOf } = this.#options;
    const notice = this.#options.noticeFor(access.client);
    const clock = Math.min((Date.now() - CLOCK_LAG_MILLIS_MAX) * TICKS_PER_MILLI, CLOCK_TIMESTAMP_MAX);
    access.toldFloor = notice.latest;
    this.sendNotice(
      access,
      hasSession(client) ? { ...notice, latest: Math.max(notice.latest, clock) } : notice,
    );
    connection.send(encodeReplicaMessage({ type: "welcome", replica, coordinator: coordinatorOf(client) }));
  }

  sendNotice(access: ClientAccess, notice: Notice = this.#options.noticeFor(access.client)): void {
    access.connection.send(encodeNotice(notice));
  }

  /** Refuses a request on this connection alone. */
  refuse({ client, connection }: ClientAccess, timestamp: number, code: RefusalCode): void {
    connection.send(encodeReplicaMessage({ ...createRefusal(client, code), timestamp }), client);
  }

  /**
   * A request that is still arriving counts as progress, so that a client on a slow link does not send it to
   * others too.
   */
  reportReceiving(access: ClientAccess): void {
    const notice = this.#options.noticeFor(access.client);
    const queue = { wait: 0, batchBytes: 0, ...notice.queue, isProgressing: true };
    this.sendNotice(access, { ...notice, queue });
  }

  /** The timestamp above which an evicted session of the client's identity must continue. */
  #floorOf(client: ClientId): number {
    const evicted = identityOf(client) + EVICTED_SESSIONS;
    return this.#options.latestOf?.(evicted) ?? this.#options.noticeFor(evicted).latest;
  }

  /**
   * Called once a second. Tells clients of a floor that has risen, because a request below it would end with an
   * unknown outcome.
   */
  tellFloors(): void {
    this.#floorsToCheck ??= this.#registry.names();
    for (let left = FLOORS_PER_SWEEP; left > 0; left -= 1) {
      const next = this.#floorsToCheck.next();
      if (next.done === true) {
        this.#floorsToCheck = undefined;
        return;
      }
      const floor = this.#floorOf(next.value);
      for (const access of this.#registry.of(next.value).filter(({ toldFloor }) => toldFloor < floor)) {
        access.toldFloor = floor;
        this.sendNotice(access);
      }
    }
  }
}

/**
 * Whether the message refuses a request whose timestamp has passed. The client then needs a notice with its
 * latest timestamp.
 */
export function isTimestampRefusal(message: ReplicaMessage): boolean {
  return message.type === "refusal" && isStale(message.code);
}

/** A refusal that concerns no request. */
export function createRefusal(client: ClientId, code: RefusalCode = RefusalCode.Malformed): Refusal {
  return { type: "refusal", client, timestamp: 0, code, coordinator: 0 };
}

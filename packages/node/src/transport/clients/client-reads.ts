import type { ClientRead } from "@destiny/core/replica/base/read-source";
import { ReadTopic, staysOpen } from "@destiny/core/replica/base/read-source";
import { identityOf } from "@destiny/core/wire/clients/client-id";
import {
  encodeReadReply,
  type ReadMessage,
  ReadRefusal,
  type ReadRequest,
} from "@destiny/core/wire/clients/client-reads";
import type { ClientConnection } from "./client-connection.ts";
import type { ReadHandler } from "./options.ts";

/**
 * A connection with more unread bytes gets `Busy` in place of an answer, so a slow reader cannot pile up
 * answers.
 */
export const UNREAD_BYTES_MAX = 4_194_304;
/** The same for reads without a slot: the pages of a long range are answered together. */
const UNREAD_PAGES_BYTES_MAX = 11_534_336;

type Connection = Pick<ClientConnection, "send" | "backlogBytes" | "takesTimes">;

/**
 * The open reads of each connection: passes them to the replica, sends their replies, and cancels them when
 * the client has gone.
 */
export class ClientReads {
  readonly #handler: ReadHandler | undefined;
  readonly #openReads = new Map<Connection, Map<string, ClientRead>>();

  constructor(handler: ReadHandler | undefined) {
    this.#handler = handler;
  }

  /**
   * Handles a message of a client that has said hello on the connection. Resolves when the signature is
   * checked.
   */
  async receive(connection: Connection, message: ReadMessage): Promise<void> {
    const name = `${message.client}${message.id}`;
    const reads = this.#openReads.get(connection) ?? new Map<string, ClientRead>();
    this.#openReads.set(connection, reads);
    const earlier = reads.get(name);
    if (message.type === "feed")
      return earlier && this.#handler?.tellFeed(earlier.client, message.serial, message.message);
    reads.delete(name);
    if (earlier !== undefined) this.#handler?.cancel(earlier);
    if (message.type === "cancel") return;

    const read: ClientRead = createRead(message, connection, {
      isOpen: () => reads.get(name) === read,
      end: () => reads.delete(name),
    });
    reads.set(name, read);
    if (this.#handler === undefined) return read.reply(ReadRefusal.Unsupported);
    if (!(await this.#handler.isSigned(message))) return read.reply(ReadRefusal.Malformed);
    if (reads.get(name) !== read) return;
    this.#handler.open(read);
  }

  forget(connection: Connection): void {
    const reads = this.#openReads.get(connection);
    this.#openReads.delete(connection);
    for (const read of reads?.values() ?? []) this.#handler?.cancel(read);
    reads?.clear();
  }
}

/** A read's place among the open reads of its connection. */
interface ReadEntry {
  isOpen(): boolean;
  end(): void;
}

/** Builds the read that is passed to the replica, with a `reply` that sends the outcome on the connection. */
function createRead(message: ReadRequest, connection: Connection, entry: ReadEntry): ClientRead {
  const { client, id, topic, request } = message;
  const stream = `reads ${client}`;
  const unreadMax = topic === ReadTopic.Unanimous ? UNREAD_PAGES_BYTES_MAX : UNREAD_BYTES_MAX;
  const reply: ClientRead["reply"] = (given) => {
    if (!entry.isOpen()) return;
    const isSlow = typeof given !== "number" && connection.backlogBytes > unreadMax;
    // A stream whose client has got `Busy` is acknowledged no more, and the replica then ends it.
    if (!staysOpen(topic, given)) entry.end();
    const outcome = isSlow ? ReadRefusal.Busy : given;
    connection.send(encodeReadReply({ client, id, outcome }, connection.takesTimes), stream);
  };
  const push: ClientRead["push"] = (frame) => {
    if (!entry.isOpen()) return;
    if (connection.backlogBytes > unreadMax) reply(ReadRefusal.Busy);
    else connection.send(encodeReadReply({ client, id, push: frame }), stream);
  };
  // A gateway of 0.9.0 may relay a newer page's request for a feed, and would take a push for a fault.
  return {
    client: identityOf(client),
    topic,
    request,
    reply,
    push: connection.takesTimes ? push : undefined,
  };
}

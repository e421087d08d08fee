import type { LinkEvents, LinkUser } from "@destiny/client/links/link-user";
import type { LocalLink } from "@destiny/client/links/local-links";
import type { Digest, ReplicaId } from "@destiny/core/kernel/ids";
import type { Notice } from "@destiny/core/wire/clients/client-link";
import { decodeClientMessage, type Inquiry } from "@destiny/core/wire/clients/client-protocol";
import type { Reply } from "@destiny/core/wire/clients/reply";
import type { Request } from "@destiny/core/wire/clients/request";
import type { AssignRequest } from "@destiny/core/wire/peers/messages";
import { digestOf } from "@destiny/crypto/hash/sha256";
import { isTimestampRefusal } from "../transport/clients/client-sender.ts";

/** A replica's position in one epoch. */
export interface Seat {
  readonly epoch: number;
  readonly id: ReplicaId;
}

/** The replica of one epoch, as the clients in its process use it. */
export interface LocalServer extends Seat {
  readonly replica: {
    readonly notices: { of(client: Digest): Notice };
    readonly admissionControl: { forget(client: Digest): void };
    coordinatorOf(client: Digest): ReplicaId;
  };
  readonly driver: {
    submit(request: Request): unknown;
    inquire(inquiry: Inquiry): unknown;
    reassign(request: AssignRequest): unknown;
  };
}

interface Attachment extends Seat {
  readonly user: LinkUser;
  readonly isTrusted: boolean;
}

/**
 * Connects a replica with the clients in its own process, such as its gateway. Their requests need no
 * connection, and this replica does not verify their signatures. A link is up while the replica is a member
 * in the link's epoch. Clients get every event in a microtask, so that no client runs inside a step of the
 * replica.
 */
export class LocalClients {
  readonly #attachments = new Map<Digest, Attachment>();
  #server: LocalServer | undefined;

  /** Serves the links of the server's epoch. Returns the function that ends this. */
  serve(server: LocalServer): () => void {
    this.#server = server;
    for (const attachment of this.#attachments.values()) this.#welcome(attachment);
    return () => {
      const reason = new Error("the replica has stopped");
      for (const attachment of this.#attachments.values()) {
        if (this.#serverOf(attachment)) this.#tell(attachment, (events) => events.down(server.id, reason));
      }
      this.#server = undefined;
    };
  }

  /**
   * Opens a client's link. Over a trusted link, the client gets a reply as soon as this replica has executed
   * the request.
   */
  open(seat: Seat, user: LinkUser, isTrusted: boolean): LocalLink {
    const attachment = { ...seat, user, isTrusted };
    const isUp = (): boolean => this.#serverOf(attachment) !== undefined;
    this.#attachments.set(user.client, attachment);
    this.#welcome(attachment);
    return {
      isTrusted,
      get up() {
        return isUp();
      },
      send: (message) => this.#submit(attachment, message),
      close: () => {
        if (!this.#isOpen(attachment)) return;
        this.#attachments.delete(user.client);
        this.#serverOf(attachment)?.replica.admissionControl.forget(user.client);
      },
    };
  }

  /** Whether the client has a trusted link. */
  trusts(client: Digest): boolean {
    return this.#attachments.get(client)?.isTrusted === true;
  }

  /** Passes a reply to its client. Returns false if that client has no link that is up. */
  send(reply: Reply): boolean {
    const attachment = this.#attachments.get(reply.client);
    const server = attachment && this.#serverOf(attachment);
    if (attachment === undefined || server === undefined) return false;
    if (isTimestampRefusal(reply)) this.#sendNotice(attachment, server);
    this.#tell(attachment, (events) => events.message(server.id, reply));
    return true;
  }

  /** Like {@link send}, for a notice. */
  notify(notice: Notice): boolean {
    const attachment = this.#attachments.get(notice.client);
    if (attachment === undefined || this.#serverOf(attachment) === undefined) return false;
    this.#tell(attachment, (events) => events.notice(attachment.id, notice));
    return true;
  }

  #submit(attachment: Attachment, bytes: Uint8Array): void {
    const server = this.#serverOf(attachment);
    if (server === undefined) return;
    const message = decodeClientMessage(bytes, digestOf);
    if (message.type === "submit") {
      message.request.valid = true;
      server.driver.submit(message.request);
    } else if (message.type === "assign") {
      // The replica ignores a stale nonce without a reply.
      if (message.assign.nonce <= server.replica.notices.of(message.assign.client).latest)
        this.#sendNotice(attachment, server);
      server.driver.reassign(message.assign);
    } else if (message.type === "inquire") server.driver.inquire(message.inquiry);
  }

  #welcome(attachment: Attachment): void {
    const server = this.#serverOf(attachment);
    if (server === undefined) return;
    this.#sendNotice(attachment, server);
    const coordinator = server.replica.coordinatorOf(attachment.user.client);
    this.#tell(attachment, (events) => events.up(server.id, coordinator, 0));
  }

  #sendNotice(attachment: Attachment, { id, replica }: LocalServer): void {
    const notice = replica.notices.of(attachment.user.client);
    this.#tell(attachment, (events) => events.notice(id, notice));
  }

  #tell(attachment: Attachment, event: (events: LinkEvents) => void): void {
    queueMicrotask(() => {
      if (this.#isOpen(attachment)) event(attachment.user.events);
    });
  }

  #isOpen(attachment: Attachment): boolean {
    return this.#attachments.get(attachment.user.client) === attachment;
  }

  #serverOf({ epoch, id }: Seat): LocalServer | undefined {
    const server = this.#server;
    return server?.epoch === epoch && server.id === id ? server : undefined;
  }
}

import type { TLSSocket } from "node:tls";
import type { Digest } from "@destiny/core/kernel/ids";
import { decodeNotice, HEARTBEAT, isHeartbeat } from "@destiny/core/wire/clients/client-link";
import {
  decodeReplicaMessage,
  REPLY_BYTES_MAX,
  type ReplicaMessage,
} from "@destiny/core/wire/clients/client-protocol";
import { decodeReadReply } from "@destiny/core/wire/clients/client-reads";
import { type Refusal, RefusalCode, type Reply } from "@destiny/core/wire/clients/reply";
import { userRefusalIn } from "@destiny/core/wire/clients/user-refusal";
import { FrameParser } from "@destiny/core/wire/frame-parser";
import { DecodeError } from "@destiny/core/wire/reader";
import { decodeEpochNotice } from "../epochs/epoch-notice.ts";
import { LaterEpochError, OtherCertificateError } from "../epochs/errors.ts";
import { CLIENTS_PER_CONNECTION_MAX, RefusedHelloError } from "./connection-limits.ts";
import { Dialer, REDIAL_MILLIS } from "./dialer.ts";
import { Heartbeat } from "./heartbeat.ts";
import type { LinkOptions } from "./link-options.ts";
import type { LinkUser } from "./link-user.ts";
import { bindingOf, fingerprintOf } from "./open-tls.ts";
import { RequestWriter } from "./request-writer.ts";

/** The state of one client on the link. */
interface Attachment {
  readonly user: LinkUser;
  welcomed: boolean;
  /** The time in milliseconds at which the client's hello was written. */
  greetedAt: number;
}

/**
 * A connection to one replica, shared by one or more clients. The link reconnects while any client is
 * attached. The replica is authenticated by its certificate's fingerprint.
 */
export class ReplicaLink {
  readonly #options: LinkOptions;
  readonly #users = new Map<Digest, Attachment>();
  /** The clients whose hellos are unanswered, oldest first. The replica answers hellos in order. */
  #awaitingWelcome: Attachment[] = [];
  /**
   * The clients that count against the connection's limit: the attached ones, and detached ones that said
   * hello on this connection, because the replica counts a client until the connection ends. The value is
   * true if the replica has welcomed the client on this connection.
   */
  #countedClients = new Map<Digest, boolean>();
  /**
   * Writes to the connection. Defined from the check of the replica's certificate until the connection ends.
   */
  #writer: RequestWriter | undefined;
  readonly #dialer: Dialer;
  /** The timer for repeating the refused hellos. */
  #timer: NodeJS.Timeout | undefined;
  #heartbeat: Heartbeat | undefined;
  /** What hellos are signed for on the present connection. */
  #binding: Digest = "";
  /**
   * Whether the replica is still in an earlier epoch than this link. The replica's messages are ignored while
   * this holds.
   */
  #isBehind = false;

  constructor(options: LinkOptions) {
    this.#options = options;
    this.#dialer = new Dialer(options, {
      isIdle: () =>
        [...this.#users.values()].every(({ user }) => user.events.isIdle?.(options.address.id) === true),
      secured: (socket, fail) => this.#beginProtocol(socket, fail),
      late: (reason) => this.#reportDown(reason),
      closed: (reason) => this.#onClose(reason),
    });
  }

  /** Attaches a client. The link dials when the first client attaches. */
  attach(user: LinkUser): void {
    const attachment = { user, welcomed: false, greetedAt: 0 };
    this.#users.set(user.client, attachment);
    if (!this.knows(user.client)) this.#countedClients.set(user.client, false);
    if (this.#writer !== undefined) this.#sendHello(attachment);
    this.#dialer.start();
  }

  /** Detaches a client. The connection is closed when the last client detaches. */
  detach(client: Digest): void {
    this.#users.delete(client);
    if (this.#writer === undefined) this.#countedClients.delete(client);
    if (this.#users.size > 0) return;
    clearTimeout(this.#timer);
    this.#timer = undefined;
    this.#dialer.stop();
  }

  /** Whether no client is attached. */
  get idle(): boolean {
    return this.#users.size === 0;
  }

  /** Whether the replica has welcomed a client on the present connection. */
  get isWelcomed(): boolean {
    return this.#dialer.isWelcomed;
  }

  /** Whether the connection can take one more client. */
  get hasRoom(): boolean {
    return this.#countedClients.size < CLIENTS_PER_CONNECTION_MAX;
  }

  /** Whether this client already counts against the connection's limit of clients. */
  knows(client: Digest): boolean {
    return this.#countedClients.has(client);
  }

  /** Whether the replica has welcomed this client. */
  isUp(client: Digest): boolean {
    return this.#users.get(client)?.welcomed === true;
  }

  /**
   * Sends a client's message. The message is dropped if the replica has not welcomed the client or is not
   * reading.
   */
  send(client: Digest, message: Uint8Array): void {
    if (!this.isUp(client)) return;
    this.#heartbeat?.onSent();
    this.#writer?.offer(message);
  }

  #sendHello(attachment: Attachment): void {
    const { user } = attachment;
    const { fingerprint } = this.#options.address;
    const writer = this.#writer;
    const hello = user.signHello({ fingerprint, binding: this.#binding });
    if (!(hello instanceof Promise)) return this.#writeHello(attachment, hello);
    // A page may never answer, so its connection frees its places among the handshakes of both ends.
    this.#dialer.endHandshake();
    writer?.write(HEARTBEAT);
    hello.then(
      (signed) => writer === this.#writer && this.#writeHello(attachment, signed),
      (error: Error) => writer === this.#writer && this.#dropClient(attachment, error),
    );
  }

  #writeHello(attachment: Attachment, hello: Uint8Array): void {
    this.#awaitingWelcome.push(attachment);
    attachment.greetedAt = performance.now();
    this.#heartbeat?.onSent();
    this.#writer?.write(hello);
  }

  #beginProtocol(socket: TLSSocket, fail: (error: Error) => void): void {
    if (fingerprintOf(socket) !== this.#options.address.fingerprint) return fail(new OtherCertificateError());
    this.#isBehind = false;
    const parser = new FrameParser(REPLY_BYTES_MAX, (frame) => {
      try {
        this.#onFrame(frame, fail);
      } catch (error) {
        if (!(error instanceof DecodeError || error instanceof LaterEpochError)) throw error;
        parser.stop();
        fail(error);
      }
    });
    socket.on("data", (chunk: Buffer) => {
      this.#heartbeat?.onData();
      // Convert to a plain Uint8Array, because `Buffer.slice` returns a view where a copy is needed.
      const bytes = new Uint8Array(chunk.buffer, chunk.byteOffset, chunk.length);
      if (!parser.push(bytes)) fail(new Error("bytes that are no frame"));
      this.#options.line.onBytes(socket, chunk.length, parser.pendingBytes > 0);
    });
    this.#writer = new RequestWriter(socket);
    this.#binding = bindingOf(socket);
    this.#heartbeat = new Heartbeat(this.#writer, fail, this.#options.line, this.#options.heartbeatMillis);
    for (const attachment of this.#users.values()) this.#sendHello(attachment);
  }

  #onFrame(frame: Uint8Array, fail: (error: Error) => void): void {
    if (isHeartbeat(frame) || !this.#isOfEpoch(frame)) return;
    const { address } = this.#options;
    const notice = decodeNotice(frame);
    if (notice?.lacks?.length || notice?.passed?.length) this.#writer?.allowRepeats();
    if (notice !== null) return this.#users.get(notice.client)?.user.events.notice(address.id, notice);
    const read = decodeReadReply(frame);
    if (read !== null) return this.#users.get(read.client)?.user.events.read?.(address.id, read);
    const message = decodeReplicaMessage(frame);
    if (message.type === "welcome") return this.#onWelcome(message);
    this.#onReply(message, fail);
  }

  #onReply(message: Reply, fail: (error: Error) => void): void {
    const { address } = this.#options;
    if (message.type === "refusal" && this.#endsUser(message)) return;
    if (message.type === "refusal" && message.code === RefusalCode.Busy) this.#writer?.allowRepeats();
    const attachment = this.#users.get(message.client);
    if (attachment?.welcomed === true) return attachment.user.events.message(address.id, message);
    if (message.type === "refusal") return this.#onRefusal(message, fail);
    // A reply to a detached client is ignored. Only a reply before the first welcome is a protocol error.
    if (!this.isWelcomed) throw new DecodeError("a reply before the welcome");
  }

  /**
   * Returns whether to process the frame. Returns false for an epoch notice, which is handled here, and for
   * all frames of a replica that is in an earlier epoch. Throws `LaterEpochError` if the replica is in a
   * later epoch.
   */
  #isOfEpoch(frame: Uint8Array): boolean {
    const named = decodeEpochNotice(frame);
    if (named === null) return !this.#isBehind;
    const { epoch = 0 } = this.#options;
    if (named.epoch > epoch) throw new LaterEpochError(named);
    this.#isBehind = named.epoch < epoch;
    return false;
  }

  /**
   * Handles a refusal for a client that the replica has not welcomed. Such a refusal answers either the
   * client's hello, or a request of a client that has detached.
   */
  #onRefusal(refusal: Refusal, fail: (error: Error) => void): void {
    const { client, code, timestamp } = refusal;
    if (code === RefusalCode.NotAdmitted && timestamp !== 0) return;
    const reason = new RefusedHelloError(refusal);
    const attachment = this.#users.get(client);
    if (!this.isWelcomed) {
      // The replica closes a connection whose first hello it refuses. Another client goes first on the next connection.
      if (attachment !== undefined && this.#users.delete(client)) this.#users.set(client, attachment);
      return fail(reason);
    }
    if (this.#countedClients.get(client) === true || this.#awaitingWelcome[0]?.user.client !== client) return;
    this.#awaitingWelcome.shift();
    this.#retryLater(attachment, reason);
  }

  /** Handles a refusal by which the replica drops a certified key that it had welcomed. False for any other. */
  #endsUser(refusal: Refusal): boolean {
    const { client, timestamp } = refusal;
    if (timestamp !== 0 || !userRefusalIn(refusal) || this.#countedClients.get(client) !== true) return false;
    this.#countedClients.set(client, false);
    const attachment = this.#users.get(client);
    const reason = new RefusedHelloError(refusal);
    // The refusal may also answer a repeated hello, so later welcomes could no longer be matched.
    if (this.#awaitingWelcome.some(({ user }) => user.client === client)) this.#dialer.disconnect(reason);
    else if (attachment !== undefined) this.#dropClient(attachment, reason);
    return true;
  }

  /** Ends the link of one client, and the connection if no other client uses it. */
  #dropClient(attachment: Attachment, reason: Error): void {
    if (this.#users.get(attachment.user.client) !== attachment) return;
    if (this.#users.size === 1) return this.#dialer.disconnect(reason);
    attachment.welcomed = false;
    this.#retryLater(attachment, reason);
  }

  #retryLater(attachment: Attachment | undefined, reason: Error): void {
    this.#timer ??= setTimeout(() => this.#repeatHellos(), REDIAL_MILLIS.max * (0.5 + Math.random() / 2));
    attachment?.user.events.down(this.#options.address.id, reason);
  }

  #repeatHellos(): void {
    this.#timer = undefined;
    for (const attachment of this.#users.values()) {
      if (!attachment.welcomed && !this.#awaitingWelcome.includes(attachment)) this.#sendHello(attachment);
    }
  }

  #onWelcome({ replica, coordinator }: ReplicaMessage & { type: "welcome" }): void {
    const { address } = this.#options;
    if (replica !== address.id) throw new DecodeError(`it says that it is replica ${replica}`);
    this.#dialer.onWelcome();
    const greeted = this.#awaitingWelcome.shift();
    if (greeted !== undefined) {
      greeted.welcomed = true;
      this.#countedClients.set(greeted.user.client, true);
      const roundTrip = (performance.now() - greeted.greetedAt) * 1000;
      return greeted.user.events.up(address.id, coordinator, roundTrip);
    }
    // An unsolicited welcome is a new coordinator hint. It names no client, so it is used only if exactly one
    // client is attached.
    const [only] = this.#users.values();
    if (this.#users.size === 1) only?.user.events.up(address.id, coordinator, 0);
  }

  #onClose(reason: Error): void {
    this.#heartbeat?.stop();
    clearTimeout(this.#timer);
    this.#timer = undefined;
    this.#writer = undefined;
    this.#countedClients = new Map([...this.#users.keys()].map((client) => [client, false]));
    this.#awaitingWelcome = [];
    if (this.#users.size > 0) this.#reportDown(reason);
  }

  #reportDown(reason: Error): void {
    this.#options.onDown?.(reason);
    for (const attachment of [...this.#users.values()]) {
      attachment.welcomed = false;
      const { client, events } = attachment.user;
      events.down(
        this.#options.address.id,
        reason instanceof RefusedHelloError ? reason.seenBy(client) : reason,
      );
    }
  }
}

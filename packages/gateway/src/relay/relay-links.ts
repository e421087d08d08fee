import { OLD_LIBRARY } from "@destiny/client/links/client-protocols";
import type { Link, LinkSource } from "@destiny/client/links/link-pool";
import type { LinkUser } from "@destiny/client/links/link-user";
import type { Digest, ReplicaId } from "@destiny/core/kernel/ids";
import { identityOf } from "@destiny/core/wire/clients/client-id";
import { encodeNotice } from "@destiny/core/wire/clients/client-link";
import { encodeReplicaMessage } from "@destiny/core/wire/clients/client-protocol";
import { encodeReadReply } from "@destiny/core/wire/clients/client-reads";
import {
  encodeBroken,
  encodeRelayed,
  HANG_UP,
  type Relayed,
  TAKES_REPORTS,
  TAKES_TIMES,
} from "@destiny/core/wire/clients/relayed";
import {
  decodeChallenge,
  decodeSignedHello,
  encodeChallenge,
  isSignedHello,
} from "@destiny/core/wire/clients/signed-hello";
import { DecodeError, Reader } from "@destiny/core/wire/reader";
import type { Dial } from "./dial-queue.ts";
import type { ProvedKey } from "./relay-places.ts";

/** Each new link costs a handshake, so a page may close all of its links once in this time, on average. */
const HANG_UP_MILLIS = 1_000;
const HANG_UP_ROUNDS_MAX = 8;

/** A relay's client, and its unsigned hello. */
export type RelayUser = Pick<LinkUser, "client" | "hello">;

interface LinksOwner {
  /** Sends a frame to the page. */
  write(frame: Uint8Array): void;
  /** The number of links has changed. */
  resized(links: number): void;
  /** A handshake with this replica has succeeded. */
  reached(replica: ReplicaId): void;
  proved(key: ProvedKey): void;
  end(reason: string): void;
}

/** One page's connections to replicas. They are its own, so its invalid messages close no other client's. */
export class RelayLinks {
  readonly #pool: LinkSource;
  readonly #user: RelayUser;
  readonly #owner: LinksOwner;
  readonly #links = new Map<ReplicaId, Link>();
  /** The newest challenge for each replica, until the page answers it. */
  readonly #challenges = new Map<ReplicaId, { readonly binding: Digest; answer(hello: Uint8Array): void }>();
  /** The replicas that the newest attempt of their link has not reached. */
  readonly #unreached = new Set<ReplicaId>();
  /** A page that has not announced this would repeat its late requests instead of inquiring. */
  #takesReports = false;
  #takesTimes = false;
  #hangUpsPaidAt = 0;
  /** The most links that the page has had at once. */
  #linksMost = 1;
  #isClosed = false;

  constructor(pool: LinkSource, user: RelayUser, owner: LinksOwner) {
    this.#pool = pool;
    this.#user = user;
    this.#owner = owner;
  }

  /** Handles a message of the page. Throws `DecodeError`. */
  forward({ replica, message }: Relayed): void {
    if (this.#isClosed) return;
    if (replica === HANG_UP) return this.#hangUp(new Reader(message).u16());
    this.#takesReports ||= replica === TAKES_REPORTS;
    if (!this.#takesReports) return this.#owner.end(`the page's ${OLD_LIBRARY}`);
    this.#takesTimes ||= replica === TAKES_TIMES;
    if (!this.#links.has(replica)) this.#dial(replica);
    if (message.length === 0) return;
    const answer = decodeChallenge(message);
    if (answer === null) return this.#links.get(replica)?.send(message);
    const challenge = this.#challenges.get(replica);
    if (challenge?.binding !== answer.binding) return;
    this.#challenges.delete(replica);
    challenge.answer(answer.signedHello);
  }

  /** Called before each attempt of a link. Gives what decides its turn. */
  beginAttempt(replica: ReplicaId): Pick<Dial, "rank" | "hasFailed"> {
    const index = [...this.#links.keys()].indexOf(replica);
    const hasFailed = index >= 0 && this.#unreached.has(replica);
    this.#unreached.add(replica);
    return { rank: index >= 0 ? index : this.#links.size, hasFailed };
  }

  close(): void {
    this.#isClosed = true;
    for (const link of this.#links.values()) link.close();
    this.#links.clear();
  }

  #onReached(replica: ReplicaId): void {
    if (this.#unreached.delete(replica)) this.#owner.reached(replica);
  }

  #hangUp(replica: ReplicaId): void {
    const link = this.#links.get(replica);
    if (link === undefined) return;
    const now = performance.now();
    this.#hangUpsPaidAt = Math.max(this.#hangUpsPaidAt, now) + HANG_UP_MILLIS / this.#linksMost;
    if (this.#hangUpsPaidAt > now + HANG_UP_ROUNDS_MAX * HANG_UP_MILLIS)
      return this.#owner.end("the page closes its links too often");
    link.close();
    this.#links.delete(replica);
    this.#challenges.delete(replica);
    this.#owner.resized(this.#links.size);
  }

  #dial(replica: ReplicaId): void {
    const pass = (message: Uint8Array): void => this.#owner.write(encodeRelayed({ replica, message }));
    /** The key in the signed hello of the present connection. */
    let claimed: ProvedKey | undefined;
    const signHello: LinkUser["signHello"] = ({ binding }) =>
      new Promise((resolve) => {
        const answer = (hello: Uint8Array): void => {
          claimed = this.#keyIn(hello);
          resolve(hello);
        };
        this.#onReached(replica);
        this.#challenges.set(replica, { binding, answer });
        pass(encodeChallenge(binding));
      });
    const link = this.#pool.open(replica, {
      ...this.#user,
      signHello,
      events: {
        up: (_, coordinator) => {
          this.#onReached(replica);
          if (claimed !== undefined) this.#owner.proved(claimed);
          pass(encodeReplicaMessage({ type: "welcome", replica, coordinator }));
        },
        down: (_, { message }) => {
          claimed = undefined;
          this.#challenges.delete(replica);
          pass(encodeBroken(message));
        },
        notice: (_, notice) => pass(encodeNotice(notice)),
        message: (_, reply) => pass(encodeReplicaMessage(reply, this.#takesTimes)),
        read: (_, reply) => pass(encodeReadReply(reply, this.#takesTimes)),
      },
    });
    if (link === null) return;
    this.#links.set(replica, link);
    this.#linksMost = Math.max(this.#linksMost, this.#links.size);
    this.#owner.resized(this.#links.size);
  }

  /** A replica also welcomes the hello of another key, which would prove nothing. */
  #keyIn(answer: Uint8Array): ProvedKey {
    const hello = isSignedHello(answer) ? decodeSignedHello(answer) : undefined;
    if (hello?.client !== this.#user.client) throw new DecodeError("no signed hello of the relay's client");
    return { key: identityOf(hello.client), organisation: hello.registration?.certificate.organisation };
  }
}

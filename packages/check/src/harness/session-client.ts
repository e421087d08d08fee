import { RequestSigner } from "@destiny/client/request-signer";
import { Session } from "@destiny/client/session";
import type { ProofJob, SessionOptions, SessionPort, Settlement } from "@destiny/client/session-port";
import { Submission } from "@destiny/client/submission";
import { Timestamps } from "@destiny/client/timestamps";
import type { Digest, Micros, ReplicaId } from "@destiny/core/kernel/ids";
import { present } from "@destiny/core/kernel/invariant";
import type { Notice } from "@destiny/core/wire/client-link";
import {
  decodeClientMessage,
  decodeReplicaMessage,
  encodeReplicaMessage,
} from "@destiny/core/wire/client-protocol";
import { fromDigest } from "@destiny/core/wire/reader";
import { encodeOutcome, RefusalCode, type Reply } from "@destiny/core/wire/reply";
import { digestOf } from "@destiny/crypto/hash/sha256";
import { CLIENT_INSTANCE } from "@destiny/simulator/cluster/replica-host";
import type { Party, World } from "@destiny/simulator/cluster/world";
import type { Address } from "@destiny/simulator/network/latency";

/** Refusals before which a server sends a notice. */
const PASSED: readonly RefusalCode[] = [
  RefusalCode.TimestampUsed,
  RefusalCode.Superseded,
  RefusalCode.Expired,
];

/** One call of a client, and its result. */
export interface ClientCall {
  readonly operations: readonly Uint8Array[];
  readonly submittedAt: Micros;
  /** The timestamps of all requests that carried the operations, oldest first. */
  readonly timestamps: number[];
  /** Null until the client has accepted a reply. */
  answer: { readonly at: Micros; readonly timestamp: number; readonly results: readonly Uint8Array[] } | null;
  /** The error with which the session ended the call, if it did. */
  failure: string | null;
}

export interface SessionClientOptions {
  readonly world: World;
  readonly key: Digest;
  readonly session: SessionOptions;
  /** The client's wall clock, in milliseconds. */
  readonly clock: () => number;
  /** How long it takes to open a link, or to notice that it broke. */
  readonly linkMicros: Micros;
  /** What a running replica's server tells this client when a link opens. */
  readonly greeting: (replica: ReplicaId) => { readonly notice: Notice; readonly coordinator: ReplicaId };
}

/** Runs the client library's {@link Session} in virtual time. A link is up while its replica runs; the network may lose any message. */
export class SessionClient implements Party {
  readonly key: Digest;
  readonly calls: ClientCall[] = [];
  readonly #options: SessionClientOptions;
  readonly #address: Address;
  readonly #session: Session;
  readonly #unsettled = new Set<Submission>();
  readonly #links = new Map<ReplicaId, "dialling" | "up" | "down">();
  #wakeAt: Micros = Number.POSITIVE_INFINITY;

  constructor(options: SessionClientOptions) {
    const { world, key, session, clock } = options;
    this.#options = options;
    this.key = key;
    this.#address = world.join(this);
    const pair = { publicKey: fromDigest(key), sign: world.trust.clientSigner(key) };
    const signer = new RequestSigner(world.trust.preamble, pair, new Timestamps(clock));
    this.#session = new Session(session, signer, this.#port());
  }

  /** Calls that have neither an answer nor an error. */
  get outstanding(): number {
    return this.#unsettled.size;
  }

  start(): void {
    this.#step((now) => this.#session.start(now));
  }

  /** Makes a call without a deadline. */
  submit(operations: readonly Uint8Array[]): void {
    const submission = new Submission(this.calls.length, operations, Number.POSITIVE_INFINITY);
    this.#unsettled.add(submission);
    this.#step((now) => {
      this.calls.push({ operations, submittedAt: now, timestamps: [], answer: null, failure: null });
      this.#session.submit(submission, now);
    });
  }

  /** The replica has crashed or started: the link to it follows, if the session has dialled it. */
  onReplicaChanged(replica: ReplicaId): void {
    const { world, linkMicros } = this.#options;
    if (this.#links.has(replica)) world.engine.after(linkMicros, () => this.#updateLink(replica));
  }

  onReply(from: ReplicaId, sent: Reply): void {
    const reply = overTheWire(sent);
    if (reply === null || this.#links.get(from) !== "up") return;
    const { world, greeting } = this.#options;
    if (reply.type === "refusal" && PASSED.includes(reply.code) && world.host(from).alive)
      this.#step((now) => this.#session.notice(from, greeting(from).notice, now));
    this.#step((now) => this.#session.receive(from, reply, now));
  }

  #updateLink(replica: ReplicaId): void {
    const { world, greeting } = this.#options;
    const state = world.host(replica).alive ? "up" : "down";
    if (this.#links.get(replica) === state) return;
    this.#links.set(replica, state);
    if (state === "down") return this.#step((now) => this.#session.linkDown(replica, now));
    const { notice, coordinator } = greeting(replica);
    this.#step((now) => this.#session.notice(replica, notice, now));
    this.#step((now) => this.#session.linkUp(replica, coordinator, now));
  }

  /** Gives the session one event, and records what the session has signed. */
  #step(event: (now: Micros) => void): void {
    event(this.#options.world.engine.now);
    for (const { ticket, timestamp } of this.#unsettled) {
      const { timestamps } = this.#callOf(ticket);
      if (timestamp > (timestamps.at(-1) ?? 0)) timestamps.push(timestamp);
    }
  }

  #port(): SessionPort {
    const { engine, network } = this.#options.world;
    return {
      dial: (replica) => {
        this.#links.set(replica, "dialling");
        this.onReplicaChanged(replica);
      },
      send: (to, bytes) => {
        const content = decodeClientMessage(bytes, digestOf);
        network.send({ from: this.#address, to, instance: CLIENT_INSTANCE, content });
      },
      verify: (job) => engine.after(0, () => this.#verify(job)),
      settle: (ticket, settlement) => this.#settle(ticket, settlement),
      wake: (at) => this.#wake(at),
      report: () => {},
    };
  }

  #verify(job: ProofJob): void {
    const { seq, entry, aggregate } = job.reply;
    const claim = { type: "execution", seq, entry, root: job.root } as const;
    const holds = this.#options.world.trust.holds({ type: "certificate", claim, aggregate });
    this.#step((now) => this.#session.verified(job, holds ? aggregate : null, now));
  }

  #settle(ticket: number, settlement: Settlement): void {
    for (const submission of this.#unsettled)
      if (submission.ticket === ticket) this.#unsettled.delete(submission);
    const call = this.#callOf(ticket);
    if (settlement.ok) {
      const { timestamp, outcomes } = settlement.reply;
      call.answer = { at: this.#options.world.engine.now, timestamp, results: outcomes.map(encodeOutcome) };
    } else call.failure = String(settlement.error);
  }

  #wake(at: Micros): void {
    if (this.#wakeAt <= at) return;
    const { engine } = this.#options.world;
    this.#wakeAt = at;
    engine.after(Math.max(0, Math.ceil(at - engine.now)), () => {
      if (this.#wakeAt !== at) return;
      this.#wakeAt = Number.POSITIVE_INFINITY;
      this.#step((now) => this.#session.tick(now));
    });
  }

  #callOf(ticket: number): ClientCall {
    return present(this.calls[ticket], "a call of this client");
  }
}

/** The reply as the client decodes it; null if a Byzantine replica made one that has no valid encoding. */
function overTheWire(reply: Reply): Reply | null {
  try {
    return decodeReplicaMessage(encodeReplicaMessage(reply)) as Reply;
  } catch {
    return null;
  }
}

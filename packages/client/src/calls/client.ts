import type { Digest, ReplicaId } from "@destiny/core/kernel/ids";
import { checkOptionNames, type OptionNames } from "@destiny/core/kernel/options";
import { defaultCoordinatorOf } from "@destiny/core/replica/state/clients/client-table";
import type { ClientId } from "@destiny/core/wire/clients/client-id";
import { toDigest } from "@destiny/core/wire/reader";
import { REAL_TIMING, type Timing } from "@destiny/system/time/running-time";
import { SigningError } from "../client-errors.ts";
import type { ClusterDescription } from "../cluster-description.ts";
import { EpochVerifiers } from "../epochs/epoch-proofs.ts";
import { notifyEpoch } from "../epochs/on-epoch.ts";
import { encodeLineage } from "../epochs/own-lineage.ts";
import { expectedCallerOf } from "../links/client-identity.ts";
import { Line } from "../links/line.ts";
import { LinkPool } from "../links/link-pool.ts";
import type { LinkEvents } from "../links/link-user.ts";
import { SharedLinks } from "../links/shared-links.ts";
import type { VerifiedReply, VouchedRead } from "../proofs/verified-reply.ts";
import { withVouches } from "../proofs/vouched-reply.ts";
import { CertifiedReader } from "../reads/certified-reader.ts";
import { ReadLinks } from "../reads/read-links.ts";
import { BundleSender } from "../reads/unanimous/bundle-sender.ts";
import { UnanimousReader } from "../reads/unanimous/unanimous-reader.ts";
import { CallQueue } from "../session/queue/call-queue.ts";
import type { ProofJob, SessionPort } from "../session/requests/session-port.ts";
import { Session } from "../session/session.ts";
import { Calls } from "./calls.ts";
import { type ClientListener, type ClientParts, furtherParts } from "./client-parts.ts";
import type { SubmitOptions } from "./connect-options.ts";
import { KeyAdmission } from "./key-admission.ts";
import { keepNearest, type Probe } from "./nearest.ts";
import { isOldEpoch } from "./old-cluster.ts";
import { Reachability } from "./reachability.ts";
import { ReplyLineage } from "./reply-lineage.ts";
import { SessionLinks } from "./session-links.ts";
import { createSigner, positionIn, sessionOptionsOf } from "./session-options.ts";
import { SessionTimer } from "./session-timer.ts";

const SUBMIT_OPTION_NAMES: OptionNames<SubmitOptions> = { deadlineMillis: true, signal: true };

/**
 * A client of a cluster, created by `openClient`. Each submission executes at most once, and
 * never after a later one. Every promise settles by its deadline. The protocol is in {@link Session};
 * this class supplies the links, timers and proof verification.
 */
export class Client {
  /** The client's public key: its identity for the service, for access rules and in the cluster's list. */
  readonly id: Digest;
  readonly window: Session["window"];
  /** Executes single operations, which share requests. */
  readonly calls: Calls;
  /** The clock for callers' time-outs and for measurements. */
  readonly timing: Timing;
  /** The clock for waits after which the client asks again or elsewhere. */
  readonly line: Line;
  listener: ClientListener | undefined;
  readonly #parts: ClientParts;
  readonly #pool: SharedLinks;
  readonly #proofs: EpochVerifiers;
  readonly #stopFollowing: (() => void) | undefined;
  #cluster: ClusterDescription;
  #session: Session;
  /**
   * The id, in the current epoch, of the replica that the option `coordinator` names. Undefined if the option
   * names no replica.
   */
  #chosenCoordinator: ReplicaId | undefined;
  /** The key, with the session of this connection. */
  readonly #clientId: ClientId;
  readonly #links: SessionLinks;
  readonly #misbehaviour = new Map<ReplicaId, number>();
  readonly #reachability = new Reachability();
  readonly #admission: KeyAdmission;
  readonly #lineage: ReplyLineage;
  #reader: CertifiedReader | undefined;
  readonly #timer: SessionTimer;
  #closing: Promise<void> | undefined;
  readonly #lifetime = new AbortController();

  /** Called only by `openClient`, which creates the parts. The client continues a probe of its epoch. */
  constructor(parts: ClientParts, probe?: Probe) {
    const { cluster, options, key, pool, timing = REAL_TIMING } = parts;
    this.timing = timing;
    this.line = pool.line ?? new Line(timing);
    this.#timer = new SessionTimer(timing, (now) => this.#session.tick(now));
    this.calls = new Calls(parts.queue ?? new CallQueue(options.queueMax, timing), timing);
    this.id = toDigest(key.publicKey);
    this.#parts = parts;
    this.#cluster = pool.epochs?.newerOf(cluster) ?? cluster;
    const continued = this.#cluster === cluster ? probe : undefined;
    this.#pool = continued?.links ?? new SharedLinks(pool);
    this.#links = new SessionLinks(parts, this.#pool, (...failure) => this.#session.rejectUnsent(...failure));
    this.#admission = this.#createAdmission();
    this.#lineage = new ReplyLineage(pool, this.#lifetime.signal);
    this.#proofs = new EpochVerifiers(cluster, parts.proofs);
    this.#proofs.enter(this.#cluster);
    this.#chosenCoordinator = positionIn(this.#cluster, cluster, options.coordinator);
    const first =
      parts.furtherAt ??
      this.#chosenCoordinator ??
      positionIn(this.#cluster, cluster, parts.first) ??
      this.id;
    const signer = createSigner(parts, continued ?? first, parts.sources);
    this.#clientId = signer.client;
    if (key.user) signer.expected = () => expectedCallerOf(key);
    const session = sessionOptionsOf(this.#cluster, options, first);
    this.#session = new Session(session, signer, this.#createSessionPort(), this.calls.queue);
    this.window = this.#session.window;
    const links = () => new ReadLinks({ preamble: cluster, key, pool: this.#pool, timing }, this.#clientId);
    this.calls.unanimous = new UnanimousReader(
      this.calls.queue,
      new BundleSender(this, links, parts.sources, pool),
    );
    this.#stopFollowing = pool.epochs?.listen({
      leave: () => this.#leaveEpoch(),
      enter: (next) => this.#enterEpoch(next),
    });
    if (this.#cluster !== cluster) notifyEpoch(parts.onEpoch, this.#cluster);
  }

  /** The description of the newest epoch that this client knows. */
  get cluster(): ClusterDescription {
    return this.#cluster;
  }

  get key(): ClientParts["key"] {
    return this.#parts.key;
  }

  /** A simulation's clock, randomness and signatures. */
  get sources(): ClientParts["sources"] {
    return this.#parts.sources;
  }

  get transfers(): ClientParts["pool"]["transfers"] {
    return this.#parts.pool.transfers;
  }

  /** Aborts when the client closes. */
  get lifetime(): AbortSignal {
    return this.#lifetime.signal;
  }

  /** The replica that this client believes to be its coordinator. */
  get coordinator(): ReplicaId | null {
    return this.#session.coordinator;
  }

  /** The order in which this client and its readers turn to the replicas of the newest epoch. */
  get ranking(): Session["ranking"] {
    return this.#session.ranking;
  }

  /**
   * The reader that makes certified reads under this client's key and over this client's links. The reader
   * closes with the client.
   */
  get reader(): CertifiedReader {
    const { cluster, key, proofs, pool } = this.#parts;
    const first = this.coordinator ?? defaultCoordinatorOf(this.#clientId, this.#cluster.faults.n);
    this.#reader ??= new CertifiedReader({
      cluster,
      key,
      links: this.#pool,
      isRelayed: !(pool instanceof LinkPool),
      timing: this.timing,
      line: this.line,
      proofs: proofs ?? undefined,
      first,
      home: () => this.coordinator,
      client: this.#clientId,
      ranking: () => this.ranking,
    });
    if (this.#lifetime.signal.aborted) void this.#reader.close(key.user?.error);
    return this.#reader;
  }

  /** Whether the link to the coordinator is up. */
  get isLinked(): boolean {
    return this.#links.get(this.coordinator ?? -1)?.up === true;
  }

  /**
   * Starts a further client session of this key at a coordinator. The caller closes it no later than this
   * client. With `sharesQueue`, the session takes this client's commands while they are spread.
   */
  openSession(first: ReplicaId, { sharesQueue }: { sharesQueue?: boolean } = {}): Client {
    const queue = sharesQueue ? this.calls.queue : undefined;
    const client = new Client({ ...furtherParts(this.#parts, first), queue });
    client.start();
    return client;
  }

  /** Number of protocol violations seen from each replica. */
  get misbehaviour(): ReadonlyMap<ReplicaId, number> {
    return this.#misbehaviour;
  }

  /**
   * Submits one operation, or several as one signed request whose operations execute consecutively and are
   * answered or refused together. Operations are encoded by `encodeOperation`; do not change the bytes before
   * the promise settles. Rejects with an error from `client-errors.ts` or with the signal's reason.
   */
  submit(
    operations: Uint8Array | readonly Uint8Array[],
    options: SubmitOptions = {},
  ): Promise<VerifiedReply> {
    const { signal, deadlineMillis = this.#parts.options.deadlineMillis } = options;
    try {
      checkOptionNames(options, SUBMIT_OPTION_NAMES);
    } catch (error) {
      return Promise.reject(error);
    }
    return this.calls.submit(
      operations instanceof Uint8Array ? [operations] : operations,
      deadlineMillis,
      signal,
    );
  }

  /** Returns the reply with all handovers, so that its proof verifies against the `client.json` of any epoch. */
  withLineage(reply: VerifiedReply): Promise<VerifiedReply> {
    return this.#lineage.addAll(reply, this.#cluster);
  }

  /** Proves a read without a slot, for this client's first `client.json` and later ones. Sends nothing. */
  withVouches(reply: VerifiedReply, read: VouchedRead): VerifiedReply {
    const { epochs } = this.#parts.pool;
    return { ...withVouches(reply, read, this.#parts), epochs: epochs && encodeLineage(epochs.chain) };
  }

  /** Rejects all pending submissions with {@link ClosedError}, and closes all connections. */
  close(): Promise<void> {
    this.#closing ??= this.#close();
    return this.#closing;
  }

  /** Opens the first links. Called by `openClient`, and at the start of each later epoch. */
  start(): void {
    this.#session.start(this.#timer.now());
    if (this.#chosenCoordinator !== undefined)
      this.#session.prefer(this.#chosenCoordinator, this.#timer.now());
  }

  /**
   * Resolves once enough links are up to get an answer. Called by `openClient` directly after {@link
   * Client.start}.
   */
  reached(): Promise<void> {
    return this.#reachability.wait(
      this.timing,
      this.#parts.options.connectMillis,
      () => this.#pool.epochs?.trouble,
    );
  }

  /**
   * Periodically looks for the replica with the shortest round trip, and moves to that coordinator. Called by
   * `openClient` for a given key; a client with a new key stays where it has begun.
   */
  seekNearest(): void {
    if (this.#parts.options.coordinator !== "nearest") return;
    keepNearest(this, {
      key: this.#parts.key,
      prefer: (replica) => this.#session.prefer(replica, this.#timer.now()),
      signal: this.#lifetime.signal,
      links: this.#pool,
      isPlaced: this.#parts.first !== undefined,
    });
  }

  /** Called when an epoch has ended. Closes the links, because replica ids may change. */
  #leaveEpoch(): void {
    this.calls.unanimous?.reset();
    this.#links.hangUpAll();
    this.#admission.reset();
    this.#misbehaviour.clear();
  }

  /** Called when a later epoch begins. Moves the pending submissions to a new session. */
  #enterEpoch(next: ClusterDescription): void {
    const { options, onEpoch } = this.#parts;
    const chosen = positionIn(next, this.#cluster, this.#chosenCoordinator);
    const first = chosen ?? positionIn(next, this.#cluster, this.coordinator);
    this.#chosenCoordinator = chosen;
    this.#cluster = next;
    this.#proofs.enter(next);
    this.#session = this.#session.follow(sessionOptionsOf(next, options, first ?? this.id));
    this.start();
    // Load the new epoch's public keys while the links connect. An error is ignored here, because the
    // verification of a proof meets the same error.
    if (!this.calls.queue.isEmpty) this.#proofs.of(next.epoch ?? 0).catch(() => undefined);
    notifyEpoch(onEpoch, next);
  }

  /** Opens all links again, with new hellos. The pending calls and reads continue. */
  #relink(): void {
    const first = this.coordinator ?? this.id;
    this.#leaveEpoch();
    this.#reader?.reconnect();
    this.#session = this.#session.follow(sessionOptionsOf(this.#cluster, this.#parts.options, first));
    this.start();
  }

  async #close(error?: Error): Promise<void> {
    this.#lifetime.abort();
    this.listener?.closing?.();
    this.listener = undefined;
    this.#stopFollowing?.();
    this.#admission.close();
    void this.#reader?.close(error);
    this.calls.unanimous?.reset();
    this.calls.unanimous = undefined;
    this.#session.close();
    this.#timer.stop();
    this.#links.hangUpAll();
    await Promise.all([this.#parts.release(), this.#proofs.close()]);
  }

  #createSessionPort(): SessionPort {
    return {
      dial: (replica) => this.#links.dial(replica, this.#cluster, this.#clientId, this.#createLinkEvents()),
      hangUp: this.#parts.sharesLinks ? undefined : (replica) => this.#hangUp(replica),
      send: (replica, message) => this.#links.send(replica, message),
      isSigning: () => this.#links.isSigning,
      trusts: (replica) => this.#links.get(replica)?.isTrusted === true,
      verify: (job) => void this.#verify(job),
      addLineage: (reply) => this.#lineage.addKnown(reply),
      stoodMicros: () => this.line.stoodMillis * 1000,
      wake: (at) => this.#timer.wake(at),
      report: (replica) => void this.#misbehaviour.set(replica, (this.#misbehaviour.get(replica) ?? 0) + 1),
    };
  }

  #createLinkEvents(): LinkEvents {
    const isBack = (): boolean => this.#parts.pool.isWelcoming?.(this.coordinator ?? -1) === true;
    return {
      isIdle: (replica) => this.#reachability.wasReached && !this.#session.awaitsLink(replica, isBack()),
      up: (replica, coordinator, roundTrip) => {
        if (isOldEpoch(this.#cluster)) return this.#admission.onOldEpoch(replica);
        this.#admission.onUp(replica);
        this.#session.linkUp(replica, coordinator, this.#timer.now(), roundTrip);
        this.#reachability.checkReached(this.#cluster, this.#links.values());
      },
      notice: (replica, notice) => {
        if (notice.moveTo !== undefined && replica === this.coordinator)
          this.listener?.advised(this.#parts.options.followsAdvice ? notice.moveTo : replica);
        this.#session.notice(replica, notice, this.#timer.now());
      },
      down: (replica, reason) => {
        if (reason instanceof SigningError && !this.isLinked) this.#links.failSigning(reason);
        this.#session.linkDown(replica, this.#timer.now());
        this.#admission.onDown(replica, reason);
      },
      message: (replica, reply) => {
        if (!this.#admission.takes(replica, reply)) this.#session.receive(replica, reply, this.#timer.now());
      },
    };
  }

  #hangUp(replica: ReplicaId): void {
    this.#links.hangUp(replica);
    this.#reachability.forget(replica);
  }

  #createAdmission(): KeyAdmission {
    return new KeyAdmission({
      user: this.key.user,
      client: this,
      reachability: this.#reachability,
      advice: this.#parts.options.admissionAdvice ?? "",
      session: () => this.#session,
      relink: () => this.#relink(),
      end: (error) => {
        this.#closing ??= this.#close(error);
      },
    });
  }

  async #verify(job: ProofJob): Promise<void> {
    const session = this.#session;
    let aggregate: Uint8Array | null;
    try {
      aggregate = await this.#proofs.prove(job.reply, job.root, job.submission.since);
    } catch {
      // The verifier failed, for example because it was closed before this client.
      return this.#session.verificationFailed(job);
    }
    // If the epoch has changed, the sender's id may now belong to another replica, which must not be blamed
    // for the invalid proof.
    if (aggregate === null && session !== this.#session) return this.#session.verificationFailed(job);
    this.#session.verified(job, aggregate, this.#timer.now());
  }
}

import type { FaultModel } from "../../kernel/fault-model.ts";
import { BULK_BYTES_MIN, SAMPLE_WEIGHT, SESSIONS_MAX } from "../../kernel/flow.ts";
import type { SequenceNumber } from "../../kernel/ids.ts";
import { peersOf, type ReplicaId } from "../../kernel/ids.ts";
import type { PeerLinks } from "../../kernel/peer-links.ts";
import type { Transit } from "../../kernel/transit.ts";
import type { Delivery, Orderer, Routing } from "../../ordering/orderer.ts";
import type { ClientId } from "../../wire/clients/client-id.ts";
import { requestsOf } from "../../wire/peers/batch.ts";
import type { AssignRequest } from "../../wire/peers/messages.ts";
import type { PartContext } from "../base/part-context.ts";
import type { ClientNotices } from "../intake/client-notices.ts";
import type { RequestHandler } from "../intake/request-handler.ts";
import { type Placement, planMoves } from "./plan-moves.ts";
import type { Silence } from "./silence.ts";
import type { StatusExchange } from "./status-exchange.ts";

/** A replica lags if it has not executed what a correct replica had reported this many status periods ago. */
const LAG_PERIODS = 2;
/** A replica that has caught up gets no clients for this many periods. */
const PROBATION_PERIODS = 5;

/**
 * Finds the replicas that cannot keep up with the order. A false report affects only the verdict on its
 * sender.
 */
class Laggards {
  readonly #faults: FaultModel;
  /** The slot that f + 1 replicas had executed, for each recent period, oldest first. */
  readonly #frontiers: SequenceNumber[] = [];
  readonly #laggedIn = new Map<ReplicaId, number>();
  #period = 0;

  constructor(faults: FaultModel) {
    this.#faults = faults;
  }

  /**
   * Ends a status period, with the last executed slot of each replica that has reported one. `batchSeconds`
   * multiplies the allowed lag.
   */
  renew(
    reports: readonly { readonly peer: ReplicaId; readonly executed: SequenceNumber }[],
    batchSeconds: number,
  ): void {
    this.#period += 1;
    const descending = reports.map(({ executed }) => executed).sort((a, b) => b - a);
    this.#frontiers.push(descending[this.#faults.oneCorrect - 1] ?? 0);
    const due = this.#frontiers.splice(0, this.#frontiers.length - LAG_PERIODS * batchSeconds).at(-1) ?? 0;
    for (const { peer, executed } of reports) if (executed < due) this.#laggedIn.set(peer, this.#period);
  }

  has(replica: ReplicaId): boolean {
    return this.#period - (this.#laggedIn.get(replica) ?? Number.NEGATIVE_INFINITY) < PROBATION_PERIODS;
  }
}

const ACTIVE_BYTES_MIN = 64;
/** A session is busy if it sends at least this share of the median session's bytes. */
const BUSY_FRACTION = 0.25;
/**
 * The status periods that a client gets to follow advice, and then to show its load at the new coordinator.
 */
const SETTLE_PERIODS = 3;
/**
 * The longest wait for a client's assignment to execute. A client that ignores advice gets none for as long.
 */
const PATIENCE_PERIODS = 15;
const CROWD = { sessionsPerReplica: 8, bytesEach: 16_384 };
const NEVER = Number.NEGATIVE_INFINITY;

interface SizedRequest {
  readonly client: ClientId;
  readonly bytes: { readonly length: number };
}

interface BalancerContext extends Pick<PartContext, "self" | "faults" | "hash"> {
  readonly transit?: Pick<Transit, "isBacklogged" | "recentSenders" | "batchSeconds"> | undefined;
}

interface BalancerParts {
  readonly links: Pick<PeerLinks, "of" | "areSaturated">;
  readonly silence: Pick<Silence, "unheard">;
  readonly orderer: Pick<Orderer, "executed"> & { readonly routing: Pick<Routing, "away"> };
  readonly status: Pick<StatusExchange, "peers">;
  readonly notices: Pick<ClientNotices, "send">;
  readonly handler: Pick<RequestHandler, "coordinatorOf"> & {
    readonly admissionControl: { readonly isContended: boolean; asks(): Iterable<SizedRequest> };
    readonly queue: {
      held(): Iterable<SizedRequest>;
      yield(ours: (client: ClientId) => boolean): unknown;
      adoptParked(ours: (client: ClientId) => boolean): void;
    };
  };
}

/** Times are numbers of status periods. */
interface ActiveSession {
  /** The recently ordered bytes. */
  bytes: number;
  activeIn: number;
  movedIn: number;
  /** This replica's last advice to leave. `isTaken` once the client has asked for its assignment. */
  advice: { readonly to: ReplicaId; readonly period: number; isTaken: boolean } | null;
}

/**
 * While links limit this replica, advises its clients where to go so that all coordinators have equal loads
 * (docs/design.md#batching). Every replica sees the load of every session in the executed order, so the replicas
 * exchange no messages for this.
 */
export class ClientBalancer {
  readonly #context: BalancerContext;
  readonly #parts: BalancerParts;
  readonly #peers: readonly ReplicaId[];
  readonly #laggards: Laggards;
  readonly #sessions = new Map<ClientId, ActiveSession>();
  #period = 0;
  /** The bytes of this replica's batches that have executed in this period. */
  #servedBytes = 0;

  constructor(context: BalancerContext, parts: BalancerParts) {
    this.#context = context;
    this.#parts = parts;
    this.#peers = peersOf(context.self, context.faults.n);
    this.#laggards = new Laggards(context.faults);
  }

  /** Small batches cannot fill a link, and are not counted. */
  onExecuted({ coordinator, value }: Delivery): void {
    if (value.bytes.length >= BULK_BYTES_MIN) this.count(coordinator, requestsOf(value, this.#context.hash));
  }

  /** Adds executed requests to the loads of their sessions. */
  count(coordinator: ReplicaId, requests: readonly SizedRequest[]): void {
    for (const { client, bytes } of requests) {
      const session = this.#sessions.get(client) ?? this.#add(client);
      session.bytes += bytes.length;
      session.activeIn = this.#period;
      if (coordinator === this.#context.self) this.#servedBytes += bytes.length;
    }
  }

  /**
   * Parks the queued requests of a client that follows advice. They would be ordered after its assignment,
   * and so be sent in vain.
   */
  onLeaving({ client, coordinator }: Pick<AssignRequest, "client" | "coordinator">): void {
    const advice = this.#sessions.get(client)?.advice;
    if (advice?.to !== coordinator || advice.isTaken) return;
    advice.isTaken = true;
    this.#parts.handler.queue.yield((each) => each !== client);
  }

  /** Called when an assignment has executed. */
  onAssigned(client: ClientId): void {
    const session = this.#sessions.get(client) ?? this.#add(client);
    session.movedIn = this.#period;
    session.advice = null;
  }

  /** Ends a status period. */
  renew(): void {
    const { self, transit } = this.#context;
    const { links, status, orderer } = this.#parts;
    const batchSeconds = transit?.batchSeconds ?? 1;
    this.#laggards.renew([...status.peers, { peer: self, executed: orderer.executed }], batchSeconds);
    const isLimited =
      links.areSaturated ||
      transit?.isBacklogged === true ||
      (this.#laggards.has(self) && this.#peers.some((peer) => links.of(peer).incomingBytes > 0));
    const [heldBytes, holders] = isLimited ? this.#countHeld() : [0, 0];
    if (isLimited && !this.#isCrowd(heldBytes, holders)) this.#advise();
    // Behind long queues a busy session is served rarely, and must not be forgotten in between.
    this.#age((SAMPLE_WEIGHT / batchSeconds) * Math.min(1, (this.#servedBytes + 1) / (heldBytes + 1)));
    this.#servedBytes = 0;
    this.#period += 1;
  }

  #add(client: ClientId): ActiveSession {
    const session = { bytes: 0, activeIn: NEVER, movedIn: NEVER, advice: null };
    if (this.#sessions.size < SESSIONS_MAX) this.#sessions.set(client, session);
    return session;
  }

  /** Counts the sessions that wait here, even if nothing of theirs has executed. Returns their bytes and number. */
  #countHeld(): [number, number] {
    const { self } = this.#context;
    const { handler } = this.#parts;
    const holders = new Set<ClientId>();
    let total = 0;
    for (const { client, bytes } of [...handler.queue.held(), ...handler.admissionControl.asks()]) {
      if (handler.coordinatorOf(client) !== self) continue;
      const session = this.#sessions.get(client) ?? this.#add(client);
      session.bytes = Math.max(session.bytes, bytes.length);
      session.activeIn = this.#period;
      total += bytes.length;
      holders.add(client);
    }
    return [total, holders.size];
  }

  /** Admission control spreads many sessions with few bytes each. Advice for each of these would fill the link. */
  #isCrowd(heldBytes: number, holders: number): boolean {
    const { faults } = this.#context;
    const { handler } = this.#parts;
    const areMany =
      handler.admissionControl.isContended || this.#sessions.size > CROWD.sessionsPerReplica * faults.n;
    return areMany && heldBytes <= CROWD.bytesEach * holders;
  }

  /** Advises each active client of this replica to move or to stay. */
  #advise(): void {
    const { self, faults, transit } = this.#context;
    const { handler, notices } = this.#parts;
    const moves = planMoves(this.#placements(), faults.n, this.#targets(), transit?.recentSenders);
    const targetOf = new Map(moves.map(({ client, to }) => [client, to]));
    for (const [client, session] of this.#sessions) {
      if (handler.coordinatorOf(client) !== self) continue;
      const to = targetOf.get(client);
      if (to !== undefined) session.advice = { to, period: this.#period, isTaken: false };
      if (to !== undefined || session.activeIn === this.#period)
        notices.send(client, { moveTo: this.#destinationOf(session) ?? self });
    }
  }

  #targets(): Set<ReplicaId> {
    const { self } = this.#context;
    const { links, silence, orderer } = this.#parts;
    const { away } = orderer.routing;
    const reachable = [
      self,
      ...this.#peers.filter((peer) => links.of(peer).isUp && !silence.unheard.has(peer)),
    ];
    return new Set(reachable.filter((replica) => !away.includes(replica) && !this.#laggards.has(replica)));
  }

  /**
   * All busy sessions weigh the same, because the bytes of a caller that awaits replies depend on its
   * coordinator's load.
   */
  #placements(): Placement[] {
    const busyBytes = BUSY_FRACTION * weightedMedian([...this.#sessions.values()].map(({ bytes }) => bytes));
    return [...this.#sessions].map(([client, session]) => {
      const isSettling = this.#period - session.movedIn < SETTLE_PERIODS;
      return {
        client,
        coordinator: this.#destinationOf(session) ?? this.#parts.handler.coordinatorOf(client),
        weight: isSettling || session.bytes >= busyBytes ? 1 : session.bytes / busyBytes,
        mayMove: !isSettling && session.advice === null && this.#period - session.activeIn < SETTLE_PERIODS,
      };
    });
  }

  /** The replica to which the session is expected to move. */
  #destinationOf({ advice }: ActiveSession): ReplicaId | undefined {
    return advice !== null && (advice.isTaken || this.#period - advice.period < SETTLE_PERIODS)
      ? advice.to
      : undefined;
  }

  #age(decay: number): void {
    const { self } = this.#context;
    const { handler } = this.#parts;
    const stayed = new Set<ClientId>();
    for (const [client, session] of this.#sessions) {
      session.bytes *= 1 - decay;
      if (session.advice !== null && this.#period - session.advice.period >= PATIENCE_PERIODS) {
        if (session.advice.isTaken) stayed.add(client);
        session.advice = null;
      }
      const isMoving = session.advice !== null || this.#period - session.movedIn < SETTLE_PERIODS;
      if (session.bytes < ACTIVE_BYTES_MIN && !isMoving) this.#sessions.delete(client);
    }
    if (stayed.size > 0)
      handler.queue.adoptParked((client) => stayed.has(client) && handler.coordinatorOf(client) === self);
  }
}

/** The size at which the running sum of the ascending sizes reaches half of their total. */
function weightedMedian(sizes: number[]): number {
  let rest = sizes.reduce((sum, size) => sum + size, 0) / 2;
  for (const size of sizes.sort((a, b) => a - b)) {
    rest -= size;
    if (rest <= 0) return size;
  }
  return 0;
}

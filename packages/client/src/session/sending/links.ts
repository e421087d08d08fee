import type { Micros, ReplicaId } from "@destiny/core/kernel/ids";
import type { QueueReport } from "@destiny/core/wire/clients/client-link";
import { RETRY_MILLIS } from "../../ranking/durations.ts";
import type { SessionPort } from "../requests/session-port.ts";

type LinksPort = Pick<SessionPort, "dial" | "hangUp" | "isSigning">;
type LinkState = "dialling" | "up" | "down";

/** One opening of a link. */
interface Connection {
  /** Of the last assignment that the connection has carried. */
  nonce: number;
}

/** Tracks the state of a session's link to each replica, dials links, and closes the spare ones. */
export class Links {
  readonly #replicaCount: number;
  readonly #port: LinksPort;
  readonly #states = new Map<ReplicaId, LinkState>();
  readonly #connections = new Map<ReplicaId, Connection>();
  readonly #reports = new Map<ReplicaId, QueueReport>();
  #expectedAt: Micros = Number.POSITIVE_INFINITY;
  #trimAt: Micros = Number.POSITIVE_INFINITY;

  constructor(n: number, port: LinksPort) {
    this.#replicaCount = n;
    this.#port = port;
  }

  isUp(replica: ReplicaId): boolean {
    return this.#states.get(replica) === "up";
  }

  /** Whether the link broke or could not be opened. False while the first attempt is still running. */
  isDown(replica: ReplicaId): boolean {
    return this.#states.get(replica) === "down";
  }

  /** Undefined unless the link is up. */
  connection(replica: ReplicaId): Connection | undefined {
    return this.#connections.get(replica);
  }

  /** The replica's last report of its queue; undefined until it sends one on this connection. */
  report(replica: ReplicaId): QueueReport | undefined {
    return this.#reports.get(replica);
  }

  onReport(replica: ReplicaId, report: QueueReport): void {
    this.#reports.set(replica, report);
  }

  /** The replicas whose links are up, in ascending order. */
  up(): ReplicaId[] {
    const up = [...this.#states].filter(([, state]) => state === "up").map(([replica]) => replica);
    return up.sort((a, b) => a - b);
  }

  /** Says, for the error of a late call, where messages can go. */
  describe(): string {
    if (this.#port.isSigning?.() === true) return "the key's signing function has not answered yet";
    const up = this.up();
    return up.length === 0 ? "no replica is reachable" : `linked to ${up.join(", ")}`;
  }

  set(replica: ReplicaId, state: "up" | "down"): void {
    this.#states.set(replica, state);
    if (state === "down") return this.#forget(replica);
    this.#connections.set(replica, { nonce: 0 });
    this.#expectedAt = Number.POSITIVE_INFINITY;
  }

  #forget(replica: ReplicaId): void {
    this.#connections.delete(replica);
    this.#reports.delete(replica);
  }

  /** All replicas are dialled if no link is up by this time. */
  expectOneBy(at: Micros): void {
    this.#expectedAt = at;
  }

  /** When {@link tick} is due. */
  get at(): Micros {
    return this.#expectedAt;
  }

  tick(now: Micros): void {
    if (now < this.at) return;
    this.#expectedAt = Number.POSITIVE_INFINITY;
    this.dialAll();
  }

  dial(replica: ReplicaId): void {
    this.#trimAt = Number.POSITIVE_INFINITY;
    if (this.#states.has(replica)) return;
    this.#states.set(replica, "dialling");
    this.#port.dial(replica);
  }

  dialAll(): void {
    for (let replica = 0; replica < this.#replicaCount; replica += 1) this.dial(replica);
  }

  /**
   * Closes all links except the link to `only`, once that link has been up and sufficient for a second.
   * Replicas limit their connections, so a spare link can displace another client's only link. `only` is null
   * while more links are needed. Returns the time of the next call.
   */
  trim(only: ReplicaId | null, now: Micros): Micros {
    if (only === null || this.#states.size < 2 || !this.isUp(only) || this.#port.hangUp === undefined) {
      this.#trimAt = Number.POSITIVE_INFINITY;
      return this.#trimAt;
    }
    this.#trimAt = Math.min(this.#trimAt, now + RETRY_MILLIS * 1000);
    if (now < this.#trimAt) return this.#trimAt;
    for (const replica of [...this.#states.keys()]) {
      if (replica === only) continue;
      this.#states.delete(replica);
      this.#forget(replica);
      this.#port.hangUp(replica);
    }
    this.#trimAt = Number.POSITIVE_INFINITY;
    return this.#trimAt;
  }
}

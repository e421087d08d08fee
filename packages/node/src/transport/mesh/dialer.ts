import type { ConnectionOptions, TLSSocket } from "node:tls";
import type { OpenSocket } from "@destiny/client/links/open-socket";
import { openTls } from "@destiny/client/links/open-tls";
import { Countdown } from "@destiny/system/time/running-time";
import { Backoff } from "./backoff.ts";
import type { MeshFault, MeshLimits, MeshPeer } from "./options.ts";

/**
 * Options of a {@link Dialer}. The receiver of `onSecure` owns the socket, and must call {@link Dialer.retry}
 * when the socket closes.
 */
export interface DialerOptions {
  readonly peer: MeshPeer;
  readonly tls: ConnectionOptions;
  readonly limits: MeshLimits;
  /** Opens the TCP connection; a direct one by default. */
  readonly openSocket?: OpenSocket | undefined;
  /** Whether the peer is expected at any moment, so that the delay between attempts does not grow. */
  readonly isExpected: () => boolean;
  readonly onSecure: (socket: TLSSocket) => void;
  /** Called when an attempt has failed. The fault is undefined if nobody answered. */
  readonly onFailure: (error: Error, fault: MeshFault | undefined) => void;
}

/**
 * Dials one peer with backoff until a connection succeeds, and again after each loss. Attempts never overlap.
 */
export class Dialer {
  readonly #options: DialerOptions;
  readonly #backoff: Backoff;
  #attempt: AbortController | undefined;
  #timer: NodeJS.Timeout | undefined;
  #deadline: Countdown | undefined;
  #lastConnectedAt = Number.POSITIVE_INFINITY;
  #wasUnreachable = false;
  #stopped = false;

  constructor(options: DialerOptions) {
    this.#options = options;
    this.#backoff = new Backoff(options.limits.redialMinMillis, options.limits.redialMaxMillis);
  }

  /** Makes the first attempt at once. */
  start(): void {
    this.#dial();
  }

  /** Schedules the next attempt. Resets the backoff if the last connection outlasted `redialMaxMillis`. */
  retry(): void {
    if (this.#stopped) return;
    const lasted = performance.now() - this.#lastConnectedAt;
    if (lasted > this.#options.limits.redialMaxMillis || this.#options.isExpected()) this.#backoff.reset();
    this.#lastConnectedAt = Number.POSITIVE_INFINITY;
    clearTimeout(this.#timer);
    this.#timer = setTimeout(() => this.#dial(), this.#backoff.next());
  }

  stop(): void {
    this.#stopped = true;
    clearTimeout(this.#timer);
    this.#deadline?.stop();
    this.#attempt?.abort();
  }

  #dial(): void {
    const { peer, tls, limits, openSocket, onSecure } = this.#options;
    const attempt = new AbortController();
    this.#attempt = attempt;
    const late = new Error("no answer in time");
    this.#deadline = new Countdown(limits.handshakeTimeoutMillis, () => attempt.abort(late));
    openTls(
      peer,
      tls,
      { signal: attempt.signal, openSocket },
      {
        secured: (socket) => {
          this.#deadline?.stop();
          this.#lastConnectedAt = performance.now();
          // Reset the backoff for a peer that was unreachable: after a restart it may close this link again
          // once it has fetched the state, and should be redialled quickly.
          if (this.#wasUnreachable) this.#backoff.reset();
          this.#wasUnreachable = false;
          onSecure(socket);
        },
        failed: (error, reached) =>
          this.#fail(error, reached ? (error === late ? "deadline" : "handshake") : undefined),
      },
    );
  }

  #fail(error: Error, fault: MeshFault | undefined): void {
    this.#deadline?.stop();
    if (this.#stopped) return;
    this.#wasUnreachable ||= fault === undefined;
    this.#options.onFailure(error, fault);
    this.retry();
  }
}

import type { TLSSocket } from "node:tls";
import type { Countdown } from "@destiny/system/time/running-time";
import { type HandshakeQueue, handshakeQueueOf } from "./handshake-queue.ts";
import { type LinkOptions, tlsOptionsOf } from "./link-options.ts";
import { type OpenSocket, openSocket } from "./open-socket.ts";
import { openTls } from "./open-tls.ts";

/** Without a welcome by this time, the link counts as down. */
const WELCOME_MILLIS = 5000;
/** An attempt that has reached the replica lasts so long, because a new one would queue behind it. */
const REACHED_MILLIS = 15_000;
export const REDIAL_MILLIS = {
  min: 50,
  max: 5000,
  /** The longest wait of a link that was idle when it closed, and is no longer. */
  awaited: 1000,
  /** The wait of an idle link after an attempt that has timed out. */
  late: 30_000,
} as const;

interface DialledLink {
  /** Whether no client waits for the link. */
  isIdle(): boolean;
  /** Takes a new connection, and the function that ends it. */
  secured(socket: TLSSocket, fail: (error: Error) => void): void;
  /** The welcome is overdue, and the attempt continues. */
  late(reason: Error): void;
  /** A connection or an attempt has ended. */
  closed(reason: Error): void;
}

/** Opens the connections of one link, one after the other, and decides when. */
export class Dialer {
  readonly #options: LinkOptions;
  readonly #link: DialledLink;
  readonly #queue: HandshakeQueue;
  /** Ends the connection, or the attempt to open one; undefined if there is neither. */
  #disconnect: ((reason: Error) => void) | undefined;
  #leaveQueue: (() => void) | undefined;
  #leaveIdleDials: (() => void) | undefined;
  #redialTimer: NodeJS.Timeout | undefined;
  #welcomeTimeout: Pick<Countdown, "stop"> | undefined;
  #welcomedAt = Number.POSITIVE_INFINITY;
  #failureCount = 0;
  #isLate = false;
  #isStarted = false;

  constructor(options: LinkOptions, link: DialledLink) {
    this.#options = options;
    this.#link = link;
    this.#queue = handshakeQueueOf(options.address.clientHost, options.address.clientPort);
  }

  /** Whether the replica has welcomed a client on the present connection. */
  get isWelcomed(): boolean {
    return this.#welcomedAt !== Number.POSITIVE_INFINITY;
  }

  /** Dials, and redials after each failure until {@link stop}. */
  start(): void {
    if (!this.#isStarted && this.#disconnect === undefined) this.#dial(0);
    this.#isStarted = true;
  }

  stop(): void {
    this.#isStarted = false;
    clearTimeout(this.#redialTimer);
    this.disconnect(new Error("nobody uses the link any more"));
  }

  disconnect(reason: Error): void {
    this.#disconnect?.(reason);
  }

  /** Lets the next link of this process begin its handshake. */
  endHandshake(): void {
    this.#leaveIdleDials?.();
    this.#leaveQueue?.();
  }

  onWelcome(): void {
    this.#queue.isWelcoming = true;
    this.#welcomeTimeout?.stop();
    this.endHandshake();
    this.#isLate = false;
    this.#welcomedAt = Math.min(this.#welcomedAt, performance.now());
  }

  #dial(notBefore: number): void {
    const { address, queueHandshake } = this.#options;
    const isIdle = (): boolean => this.#link.isIdle();
    const start = (): void => {
      const open = (): void => this.#open();
      this.#leaveQueue = queueHandshake?.(address.id, open) ?? this.#queue.enter(open);
    };
    this.#isLate = false;
    this.#disconnect = (reason) => this.#onClose(reason);
    if (isIdle()) this.#leaveIdleDials = this.#queue.idle.enter({ isIdle, notBefore, start });
    else start();
  }

  #open(): void {
    const { address, line, openSocket: open = openSocket, welcomeMillis = WELCOME_MILLIS } = this.#options;
    const attempt = new AbortController();
    let isReached = false;
    const reach: OpenSocket = async (target, signal) => {
      const socket = await open(target, signal);
      isReached = true;
      return socket;
    };
    this.#disconnect = (reason) => attempt.abort(reason);
    this.#welcomeTimeout = new line.Countdown(welcomeMillis, () => this.#onLate(welcomeMillis, isReached));
    openTls(
      { host: address.clientHost, port: address.clientPort },
      tlsOptionsOf(this.#options),
      { signal: attempt.signal, openSocket: reach },
      { failed: (error) => this.#onClose(error), secured: (socket) => this.#onSecure(socket) },
    );
  }

  #onLate(millis: number, isReached: boolean): void {
    const reason = new Error(`no welcome within ${millis} ms`);
    this.#isLate = true;
    if (!isReached || millis >= REACHED_MILLIS) return this.disconnect(reason);
    const { line } = this.#options;
    this.#welcomeTimeout = new line.Countdown(REACHED_MILLIS - millis, () => this.disconnect(reason));
    this.#link.late(reason);
  }

  #onSecure(socket: TLSSocket): void {
    let reason: Error | undefined;
    const fail = (error: Error): void => {
      reason ??= error;
      socket.destroy();
    };
    this.#disconnect = fail;
    socket.setNoDelay(true);
    socket.on("error", fail);
    socket.once("end", () => fail(new Error("the replica closed the connection")));
    socket.once("close", () => this.#onClose(reason ?? new Error("the connection broke")));
    if (this.#isStarted) this.#link.secured(socket, fail);
    else socket.destroy();
  }

  #onClose(reason: Error): void {
    this.#welcomeTimeout?.stop();
    if (performance.now() - this.#welcomedAt > REDIAL_MILLIS.max) this.#failureCount = 0;
    this.#welcomedAt = Number.POSITIVE_INFINITY;
    this.endHandshake();
    this.#disconnect = undefined;
    if (this.#isStarted) {
      this.#queue.isWelcoming = false;
      this.#redialLater();
    }
    this.#link.closed(reason);
  }

  #redialLater(): void {
    const { min, max, awaited, late } = REDIAL_MILLIS;
    const now = performance.now();
    const span = Math.min(min * 2 ** Math.min(this.#failureCount, 16), max);
    if (now >= (this.#options.hurriesUntil ?? 0)) this.#failureCount += 1;
    // The delay is random, from half to all of the span, so that clients do not reconnect simultaneously.
    const part = 0.5 + Math.random() / 2;
    const notBefore = now + part * (this.#isLate ? late : span);
    const delay = part * (this.#link.isIdle() ? Math.min(span, awaited) : span);
    this.#redialTimer = setTimeout(() => this.#dial(notBefore), delay);
  }
}

import { connect, isIPv6, type Socket } from "node:net";
import { findAddresses, type Lookup } from "./name-lookup.ts";

/** Delay between the starts of concurrent connection attempts (RFC 8305, 5). */
const STAGGER_MILLIS = 250;

/** The host and port to connect to. */
export interface Target {
  /** DNS name or IP address. */
  readonly host: string;
  readonly port: number;
}

/**
 * Opens a TCP connection, as {@link openSocket} does. `--wan` of the command line substitutes a function that
 * adds delay.
 */
export type OpenSocket = (target: Target, signal: AbortSignal) => Promise<Socket>;

/** The functions that resolve names and open sockets. Only tests replace them. */
export interface SocketFunctions {
  readonly find: Lookup;
  readonly connect: (target: Target) => Socket;
}

const SYSTEM_FUNCTIONS: SocketFunctions = {
  find: findAddresses,
  connect: ({ host, port }) => connect({ host, port }),
};

/**
 * Opens a TCP connection to the first address of the host that answers. Each attempt continues until the
 * signal aborts, whereas Node abandons an attempt after 250 ms to start the next. Rejects with the first
 * error that occurred, or with the signal's reason.
 */
export async function openSocket(
  target: Target,
  signal: AbortSignal,
  functions: SocketFunctions = SYSTEM_FUNCTIONS,
): Promise<Socket> {
  const addresses = await unlessAborted(signal, functions.find(target.host));
  return new Promise((resolve, reject) => {
    const attempts = new ConnectionAttempts(interleaveFamilies(addresses), target.port, functions.connect);
    const abort = (): void => attempts.end(() => reject(signal.reason));
    signal.addEventListener("abort", abort, { once: true });
    attempts.run((outcome) => {
      signal.removeEventListener("abort", abort);
      if (outcome instanceof Error) reject(outcome);
      else resolve(outcome);
    });
  });
}

function unlessAborted<T>(signal: AbortSignal, promise: Promise<T>): Promise<T> {
  return new Promise((resolve, reject) => {
    const abort = (): void => reject(signal.reason);
    if (signal.aborted) return abort();
    signal.addEventListener("abort", abort, { once: true });
    promise.then(resolve, reject).finally(() => signal.removeEventListener("abort", abort));
  });
}

/**
 * Connection attempts to the addresses of one host. Each attempt starts after a short delay, or as soon as an
 * earlier attempt fails.
 */
class ConnectionAttempts {
  readonly #untriedAddresses: string[];
  readonly #port: number;
  readonly #connect: SocketFunctions["connect"];
  readonly #connecting = new Set<Socket>();
  #settle: (outcome: Socket | Error) => void = () => undefined;
  #timer: NodeJS.Timeout | undefined;
  #error: Error | undefined;
  #ended = false;

  constructor(addresses: readonly string[], port: number, connectTo: SocketFunctions["connect"]) {
    this.#untriedAddresses = [...addresses];
    this.#port = port;
    this.#connect = connectTo;
  }

  /**
   * Starts the attempts. Calls `settle` with the first connected socket, or with the first error once all
   * attempts have failed.
   */
  run(settle: (outcome: Socket | Error) => void): void {
    this.#settle = settle;
    this.#tryNextAddress();
  }

  /** Aborts all attempts and then calls `onEnded`. Later calls do nothing. */
  end(onEnded: () => void): void {
    if (this.#ended) return;
    this.#ended = true;
    clearTimeout(this.#timer);
    for (const socket of this.#connecting) socket.destroy();
    onEnded();
  }

  #tryNextAddress(): void {
    clearTimeout(this.#timer);
    const host = this.#untriedAddresses.shift();
    if (host === undefined) return;
    const socket = this.#connect({ host, port: this.#port });
    this.#connecting.add(socket);
    // This listener is never removed, because the caller adds its own error listener only later.
    socket.on("error", (error) => this.#onError(socket, error));
    socket.once("connect", () => {
      this.#connecting.delete(socket);
      this.end(() => this.#settle(socket));
    });
    this.#timer = setTimeout(() => this.#tryNextAddress(), STAGGER_MILLIS);
  }

  #onError(socket: Socket, error: Error): void {
    if (!this.#connecting.delete(socket) || this.#ended) return;
    this.#error ??= error;
    const first = this.#error;
    if (this.#untriedAddresses.length > 0) this.#tryNextAddress();
    else if (this.#connecting.size === 0) this.end(() => this.#settle(first));
  }
}

/** Interleaves IPv6 and IPv4 addresses, starting with the system's first choice (RFC 8305, 4). */
function interleaveFamilies(addresses: readonly string[]): string[] {
  const [first = ""] = addresses;
  const like = addresses.filter((address) => isIPv6(address) === isIPv6(first));
  const unlike = addresses.filter((address) => isIPv6(address) !== isIPv6(first));
  return Array.from({ length: Math.max(like.length, unlike.length) }, (_, i) => [like[i], unlike[i]])
    .flat()
    .filter((address) => address !== undefined);
}

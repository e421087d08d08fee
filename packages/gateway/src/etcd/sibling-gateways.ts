import { createHmac, randomBytes, timingSafeEqual } from "node:crypto";
import { once } from "node:events";
import { connect, createServer, type Server, type Socket } from "node:net";
import { networkId } from "@destiny/system/network/network-id";
import type { BearerToken } from "../http/bearer-token.ts";
import type { GatewayTls } from "../http/gateway-tls.ts";

const GATEWAYS_MAX = 8;
const EXCHANGE_MILLIS = 1_000;
const CHALLENGE_BYTES = 16;
/** A port and an HMAC. */
const ANSWER_BYTES = 2 + 32;

/** What siblings have in common. */
export interface SiblingOptions {
  /** A secret that only the holders of the gateway's key have. */
  readonly secret: string;
  readonly cluster: string;
  /** The host of `--etcd`. */
  readonly host: string;
  readonly token?: Pick<BearerToken, "fingerprint"> | undefined;
  readonly tls?: Pick<GatewayTls, "fingerprint"> | undefined;
}

/**
 * Finds the running gateways on this machine that differ from this one only in their ports
 * (packages/gateway/README.md#members). Each listens on one of a few abstract Unix sockets. Any local process can take
 * such a socket, so an answer must prove the secret.
 */
export class SiblingGateways {
  /** The sockets' names. Empty on systems other than Linux. */
  readonly paths: readonly string[];
  readonly #options: SiblingOptions;
  /** Part of each HMAC, so that an answer that is relayed from another machine is invalid. */
  readonly #network = networkId();
  #server: Server | undefined;
  #search: Promise<number[]> | undefined;

  constructor(options: SiblingOptions) {
    this.#options = options;
    this.paths = Array.from(
      { length: this.#network === undefined ? 0 : GATEWAYS_MAX },
      (_, place) => `\0destiny-gateway-${this.#hmac("socket", place).toString("hex", 0, 16)}`,
    );
  }

  /** Lets siblings find this gateway's port, if a socket is free. */
  async announce(port: number): Promise<void> {
    for (const path of this.paths) {
      const server = createServer(async (socket) => {
        const challenge = await receive(socket, CHALLENGE_BYTES);
        if (challenge !== undefined) socket.end(this.#answer(challenge, port));
      });
      server.maxConnections = 2 * GATEWAYS_MAX;
      // A failed accept costs one sibling one answer.
      server.on("error", () => undefined);
      await once(server.listen(path), "listening").catch(() => undefined);
      if (!server.listening) continue;
      this.#server = server;
      return;
    }
  }

  /** The announced ports, this gateway's included. Concurrent calls share one search. */
  ports(): Promise<number[]> {
    this.#search ??= Promise.all(this.paths.map((path) => this.#ask(path))).then((ports) => {
      this.#search = undefined;
      return ports.filter((port) => port !== undefined);
    });
    return this.#search;
  }

  close(): void {
    this.#server?.close();
  }

  async #ask(path: string): Promise<number | undefined> {
    const socket = connect(path);
    const challenge = randomBytes(CHALLENGE_BYTES);
    socket.write(challenge);
    const answer = await receive(socket, ANSWER_BYTES);
    socket.destroy();
    if (answer === undefined) return undefined;
    const port = answer.readUInt16BE();
    return timingSafeEqual(answer, this.#answer(challenge, port)) ? port : undefined;
  }

  #answer(challenge: Buffer, port: number): Buffer {
    const { token, tls } = this.#options;
    const proof = this.#hmac("port", port, challenge.toString("hex"), token?.fingerprint, tls?.fingerprint);
    return Buffer.concat([Buffer.of(port >> 8, port & 0xff), proof]);
  }

  #hmac(...parts: unknown[]): Buffer {
    const { secret, cluster, host } = this.#options;
    return createHmac("sha256", secret)
      .update(JSON.stringify([cluster, this.#network, host, ...parts]))
      .digest();
  }
}

/** The peer's first write, if it has this length. The connection ends after `EXCHANGE_MILLIS` at the latest. */
function receive(socket: Socket, length: number): Promise<Buffer | undefined> {
  const end = (): void => void socket.destroy();
  const timer = setTimeout(end, EXCHANGE_MILLIS);
  return new Promise((resolve) => {
    socket.once("data", (bytes: Buffer) => {
      socket.on("data", end);
      resolve(bytes.length === length ? bytes : undefined);
    });
    socket.on("error", end).once("close", () => {
      clearTimeout(timer);
      resolve(undefined);
    });
  });
}

import { once } from "node:events";
import { createServer, type Server, type Socket } from "node:net";
import { Lane, type ServedSigner } from "@destiny/signer/connection/lane";
import { prepareSocketPath } from "./socket-path.ts";

/** Serves one host at a time on a UNIX socket. A host that violates the protocol is disconnected. */
export class SignerServer {
  readonly #signer: ServedSigner;
  readonly #server: Server;
  readonly #log: (line: string) => void;
  #hostSocket: Socket | undefined;
  #closing = false;

  private constructor(signer: ServedSigner, log: (line: string) => void) {
    this.#signer = signer;
    this.#log = log;
    this.#server = createServer((socket) => this.#onConnection(socket));
  }

  /** Listens on `path`, in a directory of mode 0700; throws `ConfigurationError` if it cannot. */
  static async listen(
    path: string,
    signer: ServedSigner,
    log: (line: string) => void,
  ): Promise<SignerServer> {
    await prepareSocketPath(path, log);
    const server = new SignerServer(signer, log);
    server.#server.listen(path);
    await once(server.#server, "listening");
    return server;
  }

  /**
   * Disconnects the host, awaits `finish`, and removes the socket last. The socket acts as a lock: no other
   * signer opens the journal while this one listens.
   */
  async close(finish: () => Promise<void> = async () => undefined): Promise<void> {
    this.#closing = true;
    this.#hostSocket?.destroy();
    await finish();
    const closed = once(this.#server, "close");
    this.#server.close();
    await closed;
  }

  #onConnection(socket: Socket): void {
    socket.on("error", (error) => this.#log(`connection failed: ${error.message}`));
    if (this.#hostSocket !== undefined || this.#closing) {
      if (!this.#closing) this.#log("a second host was turned away");
      socket.destroy();
      return;
    }
    this.#hostSocket = socket;
    socket.once("close", () => {
      this.#hostSocket = undefined;
    });
    new Lane(socket, this.#signer, { hasServed: false, log: this.#log });
  }
}

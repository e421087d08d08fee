import type { ReplicaAddress } from "@destiny/client/cluster-description";
import type { ClientRead } from "@destiny/core/replica/base/read-source";
import type { Reply } from "@destiny/core/wire/clients/reply";
import type { Request } from "@destiny/core/wire/clients/request";
import { createReplicaCertificate } from "@destiny/node/identity/certificates";
import { ClientPort } from "@destiny/node/transport/clients/client-port";
import { ClientServer } from "@destiny/node/transport/clients/client-server";
import type { ClientFault, ClientPortOptions } from "@destiny/node/transport/clients/options";
import { IDENTITY, PREAMBLE, REPORT } from "./scripted-epochs.ts";

/** A machine's real port for clients, on loopback, with a script in place of the replica. */
export class ScriptedMachine {
  handovers: readonly Uint8Array[] = [];
  /** Whether the machine welcomes clients. */
  admits = true;
  readonly faults: ClientFault[] = [];
  /** How often the machine was asked for handovers. */
  questions = 0;
  /** The requests and reads that the present server has been sent. */
  requests: Request[] = [];
  reads: ClientRead[] = [];
  #listening!: {
    readonly port: ClientPort;
    readonly options: ClientPortOptions;
    readonly fingerprint: string;
  };
  #server: ClientServer | undefined;

  static async listen(overrides: Partial<ClientPortOptions> = {}): Promise<ScriptedMachine> {
    const machine = new ScriptedMachine();
    await machine.#listen(overrides);
    return machine;
  }

  /** The machine's address, as the replica at a position. */
  at(id: number): ReplicaAddress {
    const { port, fingerprint } = this.#listening;
    return { id, clientHost: "127.0.0.1", clientPort: port.port, fingerprint };
  }

  /** Serves the newest epoch as the replica at a position. Replica 0 coordinates all clients. */
  async serve(
    replica: number,
    answer: (request: Request) => Reply | undefined = () => undefined,
  ): Promise<void> {
    await this.stop();
    const { port, options } = this.#listening;
    const onSubmit = (request: Request): boolean => {
      this.requests.push(request);
      const reply = answer(request);
      if (reply !== undefined) this.#server?.send(request.client, reply);
      return true;
    };
    this.#server = new ClientServer(
      {
        ...options,
        replica,
        cluster: PREAMBLE.cluster,
        onSubmit,
        onAssign: () => undefined,
        coordinatorOf: () => 0,
        admits: () => this.admits,
        noticeFor: (client) => ({ client, latest: 0, assigns: false }),
        reads: {
          isSigned: async () => true,
          open: (read) => void this.reads.push(read),
          cancel: () => undefined,
          tellFeed: () => undefined,
        },
      },
      port,
    );
  }

  /** Closes the server, and leaves the port open. */
  async stop(): Promise<void> {
    await this.#server?.close();
    this.requests = [];
    this.reads = [];
  }

  async close(): Promise<void> {
    await this.stop();
    await this.#listening.port.close();
  }

  async #listen(overrides: Partial<ClientPortOptions>): Promise<void> {
    const { fingerprint, ...pems } = await createReplicaCertificate({
      replica: 0,
      cluster: "scripted",
      hosts: ["127.0.0.1"],
    });
    const options = {
      ...pems,
      listen: { host: "127.0.0.1", port: 0 },
      epochs: {
        identity: IDENTITY,
        handovers: () => this.handovers,
        report: () => {
          this.questions += 1;
          return REPORT;
        },
      },
      report: (fault: ClientFault) => void this.faults.push(fault),
      ...overrides,
    };
    this.#listening = { port: await ClientPort.open(options), options, fingerprint };
  }
}

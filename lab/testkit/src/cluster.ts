import type { InstanceId, Micros, ReplicaId } from "@destiny/core/kernel/ids";
import { present } from "@destiny/core/kernel/invariant";
import type { Parameters } from "@destiny/core/parameters";
import { encodeOperation, OperationKind } from "@destiny/core/service/interface/operation";
import { MalformedOperation, type PagedState, type Service } from "@destiny/core/service/interface/service";
import { decodeOutcome } from "@destiny/core/wire/clients/reply";
import { MessageKind } from "@destiny/core/wire/peers/messages";
import { DecodeError, Reader } from "@destiny/core/wire/reader";
import { decodeUtf8, encodeUtf8 } from "@destiny/core/wire/utf8";
import { Writer } from "@destiny/core/wire/writer";
import { loadedProtocol } from "@destiny/protocols/catalogue";
import type { Report } from "@destiny/simulator/cluster/world";
import type { SimulatedClient, Submission } from "./simulated-client.ts";
import { Simulation, type SimulationOptions } from "./simulation.ts";

export type ClusterOptions = Omit<SimulationOptions<Ledger>, "protocol" | "service">;

/** Statuses go out when the test says so: they would heal what it broke. */
const QUIET: Partial<Parameters> = { statusPeriod: 3_600_000_000 };

/**
 * A {@link Simulation} for directed tests: the service is a {@link Ledger}, and the messages between replicas
 * are recorded.
 */
export class Cluster extends Simulation<Ledger> {
  readonly #clients = new Map<ReplicaId, SimulatedClient>();

  private constructor(name: string, options: ClusterOptions) {
    const protocol = present(loadedProtocol(name), `a protocol of this name, ${name}`);
    const parameters = { ...QUIET, ...options.parameters };
    super({ ...options, parameters, protocol, service: () => new Ledger() });
    this.recordLetters();
    this.settle();
    this.sent.length = 0; // What starting took is not what the test counts.
  }

  static of(name: string, options: ClusterOptions): Cluster {
    return new Cluster(name, options);
  }

  /** The instance in which this replica disseminates. */
  dInstance(coordinator: ReplicaId): InstanceId {
    return coordinator;
  }

  get oInstance(): InstanceId {
    return this.n;
  }

  get now(): Micros {
    return this.world.engine.now;
  }

  get reports(): readonly Report[] {
    return this.world.reports;
  }

  /** The client whose coordinator this is, the same at every call. */
  client(coordinator: ReplicaId): SimulatedClient {
    const found = this.#clients.get(coordinator);
    if (found !== undefined) return found;
    const client = this.addClient(coordinator);
    this.#clients.set(coordinator, client);
    return client;
  }

  /** Submits a request of these commands, as the client whose coordinator this is. */
  submit(coordinator: ReplicaId, ...commands: string[]): Submission {
    return this.client(coordinator).submit(commands.map(commandOf));
  }

  /** The commands that this replica has executed, in order. */
  executed(replica: ReplicaId): readonly string[] {
    return this.service(replica).commands;
  }

  /** Messages sent between replicas: of this kind, of this instance, both if both are given. */
  count(kind: MessageKind, instance?: InstanceId): number {
    return this.sent.filter(
      (letter) => letter.message.kind === kind && (instance === undefined || letter.instance === instance),
    ).length;
  }

  /**
   * Messages sent between replicas by kind, of this instance alone if one is given, in the protocol's words.
   */
  counts(instance?: InstanceId): Readonly<Record<string, number>> {
    const counts: Record<string, number> = {};
    for (const { message, instance: of } of this.sent) {
      if (instance !== undefined && of !== instance) continue;
      const name = nameOf(message.kind);
      counts[name] = (counts[name] ?? 0) + 1;
    }
    return counts;
  }
}

/** The operation that makes a {@link Ledger} note this command. */
export function commandOf(command: string): Uint8Array {
  return encodeOperation(OperationKind.Command, encodeUtf8(command));
}

/** The places in the ledger that a reply names. */
export function placesIn(submission: Submission): (number | "failed")[] {
  return (submission.results ?? []).map((bytes) => {
    const outcome = decodeOutcome(bytes);
    if (!outcome.ok) return "failed";
    return new DataView(outcome.result.buffer, outcome.result.byteOffset).getUint32(0, true);
  });
}

function nameOf(kind: MessageKind): string {
  return Object.entries(MessageKind).find(([, value]) => value === kind)?.[0] ?? `${kind}`;
}

/** Commands on one page. */
const PAGE = 16;
/** Longest command that tells the ledger to fail: longer ones need not be read. */
const ORDERS_MAX = "malformed".length;

/** A service that remembers every command in order: what a replica executed is what its ledger says. */
export class Ledger implements Service, PagedState {
  readonly state: PagedState = this;
  #operations: Uint8Array[] = [];
  /** Those of the operations that somebody has asked for, as text. */
  #commands: string[] = [];
  readonly #dirty = new Set<number>([0]);

  /** Every command executed, in order. */
  get commands(): readonly string[] {
    const unread = this.#operations.slice(this.#commands.length);
    this.#commands.push(...unread.map((operation) => decodeUtf8(operation)));
    return this.#commands;
  }

  /** Appends, and answers with the place in the ledger. "throw" throws. */
  apply(operation: Uint8Array): Uint8Array {
    const command = operation.length > ORDERS_MAX ? "" : decodeUtf8(operation);
    if (command === "throw") throw new Error("as asked");
    if (command === "malformed") throw new MalformedOperation("as asked");
    this.#dirty.add(Math.floor(this.#operations.length / PAGE));
    this.#operations.push(operation);
    return new Writer(4).u32(this.#operations.length).finish();
  }

  /** How many commands there are. */
  query(_question: Uint8Array): Uint8Array {
    return new Writer(4).u32(this.#operations.length).finish();
  }

  get pageCount(): number {
    return Math.max(1, Math.ceil(this.#operations.length / PAGE));
  }

  takeDirty(): readonly number[] {
    const dirty = [...this.#dirty].sort((a, b) => a - b);
    this.#dirty.clear();
    return dirty;
  }

  page(index: number): Uint8Array {
    const operations = this.#operations.slice(index * PAGE, (index + 1) * PAGE);
    const out = new Writer().u32(operations.length);
    for (const operation of operations) out.bytes(operation);
    return out.finish();
  }

  load(pages: readonly Uint8Array[]): void {
    this.#operations = [];
    this.#commands = [];
    this.#dirty.clear();
    for (const [index, bytes] of pages.entries()) {
      const input = new Reader(bytes);
      const count = input.u32();
      if (count > PAGE) throw new DecodeError("a page of another ledger");
      for (let i = 0; i < count; i += 1) this.#operations.push(input.bytes(1 << 20));
      input.end();
      this.#dirty.add(index);
    }
  }
}

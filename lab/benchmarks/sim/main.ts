// Measures how fast a large cluster is simulated. The cluster runs the real protocol code in ten Azure
// regions, over links with limited rates, on machines that take no time. Requests of 200 commands arrive
// evenly at all coordinators. Prints, for each virtual second, the protocol messages delivered per second of
// processor time, which does not depend on the computer's other load.
//
// Run: npm run bench -- sim [protocol] [replicas] [batches per second] [virtual
// seconds] [aggregated]

import type { FaultModel } from "@destiny/core/kernel/fault-model";
import { type ReplicaId, ROOT } from "@destiny/core/kernel/ids";
import { present } from "@destiny/core/kernel/invariant";
import { defaultParameters, type Parameters } from "@destiny/core/parameters";
import { STATUS_TIMER } from "@destiny/core/replica/base/root-timers";
import { Replica } from "@destiny/core/replica/replica";
import { encodeOperation, OperationKind } from "@destiny/core/service/interface/operation";
import type { Service } from "@destiny/core/service/interface/service";
import { Request } from "@destiny/core/wire/clients/request";
import { type Message, Proposal } from "@destiny/core/wire/peers/messages";
import { loadedProtocol } from "@destiny/protocols/catalogue";
import { World } from "@destiny/simulator/cluster/world";
import { Occurrence } from "@destiny/simulator/engine/engine";
import { Links } from "@destiny/simulator/network/links";
import type { Sizes } from "@destiny/simulator/network/shipment";
import { Traffic } from "@destiny/simulator/network/traffic";
import { CrashTrust } from "@destiny/simulator/trust/crash-trust";
import { fastDigest } from "@destiny/simulator/trust/fast-digest";
import { openWan } from "@destiny/system/wan/wan";

const SECOND = 1_000_000;
const CLIENTS_PER_REPLICA = 4;
const PIPELINE = 4;
const SIGNATURE = new Uint8Array(64);
const DONE = new Uint8Array(0);
const OPERATION = encodeOperation(OperationKind.Command, Uint8Array.of(1));
const PROOFS = { share: 48, aggregate: 48, resultShare: 48, resultAggregate: 48, certificate: 64 };
const SIZES: Sizes = {
  message: sizeOf,
  clientMessage: () => 106_000,
  reply: () => 5_000,
};

/** The bytes of a message: a batch of 200 commands, references with their evidence, or a vote. */
function sizeOf(message: Message): number {
  if (!(message instanceof Proposal) || message.value === null) return 250;
  return message.evidence.length === 0 ? 106_000 : 250 * message.evidence.length;
}

const NULL_SERVICE: Service = {
  apply: () => DONE,
  query: () => DONE,
  state: { pageCount: 0, takeDirty: () => [], page: () => DONE, load: () => undefined },
};

/** The parameters of the paper's experiments, with timeouts that allow for a round trip around the world. */
function parametersFor(n: number): Parameters {
  return defaultParameters(n, {
    disseminationWindow: 64,
    orderEntriesMax: 24,
    orderBatchDelay: 50_000,
    batchBytes: 1,
    pullDelay: 2 * SECOND,
    statusPeriod: 2 * SECOND,
    suspicionDelay: 10 * SECOND,
    viewChangeDelay: 10 * SECOND,
    pipeline: PIPELINE,
  });
}

/** Submits requests to one coordinator at even intervals. */
class Arrivals extends Occurrence {
  readonly #world: World;
  readonly #coordinator: ReplicaId;
  readonly #n: number;
  readonly #interval: number;
  #count = 0;

  constructor(world: World, coordinator: ReplicaId, n: number, interval: number) {
    super(true);
    this.#world = world;
    this.#coordinator = coordinator;
    this.#n = n;
    this.#interval = interval;
    world.engine.schedule(SECOND + Math.floor((coordinator * interval) / n), this);
  }

  happen(): void {
    const { trust, engine } = this.#world;
    const number = this.#coordinator + (this.#count % CLIENTS_PER_REPLICA) * this.#n;
    const timestamp = 1 + Math.floor(this.#count / CLIENTS_PER_REPLICA);
    const fields = { client: trust.clientKey(number), timestamp, operations: [OPERATION] };
    const request = Request.create(fields, fastDigest, () => SIGNATURE);
    request.valid = true;
    this.#count += 1;
    engine.schedule(engine.now + this.#interval, this);
    this.#world.host(this.#coordinator).act((driven) => driven.submit(request));
  }
}

interface Scene {
  readonly name: string;
  readonly faults: FaultModel;
  readonly traffic: Traffic;
  readonly replicas: Replica[];
  readonly aggregated: boolean;
}

function createWorld({ name, faults, traffic, replicas, aggregated }: Scene): World {
  const protocol = present(loadedProtocol(name), `a protocol of the name ${name}`);
  const { n } = faults;
  const parameters = parametersFor(n);
  return new World({
    faults,
    seed: 1,
    instances: n + 1,
    durable: false,
    aggregated,
    trust: new CrashTrust(faults, PROOFS),
    sizes: SIZES,
    delays: { diskMicros: 0, verifyMicros: 0, certifyMicros: 300, combineMicros: 500 },
    links: (random) =>
      new Links({ n, wan: openWan("azure"), random, rates: true, jitter: null, loss: 0, traffic }),
    isBackground: ({ instance, timer }) => instance === ROOT && timer === STATUS_TIMER,
    create: (self, outbox) => {
      const clientPolicy = { type: "anyone", clientsMax: parameters.clientsMax } as const;
      const common = {
        self,
        faults,
        parameters,
        clientPolicy,
        service: NULL_SERVICE,
        outbox,
        hash: fastDigest,
      };
      const replica = new Replica({ ordering: protocol.ordering, replies: protocol.replies, ...common });
      replicas[self] = replica;
      return replica;
    },
  });
}

function processorSeconds(): number {
  const { user, system } = process.cpuUsage();
  return (user + system) / SECOND;
}

function megabytes(bytes: number): string {
  return `${(bytes / 1e6).toFixed(0)} MB`;
}

function run(
  name: string,
  n: number,
  { rate, seconds }: { rate: number; seconds: number },
  aggregated: boolean,
): void {
  const faults = present(loadedProtocol(name), `a protocol of the name ${name}`).faults(n);
  const traffic = new Traffic(n);
  const replicas: Replica[] = [];
  const before = { cpu: processorSeconds(), heap: process.memoryUsage().heapUsed };
  const world = createWorld({ name, faults, traffic, replicas, aggregated });
  world.start();
  const multi = replicas[0]?.status().instances.length !== 1;
  print(`${name}, n = ${n}: made in ${(processorSeconds() - before.cpu).toFixed(2)} s,`);
  print(` ${megabytes(process.memoryUsage().heapUsed - before.heap)} of heap\n`);
  const coordinators = multi ? n : 1;
  const interval = Math.round((SECOND * coordinators) / rate);
  for (let coordinator = 0; coordinator < coordinators; coordinator += 1)
    new Arrivals(world, coordinator, n, interval);
  world.run(2 * SECOND);
  for (let second = 0; second < seconds; second += 1) {
    const start = processorSeconds();
    const delivered = traffic.delivered;
    const executed = replicas[0]?.status().commands ?? 0;
    world.run(SECOND);
    const spent = processorSeconds() - start;
    const messages = traffic.delivered - delivered;
    const batches = (replicas[0]?.status().commands ?? 0) - executed;
    print(`second ${second + 1}: ${batches} batches, ${(messages / 1e6).toFixed(2)} M messages,`);
    print(` ${spent.toFixed(2)} s of processor: ${(messages / spent / 1e6).toFixed(2)} M messages/s\n`);
  }
  const { rss, heapUsed } = process.memoryUsage();
  print(`trace ${world.trace.hash}, ${world.engine.happened} events, ${world.reports.length} reports,`);
  print(` ${megabytes(heapUsed)} of heap, ${megabytes(rss)} resident\n`);
}

function print(text: string): void {
  process.stdout.write(text);
}

const [name = "destiny", replicas = "301", rate = "1000", seconds = "2", mode = "exact"] =
  process.argv.slice(2);
run(name, Number(replicas), { rate: Number(rate), seconds: Number(seconds) }, mode === "aggregated");

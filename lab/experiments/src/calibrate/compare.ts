import { present } from "@destiny/core/kernel/invariant";
import { newClusterParameters } from "@destiny/core/parameters";
import { Placement } from "@destiny/operator/local/placement";
import { loadedProtocol } from "@destiny/protocols/catalogue";
import type { CostProfile } from "@destiny/simulator/machine/cost-profile";
import { priceList } from "@destiny/simulator/machine/tariff";
import { REQUEST_BYTES } from "../load/null-service.ts";
import { closedLoad, type Scenario } from "../run/scenario.ts";
import { simulateWith } from "../run/simulate.ts";
import { medianOf } from "../statistics/numbers.ts";
import { withListCertificates, withLoneCertificates } from "./certificates.ts";
import { type Configuration, PAYLOAD_BYTES } from "./configurations.ts";

/** What a real or a simulated cluster showed. */
export interface Shown {
  /** Commands per second. */
  readonly throughput: number;
  readonly latencyMs: { readonly mean: number; readonly p50: number; readonly max: number };
  /** Micros of replicas' processors per command; null if nobody knows. */
  readonly cpuPerCommand: number | null;
  /** The same of the replicas' event loops alone, and of the clients. */
  readonly loopPerCommand?: number | null;
  readonly clientsPerCommand?: number | null;
  /** Across a WAN, the median latency in each region that has clients. */
  readonly regionsMs?: Readonly<Record<string, number>>;
  /** Of a real cluster across a WAN; null if its protocol changes the view with every block. */
  readonly viewChanges?: number | null;
}

/** How a real cluster did, on a machine with so many processors. */
export interface Measured {
  readonly configuration: Configuration;
  readonly real: Shown;
  readonly processors: number;
}

/** What the model says, and by how much it is off: 0.1 is 10 % too much. */
export interface Comparison {
  readonly simulated: Shown;
  readonly errors: Readonly<Record<"throughput" | "latency", number> & Record<"cpu" | "loop", number | null>>;
}

const SECOND = 1_000_000;
const COMMAND_BYTES = PAYLOAD_BYTES + 18;
/** There and back between two processes of one machine, in milliseconds. */
const LOOPBACK = "uniform:0.1";

/** Simulates what the real cluster was: replicas and clients on one machine's processors, with one disk. */
function simulated({ configuration, processors }: Measured, profile: CostProfile): Shown {
  const { wan, replicas, bundle } = configuration;
  const machine = machineOf(profile, configuration, processors);
  const placement = wan === undefined ? undefined : new Placement(wan);
  const outcome = simulateWith(
    {
      profile: machine,
      together: true,
      ...(placement && { coordinatorOf: (region: number) => placement.coordinatorOf(region, replicas) }),
    },
    scenarioOf(configuration),
  );
  const cpu = outcome.roles.reduce((sum, { replicas, cpuSeconds }) => {
    return sum + replicas * Object.values(cpuSeconds).reduce((a, b) => a + b, 0);
  }, 0);
  const loops = outcome.roles.reduce((sum, { replicas, busy }) => sum + replicas * busy.loop, 0);
  const { sign, verify } = priceList(machine, true);
  const { throughput, latencyMs, executed } = outcome;
  const regions = Object.entries(outcome.regions).filter(([, region]) => region.throughput > 0);
  return {
    throughput,
    latencyMs,
    cpuPerCommand: executed === 0 ? null : (cpu * SECOND) / executed,
    loopPerCommand: executed === 0 ? null : (loops * SECOND) / throughput,
    clientsPerCommand: (sign.beside.ofBytes(bundle * COMMAND_BYTES) + verify.beside.ofBytes(0)) / bundle,
    ...(placement && {
      regionsMs: Object.fromEntries(regions.map(([name, each]) => [name, each.latencyMs.p50])),
    }),
  };
}

function machineOf(profile: CostProfile, configuration: Configuration, processors: number): CostProfile {
  const { protocol, replicas, certificates, wan } = configuration;
  const faults = present(loadedProtocol(protocol), "a protocol of the catalogue").faults(replicas);
  const { lanes } = profile;
  const bls = wan === undefined ? profile : withLoneCertificates(profile);
  return {
    ...(certificates === "list" ? withListCertificates(profile, faults) : bls),
    processors: { count: processors, workers: processors, shared: true, source: "the measured machine" },
    // One sync of the log makes a record and its counter durable (docs/design.md#the-log), so a replica waits only
    // once.
    disk: { micros: Math.max(1, lanes.delayMicros), source: lanes.source },
    lanes: { ...lanes, delayMicros: 0 },
  };
}

/**
 * The overhead at low load, where V8 has not compiled the code and caches are cold. One number for all
 * clusters: with it, the model's processor time is too high for half of the clusters and too low for the
 * others. No latency enters this number.
 */
export function coldOverheadOf(profile: CostProfile, compared: readonly Comparison[]): number {
  const ratios = compared.flatMap(({ errors }) => (errors.cpu === null ? [] : [1 / (1 + errors.cpu)]));
  return profile.overhead.factor * (ratios.length === 0 ? 1 : medianOf(ratios));
}

/** The model's answer for a real cluster, and the difference. */
export function compare(profile: CostProfile, measured: Measured): Comparison {
  const { real } = measured;
  const model = simulated(measured, profile);
  const error = (mine: number, theirs: number): number => mine / theirs - 1;
  const ifKnown = (mine?: number | null, theirs?: number | null): number | null =>
    mine && theirs ? error(mine, theirs) : null;
  return {
    simulated: model,
    errors: {
      throughput: error(model.throughput, real.throughput),
      latency: error(model.latencyMs.mean, real.latencyMs.mean),
      cpu: ifKnown(model.cpuPerCommand, real.cpuPerCommand),
      loop: ifKnown(model.loopPerCommand, real.loopPerCommand),
    },
  };
}

/** The parameters are those of a new real cluster; a batch is full at the same number of commands. */
function scenarioOf(configuration: Configuration): Scenario {
  const { protocol, replicas, clients, bundle, batch, wan, warmUp, duration } = configuration;
  const parameters = newClusterParameters(replicas, { replies: "proven" });
  const requests = Math.ceil((batch ?? parameters.batchBytes / COMMAND_BYTES) / bundle);
  // Across a WAN, protocols adapt their waiting over seconds, so the simulation lasts as long as the real run.
  const [from, to] = wan === undefined ? [0.5, 0.5 + duration / 2] : [warmUp, warmUp + duration];
  return {
    protocol,
    replicas,
    seed: 1,
    warmUp: from * SECOND,
    duration: to * SECOND,
    wan: wan ?? LOOPBACK,
    profile: "modern",
    without: ["bandwidth", "jitter"],
    events: [],
    exact: true,
    batch: bundle * requests,
    bundle,
    payloadBytes: PAYLOAD_BYTES,
    load: closedLoad(clients, 1, wan ?? LOOPBACK),
    parameters: { ...parameters, batchBytes: requests * REQUEST_BYTES },
  };
}

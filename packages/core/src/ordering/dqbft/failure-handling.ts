import type { Jobs } from "../../effects/jobs.ts";
import { Port } from "../../effects/port.ts";
import { ROOT } from "../../kernel/ids.ts";
import type { OrdererContext } from "../orderer.ts";
import { relayFanout } from "../passing-on.ts";
import type { DqbftRecipe } from "./authenticator.ts";
import { EvidenceReview } from "./evidence-review.ts";
import { FailureDetector } from "./failure-detector.ts";
import { GapFilling } from "./gap-filling.ts";
import { Reinstatement } from "./reinstatement.ts";
import { Relays } from "./relays.ts";
import type { DqbftState } from "./state.ts";
import { Timer } from "./timers.ts";

/** A slot is late, and its header is relayed, after the suspicion delay divided by this number. */
const RELAYS_PER_SUSPICION = 4;

/**
 * The inputs from which DQBFT's components are built. `port` (the outlet for messages and timers) and `jobs`
 * (the requests to the signer) belong to the orderer as a whole, not to one of its agreement instances.
 */
export interface DqbftEnvironment {
  readonly recipe: DqbftRecipe;
  readonly context: OrdererContext;
  readonly port: Port;
  readonly jobs: Jobs;
}

/**
 * The components that detect faulty replicas and complete the slots that these replicas leave
 * unfinished. Each component calls only the components listed above it.
 */
export interface FailureHandling {
  readonly gapFilling: GapFilling;
  readonly detector: FailureDetector;
  readonly relays: Relays;
  readonly evidenceReview: EvidenceReview;
  readonly reinstatement: Reinstatement;
}

/** Creates the parts of {@link FailureHandling} in the order of their dependencies. */
export function createFailureHandling(environment: DqbftEnvironment, state: DqbftState): FailureHandling {
  const { context, port, jobs } = environment;
  const { self, faults, parameters, hash } = context;
  const { instances, log, assignments } = state;
  const rootPort = new Port(context.outbox, ROOT);
  const window = parameters.disseminationWindow;
  const gapFilling = new GapFilling({ self, faults, hash, port, rootPort, instances, log, window });
  const detector = new FailureDetector({
    context,
    port,
    jobs,
    timer: Timer.Blame,
    instances,
    log,
    assignments,
    gapFilling,
  });
  const relays = createRelays(environment, state, detector);
  const evidenceReview = new EvidenceReview({
    port,
    timer: Timer.Grace,
    delay: parameters.graceDelay,
    instances,
    show: (instance) => relays.showView(instance),
    accuse: (instance, view) => detector.accuse(instance, view),
  });
  const reinstatement = createReinstatement(environment, state, detector);
  return { gapFilling, detector, relays, evidenceReview, reinstatement };
}

function createRelays(
  { context, port }: DqbftEnvironment,
  { authenticator, instances, headers, log }: DqbftState,
  detector: FailureDetector,
): Relays {
  const { self, faults, parameters } = context;
  return new Relays({
    self,
    n: faults.n,
    port,
    timer: Timer.Relay,
    transit: context.transit,
    delay: Math.ceil(parameters.suspicionDelay / RELAYS_PER_SUSPICION),
    fanout: relayFanout(faults.n),
    instances,
    headers,
    log,
    answersPulls: authenticator.answersPulls,
    isBehind: () => context.superior.behind,
    unordered: (instance) => detector.awaitOrder(instance),
  });
}

function createReinstatement(
  { context, port, jobs }: DqbftEnvironment,
  { instances }: DqbftState,
  detector: FailureDetector,
): Reinstatement {
  const { self, faults, hash, members, parameters } = context;
  return new Reinstatement({
    self,
    faults,
    hash,
    members,
    port,
    jobs,
    rejoinTimer: Timer.Rejoin,
    grantTimer: Timer.Grant,
    delay: parameters.reinstatementDelay,
    instances,
    granted: (instance) => detector.reinstated(instance),
    joinComplaints: (instance) => detector.joinComplaints(instance),
  });
}

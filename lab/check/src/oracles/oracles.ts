import type { Digest, ReplicaId } from "@destiny/core/kernel/ids";
import { rulesOf } from "@destiny/core/kernel/rules";
import type { RulebookContext } from "@destiny/core/ordering/orderer";
import { identityOf, sessionOf } from "@destiny/core/wire/clients/client-id";
import { Request } from "@destiny/core/wire/clients/request";
import type { Approval } from "@destiny/core/wire/members/approval";
import type { AssignRequest } from "@destiny/core/wire/peers/messages";
import {
  assignStatement,
  lastingOf,
  requestStatement,
  signerApprovalStatement,
} from "@destiny/core/wire/statement";
import { valueHash } from "@destiny/simulator/trust/value-hash";
import { hasOwnSigner } from "../byzantine/intruder.ts";
import type { Harness } from "../harness/harness.ts";
import { type Observer, switchable } from "../harness/observer.ts";
import { intrudersIn, rottenIn } from "../plan/decisions.ts";
import { type ApplicationOracles, setUpApplicationOracles } from "./application-oracles.ts";
import { Certificates } from "./certificates.ts";
import { CheckpointRoots } from "./checkpoint-roots.ts";
import { CollectedProofs } from "./collected-proofs.ts";
import { Counters } from "./counters.ts";
import { Durability } from "./durability.ts";
import { ExpectedOrder, ProtocolRules } from "./expected-order.ts";
import { GenuineRequests } from "./genuine-requests.ts";
import { GlobalLog, type LogEntry } from "./global-log.ts";
import { Memberships } from "./memberships.ts";
import type { ModelEpoch } from "./model/model-epoch.ts";
import { SequentialModel } from "./model/sequential-model.ts";
import { NewViews } from "./new-views.ts";
import { adviceOnDecisions, OwnProofs } from "./own-proofs.ts";
import { Amplification } from "./resources/amplification.ts";
import { Memory } from "./resources/memory.ts";
import { Restarts } from "./restarts.ts";
import { SignedProofs } from "./signed-proofs.ts";
import { Views } from "./views.ts";
import { VoteLedger } from "./vote-ledger.ts";

/** Every oracle that watches a run while it goes on. */
export interface Oracles {
  readonly observers: readonly Observer[];
  readonly log: GlobalLog;
  readonly model: SequentialModel;
  readonly votes: VoteLedger;
  readonly views: Views;
  readonly amplification: Amplification;
  readonly members: Memberships;
  readonly genuine: GenuineRequests;
  /** Null unless the plan has applications and no changes. */
  readonly applications: ApplicationOracles | null;
}

/** The place of a harness in a cluster that changes. */
export interface EpochContext {
  readonly epoch: ModelEpoch;
  /** By replica: the boot epoch that the epoch's description names. */
  readonly bootEpochs: readonly number[];
  readonly previous: Oracles | undefined;
}

export function setUpOracles(harness: Harness, context?: EpochContext): Oracles {
  const { faulty, faults, parameters } = harness;
  const { n } = faults;
  const liars = faults.kind === "hybrid" ? withoutRotten(harness) : faulty;
  const { quorum, fast, vouched, stable } = harness.majorities;
  const partitioned = (): boolean => harness.partitioned;
  const genuine = genuineOf(harness, context?.previous?.genuine);
  const members = membershipsOf(harness, context?.bootEpochs);
  const model = modelOf(harness, genuine, members, context);
  const hasApplications = harness.plan.applications === true && context === undefined;
  const applications = hasApplications ? setUpApplicationOracles(harness, model) : null;
  const votes = new VoteLedger(n, quorum, members, faults.kind === "hybrid");
  const certified = { n, faulty, votes, quorum, vouched, stable };
  const collected = new CollectedProofs({ ...certified, fast });
  const own = new OwnProofs(certified);
  const order = expectedOrder(harness, votes, [collected, own]);
  const grown = (entry: LogEntry, replica: ReplicaId): void => {
    if (hasOwnSigner(harness)) return;
    order.grow(entry, replica);
    model.grow(entry, replica);
  };
  const log = new GlobalLog({ faulty: liars, partitioned, grown });
  const views = new Views({
    n,
    faulty,
    trusted: faults.kind === "hybrid",
    position: (replica) => harness.status(replica),
  });
  const slots = Math.max(parameters.orderWindow, parameters.disseminationWindow);
  const amplification = new Amplification({ n, faulty, slots });
  const all = [
    genuine,
    votes,
    order,
    log,
    ...(applications?.observers ?? []),
    model,
    views,
    new CheckpointRoots(faulty),
    new NewViews({ n, faulty, partitioned, certified: (instance) => votes.certifiedIn(instance) }),
    new Certificates(certified),
    new SignedProofs(certified),
    collected,
    own,
    ...diskOracles(harness),
    amplification,
    memoryOracle(harness),
  ];
  const observers = switchedByIntruder(harness, all, log);
  return { log, model, votes, views, amplification, members, genuine, applications, observers };
}

function memoryOracle(harness: Harness): Memory {
  const { faults, faulty, parameters, ordering } = harness;
  return new Memory({
    n: faults.n,
    faulty,
    parameters,
    ordering,
    holdings: (replica) => harness.holdings(replica),
  });
}

/** The oracles for what must be durable, and when. */
function diskOracles(harness: Harness): Observer[] {
  const { faulty, world } = harness;
  return [
    new Counters({ faulty, durable: (...slot) => harness.durableProposals(...slot) }),
    new Durability(
      (replica) => world.host(replica).disk,
      (replica) => harness.hasEmbeddedSigner(replica),
    ),
    new Restarts(faulty, (replica) => world.host(replica)),
  ];
}

/** Where an intruder can get a signer of its own, all oracles but the log stop watching at that moment. */
function switchedByIntruder(harness: Harness, all: readonly Observer[], log: GlobalLog): readonly Observer[] {
  if (intrudersIn(harness.plan.decisions).size === 0) return all;
  return all.map((each) => (each === log ? log : switchable(each, () => hasOwnSigner(harness))));
}

function modelOf(
  harness: Harness,
  genuine: GenuineRequests,
  members: Memberships,
  context: EpochContext | undefined,
): SequentialModel {
  const { faults, faulty, parameters, majorities } = harness;
  return new SequentialModel({
    n: faults.n,
    faulty,
    partitioned: () => harness.partitioned,
    isGenuine: (request) => genuine.has(request),
    isRequested: (reassignment) => genuine.hasReassignment(reassignment),
    clientsMax: parameters.clientsMax,
    level: parameters,
    members,
    isApproval: (approval, replacement) => isApproval(harness, approval, replacement),
    epoch: context?.epoch,
    played: harness.played,
    work: harness.plan.applications === true ? harness.work : undefined,
    previous: context?.previous?.model,
    time: {
      hostKeys: harness.clockKeys,
      hasOtherRounds: harness.plan.applications !== true || harness.played?.hasBackgroundWork,
      hasOneTree: rulesOf(parameters).oneTree,
      isMoving: (replica) => harness.status(replica).move !== undefined,
      readingsNeeded: majorities.faulty + 1,
      batchEpoch: context?.epoch.number ?? 0,
      pipeline: parameters.pipeline,
    },
  });
}

function expectedOrder(
  harness: Harness,
  votes: VoteLedger,
  proofs: readonly (CollectedProofs | OwnProofs)[],
): ExpectedOrder | ProtocolRules {
  const { faults, parameters, ordering } = harness;
  const certified: RulebookContext["certified"] = (instance, seq, replica) => {
    for (const each of proofs) each.executed(replica, instance, seq);
    return votes.certifiedTo(replica, instance, seq);
  };
  const rulebook = ordering.rulebook?.({ faults, hash: valueHash, certified });
  if (rulebook !== undefined) return new ProtocolRules(rulebook);
  return new ExpectedOrder({
    n: faults.n,
    partitioned: () => harness.partitioned,
    certified,
    entriesMax: parameters.orderEntriesMax,
    referencesMax: parameters.referencesPerInstanceMax,
    advice: adviceOnDecisions(ordering.messages),
  });
}

function genuineOf(harness: Harness, previous: GenuineRequests | undefined): GenuineRequests {
  return new GenuineRequests({
    previous,
    n: harness.faults.n,
    clientAt: (address) => harness.clientAt(address),
    isSigned: (message) => isSigned(harness, message),
    hostKeys: harness.allHostKeys,
  });
}

function membershipsOf(harness: Harness, first: readonly number[] | undefined): Memberships {
  const { hostKeys, faults, plan, world } = harness;
  const intruders = intrudersIn(plan.decisions);
  const newest = (replica: ReplicaId): number => 1 + harness.lost(replica) + Number(intruders.has(replica));
  const { administrators } = world.trust;
  return new Memberships({ n: faults.n, hostKeys, first, newest, administrators });
}

/**
 * Faulty replicas whose executions prove nothing. Where every record of the log has a certificate that the
 * disk cannot make up, rot is noticed: a replica may lose what rotted, and must not execute anything else.
 */
function withoutRotten({ faulty, plan }: Harness): ReadonlySet<ReplicaId> {
  const rotten = rottenIn(plan.decisions);
  return new Set([...faulty].filter((replica) => !rotten.has(replica)));
}

function isApproval({ world }: Harness, { key, signature }: Approval, replacement: Digest): boolean {
  const statement = signerApprovalStatement(lastingOf(world.trust.preamble), replacement);
  return Buffer.compare(world.trust.clientSigner(key)(statement), signature) === 0;
}

function isSigned({ world }: Harness, message: Request | AssignRequest): boolean {
  const { trust } = world;
  const preamble = lastingOf(trust.preamble);
  const statement =
    message instanceof Request
      ? requestStatement(preamble, message.digest)
      : assignStatement(preamble, message.coordinator, message.nonce, sessionOf(message.client));
  return Buffer.compare(trust.clientSigner(identityOf(message.client))(statement), message.signature) === 0;
}

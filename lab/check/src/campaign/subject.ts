import type { Protocol } from "@destiny/core/catalogue";
import { present } from "@destiny/core/kernel/invariant";
import type { ReplyStyle } from "@destiny/core/replica/execution/executor";
import { loadedProtocol } from "@destiny/protocols/catalogue";
import { BEHAVIOUR_NAMES } from "../byzantine/catalogue.ts";
import { CLIENT_BEHAVIOUR_NAMES } from "../byzantine-clients/catalogue.ts";
import { runWithChanges } from "../epochs/run-with-changes.ts";
import { majorities } from "../oracles/arithmetic.ts";
import { drawPlan } from "../plan/draw.ts";
import { withApplications } from "../plan/draw-applications.ts";
import { withChanges } from "../plan/draw-changes.ts";
import { withConnections } from "../plan/draw-connections.ts";
import { withIntruder } from "../plan/draw-intruder.ts";
import { withThinLinks } from "../plan/draw-links.ts";
import type { Plan } from "../plan/plan.ts";
import { type RunResult, run } from "../run/run.ts";

/** The protocol that a campaign tests, possibly with a planted bug, and the size of the cluster. */
export interface Subject {
  readonly protocol: Protocol;
  readonly n: number;
  /** `c` of SBFT; 0 if absent. The protocol must have a fast path then, and f above 0 with so many. */
  readonly slow?: number;
  /** How clients are answered; as in the protocol's paper if absent. */
  readonly replies?: ReplyStyle | undefined;
  /** Whether plans also have clocks, readers of events, transactions and leases; they have none if absent. */
  readonly applications?: boolean | undefined;
  /** Whether plans also change members, keys and versions; they do not if absent. */
  readonly changes?: boolean | undefined;
  /** Whether clients also connect again and share keys, and replicas lie to them; not if absent. */
  readonly connections?: boolean | undefined;
  /**
   * Whether replicas are behind thin links, and clients send a burst. Not with the three options above, or an
   * intruder.
   */
  readonly links?: boolean | undefined;
  /**
   * Whether a new signer needs approvals; `embedded` if absent. External
   * signers are for hybrid protocols, without `changes`.
   */
  readonly signers?: "embedded" | "external" | undefined;
  /**
   * Whether an intruder takes the place of the faulty replicas. For hybrid protocols with an odd n, without
   * `changes`.
   */
  readonly intruder?: boolean | undefined;
  /** Whether the callers of `callers-campaign.ts` are certified users and their issuers. */
  readonly users?: boolean | undefined;
  /** Whether their service has jobs, recurring commands and messages. */
  readonly background?: boolean | undefined;
  /** Behaviours of Byzantine replicas; all of the catalogue if absent. */
  readonly behaviours?: readonly string[];
  /** Behaviours of Byzantine clients; all of the catalogue if absent. */
  readonly clientBehaviours?: readonly string[];
  /** Whether replicas may stop for good or lose their disks; they may if absent. */
  readonly permanent?: boolean;
}

/** A subject that processes can tell each other, and a command line can say. */
export interface NamedSubject
  extends Omit<Subject, "protocol" | "behaviours" | "clientBehaviours" | "permanent"> {
  /** Name of a protocol of the catalogue. */
  readonly protocol: string;
  readonly slow: number;
  /** Whether the seeds are those of `callers-campaign.ts`, which takes none of the other options. */
  readonly callers?: boolean | undefined;
}

/** The subject for a protocol's name: the unchanged protocol, with all kinds of fault. */
export function subjectOf({ protocol, ...others }: NamedSubject): Subject {
  return { ...others, protocol: present(loadedProtocol(protocol), "a protocol of this name") };
}

/** The result of one seed. It includes the plan only after a violation. */
export interface SeedResult extends RunResult {
  readonly seed: number;
}

/** One in this many seeds runs twice, and both runs must be identical. */
const TWICE_IN = 20;

export function planOf(subject: Subject, seed: number): Plan {
  const { protocol, n, replies, permanent = true } = subject;
  const { behaviours = BEHAVIOUR_NAMES, clientBehaviours = CLIENT_BEHAVIOUR_NAMES } = subject;
  // A user's protocol may derive `c` from n.
  const { kind, c: slow } = protocol.faults(n, subject.slow ?? 0);
  const plan = drawPlan({
    protocol: protocol.name,
    kind,
    n,
    slow,
    seed,
    behaviours,
    clientBehaviours,
    permanent,
  });
  const maxFaulty = majorities(kind, n, slow).faulty;
  const styled = replies === undefined ? plan : { ...plan, parameters: { ...plan.parameters, replies } };
  const linked = subject.links === true ? withThinLinks(styled) : styled;
  const whole = subject.applications === true ? withApplications(plan, maxFaulty) : linked;
  const changing = subject.changes === true ? withChanges(whole, maxFaulty) : whole;
  const connected = subject.connections === true ? withConnections(changing, maxFaulty) : changing;
  if (subject.changes === true) return connected;
  const attacked = subject.intruder === true ? withIntruder(connected) : connected;
  return subject.signers === "external" ? { ...attacked, signers: "external" } : attacked;
}

export function playSeed(subject: Subject, seed: number): SeedResult {
  const plan = planOf(subject, seed);
  const outcome = playPlan(subject, plan);
  return isPlayedTwice(seed, outcome)
    ? compared(seed, outcome, playPlan(subject, plan))
    : { ...outcome, seed };
}

export function isPlayedTwice(seed: number, { finding }: RunResult): boolean {
  return finding === null && seed % TWICE_IN === 0;
}

/** S13: the result of a seed that was played twice. */
export function compared(seed: number, outcome: RunResult, again: RunResult): SeedResult {
  outcome.tally.add("seeds played twice");
  if (again.traceHash === outcome.traceHash) return { ...outcome, seed };
  const message = `the same seed gave the traces ${outcome.traceHash} and ${again.traceHash}`;
  return { ...outcome, seed, finding: { oracle: "S13 determinism", message, at: 0, event: 0 } };
}

/** Plays a plan, drawn or shrunk. */
export function playPlan({ protocol }: Subject, plan: Plan): RunResult {
  return (plan.changes === true ? runWithChanges : run)({ plan, protocol });
}

/** The options of a subject that choose the kind of its plans. */
export function variantOf(subject: Partial<NamedSubject>): Omit<NamedSubject, "protocol" | "n" | "slow"> {
  const { replies, applications, changes, connections, links, signers, intruder } = subject;
  const { callers, users, background } = subject;
  return {
    replies,
    applications,
    changes,
    connections,
    links,
    callers,
    users,
    background,
    signers,
    intruder,
  };
}

import type { Micros, ReplicaId } from "@destiny/core/kernel/ids";
import { present } from "@destiny/core/kernel/invariant";
import type { Random } from "@destiny/core/kernel/random";
import type { Parameters } from "@destiny/core/parameters";
import type { LogSizes } from "@destiny/simulator/disk/logged-disk";
import type { Delays } from "@destiny/simulator/machine/fixed-delays";
import type { MeshOptions } from "@destiny/simulator/network/mesh";
import type { Decision } from "./decisions.ts";

/**
 * The data that determines a run on every machine. The decisions are the parts that shrinking may remove, and
 * the rest is the setup.
 */
export interface Plan {
  /** Name of the protocol, for people: the runner is given the protocol itself. */
  readonly protocol: string;
  readonly n: number;
  readonly seed: number;
  readonly parameters: Partial<Parameters>;
  readonly delays: Delays;
  /** A message's delay between any two parties: from `min` up to, but not including, `max`. */
  readonly latency: { readonly min: Micros; readonly max: Micros };
  /** Absent in stored plans whose replicas measure no links, and whose clients send no inquiries. */
  readonly links?: MeshOptions;
  /**
   * Slots of each instance below the watermark that disks keep for peers who come late: others must transfer
   * the state.
   */
  readonly historySlots: number;
  /** Present if replicas keep their records in the node's log. Otherwise they have a lighter model of it. */
  readonly log?: LogPlan;
  /** Whether every receiver gets its own copy of a message, made of bytes, instead of the sender's object. */
  readonly overTheWire: boolean;
  /** How long clients wait before they do more; doubles. */
  readonly retryMicros: Micros;
  /** By client: its first coordinator. */
  readonly homes: readonly ReplicaId[];
  /** When the trouble ends: from here on every fault is over but those of faulty replicas. */
  readonly troubleMicros: Micros;
  readonly decisions: readonly Decision[];
  /** Whether replicas have clocks, and the oracles for the agreed time, events and transactions watch. */
  readonly applications?: true;
  /**
   * Whether the cluster accepts changes, and the oracles for epochs watch. Decisions then name machines, not
   * positions.
   */
  readonly changes?: true;
  /** Whether clients connect again and share keys, and replicas lie to them. */
  readonly connections?: true;
  /** Whether a workload on the shipped client and gateway takes the place of the clients. */
  readonly callers?: true;
  /** Whether those callers are certified users and their issuers. */
  readonly users?: true;
  /** Whether the service of those callers has jobs, recurring commands and messages. */
  readonly background?: true;
  /** Whether a faulty replica gets all reads without a slot, as a relay can, and power fails after writes. */
  readonly forgesVouches?: true;
  /** Whether the workload causes all faults and lies itself, each at the moment of a call. */
  readonly isDirected?: true;
  /** Whether the callers use tables, whose second version runs from the start or from the first change. */
  readonly tables?: "founded" | "upgraded";
  /** Present if the signers are external, so that a new one needs the approval of administrators. */
  readonly signers?: "external";
  /** A low limit on the replies that replicas keep. */
  readonly keptBytesMax?: number;
}

/** How the replicas of a run keep their logs. */
export interface LogPlan extends LogSizes {
  /** Whether correct replicas have embedded signers, unless the plan says that signers are external. */
  readonly hasCounters: boolean;
}

/** The options with which a plan is drawn from a seed. */
export interface DrawOptions {
  readonly protocol: string;
  readonly kind: "byzantine" | "hybrid";
  readonly n: number;
  /** `c` of SBFT; 0 for any other protocol. */
  readonly slow: number;
  readonly seed: number;
  /** Behaviours to choose from for replicas that are to be Byzantine; none if empty. */
  readonly behaviours: readonly string[];
  /** Behaviours to choose from for Byzantine clients; none if empty. */
  readonly clientBehaviours: readonly string[];
  /** Whether replicas may stop permanently or lose their disks. Only for protocols that survive both. */
  readonly permanent: boolean;
}

/** The inputs for drawing the parts of a plan. */
export interface DrawContext extends DrawOptions {
  readonly maxFaulty: number;
  readonly troubleMicros: Micros;
  /** A stream of its own for this part: whether another part is drawn changes nothing here. */
  readonly random: Random;
}

/** Whether the plan has a client table so small that clients are evicted. */
export function evictsClients({ parameters }: Plan): boolean {
  return parameters.clientsMax !== undefined;
}

export function oneOf<const T>(choices: readonly T[], random: Random): T {
  return present(choices[random.below(choices.length)], "something to choose from");
}

export function shuffled(n: number, random: Random): ReplicaId[] {
  const order = Array.from({ length: n }, (_, replica) => replica);
  for (let last = n - 1; last > 0; last -= 1) {
    const other = random.below(last + 1);
    const drawn = order[other] ?? 0;
    order[other] = order[last] ?? 0;
    order[last] = drawn;
  }
  return order;
}

import { hybster } from "./agreement/hybster/hybster.ts";
import { linearHybster } from "./agreement/linear-hybster/linear-hybster.ts";
import { pbft } from "./agreement/pbft/pbft.ts";
import { sbft } from "./agreement/sbft/sbft.ts";
import { FaultModel } from "./kernel/fault-model.ts";
import { dispel } from "./ordering/dispel/dispel.ts";
import { dqbft } from "./ordering/dqbft/dqbft.ts";
import { hotstuff } from "./ordering/hotstuff/hotstuff.ts";
import { mirbft } from "./ordering/mirbft/mirbft.ts";
import type { OrderingProtocol } from "./ordering/orderer.ts";
import { prime } from "./ordering/prime/prime.ts";
import { rcc } from "./ordering/rcc/rcc.ts";
import { single } from "./ordering/single/single.ts";
import type { ProtocolSource } from "./own/definition.ts";
import type { ReplyStyle } from "./replica/execution/executor.ts";

/** A protocol that a cluster can run: its name, its fault model, its ordering and its style of replies. */
export interface Protocol {
  readonly name: string;
  readonly summary: string;
  /**
   * The fault model for n replicas. `slow` replicas may be slow without ending the fast path. `slow` defaults
   * to 0, and protocols without a fast path ignore it.
   */
  faults(n: number, slow?: number): FaultModel;
  readonly ordering: OrderingProtocol;
  /** How clients are answered (dqbft.md 4.4, Replies). */
  readonly replies: ReplyStyle;
  /** Whether the protocol has a fast path, which needs certificates of all but c replicas (sbft.md 1). */
  readonly fastPath?: true;
  /**
   * Whether the simulator charges for a MAC on every message, even a signed one, as the protocol's paper
   * prescribes.
   */
  readonly macs?: true;
  /** The file from which a user's protocol was loaded; absent for other protocols. */
  readonly source?: ProtocolSource;
}

const PBFT = pbft({ authentication: "mac" });

/** All built-in protocols. No other file lists them all. */
export const CATALOGUE: readonly Protocol[] = [
  {
    name: "destiny",
    summary: "DQBFT over Linear Hybster (paper section 4)",
    faults: (n) => FaultModel.hybrid(n),
    ordering: dqbft({ disseminate: linearHybster, order: linearHybster }),
    replies: "proven",
  },
  {
    name: "single-linear-hybster",
    summary: "Linear Hybster with one primary (paper section 4.2)",
    faults: (n) => FaultModel.hybrid(n),
    ordering: single(linearHybster),
    replies: "proven",
  },
  {
    name: "dqhybster",
    summary: "DQBFT over Hybster (paper section 5)",
    faults: (n) => FaultModel.hybrid(n),
    ordering: dqbft({ disseminate: hybster, order: hybster }),
    replies: "plain",
  },
  {
    name: "single-hybster",
    summary: "Hybster with one primary",
    faults: (n) => FaultModel.hybrid(n),
    ordering: single(hybster),
    replies: "plain",
  },
  {
    name: "dqpbft",
    summary: "DQBFT over PBFT, without trusted subsystems (paper section 3)",
    faults: (n) => FaultModel.byzantine(n),
    ordering: dqbft({ disseminate: PBFT, order: PBFT }),
    macs: true,
    replies: "plain",
  },
  {
    name: "single-pbft",
    summary: "PBFT with one primary, messages authentic by their channels",
    faults: (n) => FaultModel.byzantine(n),
    ordering: single(PBFT),
    macs: true,
    replies: "plain",
  },
  {
    name: "single-pbft-signed",
    summary: "PBFT with one primary and signed messages",
    faults: (n) => FaultModel.byzantine(n),
    ordering: single(pbft({ authentication: "signature" })),
    replies: "plain",
  },
  {
    name: "dqsbft",
    summary: "DQBFT over SBFT (paper section 5)",
    faults: (n, slow) => FaultModel.byzantine(n, slow),
    ordering: dqbft({ disseminate: sbft, order: sbft }),
    replies: "proven",
    fastPath: true,
  },
  {
    name: "single-sbft",
    summary: "SBFT with one primary: a fast path of all, and a linear slow path",
    faults: (n, slow) => FaultModel.byzantine(n, slow),
    ordering: single(sbft),
    replies: "proven",
    fastPath: true,
  },
  {
    name: "chained-hotstuff",
    summary: "Chained HotStuff: one chain of blocks, another leader for each",
    faults: (n) => FaultModel.byzantine(n),
    ordering: hotstuff,
    replies: "plain",
  },
  {
    name: "rcc",
    summary: "RCC over PBFT: every replica coordinates, and batches execute in rounds",
    faults: (n) => FaultModel.byzantine(n),
    ordering: rcc(PBFT),
    macs: true,
    replies: "plain",
  },
  {
    name: "rcc-sbft",
    summary: "RCC over SBFT",
    faults: (n, slow) => FaultModel.byzantine(n, slow),
    ordering: rcc(sbft),
    replies: "proven",
    fastPath: true,
  },
  {
    name: "mirbft",
    summary: "MirBFT over PBFT: many leaders in one log, and buckets of clients that go from one to the next",
    faults: (n) => FaultModel.byzantine(n),
    ordering: mirbft(PBFT),
    macs: true,
    replies: "plain",
  },
  {
    name: "prime",
    summary: "Prime over PBFT: batches of all replicas, ordered by a primary whose delay is measured",
    faults: (n) => FaultModel.byzantine(n),
    ordering: prime(PBFT),
    macs: true,
    replies: "plain",
  },
  {
    name: "dispel",
    summary: "Dispel: no leader, epochs that overlap",
    faults: (n) => FaultModel.byzantine(n),
    ordering: dispel,
    replies: "plain",
  },
];

/** The protocol of a new cluster for which none is chosen. It trusts no signer, and so survives an intruder. */
export const DEFAULT_PROTOCOL = "dqpbft";

/** The users' protocols that this process knows, by name. Only `own/register.ts` adds to them. */
export const OWN_PROTOCOLS: Map<string, Protocol> = new Map();

/** The protocol of this name, built in or registered, if there is one. */
export function findProtocol(name: string): Protocol | undefined {
  return CATALOGUE.find((protocol) => protocol.name === name) ?? OWN_PROTOCOLS.get(name);
}

/** The smallest size from `least` on at which a cluster of this protocol tolerates one fault. */
export function fewestReplicas(name: string, least: number): number {
  let n = least;
  while (findProtocol(name)?.faults(n, 0).f === 0) n += 1;
  return n;
}

/** The size of a new cluster for which none is chosen: 5 with trusted signers, and else the fewest of which one may fail. */
export function defaultReplicas(name: string): number {
  return fewestReplicas(name, findProtocol(name)?.faults(5).kind === "hybrid" ? 5 : 4);
}

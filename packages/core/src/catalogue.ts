import { linearHybster } from "./agreement/linear-hybster/linear-hybster.ts";
import { pbft } from "./agreement/pbft/pbft.ts";
import { FaultModel } from "./kernel/fault-model.ts";
import { present } from "./kernel/invariant.ts";
import { dqbft } from "./ordering/dqbft/dqbft.ts";
import type { OrderingProtocol } from "./ordering/orderer.ts";
import type { ProtocolSource } from "./own/definition.ts";
import type { ReplyStyle } from "./replica/execution/executor.ts";

/** What is known of a protocol without its code: its name, its fault model and its style of replies. */
export interface ProtocolFacts {
  readonly name: string;
  readonly summary: string;
  /**
   * The fault model for n replicas. `slow` replicas may be slow without ending the fast path. `slow` defaults
   * to 0, and protocols without a fast path ignore it.
   */
  faults(n: number, slow?: number): FaultModel;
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

/** A protocol that this process can run. */
export interface Protocol extends ProtocolFacts {
  readonly ordering: OrderingProtocol;
}

/** All built-in protocols. The code of those that only serve for comparisons is in `lab/protocols`. */
export const CATALOGUE: readonly ProtocolFacts[] = [
  {
    name: "destiny",
    summary: "DQBFT over Linear Hybster (paper section 4)",
    faults: (n) => FaultModel.hybrid(n),
    replies: "proven",
  },
  {
    name: "single-linear-hybster",
    summary: "Linear Hybster with one primary (paper section 4.2)",
    faults: (n) => FaultModel.hybrid(n),
    replies: "proven",
  },
  {
    name: "dqhybster",
    summary: "DQBFT over Hybster (paper section 5)",
    faults: (n) => FaultModel.hybrid(n),
    replies: "plain",
  },
  {
    name: "single-hybster",
    summary: "Hybster with one primary",
    faults: (n) => FaultModel.hybrid(n),
    replies: "plain",
  },
  {
    name: "dqpbft",
    summary: "DQBFT over PBFT, without trusted subsystems (paper section 3)",
    faults: (n) => FaultModel.byzantine(n),
    macs: true,
    replies: "plain",
  },
  {
    name: "single-pbft",
    summary: "PBFT with one primary, messages authentic by their channels",
    faults: (n) => FaultModel.byzantine(n),
    macs: true,
    replies: "plain",
  },
  {
    name: "single-pbft-signed",
    summary: "PBFT with one primary and signed messages",
    faults: (n) => FaultModel.byzantine(n),
    replies: "plain",
  },
  {
    name: "dqsbft",
    summary: "DQBFT over SBFT (paper section 5)",
    faults: (n, slow) => FaultModel.byzantine(n, slow),
    replies: "proven",
    fastPath: true,
  },
  {
    name: "single-sbft",
    summary: "SBFT with one primary: a fast path of all, and a linear slow path",
    faults: (n, slow) => FaultModel.byzantine(n, slow),
    replies: "proven",
    fastPath: true,
  },
  {
    name: "chained-hotstuff",
    summary: "Chained HotStuff: one chain of blocks, another leader for each",
    faults: (n) => FaultModel.byzantine(n),
    replies: "plain",
  },
  {
    name: "rcc",
    summary: "RCC over PBFT: every replica coordinates, and batches execute in rounds",
    faults: (n) => FaultModel.byzantine(n),
    macs: true,
    replies: "plain",
  },
  {
    name: "rcc-sbft",
    summary: "RCC over SBFT",
    faults: (n, slow) => FaultModel.byzantine(n, slow),
    replies: "proven",
    fastPath: true,
  },
  {
    name: "mirbft",
    summary: "MirBFT over PBFT: many leaders in one log, and buckets of clients that go from one to the next",
    faults: (n) => FaultModel.byzantine(n),
    macs: true,
    replies: "plain",
  },
  {
    name: "prime",
    summary: "Prime over PBFT: batches of all replicas, ordered by a primary whose delay is measured",
    faults: (n) => FaultModel.byzantine(n),
    macs: true,
    replies: "plain",
  },
  {
    name: "dispel",
    summary: "Dispel: no leader, epochs that overlap",
    faults: (n) => FaultModel.byzantine(n),
    replies: "plain",
  },
];

/** The protocol of a new cluster for which none is chosen. It trusts no signer, and so survives an intruder. */
export const DEFAULT_PROTOCOL = "dqpbft";

/** The protocols whose code this process has, by name. Others add to them through `lab/protocols`. */
export const LOADED_PROTOCOLS: Map<string, Protocol> = new Map();

/** The protocol of this name, built in or loaded from a file, if there is one. */
export function findProtocol(name: string): ProtocolFacts | undefined {
  return LOADED_PROTOCOLS.get(name) ?? CATALOGUE.find((protocol) => protocol.name === name);
}

/** Gives a built-in protocol its code. */
export function loadBuiltIn(name: string, ordering: OrderingProtocol): void {
  LOADED_PROTOCOLS.set(name, { ...present(findProtocol(name), "the catalogue has the protocol"), ordering });
}

const PBFT = pbft({ authentication: "mac" });
loadBuiltIn("dqpbft", dqbft({ disseminate: PBFT, order: PBFT }));
loadBuiltIn("destiny", dqbft({ disseminate: linearHybster, order: linearHybster }));

/** The smallest size from `least` on at which a cluster of this protocol tolerates one fault. */
export function fewestReplicas(name: string, least: number): number {
  let n = least;
  while (findProtocol(name)?.faults(n, 0).f === 0) n += 1;
  return n;
}

/** Whether the protocol is safe only while no signer is compromised. */
export function trustsSigners(protocol: ProtocolFacts): boolean {
  return protocol.faults(1).kind === "hybrid";
}

/** The size of a new cluster for which none is chosen: 5 with trusted signers, and else the fewest of which one may fail. */
export function defaultReplicas(name: string): number {
  const protocol = findProtocol(name);
  return fewestReplicas(name, protocol !== undefined && trustsSigners(protocol) ? 5 : 4);
}

import type { Micros, ReplicaId } from "@destiny/core/kernel/ids";
import type { EpochDecision, SabotageDecision } from "./epoch-decisions.ts";
import type { StoreOperation } from "./store-operations.ts";

export interface Span {
  readonly from: Micros;
  readonly until: Micros;
}

/** An event of a run that shrinking may remove. Times count from the start of the run. */
export type Decision =
  | CommandDecision
  | ConnectDecision
  | NetworkDecision
  | CrashDecision
  | StandstillDecision
  | SkewDecision
  | ClockDecision
  | ClockJumpDecision
  | ReaderDecision
  | GatewayDecision
  | ByzantineClientDecision
  | LossDecision
  | EpochDecision
  | FaultyDecision;

/** The value of a put is filled up to `bytes` with zeros. */
export type KeyedOperation =
  | { readonly type: "put"; readonly key: number; readonly value: number; readonly bytes?: number }
  | { readonly type: "get" | "delete"; readonly key: number };

/** A client submits a request. */
export interface CommandDecision {
  readonly kind: "command";
  readonly at: Micros;
  readonly client: number;
  readonly operations: readonly (KeyedOperation | StoreOperation)[];
}

/** A client closes its connection and opens a new one, which dials the replica at position `home` first. */
export interface ConnectDecision {
  readonly kind: "connect";
  readonly at: Micros;
  readonly client: number;
  /** The client whose first key the connection uses. */
  readonly keyOf: number;
  readonly home: ReplicaId;
  /** How far the connection's clock is ahead; null if the clock is stopped. */
  readonly clockOffsetMillis: number | null;
  readonly seed: number;
  /** Whether another connection has the same seed, and so the same session. */
  readonly isClone?: boolean;
}

/** Parcels are meddled with. `seed` is that of its own stream of randomness: no decision shifts another's. */
export type NetworkDecision = ChanceDecision | SlowLinkDecision | ThinLinkDecision | PartitionDecision;

/** Happens to parcels with a probability. */
export type ChanceDecision = Span & { readonly rate: number; readonly seed: number } & (
    | { readonly kind: "loss" | "duplication" | "replay" }
    | { readonly kind: "reorder" | "spikes"; readonly maxMicros: Micros }
  );

export type SlowLinkDecision = Span & {
  readonly kind: "slow-link";
  readonly link: ReplicaPair;
  readonly micros: Micros;
};

/**
 * Links that share one pipe, which lets so many bytes pass in a second: one link, or all that leave a
 * replica.
 */
export type ThinLinkDecision = Span & {
  readonly kind: "thin-link";
  readonly links: readonly ReplicaPair[];
  readonly bytesPerSecond: number;
};

export type PartitionDecision = Span & {
  readonly kind: "partition";
  readonly shape: "split" | "one-way" | "bridged" | "isolated";
  /** Links that carry nothing. */
  readonly blocked: readonly ReplicaPair[];
  /** Comes and goes with this period, if above 0. */
  readonly flapMicros: Micros;
};

/** From a replica to another. */
export type ReplicaPair = readonly [ReplicaId, ReplicaId];

/** Kinds of effect between which a crash can come. */
export const BOUNDARIES = [
  "persist",
  "certify",
  "send",
  "broadcast",
  "reply",
  "note",
  "save-checkpoint",
] as const;
export type Boundary = (typeof BOUNDARIES)[number];

/** Something happens to a replica at a time. */
interface Mishap<Kind extends string> {
  readonly kind: Kind;
  readonly replica: ReplicaId;
  readonly at: Micros;
}

/** A replica crashes and comes back. */
export interface CrashDecision extends Mishap<"crash"> {
  readonly downMicros: Micros;
  /**
   * At the `count`-th effect of this kind from `at` on: before it is performed, or right after. At once if
   * null.
   */
  readonly boundary: {
    readonly effect: Boundary;
    readonly count: number;
    readonly side: "before" | "after";
  } | null;
  /** The number of writes that became durable without being acknowledged. */
  readonly kept: number;
}

/**
 * For a while a machine stands still, or nothing becomes durable on it, or its disk is full, and the replica
 * stops at its next write until there is room.
 */
export interface StandstillDecision extends Mishap<"pause" | "stall" | "full"> {
  readonly forMicros: Micros;
}

/** A replica's timers run at another speed: early below 1, late above. */
export interface SkewDecision {
  readonly kind: "skew";
  readonly replica: ReplicaId;
  readonly factor: number;
}

/** The clock of a correct replica is ahead or behind: for a while, or for good if `until` is null. */
export interface ClockDecision {
  readonly kind: "clock";
  readonly replica: ReplicaId;
  readonly from: Micros;
  readonly until: Micros | null;
  readonly offsetMillis: number;
}

/** All clocks are a day ahead, for a shorter time than a replica needs to believe that. */
export interface ClockJumpDecision extends Span {
  readonly kind: "clock-jump";
}

/**
 * How the clock of a faulty replica can lie. A forging replica also sends readings for other rounds. A
 * bursting replica proposes bursts of requests that read the time.
 */
export const CLOCK_LIES = [
  "far ahead",
  "far behind",
  "slightly ahead",
  "slightly behind",
  "erratic",
  "forging",
  "false steps",
  "bursting",
] as const;
export type ClockLie = (typeof CLOCK_LIES)[number];

export interface LyingClockDecision {
  readonly kind: "lying-clock";
  readonly replica: ReplicaId;
  readonly lie: ClockLie;
  readonly seed: number;
}

/** A client follows the events of one key, or of all keys with a prefix. */
export interface ReaderDecision {
  readonly kind: "reader";
  readonly at: Micros;
  readonly key: string;
  readonly isPrefix: boolean;
  readonly seed: number;
}

/**
 * A gateway reads keys from the state of the replica at position `home`, and submits its barriers as
 * `client`.
 */
export interface GatewayDecision {
  readonly kind: "gateway";
  readonly home: ReplicaId;
  readonly client: number;
  readonly seed: number;
}

/** A client that does as it likes, beside the others. Any number of them may be there. */
export interface ByzantineClientDecision {
  readonly kind: "rogue";
  readonly home: ReplicaId;
  readonly behaviour: string;
  readonly from: Micros;
  readonly seed: number;
}

/**
 * A trusted subsystem loses its memory, and another one takes its place. From then on its replica is one of
 * the f until it votes again: where there is no room among them, it happens later, or not at all. All the
 * same it does nothing wrong.
 */
export interface LossDecision extends Mishap<"subsystem-lost"> {
  readonly downMicros: Micros;
  /** Whether the disk is lost too. */
  readonly wiped: boolean;
  /**
   * Whether its host, if it is Byzantine, has in truth kept it, and runs a second replica with it for some of
   * the others.
   */
  readonly kept: boolean;
  readonly seed: number;
}

/** How long an intruder keeps two halves of the correct replicas apart. */
export const SPLIT_MICROS: Micros = 4_000_000;

/**
 * An intruder takes over a host, asks for the readmission of a signer whose keys it knows, and then runs the
 * replica twice.
 */
export interface IntruderDecision extends Mishap<"intruder"> {
  /** When the intruder stops asking, and goes on with the real signer. */
  readonly until: Micros;
  readonly seed: number;
}

/** A fault after which a replica counts among the f faulty replicas that the protocol tolerates. */
export type FaultyDecision =
  /** The replica stops for good. */
  | Mishap<"dead">
  /** The replica loses its disk, as when an operator wipes it after a corrupt record. */
  | (Mishap<"wipe"> & { readonly downMicros: Micros })
  /** The replica's disk, its trusted subsystem, or both return to their state at `from`. */
  | (Mishap<"rollback"> & { readonly what: "disk" | "subsystem" | "both"; readonly from: Micros })
  /** The host copies its trusted subsystem at `at`, and may then use either copy. */
  | Mishap<"clone">
  /** The replica restarts with undetected corruption in its log, and with `pages` also in its saved pages. */
  | (Mishap<"rot"> & {
      readonly downMicros: Micros;
      readonly rate: number;
      readonly pages: boolean;
      readonly seed: number;
    })
  | IntruderDecision
  | LyingClockDecision
  | SabotageDecision
  /** The replica replays, swaps and misreports replies, and replays requests. */
  | { readonly kind: "lying-server"; readonly replica: ReplicaId; readonly seed: number }
  /** The replica lies to readers of events, and to the peers that serve them. */
  | { readonly kind: "lying-events"; readonly replica: ReplicaId; readonly seed: number }
  | {
      readonly kind: "byzantine";
      readonly replica: ReplicaId;
      readonly behaviour: string;
      readonly from: Micros;
      readonly seed: number;
    };

const FAULTY: readonly Decision["kind"][] = [
  "dead",
  "wipe",
  "rollback",
  "clone",
  "rot",
  "byzantine",
  "lying-clock",
  "lying-events",
  "lying-server",
  "sabotage",
  "intruder",
];

/** Selects the decisions that make a replica faulty. */
function faultsIn(decisions: readonly Decision[]): readonly FaultyDecision[] {
  return decisions.filter((decision): decision is FaultyDecision => FAULTY.includes(decision.kind));
}

/** Replicas that are not correct in a run of these decisions. */
export function faultyIn(decisions: readonly Decision[]): ReadonlySet<ReplicaId> {
  return new Set(faultsIn(decisions).map(({ replica }) => replica));
}

/**
 * Replicas whose trusted subsystem may say two things at one value of a counter. Hybrid protocols promise
 * nothing from then on: such a run may only be caught at it.
 */
export function untrustedIn(decisions: readonly Decision[]): ReadonlySet<ReplicaId> {
  const broken = faultsIn(decisions).filter(
    (fault) => fault.kind === "clone" || (fault.kind === "rollback" && fault.what !== "disk"),
  );
  return new Set(broken.map(({ replica }) => replica));
}

/** Replicas that an intruder takes over. */
export function intrudersIn(decisions: readonly Decision[]): ReadonlySet<ReplicaId> {
  return faultyIn(decisions.filter(({ kind }) => kind === "intruder"));
}

/** Replicas that are faulty for nothing but records of their log that have rotted. */
export function rottenIn(decisions: readonly Decision[]): ReadonlySet<ReplicaId> {
  const faults = faultsIn(decisions);
  const others = faults.filter((fault) => fault.kind !== "rot" || fault.pages);
  const spoilt = new Set(others.map(({ replica }) => replica));
  return new Set(faults.map(({ replica }) => replica).filter((replica) => !spoilt.has(replica)));
}

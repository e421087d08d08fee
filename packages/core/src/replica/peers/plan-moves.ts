import type { ReplicaId } from "../../kernel/ids.ts";
import type { ClientId } from "../../wire/clients/client-id.ts";

/**
 * Loads must differ by this many busy sessions and by this share, so that a move is never worth reversing.
 */
const GAP_MIN = 1.5;
const GAP_FRACTION_MIN = 0.125;
const MOVES_MAX = 1_024;
/** Multiples of the golden ratio lie far apart on a circle. */
const GOLDEN_RATIO = 0.618;

/** An active client session at its coordinator. */
export interface Placement {
  readonly client: ClientId;
  readonly coordinator: ReplicaId;
  /** 1 for a busy session, and less for one that sends few bytes. */
  readonly weight: number;
  readonly mayMove: boolean;
}

export interface Move {
  readonly client: ClientId;
  readonly from: ReplicaId;
  readonly to: ReplicaId;
}

interface Coordinator {
  readonly id: ReplicaId;
  /** Infinite if the coordinator should have no clients. */
  load: number;
  /** The heaviest is last. */
  readonly movable: Placement[];
}

/**
 * Plans the moves that give the `targets` equal loads, and all other replicas none. Each coordinator plans
 * for the whole cluster and advises only its own clients, so two coordinators do not fill the same gap.
 * `senders` count as having a busy session even if none of their batches has executed yet.
 */
export function planMoves(
  placements: readonly Placement[],
  n: number,
  targets: ReadonlySet<ReplicaId>,
  senders: readonly ReplicaId[] = [],
): Move[] {
  const all = Array.from({ length: n }, (_, id): Coordinator => {
    return { id, load: targets.has(id) ? 0 : Number.POSITIVE_INFINITY, movable: [] };
  });
  for (const placement of [...placements].sort((a, b) => a.weight - b.weight)) {
    const coordinator = all[placement.coordinator] as Coordinator;
    coordinator.load += placement.weight;
    if (placement.mayMove) coordinator.movable.push(placement);
  }
  for (const sender of senders) (all[sender] as Coordinator).load ||= 1;
  const moves: Move[] = [];
  while (targets.size > 0 && moves.length < MOVES_MAX) {
    const from = all.reduce(
      (most, each) => (each.movable.length > 0 && each.load > most.load ? each : most),
      leastLoaded(all, 0),
    );
    // Coordinators that do not know each other's sessions yet must not all choose the same replica.
    const to = leastLoaded(all, Math.floor(from.id * GOLDEN_RATIO * n) % n);
    const moved = from.movable.pop();
    if (moved === undefined || from.load - to.load < Math.max(GAP_MIN, GAP_FRACTION_MIN * to.load)) break;
    from.load -= moved.weight;
    to.load += moved.weight;
    moves.push({ client: moved.client, from: from.id, to: to.id });
  }
  return moves;
}

/** Of equally loaded coordinators, the first in ring order from `start`. */
function leastLoaded(all: readonly Coordinator[], start: ReplicaId): Coordinator {
  const ring = [...all.slice(start), ...all.slice(0, start)];
  return ring.reduce((least, each) => (each.load < least.load ? each : least));
}

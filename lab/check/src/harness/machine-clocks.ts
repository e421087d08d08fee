import type { ReplicaId } from "@destiny/core/kernel/ids";
import type { ClockOptions } from "@destiny/core/replica/clock/clock-reader";
import type { World } from "@destiny/simulator/cluster/world";

/** What the two clocks of a machine show. */
interface Shown {
  readonly clock: number;
  readonly monotonic: number;
}

/** The clocks that replicas read: those of their simulated machines, unless a fault interferes. */
export class MachineClocks {
  /** What the clocks of faulty replicas show. */
  readonly liars: Map<ReplicaId, () => Shown> = new Map();
  /**
   * A short jump of all clocks. Oracles are told the clocks without the jump, so no agreed time may show it.
   */
  jumpMillis = 0;
  /** How far both clocks of every machine have leapt ahead. To a replica, that time has really passed. */
  leapMillis: () => number = () => 0;

  /** The clocks of one replica. `onRead` gets each value of its wall clock. */
  of(
    world: World,
    self: ReplicaId,
    onRead: (millis: number) => void,
  ): Pick<ClockOptions, "clock" | "monotonicClock"> {
    let lie: Shown | undefined;
    return {
      clock: () => {
        lie = this.liars.get(self)?.();
        const millis = (lie?.clock ?? world.clockOf(self)) + this.leapMillis();
        onRead(millis);
        return millis + this.jumpMillis;
      },
      monotonicClock: () => (lie?.monotonic ?? world.monotonicClockOf(self)) + this.leapMillis(),
    };
  }
}

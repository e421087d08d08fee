import type { EpochNews } from "@destiny/core/effects/effects";
import type { ApprovedReconfiguration } from "@destiny/core/wire/members/reconfiguration";
import type { ThreshSign } from "@destiny/signer/counters/threshsign";
import type { SimulatedDisk } from "@destiny/simulator/disk/disk";
import type { MemberKeys } from "@destiny/simulator/trust/signers";

/** What the harness of an epoch needs of the machine at one of its positions. */
export interface HostedMachine {
  readonly number: number;
  readonly disk: SimulatedDisk;
  readonly signers: Map<MemberKeys["name"], ThreshSign>;
  readonly pending: ApprovedReconfiguration | null;
  start(): void;
  onCrashed(): void;
  onNews(news: EpochNews): void;
  onThrow(error: unknown): void;
}

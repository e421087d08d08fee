import { round } from "@destiny/cli/output/print";
import type { LocalCluster } from "@destiny/operator/local/local-cluster";
import { resourceUse, watchBusiestThread } from "@destiny/operator/local/resource-use";

/** The processor time and memory that one replica has used. */
export interface ReplicaUse {
  readonly replica: number;
  readonly cpuSeconds: number;
  /** Memory in use at the end. */
  readonly residentBytes: number;
}

/**
 * Measures the replicas' processor time and memory through the operating system, without disturbing their
 * processes.
 */
export class ClusterUse {
  readonly #pids: ReadonlyMap<number, number>;
  #begun: ReadonlyMap<number, ReplicaUse> = new Map();
  #used: readonly ReplicaUse[] = [];
  #busiestSinceBegin: readonly (() => number)[] = [];
  #busiestSeconds: readonly number[] = [];

  /** Measures a cluster that this process runs. */
  static of({ processes }: Pick<LocalCluster, "processes">): ClusterUse {
    return new ClusterUse(new Map([...processes].map(([id, { pid }]) => [id, pid])));
  }

  /** `pids` has the process id of each replica. */
  constructor(pids: ReadonlyMap<number, number>) {
    this.#pids = pids;
  }

  /** Starts the measurement. */
  begin(): void {
    this.#begun = new Map(this.#look().map((use) => [use.replica, use]));
    this.#busiestSinceBegin = [...this.#pids.values()].map((pid) => watchBusiestThread([pid]));
  }

  /** Ends the measurement. */
  end(): void {
    this.#busiestSeconds = this.#busiestSinceBegin.map((seconds) => seconds());
    this.#used = this.#look().map((use) => {
      const begun = this.#begun.get(use.replica);
      return {
        ...use,
        cpuSeconds: round(use.cpuSeconds - (begun?.cpuSeconds ?? 0)),
      };
    });
  }

  /** The use between {@link begin} and {@link end}. Empty if the operating system does not report it. */
  get used(): readonly ReplicaUse[] {
    return this.#used;
  }

  /** The most processor time that one thread of a replica has used meanwhile; 0 if it is unknown. */
  get busiestThreadSeconds(): number {
    return Math.max(0, ...this.#busiestSeconds);
  }

  /** The same for each replica's busiest thread, which is its event loop, added up. */
  get loopSeconds(): number {
    return this.#busiestSeconds.reduce((sum, seconds) => sum + seconds, 0);
  }

  /** Memory in use now, in bytes, by replica. */
  resident(): readonly number[] {
    return [...this.#pids.values()].map((pid) => resourceUse(pid)?.residentBytes ?? 0);
  }

  #look(): ReplicaUse[] {
    return [...this.#pids].flatMap(([replica, pid]) => {
      const own = resourceUse(pid);
      if (own === null) return [];
      return [{ replica, cpuSeconds: own.cpuSeconds, residentBytes: own.residentBytes }];
    });
  }
}

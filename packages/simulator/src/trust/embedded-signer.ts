import type { JobResult } from "@destiny/core/effects/effects";
import type { ReplicaId } from "@destiny/core/kernel/ids";
import { invariant } from "@destiny/core/kernel/invariant";
import { type Claim, isTrusted } from "@destiny/core/wire/claim";
import { isCounterKind, LoggedCounters } from "@destiny/signer/counters/logged-counters";
import type { ThreshSign } from "@destiny/signer/counters/threshsign";
import type { LoggedDisk } from "../disk/logged-disk.ts";
import { bootEpochOf, type Trust } from "./trust.ts";

export interface EmbeddedSignerOptions {
  readonly self: ReplicaId;
  readonly trust: Trust;
  readonly subsystem: ThreshSign;
  readonly disk: LoggedDisk;
}

interface Signature {
  /** The position that must be durable before the signature can leave the machine. */
  readonly position: number;
  readonly announce: () => void;
  /** Null if the replica has the result already. */
  readonly answer: (() => void) | null;
}

/**
 * A signer in the replica's process, from one start to the next crash. Its counters are records of the replica's log.
 * The watchers of {@link Trust} learn of a signature only when it can leave the machine, because a crash takes back
 * what was signed before that.
 */
export class EmbeddedSigner {
  readonly #options: EmbeddedSignerOptions;
  readonly #counters: LoggedCounters;
  #waiting: Signature[] = [];
  /** The position of the newest entry of a counter. */
  #entryPosition = 0;

  /** Forgets the subsystem's counters, and recovers them from the log. */
  constructor(options: EmbeddedSignerOptions) {
    const { subsystem, disk } = options;
    this.#options = options;
    subsystem.importState({ ...subsystem.exportState(), entries: [] });
    this.#counters = new LoggedCounters(subsystem, bootEpochOf(subsystem), {
      append: (...record) => {
        disk.appendBytes(...record);
        this.#entryPosition = disk.barrier();
      },
    });
    this.#counters.recover(disk.storedRecords(isCounterKind));
  }

  /**
   * Signs at once. A trusted claim is answered when the log's urgent records are durable. Any other claim is answered
   * at once, and the gate holds back its share until the position `persisted` is durable.
   */
  certify(claim: Claim, persisted: number, answer: (result: JobResult) => void): void {
    const { self, trust, subsystem, disk } = this.#options;
    const result = trust.sign(self, claim, (request) => subsystem.sign(this.#counters.step(request)));
    const announce = (): void => trust.announce(self, subsystem, claim, result);
    const entryPosition = this.#entryPosition;
    const release = (): void => {
      invariant(
        entryPosition <= disk.durablePosition,
        "a certificate is released after its counter is durable",
      );
      answer(result);
    };
    if (isTrusted(claim)) this.#waiting.push({ position: disk.urgentPosition, announce, answer: release });
    else {
      this.#waiting.push({ position: persisted, announce, answer: null });
      answer(result);
    }
    this.release();
  }

  /** Releases the signatures whose records have become durable. */
  release(): void {
    for (const { announce, answer } of this.#takeUpTo(this.#options.disk.durablePosition)) {
      announce();
      answer?.();
    }
  }

  /** The log has survived a crash up to `reached`. The counters that moved until then stay moved, although nobody got an answer. */
  crash(reached: number): void {
    for (const { announce } of this.#takeUpTo(reached)) announce();
  }

  #takeUpTo(reached: number): Signature[] {
    const taken = this.#waiting.filter(({ position }) => position <= reached);
    this.#waiting = this.#waiting.filter(({ position }) => position > reached);
    return taken;
  }
}

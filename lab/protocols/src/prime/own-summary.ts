import type { Jobs } from "@destiny/core/effects/jobs";
import type { Port } from "@destiny/core/effects/port";
import type { OrdererContext } from "@destiny/core/ordering/orderer";
import { covers } from "./eligibility.ts";
import { PrimeSummary, summaryClaim } from "./messages.ts";
import type { OwnBatches } from "./own-batches.ts";
import type { PreOrdering } from "./pre-ordering.ts";
import type { Summaries } from "./summaries.ts";
import { Timer, type Timers } from "./timers.ts";

interface OwnSummaryOptions extends Pick<OrdererContext, "self" | "hash"> {
  readonly port: Port;
  readonly jobs: Jobs;
  readonly timers: Timers;
  readonly batches: OwnBatches;
  readonly preOrdering: PreOrdering;
  readonly summaries: Summaries;
}

/** Signs and broadcasts this replica's summary of the certified batches that it holds. */
export class OwnSummary {
  readonly #options: OwnSummaryOptions;
  #isSigning = false;

  constructor(options: OwnSummaryOptions) {
    this.#options = options;
  }

  /** Signs a new summary if this replica has made progress. The summary is logged before it is sent. */
  renew(): void {
    const { self, hash, port, jobs, timers, batches, preOrdering, summaries } = this.#options;
    if (this.#isSigning || timers.isRunning(Timer.Summary) || !preOrdering.takeMoved()) return;
    const content = { signer: self, start: batches.start, reached: preOrdering.reached };
    const before = summaries.of(self) ?? { start: 1, reached: [] };
    if (before.start === content.start && covers(before.reached, content.reached)) return;
    this.#isSigning = true;
    timers.arm(Timer.Summary);
    jobs.certify(summaryClaim(content, hash), (result) => {
      this.#isSigning = false;
      if (result.type !== "certified") return;
      const summary = new PrimeSummary({ ...content, signature: result.certificate });
      port.persist(0, summary);
      port.broadcast(summary);
      summaries.add(summary);
    });
  }
}

import type { ReplicaId, SequenceNumber } from "@destiny/core/kernel/ids";
import type { StatusReport } from "../observability/status-report.ts";
import type { PeerStatistics } from "../transport/mesh/options.ts";
import type { BatchTrace } from "./batch-trace.ts";
import type { GatewayTimes, LiveReport, Sample, SlotReport } from "./live-report.ts";
import { wallClock } from "./wall-clock.ts";

const SAMPLE_MILLIS = 1_000;
/** The number of samples that are kept: three minutes. */
const SAMPLES_MAX = 180;
/** Batches that a report lists. */
const LISTED_BATCHES = 32;
/** A report is cached for this long, regardless of how many pages request it. */
const REPORT_CACHE_MILLIS = 250;
/** The number of the gateway's latest commands whose times are kept. */
const COMMANDS_MAX = 256;

/** The part of a replica's status that is sampled. */
export interface LiveSource {
  readonly core: { readonly executed: SequenceNumber };
  readonly peers: readonly Pick<PeerStatistics, "peer" | "framesIn">[];
}

/**
 * Collects the live page's data about one replica: samples of the last minutes, and how long each peer has
 * been silent. The replica is sampled once a second, so the cost does not grow with the number of open pages.
 */
export class LiveView {
  #trace: BatchTrace;
  readonly #now: () => number;
  readonly #samples: Sample[] = [];
  /**
   * By peer: the number of frames received from it so far, and the time at which that number last changed.
   */
  readonly #lastFrameByPeer = new Map<ReplicaId, { readonly frames: number; readonly at: number }>();
  readonly #startedAt: number;
  #timer: NodeJS.Timeout | undefined;
  readonly #answeredCommands: (GatewayTimes & { readonly seq: SequenceNumber })[] = [];
  #cachedReport: { readonly at: number; readonly text: string } | null = null;

  constructor(trace: BatchTrace, now: () => number = wallClock) {
    this.#trace = trace;
    this.#now = now;
    this.#startedAt = now();
  }

  /**
   * Switches to the batch trace of a new epoch, whose instances count their slots from 0 again. Returns the
   * trace.
   */
  follow(trace: BatchTrace): BatchTrace {
    this.#trace = trace;
    return trace;
  }

  /** Takes a sample of the replica every second from now on. */
  start(source: () => LiveSource): void {
    this.#timer = setInterval(() => this.sample(source()), SAMPLE_MILLIS);
    this.#timer.unref();
  }

  stop(): void {
    clearInterval(this.#timer);
  }

  sample({ core, peers }: LiveSource): void {
    const at = this.#now();
    const latencies = this.#trace.takeLatencies().sort((a, b) => a - b);
    const quantile = (share: number): number | null =>
      latencies[Math.min(latencies.length - 1, Math.floor(latencies.length * share))] ?? null;
    this.#samples.push({
      second: Math.floor(at / 1_000),
      executed: core.executed,
      commands: this.#trace.takeCounts(),
      p50: quantile(0.5),
      p99: quantile(0.99),
    });
    if (this.#samples.length > SAMPLES_MAX) this.#samples.shift();
    this.notePeers(peers);
  }

  /** Notes which peers have sent something since the last call. */
  notePeers(peers: LiveSource["peers"]): void {
    const at = this.#now();
    for (const { peer, framesIn } of peers) {
      if (this.#lastFrameByPeer.get(peer)?.frames !== framesIn)
        this.#lastFrameByPeer.set(peer, { frames: framesIn, at });
    }
  }

  /** Records that the gateway has answered a command that arrived at time `received`. */
  answered({ seq, entry }: { readonly seq: SequenceNumber; readonly entry: number }, received: number): void {
    if (this.#answeredCommands.length === COMMANDS_MAX) this.#answeredCommands.shift();
    this.#answeredCommands.push({ seq, entry, received, answered: this.#now() });
  }

  /** Whole seconds since the last frame from a peer. Peers send at least one frame per second. */
  silentSeconds(peer: ReplicaId): number {
    return Math.floor((this.#now() - (this.#lastFrameByPeer.get(peer)?.at ?? this.#startedAt)) / 1_000);
  }

  /** A {@link LiveReport} as JSON, no older than a quarter of a second. */
  report(status: () => StatusReport): string {
    const at = this.#now();
    if (this.#cachedReport === null || at - this.#cachedReport.at >= REPORT_CACHE_MILLIS) {
      const batches = this.#trace.latest(LISTED_BATCHES);
      const own = status();
      const { protocol, n, f, quorum, keyValue, epoch } = own;
      const report: LiveReport = {
        at,
        cluster: {
          protocol,
          n,
          f,
          quorum,
          keyValue,
          epoch,
          survives: epoch?.survives,
          advice: epoch?.advice,
        },
        replicas: [{ status: own, samples: this.#samples, batches }],
        local: null,
      };
      this.#cachedReport = { at, text: JSON.stringify(report) };
    }
    return this.#cachedReport.text;
  }

  slot(replica: ReplicaId, seq: SequenceNumber): SlotReport {
    const commands = this.#answeredCommands
      .filter((command) => command.seq === seq)
      .map(({ entry, received, answered }) => ({ entry, received, answered }));
    return { replicas: [{ replica, batches: this.#trace.slot(seq), commands }], clients: [] };
  }
}

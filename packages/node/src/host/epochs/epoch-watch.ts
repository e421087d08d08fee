import { randomInt } from "node:crypto";
import { existsSync } from "node:fs";
import { join } from "node:path";
import { readClusterFile } from "@destiny/client/cluster-file";
import type { EpochPage } from "@destiny/client/epochs/epoch-page";
import { fetchEpochPage } from "@destiny/client/links/fetch-epochs";
import type { OpenSocket } from "@destiny/client/links/open-socket";
import { CLUSTER_FILES } from "../../configuration/cluster-files.ts";
import type { GenesisReplica, HostPort } from "../../genesis/genesis.ts";

/**
 * The shortest time between two rounds of questions. The time doubles with every round, up to
 * `pauseMillisMax`.
 */
const PAUSE_MILLIS_MIN = 150;
const ANSWER_TIMEOUT_MILLIS = 10_000;
/** The most machines that are asked in one round. */
const MACHINES_PER_ROUND_MAX = 8;

/** The client port of a machine that is asked for handovers and for its report. */
export interface MachineAddress extends HostPort {
  /**
   * The certificate that the machine must have. Needed only if the machine's report is used: handovers are
   * verified by their signatures.
   */
  readonly fingerprint?: string | undefined;
}

export interface EpochWatchOptions {
  /** Returns the machines that may be asked in this round. The list may be empty. */
  readonly machinesToAsk: () => readonly MachineAddress[];
  /** The newest epoch that this machine knows. */
  readonly after: () => number;
  readonly pauseMillisMax: number;
  /** Opens the TCP connections to other machines; direct ones by default. */
  readonly openSocket?: OpenSocket | undefined;
  /** Gets each answer. The same machine is not asked again before the promise settles. */
  readonly onPage: (page: EpochPage, from: MachineAddress) => Promise<void>;
  readonly onSilence?: (from: MachineAddress, error: Error) => void;
  readonly failed: (error: Error) => void;
}

/** A member's client port, with its certificate. */
export function machineAddressOf({ client, certificate }: GenesisReplica): MachineAddress {
  return { ...client, fingerprint: certificate.fingerprint };
}

/**
 * The members in a `client.json` that the operator has put into a machine's folder, for a machine that knows
 * no address that still answers.
 */
export function addressesInClientFile(directory: string): MachineAddress[] {
  const path = join(directory, CLUSTER_FILES.client);
  if (!existsSync(path)) return [];
  try {
    return readClusterFile(path, "").replicas.map(({ clientHost: host, clientPort: port }) => ({
      host,
      port,
    }));
  } catch {
    // The file is only a hint, and may be half copied.
    return [];
  }
}

/** Asks other machines for handovers and reports, again and again, at a bounded rate. */
export class EpochWatch {
  readonly #options: EpochWatchOptions;
  /** The requests that await an answer, by address and certificate. */
  readonly #openRequests = new Map<string, AbortController>();
  #timer: NodeJS.Timeout | undefined;
  #pauseMillis = PAUSE_MILLIS_MIN;
  #lastRoundAt = performance.now();
  #isStopped = false;

  constructor(options: EpochWatchOptions) {
    this.#options = options;
    this.soon();
  }

  /**
   * Begins the next round as soon as the rate limit allows. Called when there is a sign that the epoch has
   * ended.
   */
  soon(): void {
    this.#pauseMillis = PAUSE_MILLIS_MIN;
    this.#schedule();
  }

  /** Aborts all requests. No callback is called afterwards. */
  stop(): void {
    this.#isStopped = true;
    clearTimeout(this.#timer);
    for (const question of this.#openRequests.values()) question.abort();
  }

  #schedule(): void {
    clearTimeout(this.#timer);
    if (this.#isStopped) return;
    const delay = Math.max(0, this.#lastRoundAt + this.#pauseMillis - performance.now());
    this.#timer = setTimeout(() => this.#runRound(), delay);
  }

  #runRound(): void {
    const { machinesToAsk, pauseMillisMax, failed } = this.#options;
    this.#lastRoundAt = performance.now();
    this.#pauseMillis = Math.min(pauseMillisMax, this.#pauseMillis * 2);
    this.#schedule();
    const left = [...machinesToAsk()];
    for (let asked = 0; asked < MACHINES_PER_ROUND_MAX && left.length > 0; asked += 1)
      for (const informant of left.splice(randomInt(left.length), 1)) this.#ask(informant).catch(failed);
  }

  async #ask(informant: MachineAddress): Promise<void> {
    const { after, onPage, onSilence, openSocket } = this.#options;
    const { host, port, fingerprint } = informant;
    const key = `${host} ${port} ${fingerprint}`;
    if (this.#openRequests.has(key)) return;
    const question = new AbortController();
    this.#openRequests.set(key, question);
    const late = setTimeout(() => question.abort(new Error("no answer in time")), ANSWER_TIMEOUT_MILLIS);
    try {
      const options = { after: after(), fingerprint, signal: question.signal, openSocket };
      const page = await fetchEpochPage({ host, port }, options).catch((error: Error) => error);
      if (this.#isStopped) return;
      if (page instanceof Error) onSilence?.(informant, page);
      else await onPage(page, informant);
    } finally {
      clearTimeout(late);
      this.#openRequests.delete(key);
    }
  }
}

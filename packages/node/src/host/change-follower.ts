import type { EpochPage } from "@destiny/client/epochs/epoch-page";
import { sameBytes } from "@destiny/core/wire/clients/reply";
import type { ApprovedReconfiguration } from "@destiny/core/wire/members/reconfiguration";
import { encodeDescription } from "../genesis/description.ts";
import type { EpochRun } from "./epoch-run.ts";
import { ChangeFinder, type DescribedChange, describeChange, nextOf } from "./epochs/change-finder.ts";
import {
  addressesInClientFile,
  EpochWatch,
  type MachineAddress,
  machineAddressOf,
} from "./epochs/epoch-watch.ts";
import { outsidersOf } from "./epochs/guests.ts";
import { Readiness } from "./readiness.ts";

/**
 * The longest pause between two polls by a joining machine. The pause is short, because such a machine learns
 * only from the members' reports that its change has been replaced.
 */
const JOINING_PAUSE_MILLIS = 1_000;
const POLL_PAUSE_MILLIS = 5_000;

export interface ChangeFollowerOptions {
  /** Called with the handovers that another machine has sent. The callee must verify them. */
  readonly onHandovers: (handovers: readonly Uint8Array[]) => Promise<void>;
  /** Called when the change that named this joining machine is cancelled (null) or replaced by `change`. */
  readonly onReplaced: (change: DescribedChange | null) => void;
}

/**
 * Follows changes of the cluster while a machine runs in one epoch: polls other machines for handovers, lets
 * the machines that the pending change adds connect, and gets this machine ready for the pending change.
 */
export class ChangeFollower {
  readonly #run: EpochRun;
  readonly #options: ChangeFollowerOptions;
  readonly #finder: ChangeFinder;
  #watch: EpochWatch | undefined;
  #pendingChange: DescribedChange | null = null;
  #readiness: Readiness | null = null;
  /**
   * Resolves when the `Readiness` objects of all earlier changes have closed the ports that they had opened.
   */
  #portsReleased: Promise<unknown> = Promise.resolve();
  #isCaughtUp: boolean;
  #isStopped = false;

  constructor(run: EpochRun, options: ChangeFollowerOptions) {
    this.#run = run;
    this.#options = options;
    this.#finder = new ChangeFinder(run.epoch);
    this.#isCaughtUp = run.role !== "joining";
  }

  /** The pending change, as far as this machine knows. */
  get pending(): ApprovedReconfiguration | null {
    return this.#pendingChange?.approved ?? null;
  }

  /** Why this machine is not ready for the pending change; null if it is ready or not required. */
  get unready(): string | null {
    return this.#readiness?.unready ?? null;
  }

  /** To be called once the run has started. */
  start(): void {
    const { known, fail, openSocket } = this.#run.shared;
    this.#watch = new EpochWatch({
      openSocket,
      machinesToAsk: () => this.#machinesToAsk(),
      after: () => known.number,
      pauseMillisMax: this.#run.role === "joining" ? JOINING_PAUSE_MILLIS : POLL_PAUSE_MILLIS,
      onPage: (page, from) => this.#onPage(page, from),
      failed: fail,
    });
  }

  /**
   * Called when a peer seems to be in another epoch. Polls for handovers as soon as the rate limit allows.
   */
  onEpochMismatch(): void {
    this.#watch?.soon();
  }

  /**
   * Called when the replica has executed a command that makes a change pending, or (with null) cancels the
   * pending change.
   */
  onChange(approved: ApprovedReconfiguration | null): void {
    const { log } = this.#run.shared;
    if (approved === null) log("info", "the pending change is cancelled", {});
    else log("info", "a change is pending", { epoch: approved.change.epoch, serial: approved.change.serial });
    this.#follow(approved && describeChange(approved));
  }

  /**
   * Called when the joining machine has fetched a recent state. Checks again whether the machine is ready.
   */
  onCaughtUp(): void {
    this.#run.shared.log("info", "the state is fetched", {});
    this.#isCaughtUp = true;
    this.#readiness?.retry();
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    this.#watch?.stop();
    await Promise.all([this.#portsReleased, this.#readiness?.stop()]);
  }

  #follow(change: DescribedChange | null): void {
    if (this.#isStopped) return;
    this.#pendingChange = change;
    this.#run.expect(nextOf(change));
    this.#portsReleased = Promise.all([this.#portsReleased, this.#readiness?.stop()]);
    const options = { after: this.#portsReleased, isCaughtUp: () => this.#isCaughtUp };
    this.#readiness = change && new Readiness(this.#run, change, options);
  }

  /**
   * The machines to poll for handovers. A member polls only while a link to a peer is down: a linked peer is
   * in this epoch and knows no later one. A joining machine polls all members.
   */
  #machinesToAsk(): readonly MachineAddress[] {
    const { epoch, role, mesh, configuration } = this.#run;
    const others = epoch.replicas.filter(({ hostKey }) => hostKey !== configuration.self.hostKey);
    const asked = role === "joining" ? others : others.filter(({ id }) => !mesh.linked(id));
    if (asked.length === 0) return [];
    const members = asked.map(machineAddressOf);
    if (role === "joining") return [...members, ...addressesInClientFile(configuration.directory)];
    const newcomers = outsidersOf(epoch, nextOf(this.#pendingChange)).map(machineAddressOf);
    const isAlone = asked.length === others.length;
    const hints = isAlone ? addressesInClientFile(configuration.directory) : [];
    // No certificate is required: a member may have another one by now, and handovers are verified by their
    // signatures.
    return [...members, ...newcomers, ...hints].map(({ host, port }) => ({ host, port }));
  }

  async #onPage({ handovers, report }: EpochPage, from: MachineAddress): Promise<void> {
    if (handovers.length > 0) return this.#options.onHandovers(handovers);
    if (this.#run.role !== "joining") return;
    this.#finder.note(from.fingerprint, report);
    const { pending, hasFound } = this.#finder;
    if (!hasFound || (pending !== null && pending === this.#pendingChange)) return;
    const own = encodeDescription(this.#run.configuration.genesis);
    if (pending !== null && sameBytes(pending.approved.change.description, own)) this.#follow(pending);
    else this.#options.onReplaced(pending);
  }
}

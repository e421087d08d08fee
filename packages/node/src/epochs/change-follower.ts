import type { EpochPage } from "@destiny/client/epochs/epoch-page";
import type { ApprovedChange } from "@destiny/core/wire/change";
import { sameBytes } from "@destiny/core/wire/reply";
import { encodeDescription } from "../genesis/description.ts";
import type { EpochRun } from "../host/epoch-run.ts";
import { ChangeFinder, type DescribedChange, describeChange, nextOf } from "./change-finder.ts";
import { EpochWatch, type Informant, informantOf, informantsInFolder } from "./epoch-watch.ts";
import { outsidersOf } from "./guests.ts";
import { Readiness } from "./readiness.ts";

/** A joining machine learns only from the members' reports that its change is replaced. */
const JOINING_PAUSE_MILLIS = 1_000;
const PAUSE_MILLIS = 5_000;

export interface ChangeFollowerOptions {
  /** Gets handovers that another machine has sent. They are not verified. */
  readonly onHandovers: (handovers: readonly Uint8Array[]) => Promise<void>;
  /** The change that named this joining machine is gone, or another change has replaced it. */
  readonly onReplaced: (change: DescribedChange | null) => void;
}

/** Follows the changes during one run: asks for handovers, lets guests in, and gets the machine ready for the pending change. */
export class ChangeFollower {
  readonly #run: EpochRun;
  readonly #options: ChangeFollowerOptions;
  readonly #finder: ChangeFinder;
  #watch: EpochWatch | undefined;
  #pending: DescribedChange | null = null;
  #readiness: Readiness | null = null;
  /** Resolves when the readiness for all earlier changes has released its ports. */
  #released: Promise<unknown> = Promise.resolve();
  #isCaughtUp: boolean;
  #isStopped = false;

  constructor(run: EpochRun, options: ChangeFollowerOptions) {
    this.#run = run;
    this.#options = options;
    this.#finder = new ChangeFinder(run.epoch);
    this.#isCaughtUp = run.role !== "joining";
  }

  /** The pending change, as far as this machine knows. */
  get pending(): ApprovedChange | null {
    return this.#pending?.approved ?? null;
  }

  /** Why this machine is not ready for the pending change; null if it is ready or not required. */
  get unready(): string | null {
    return this.#readiness?.unready ?? null;
  }

  /** To be called once the run has started. */
  start(): void {
    const { known, fail } = this.#run.lasting;
    this.#watch = new EpochWatch({
      informants: () => this.#informants(),
      after: () => known.number,
      pauseMillisMax: this.#run.role === "joining" ? JOINING_PAUSE_MILLIS : PAUSE_MILLIS,
      onPage: (page, from) => this.#onPage(page, from),
      failed: fail,
    });
  }

  /** There is a sign that a peer is in another epoch. */
  onDoubt(): void {
    this.#watch?.soon();
  }

  /** The replica has executed a change; null if none is pending any more. */
  onChange(approved: ApprovedChange | null): void {
    const { log } = this.#run.lasting;
    if (approved === null) log("info", "the pending change is cancelled", {});
    else log("info", "a change is pending", { epoch: approved.change.epoch, serial: approved.change.serial });
    this.#follow(approved && describeChange(approved));
  }

  /** The joining machine has a recent state. */
  onCaughtUp(): void {
    this.#run.lasting.log("info", "the state is fetched", {});
    this.#isCaughtUp = true;
    this.#readiness?.retry();
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    this.#watch?.stop();
    await Promise.all([this.#released, this.#readiness?.stop()]);
  }

  #follow(change: DescribedChange | null): void {
    if (this.#isStopped) return;
    this.#pending = change;
    this.#run.expect(nextOf(change));
    this.#released = Promise.all([this.#released, this.#readiness?.stop()]);
    const options = { after: this.#released, isCaughtUp: () => this.#isCaughtUp };
    this.#readiness = change && new Readiness(this.#run, change, options);
  }

  /** A member with a link is in this epoch and knows no later one, so a cluster whose links are all up asks nothing. */
  #informants(): readonly Informant[] {
    const { epoch, role, mesh, configuration } = this.#run;
    const others = epoch.replicas.filter(({ hostKey }) => hostKey !== configuration.self.hostKey);
    const asked = role === "joining" ? others : others.filter(({ id }) => !mesh.linked(id));
    if (asked.length === 0) return [];
    const members = asked.map(informantOf);
    if (role === "joining") return [...members, ...informantsInFolder(configuration.directory)];
    const newcomers = outsidersOf(epoch, nextOf(this.#pending)).map(informantOf);
    const isAlone = asked.length === others.length;
    const hints = isAlone ? informantsInFolder(configuration.directory) : [];
    // A member may have another certificate by now, and handovers prove themselves.
    return [...members, ...newcomers, ...hints].map(({ host, port }) => ({ host, port }));
  }

  async #onPage({ handovers, report }: EpochPage, from: Informant): Promise<void> {
    if (handovers.length > 0) return this.#options.onHandovers(handovers);
    if (this.#run.role !== "joining") return;
    this.#finder.note(from.fingerprint, report);
    const { pending, hasFound } = this.#finder;
    if (!hasFound || (pending !== null && pending === this.#pending)) return;
    const own = encodeDescription(this.#run.configuration.genesis);
    if (pending !== null && sameBytes(pending.approved.change.description, own)) this.#follow(pending);
    else this.#options.onReplaced(pending);
  }
}

import { setTimeout as sleep } from "node:timers/promises";
import type { EpochSource, MachineReport } from "@destiny/client/epochs/epoch-messages";
import type { EpochNews } from "@destiny/core/effects/effects";
import { present } from "@destiny/core/kernel/invariant";
import { asError } from "@destiny/core/kernel/thrown";
import { holdsState } from "@destiny/core/replica/epochs/learner";
import type { ProvenEntry } from "@destiny/core/replica/proven-entry";
import type { QuerySource } from "@destiny/core/replica/reads/state-queries";
import { Replica } from "@destiny/core/replica/replica";
import { encodeHandover } from "@destiny/core/wire/handover";
import type { BlsBackend } from "@destiny/crypto/bls/backend";
import { openBls } from "@destiny/crypto/bls/open";
import { digestOf } from "@destiny/crypto/hash/sha256";
import { openEd25519 } from "@destiny/crypto/signatures/ed25519";
import { SignatureVerifier } from "@destiny/crypto/signatures/verifier";
import { promoteNextKeys } from "../configuration/machine-keys.ts";
import { areNextKeysInForce } from "../configuration/next-keys.ts";
import { leftBeforePreviousEpoch, removeMachine } from "../configuration/removal.ts";
import { configurationIn, type ReplicaConfiguration } from "../configuration/replica-configuration.ts";
import { firstStateOf } from "../genesis/epoch.ts";
import type { Genesis } from "../genesis/genesis.ts";
import type { NodeStatus } from "../observability/node-status.ts";
import type { Store } from "../store/store.ts";
import type { ClientPort } from "../transport/clients/client-port.ts";
import { Backfill } from "./backfill/backfill.ts";
import { BackfillServer } from "./backfill/backfill-server.ts";
import { ChangeFollower } from "./change-follower.ts";
import { Refusals } from "./driver/refusals.ts";
import { EpochRun } from "./epoch-run.ts";
import { type DescribedChange, nextOf } from "./epochs/change-finder.ts";
import { KnownEpochs } from "./epochs/known-epochs.ts";
import { LocalClients } from "./local-clients.ts";
import { idleReportOf, reportOf } from "./machine-report.ts";
import { statusOf } from "./run-status.ts";
import type { Ending, Role, RunningReplica } from "./running-replica.ts";
import { type Disk, enterAsGuest, enterAsMember, openDisk } from "./setup/disk.ts";
import type { HostOptions } from "./setup/host-options.ts";
import { openClientPort } from "./setup/open-client-server.ts";
import { StopList } from "./setup/stop-list.ts";

/**
 * How long a replica that learns from a peer that the epoch has ended waits to execute that end itself, which
 * saves it a state transfer.
 */
const OWN_END_MILLIS = 400;
/**
 * For this long after the end of an epoch, an abandoned handshake is no fault: clients drop their connections
 * when they learn of the end.
 */
const QUIET_MILLIS = 5_000;

const LOG_MESSAGES_BY_ROLE: Record<Role, string> = {
  member: "serving",
  fetching: "fetching the state of this epoch before serving",
  joining: "a pending change names this machine: fetching the state",
  leaving: "no longer a member: serving the last state until the new members have a stable checkpoint",
};

/**
 * A running machine. It starts a new `EpochRun` when an epoch ends, and when a member has fetched the state.
 * Each such start takes the same steps as a start of the process, so the next start completes whatever a
 * crash has interrupted (docs/adr/epochs.md).
 */
export class RunningNode implements RunningReplica {
  readonly failed: Promise<Error>;
  readonly ended: Promise<Ending>;
  readonly epochs: EpochSource;
  readonly localClients: LocalClients = new LocalClients();
  readonly #options: HostOptions;
  readonly #knownEpochs: KnownEpochs;
  readonly #backend: BlsBackend;
  readonly #signatures = new SignatureVerifier(openEd25519());
  readonly #startedAt: number = performance.now();
  /** The actions that close what has been opened, run when the node stops. */
  readonly #stopList = new StopList();
  readonly #stopping = new AbortController();
  readonly #backfill: Backfill;
  readonly #backfillServer = new BackfillServer({
    epoch: () => this.#knownEpochs.current,
    log: () => this.#disk?.store.auditLog,
  });
  #configuration: ReplicaConfiguration;
  #refusals: Refusals;
  #disk: Disk | undefined;
  #port: { readonly open: ClientPort; readonly key: string } | undefined;
  /** The run that started last. Status and reports come from this run until the next one has started. */
  #current: { readonly run: EpochRun; readonly follower: ChangeFollower } | undefined;
  /**
   * The end of the queue of steps that stop or start a run. The steps execute one after the other. Never
   * rejects.
   */
  #steps: Promise<unknown> = Promise.resolve();
  #runListener: (() => Promise<void>) | undefined;
  #ignoreHandshakesUntil = 0;
  /** The commands that earlier runs of this process have executed. */
  #commandsBefore = 0;
  #isOver = false;
  #hasFailed = false;
  #resolveFailed: (error: Error) => void = () => {};
  #resolveEnded: (ending: Ending) => void = () => {};

  constructor(configuration: ReplicaConfiguration, options: HostOptions) {
    this.#configuration = configuration;
    const stopping = AbortSignal.any([
      this.#stopping.signal,
      ...(options.stopping ? [options.stopping] : []),
    ]);
    this.#options = { ...options, stopping };
    this.#backfill = new Backfill({ ...options, stopping });
    this.#refusals = new Refusals(options.log);
    const known = new KnownEpochs(configuration.directory, configuration.epochs);
    this.#knownEpochs = known;
    this.failed = new Promise((resolve) => {
      this.#resolveFailed = resolve;
    });
    this.ended = new Promise((resolve) => {
      this.#resolveEnded = resolve;
    });
    this.epochs = {
      identity: known.identity,
      handovers: () => known.handovers,
      report: () =>
        this.#current?.run.epoch === known.current
          ? reportOf(this.#current.run, this.#current.follower)
          : this.#reportBetweenRuns(),
    };
    this.#backend = openBls((line) => options.log("warn", "bls", { line }));
    this.#stopList.onStop(() => this.#backend.close());
    this.#stopList.onStop(() => this.#signatures.close());
    this.#stopList.onStop(() => this.#disk?.close());
    this.#stopList.onStop(() => this.#port?.open.close());
    this.#stopList.onStop(() => this.#current?.run.stop());
    this.#stopList.onStop(() => this.#current?.follower.stop());
  }

  get configuration(): ReplicaConfiguration {
    return this.#run.configuration;
  }

  get role(): Role {
    return this.#run.role;
  }

  get queries(): QuerySource | null {
    const { queries, isStopped } = this.#run.driver;
    return isStopped ? null : queries;
  }

  get ports(): { mesh: number; client: number } {
    return { mesh: this.#run.mesh.port, client: this.#run.shared.port.port };
  }

  /** Starts the first run. Call {@link stop} if it rejects. */
  start(): Promise<void> {
    const started = this.#enter(this.#configuration);
    this.#steps = started.catch(() => undefined);
    return started;
  }

  async watchRuns(listener: () => Promise<void>): Promise<() => Promise<void>> {
    const first = this.#steps.then(() => {
      this.#runListener = listener;
      return listener();
    });
    this.#steps = first.catch(() => undefined);
    await first;
    return async () => {
      this.#runListener = undefined;
      await this.#steps;
    };
  }

  status(): NodeStatus {
    return statusOf(this.#run, (performance.now() - this.#startedAt) / 1_000, this.#commandsBefore);
  }

  prove(key: Uint8Array): ProvenEntry | null {
    const { replica, isStopped } = this.#run.driver;
    return replica instanceof Replica && !isStopped ? replica.prove(key) : null;
  }

  /** Stops all parts. Safe to call twice, and before the start has completed. */
  async stop(): Promise<void> {
    this.#isOver = true;
    this.#stopping.abort();
    await this.#steps;
    await this.#stopList.stop();
  }

  get #run(): EpochRun {
    return present(this.#current, "a replica that has started").run;
  }

  #reportBetweenRuns(): MachineReport {
    const { hostKey } = this.#configuration.self;
    const { current: epoch } = this.#knownEpochs;
    return idleReportOf({ hostKey, role: "fetching", epoch, services: this.#options.services.versions });
  }

  readonly #onFailure = (error: unknown): void => {
    this.#hasFailed = true;
    this.#resolveFailed(asError(error));
  };

  /** Queues a step. It is dropped if another run has started meanwhile. */
  #queueStep(run: EpochRun, step: () => Promise<void>): void {
    const isWanted = (): boolean => !this.#isOver && !this.#hasFailed && this.#current?.run === run;
    this.#steps = this.#steps.then(() => (isWanted() ? step() : undefined)).catch(this.#onFailure);
  }

  #onNews(run: EpochRun, follower: ChangeFollower, news: EpochNews): void {
    if (news.type === "change") follower.onChange(news.pending);
    else if (news.type === "handover")
      this.#queueStep(run, () => this.#applyHandovers([encodeHandover(news.handover)]));
    else if (news.type === "leave") this.#queueStep(run, () => this.#leaveCluster());
    else if (run.role === "joining") follower.onCaughtUp();
    else this.#queueStep(run, () => this.#restart());
  }

  /** Takes handovers that another machine has sent. */
  async #onHandovers(run: EpochRun, unverified: readonly Uint8Array[]): Promise<void> {
    const handovers = await this.#knownEpochs.verified(unverified);
    if (handovers.length === 0) return;
    const { replica } = run.driver;
    const isNear = handovers.length === 1 && replica instanceof Replica && replica.status().epoch.pending;
    if (isNear) await sleep(OWN_END_MILLIS);
    this.#queueStep(run, () => this.#applyHandovers(handovers));
  }

  async #applyHandovers(handovers: readonly Uint8Array[]): Promise<void> {
    const ended = this.#knownEpochs.number;
    if (!this.#knownEpochs.append(handovers)) return;
    const slot = this.#knownEpochs.all[ended + 1]?.start?.slot ?? 0;
    this.#options.log("info", "the epoch has ended", { epoch: ended, slot, next: this.#knownEpochs.number });
    this.#refusals = new Refusals(this.#options.log);
    this.#ignoreHandshakesUntil = performance.now() + QUIET_MILLIS;
    await this.#restart();
  }

  /**
   * Ends the present run, and starts a run in the newest epoch that the folder has. For a joining machine,
   * `pending` is the description that names the machine.
   */
  async #restart(pending?: Genesis): Promise<void> {
    const { directory, member } = this.#configuration;
    await this.#finishRun();
    if (areNextKeysInForce(directory, this.#knownEpochs.all)) {
      await this.#disk?.close();
      this.#disk = undefined;
      promoteNextKeys(directory);
      this.#options.log("info", "the next keys are in force, and the former keys are deleted", {});
    }
    const configuration = configurationIn(directory, this.#knownEpochs.all, { pending });
    if (configuration?.member === member) await this.#enter(configuration);
    else this.#finishAs("unnamed");
  }

  async #finishRun(): Promise<void> {
    await Promise.all([this.#current?.run.finish(), this.#current?.follower.stop()]);
  }

  async #enter(configuration: ReplicaConfiguration): Promise<void> {
    this.#configuration = configuration;
    const { current: epoch, number } = this.#knownEpochs;
    const distance = (configuration.genesis.epoch ?? 0) - number;
    if (leftBeforePreviousEpoch(configuration)) return this.#leaveCluster();
    this.#disk ??= await openDisk(
      configuration,
      { ...this.#options, backend: this.#backend },
      this.#onFailure,
    );
    const disk = this.#disk;
    const memory = distance === 0 ? await enterAsMember(disk, configuration) : undefined;
    if (distance !== 0) await enterAsGuest(disk, epoch, configuration.directory);
    const asGuest = distance > 0 ? "joining" : "leaving";
    const role = distance === 0 ? roleOfMember(epoch, disk.store) : asGuest;
    const port = await this.#openPort(configuration);
    if (role === "member") await this.#backfill.begin(configuration, disk.store);
    const shared = {
      ...{ ...this.#options, known: this.#knownEpochs, disk, port, refusals: this.#refusals },
      ...{ backend: this.#backend, signatures: this.#signatures, localClients: this.localClients },
      ...{ fail: this.#onFailure, hasFailed: () => this.#hasFailed },
    };
    const run: EpochRun = new EpochRun(shared, {
      ...{ configuration, role, memory, gathers: this.#current !== undefined || role !== "member" },
      onNews: (news) => this.#onNews(run, follower, news),
      onEpochMismatch: () => follower.onEpochMismatch(),
    });
    const follower: ChangeFollower = new ChangeFollower(run, {
      onHandovers: (handovers) => this.#onHandovers(run, handovers),
      onReplaced: (change) => this.#queueStep(run, () => this.#onReplaced(change)),
    });
    await this.#startRun(run, follower);
  }

  async #startRun(run: EpochRun, follower: ChangeFollower): Promise<void> {
    try {
      await run.start();
    } catch (error) {
      await Promise.all([run.stop(), follower.stop()]);
      throw error;
    }
    if (this.#current !== undefined) this.#commandsBefore = this.status().core.commands;
    this.#current = { run, follower };
    follower.start();
    const { member, self } = run.configuration;
    const client = `${self.client.host}:${this.ports.client}`;
    this.#options.log("info", LOG_MESSAGES_BY_ROLE[run.role], {
      member,
      epoch: this.#knownEpochs.number,
      client,
    });
    await this.#runListener?.();
  }

  /**
   * Returns the client port. The open port is reused from one epoch to the next, unless its address or its
   * certificate changes.
   */
  async #openPort(configuration: ReplicaConfiguration): Promise<ClientPort> {
    const key = JSON.stringify([configuration.listen.client, configuration.self.certificate.fingerprint]);
    if (this.#port?.key === key) return this.#port.open;
    await this.#port?.open.close();
    const backfill = this.#backfillServer.accept.bind(this.#backfillServer);
    const open = await openClientPort(
      configuration,
      { epochs: this.epochs, backfill },
      {
        report: (peer, reason) => {
          if (reason !== "client-handshake" || performance.now() > this.#ignoreHandshakesUntil)
            this.#refusals.report(peer, reason);
        },
      },
    );
    this.#port = { open, key };
    return open;
  }

  /**
   * Called when the change that named this joining machine is cancelled or replaced. Restarts with the new
   * change, if any.
   */
  #onReplaced(change: DescribedChange | null): Promise<void> {
    this.#options.log("info", "the change that named this machine is no longer pending", {});
    return this.#restart(nextOf(change));
  }

  async #leaveCluster(): Promise<void> {
    await this.#finishRun();
    await this.#disk?.close();
    removeMachine(this.#configuration);
    this.#finishAs("removed");
  }

  #finishAs(ending: Ending): void {
    this.#isOver = true;
    this.#resolveEnded(ending);
  }
}

function roleOfMember(epoch: Genesis, store: Store): Role {
  const firstState = firstStateOf(epoch);
  const saved = firstState === null ? undefined : store.loadCheckpoint();
  // The first two pages tell whether the state is a tree, and name its root.
  const pages = [0, 1]
    .slice(0, saved?.pageCount ?? 0)
    .map((index) => saved?.page(index) ?? new Uint8Array(0));
  const restored = saved === undefined ? null : { seq: saved.seq, pages };
  return holdsState(restored, { firstState, hash: digestOf }, store.nodes) ? "member" : "fetching";
}

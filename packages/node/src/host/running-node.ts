import { setTimeout as sleep } from "node:timers/promises";
import type { EpochSource, MachineReport } from "@destiny/client/epochs/epoch-messages";
import { present } from "@destiny/core/kernel/invariant";
import type { Procedure } from "@destiny/core/kernel/procedure";
import { asError } from "@destiny/core/kernel/thrown";
import type { ProvenEntry } from "@destiny/core/replica/checkpoints/proven-entry";
import type { DiskPorts, MachinePorts, Role, RunStart } from "@destiny/core/replica/machine/machine-ports";
import { MachineSteps } from "@destiny/core/replica/machine/machine-steps";
import type { QuerySource } from "@destiny/core/replica/reads/gateway/state-queries";
import type { ExecutedParts } from "@destiny/core/replica/reads/read-router";
import { Replica } from "@destiny/core/replica/replica";
import type { BlsBackend } from "@destiny/crypto/bls/backend";
import { openBls } from "@destiny/crypto/bls/open";
import { openEd25519 } from "@destiny/crypto/signatures/ed25519";
import { SignatureVerifier } from "@destiny/crypto/signatures/verifier";
import type { JobThreads } from "@destiny/system/threads/job-threads";
import { promoteNextKeys } from "../configuration/machine-keys.ts";
import { areNextKeysInForce } from "../configuration/next-keys.ts";
import { removeMachine } from "../configuration/removal.ts";
import { configurationIn, type ReplicaConfiguration } from "../configuration/replica-configuration.ts";
import { coresOfProcess, defaultThreads } from "../configuration/thread-count.ts";
import type { Genesis } from "../genesis/genesis.ts";
import { CallTimer } from "../observability/call-timer.ts";
import type { NodeStatus } from "../observability/node-status.ts";
import { SlowCallLog } from "../observability/slow-call-log.ts";
import type { ClientPort } from "../transport/clients/client-port.ts";
import { Backfill } from "./backfill/backfill.ts";
import { BackfillServer } from "./backfill/backfill-server.ts";
import { ChangeFollower } from "./change-follower.ts";
import { Refusals } from "./driver/refusals.ts";
import { runProcedure } from "./driver/run-procedure.ts";
import { EpochRun } from "./epoch-run.ts";
import { type DescribedChange, nextOf } from "./epochs/change-finder.ts";
import { KnownEpochs } from "./epochs/known-epochs.ts";
import { LocalClients } from "./local-clients.ts";
import { idleReportOf, reportOf } from "./machine-report.ts";
import { statusOf } from "./run-status.ts";
import type { Ending, RunningReplica } from "./running-replica.ts";
import { type Disk, diskPortsOf, openDisk } from "./setup/disk.ts";
import type { HostOptions } from "./setup/host-options.ts";
import { openClientPort } from "./setup/open-client-server.ts";
import { openThreads } from "./setup/open-threads.ts";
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
 * A running machine. {@link MachineSteps} decides when an `EpochRun` ends and how the next one starts. This
 * class carries out those steps on the machine's folder and ports.
 */
export class RunningNode implements RunningReplica {
  readonly failed: Promise<Error>;
  readonly ended: Promise<Ending>;
  readonly epochs: EpochSource;
  readonly localClients: LocalClients = new LocalClients();
  readonly callTimer: CallTimer;
  readonly #options: HostOptions;
  readonly #knownEpochs: KnownEpochs;
  readonly #backend: BlsBackend;
  readonly #threads: JobThreads;
  readonly #signatures: SignatureVerifier;
  readonly #startedAt: number = performance.now();
  /** The actions that close what has been opened, run when the node stops. */
  readonly #stopList = new StopList();
  readonly #stopping = new AbortController();
  readonly #backfill: Backfill;
  readonly #backfillServer = new BackfillServer({
    epoch: () => this.#knownEpochs.current,
    log: () => this.#disk?.store.auditLog,
    quota: () => this.#current?.run.links.background,
  });
  readonly #steps = new MachineSteps(this.#machinePorts());
  #configuration: ReplicaConfiguration;
  /** The description of the change that has replaced a joining machine's change, until it is loaded. */
  #replacement: Genesis | undefined;
  #refusals: Refusals;
  #disk: Disk | undefined;
  #port: { readonly open: ClientPort; readonly key: string } | undefined;
  /** The run that started last. Status and reports come from this run until the next one has started. */
  #current: { readonly run: EpochRun; readonly follower: ChangeFollower } | undefined;
  /**
   * The end of the queue of steps that stop or start a run. The steps execute one after the other. Never
   * rejects.
   */
  #queueEnd: Promise<unknown> = Promise.resolve();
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
    this.callTimer = new CallTimer(new SlowCallLog(options.log, configuration.slowCallMillis));
    const sweeps = setInterval(() => this.callTimer.sweep(), 1_000).unref();
    this.#stopList.onStop(async () => clearInterval(sweeps));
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
    const { limits, self, genesis } = configuration;
    const hosts = genesis.replicas.map(({ mesh }) => mesh.host);
    const threads = limits.threads ?? defaultThreads(coresOfProcess(), self.mesh.host, hosts);
    this.#threads = openThreads(threads, this.#onFailure);
    this.#signatures = new SignatureVerifier(openEd25519(), this.#threads);
    this.#stopList.onStop(() => this.#backend.close());
    this.#stopList.onStop(() => this.#threads.close());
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

  get executedParts(): ExecutedParts | null {
    const { replica, isStopped } = this.#run.driver;
    return replica instanceof Replica && !isStopped ? replica.reads.executedParts : null;
  }

  get ports(): { mesh: number; client: number } {
    return { mesh: this.#run.mesh.port, client: this.#run.shared.port.port };
  }

  /** Starts the first run. Call {@link stop} if it rejects. */
  start(): Promise<void> {
    const started = runProcedure(this.#steps.enter(this.#configuration.genesis.epoch ?? 0));
    this.#queueEnd = started.catch(() => undefined);
    return started;
  }

  async watchRuns(listener: () => Promise<void>): Promise<() => Promise<void>> {
    const first = this.#queueEnd.then(() => {
      this.#runListener = listener;
      return listener();
    });
    this.#queueEnd = first.catch(() => undefined);
    await first;
    return async () => {
      this.#runListener = undefined;
      await this.#queueEnd;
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
    await this.#queueEnd;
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

  /** Queues steps. They are dropped if another run has started meanwhile. */
  #queue(run: EpochRun, steps: Procedure): void {
    const isWanted = (): boolean => !this.#isOver && !this.#hasFailed && this.#current?.run === run;
    this.#queueEnd = this.#queueEnd
      .then(() => (isWanted() ? runProcedure(steps) : undefined))
      .catch(this.#onFailure);
  }

  #machinePorts(): MachinePorts {
    return {
      currentEpoch: () => this.#knownEpochs.number,
      saveHandovers: (handovers) => this.#saveHandovers(handovers),
      areNextKeysInForce: () => areNextKeysInForce(this.#configuration.directory, this.#knownEpochs.all),
      promoteNextKeys: () => {
        promoteNextKeys(this.#configuration.directory);
        this.#options.log("info", "the next keys are in force, and the former keys are deleted", {});
      },
      openDisk: () => this.#openDisk(),
      closeDisk: async () => {
        await this.#disk?.close();
        this.#disk = undefined;
      },
      startRun: (start) => this.#createRun(start),
      stopRun: async () => {
        await Promise.all([this.#current?.run.finish(), this.#current?.follower.stop()]);
      },
      loadOwnDescription: () => this.#loadConfiguration(),
      onUnnamed: () => this.#finishAs("unnamed"),
      remove: () => {
        removeMachine(this.#configuration);
        this.#finishAs("removed");
      },
    };
  }

  /** Takes handovers that another machine has sent. */
  async #onHandovers(run: EpochRun, unverified: readonly Uint8Array[]): Promise<void> {
    const handovers = await this.#knownEpochs.verified(unverified);
    if (handovers.length === 0) return;
    const { replica } = run.driver;
    const isNear = handovers.length === 1 && replica instanceof Replica && replica.status().epoch.pending;
    if (isNear) await sleep(OWN_END_MILLIS);
    this.#queue(run, this.#steps.applyHandovers(handovers));
  }

  #saveHandovers(handovers: readonly Uint8Array[]): boolean {
    const ended = this.#knownEpochs.number;
    if (!this.#knownEpochs.append(handovers)) return false;
    const slot = this.#knownEpochs.all[ended + 1]?.start?.slot ?? 0;
    this.#options.log("info", "the epoch has ended", { epoch: ended, slot, next: this.#knownEpochs.number });
    this.#refusals = new Refusals(this.#options.log);
    this.#ignoreHandshakesUntil = performance.now() + QUIET_MILLIS;
    return true;
  }

  #loadConfiguration(): number | null {
    const { directory, member } = this.#configuration;
    const configuration = configurationIn(directory, this.#knownEpochs.all, { pending: this.#replacement });
    this.#replacement = undefined;
    if (configuration?.member !== member) return null;
    this.#configuration = configuration;
    return configuration.genesis.epoch ?? 0;
  }

  async #openDisk(): Promise<DiskPorts> {
    const options = { ...this.#options, backend: this.#backend, threads: this.#threads };
    this.#disk ??= await openDisk(this.#configuration, options, this.#onFailure);
    return diskPortsOf(this.#disk, this.#configuration, this.#knownEpochs.current);
  }

  async #createRun({ role, memory }: RunStart): Promise<void> {
    const configuration = this.#configuration;
    const disk = present(this.#disk, "an open disk");
    const port = await this.#openPort(configuration);
    if (role === "member") await this.#backfill.begin(configuration, disk.store);
    const shared = {
      ...this.#options,
      known: this.#knownEpochs,
      disk,
      port,
      refusals: this.#refusals,
      backend: this.#backend,
      threads: this.#threads,
      signatures: this.#signatures,
      localClients: this.localClients,
      callTimer: this.callTimer,
      fail: this.#onFailure,
      hasFailed: () => this.#hasFailed,
    };
    const run: EpochRun = new EpochRun(shared, {
      configuration,
      role,
      memory,
      gathers: this.#current !== undefined || role !== "member",
      onNews: (news) =>
        this.#steps.onNews(news, {
          role,
          onChange: (pending) => follower.onChange(pending),
          onCaughtUp: () => follower.onCaughtUp(),
          queue: (steps) => this.#queue(run, steps),
        }),
      onEpochMismatch: () => follower.onEpochMismatch(),
    });
    const follower: ChangeFollower = new ChangeFollower(run, {
      onHandovers: (handovers) => this.#onHandovers(run, handovers),
      onReplaced: (change) => this.#queue(run, this.#onReplaced(change)),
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
      threads: this.#threads.count + 1,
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
      {
        epochs: this.epochs,
        backfill,
        transfers: (socket, admitted) =>
          this.#disk ? this.#disk.attachments.server.accept(socket, admitted) : socket.destroy(),
      },
      {
        report: (peer, reason, advice) => {
          if (reason !== "client-handshake" || performance.now() > this.#ignoreHandshakesUntil)
            this.#refusals.report(peer, reason, advice);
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
  *#onReplaced(change: DescribedChange | null): Procedure {
    this.#options.log("info", "the change that named this machine is no longer pending", {});
    this.#replacement = nextOf(change);
    yield* this.#steps.restart();
  }

  #finishAs(ending: Ending): void {
    this.#isOver = true;
    this.#resolveEnded(ending);
  }
}

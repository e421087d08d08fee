import { randomBytes, randomInt } from "node:crypto";
import type { EpochNews } from "@destiny/core/effects/effects";
import type { Outbox } from "@destiny/core/effects/port";
import type { Digest, ReplicaId } from "@destiny/core/kernel/ids";
import { present } from "@destiny/core/kernel/invariant";
import { Misbehaviour } from "@destiny/core/kernel/misbehaviour";
import { repliesOf } from "@destiny/core/parameters";
import type { MemoryOrigin } from "@destiny/core/replica/base/rollback-detection";
import { Learner } from "@destiny/core/replica/machine/learner";
import type { Role } from "@destiny/core/replica/machine/machine-ports";
import { learnerRoleOf } from "@destiny/core/replica/machine/machine-steps";
import { Replica } from "@destiny/core/replica/replica";
import { Readiness } from "@destiny/core/replica/state/members/epoch-state";
import type { Roster } from "@destiny/core/wire/members/roster";
import { AGREEMENT_SECRET_BYTES, keyAgreementOf } from "@destiny/crypto/agreement/key-agreement";
import type { BlsBackend } from "@destiny/crypto/bls/backend";
import type { MultisigMember } from "@destiny/crypto/certificates/keys";
import { digestOf } from "@destiny/crypto/hash/sha256";
import { openHexSeed } from "@destiny/crypto/signatures/hex-keys";
import type { SignatureVerifier } from "@destiny/crypto/signatures/verifier";
import type { JobThreads } from "@destiny/system/threads/job-threads";
import { standbyKeyOf } from "../configuration/machine-keys.ts";
import {
  openFastShares,
  openReplyShares,
  type ReplicaConfiguration,
} from "../configuration/replica-configuration.ts";
import { faultsOfGenesis, loadedProtocolOf } from "../genesis/check-genesis.ts";
import { decodeDescription } from "../genesis/description.ts";
import { firstStateOf } from "../genesis/epoch.ts";
import { type Genesis, parametersOf, preambleOf } from "../genesis/genesis.ts";
import { canReadmit } from "../genesis/open-schemes.ts";
import type { CallTimer } from "../observability/call-timer.ts";
import type { DiskSpace } from "../observability/disk-space.ts";
import { DiskWatch } from "../observability/disk-watch.ts";
import type { ClientPort } from "../transport/clients/client-port.ts";
import type { ClientServer } from "../transport/clients/client-server.ts";
import type { Mesh } from "../transport/mesh/mesh.ts";
import { type MeshLinks, processLinks } from "../transport/mesh/process-links.ts";
import type { Refusals } from "./driver/refusals.ts";
import { ReplicaDriver } from "./driver/replica-driver.ts";
import { guestsOf, outsidersOf } from "./epochs/guests.ts";
import type { KnownEpochs } from "./epochs/known-epochs.ts";
import { ExportServer } from "./export/export-server.ts";
import type { LocalClients } from "./local-clients.ts";
import { openRegistrar } from "./open-registrar.ts";
import { withDescription } from "./setup/description-source.ts";
import type { Disk } from "./setup/disk.ts";
import { executionOptionsOf, type KeysAndVerifier, openVerifier, valueHash } from "./setup/from-genesis.ts";
import type { HostOptions } from "./setup/host-options.ts";
import { confirmSigner, refusalOfOldFolder } from "./setup/old-folder.ts";
import { openClientServer } from "./setup/open-client-server.ts";
import { withHistory } from "./setup/open-history.ts";
import { openMesh } from "./setup/open-mesh.ts";
import { openReplayCheck } from "./setup/open-replay-check.ts";
import { StopList } from "./setup/stop-list.ts";
import { introduce, membersOf } from "./setup/subsystems.ts";
import { timeOptionsOf } from "./setup/time-options.ts";
import { OwnApprovals } from "./signer/own-approvals.ts";

/**
 * How long the mesh may go on sending at the end of an epoch. A peer that is behind needs the frames that are
 * still queued for it.
 */
const DRAIN_MILLIS = 100;
/**
 * How often a replica with a new external signer checks whether its approvals name the signer that is in
 * force.
 */
const APPROVALS_MILLIS = 1_000;

/** The parts of a machine that stay open from one `EpochRun` to the next. */
export interface SharedParts extends HostOptions {
  readonly known: KnownEpochs;
  readonly disk: Disk;
  readonly port: ClientPort;
  readonly localClients: LocalClients;
  readonly callTimer: CallTimer;
  readonly backend: BlsBackend;
  readonly threads: JobThreads;
  readonly signatures: SignatureVerifier;
  readonly refusals: Refusals;
  readonly fail: (error: Error) => void;
  readonly hasFailed: () => boolean;
}

export interface EpochRunOptions {
  readonly configuration: ReplicaConfiguration;
  readonly role: Role;
  readonly memory: MemoryOrigin | undefined;
  /**
   * Whether the peers start their runs at about the same time, as after a change of epoch. Failed connections
   * are then expected for a moment.
   */
  readonly gathers: boolean;
  readonly onNews: (news: EpochNews) => void;
  /** Called on a sign that a peer is in another epoch. */
  readonly onEpochMismatch: () => void;
}

/**
 * Runs one `Replica` or one `Learner` in the newest known epoch, with all parts that depend on the members'
 * positions: verifier, driver, mesh, and the connections of clients. The next epoch gets new ones of all
 * these.
 */
export class EpochRun {
  readonly epoch: Genesis;
  readonly role: Role;
  readonly configuration: ReplicaConfiguration;
  readonly shared: SharedParts;
  readonly links: MeshLinks = processLinks();
  readonly #options: EpochRunOptions;
  readonly #previousEpoch: Genesis | undefined;
  readonly #stopList = new StopList();
  #verifying: KeysAndVerifier | undefined;
  #driver: ReplicaDriver<Replica | Learner> | undefined;
  #mesh: Mesh | undefined;
  #clients: ClientServer | undefined;
  #standbyKey: MultisigMember | undefined;
  #nextEpoch: Genesis | undefined;
  #diskWatch: DiskWatch | undefined;
  #approvals: OwnApprovals | undefined;

  constructor(shared: SharedParts, options: EpochRunOptions) {
    this.shared = shared;
    this.#options = options;
    this.epoch = shared.known.current;
    this.#previousEpoch = shared.known.all.at(-2);
    this.role = options.role;
    this.configuration = options.configuration;
    this.#nextEpoch = options.role === "joining" ? options.configuration.genesis : undefined;
  }

  get driver(): ReplicaDriver<Replica | Learner> {
    return present(this.#driver, "a run that has started");
  }

  get mesh(): Mesh {
    return present(this.#mesh, "a run that has started");
  }

  /** The server for clients; undefined unless the role is `member`. */
  get clients(): ClientServer | undefined {
    return this.#clients;
  }

  /** The signers that were readmitted in this epoch. */
  get roster(): Roster {
    return present(this.#verifying, "a run that has started").keys.roster;
  }

  /** The boot epoch of the signer that is in force at a position. */
  bootEpochAt(id: ReplicaId): number {
    return (this.roster.of(id)?.identities.at(-1) ?? present(this.epoch.replicas[id], "a member").signer)
      .bootEpoch;
  }

  /**
   * Why this member's new external signer cannot be admitted yet, as a sentence for operators; null if no
   * approval is missing.
   */
  get awaitedApproval(): string | null {
    return this.#approvals?.lack(this.bootEpochAt(this.configuration.id)) ?? null;
  }

  /** Null while unknown, and at a machine that does not execute. */
  get diskSpace(): DiskSpace | null {
    return this.#diskWatch?.space ?? null;
  }

  /**
   * The public key with which this machine signs replies once the cluster gives up its threshold key; null if
   * the cluster has none.
   */
  get standbyKey(): MultisigMember | null {
    if (this.epoch.schemes.replies.kind !== "threshold") return null;
    this.#standbyKey ??= standbyKeyOf(this.configuration.secrets, this.shared.backend).member;
    return this.#standbyKey;
  }

  /**
   * Starts the parts in dependency order, so that no input arrives before its consumer exists. Call
   * {@link stop} if it rejects.
   */
  async start(): Promise<void> {
    const { configuration, epoch } = this;
    const { backend, signatures, threads, disk, port, refusals, log } = this.shared;
    const self = this.#ownId();
    this.#verifying = await openVerifier(epoch, backend, signatures, threads.count);
    const create = this.role === "member" ? await this.#replicaFactory() : this.#learnerFactory(self);
    const driver = this.#createDriver(self, create, this.#verifying);
    this.#driver = driver;
    this.#stopList.onStop(() => driver.stop());
    await driver.recover();

    const mesh = await openMesh({
      ...this.#options,
      epoch,
      self,
      driver,
      log,
      links: this.links,
      openSocket: this.shared.openSocket,
      isChangePending: () => this.#nextEpoch !== undefined || this.role !== "member",
      report: (peer, fault) => refusals.report(peer, fault),
    });
    this.#mesh = mesh;
    this.#stopList.onStop(() => mesh.close());
    this.expect(this.#nextEpoch);
    driver.start();
    const { replica } = driver;
    disk.attachments.enter({
      epoch,
      self,
      driver,
      hostSeed: configuration.secrets.hostSeed,
      attachments: replica instanceof Replica ? replica.attachments : undefined,
      roomBytes: () => this.#diskWatch?.attachmentRoom,
    });
    if (!(replica instanceof Replica)) return;
    this.#checkPrepared(replica);
    await confirmSigner(configuration, disk.store, disk.signer.description.bootEpoch);
    if (this.#approvals !== undefined) this.#logAwaitedApproval();
    const exports = new ExportServer({ configuration, store: disk.store, log, quota: this.links.background });
    const users = openRegistrar(configuration, replica, this.shared);
    this.#stopList.onStop(async () => users?.close());
    const parts = { driver, replica, port, refusals, exports, users: users?.registrar };
    const clients = openClientServer(configuration, parts);
    this.#clients = clients;
    this.#stopList.onStop(() => clients.close());
    const stopServing = this.shared.localClients.serve({
      epoch: epoch.epoch ?? 0,
      id: self,
      driver,
      replica,
    });
    this.#stopList.onStop(async () => stopServing());
  }

  /**
   * Lets the machines that the pending description `next` adds connect as guests. `next` is undefined if no
   * change is pending.
   */
  expect(next: Genesis | undefined): void {
    this.#nextEpoch = next;
    if (this.role === "member" || this.role === "fetching")
      this.#mesh?.setGuests(guestsOf(this.epoch, this.#previousEpoch, next));
  }

  /**
   * Stops at the end of the epoch. Clients are told first, so that they connect to the next epoch while this
   * machine enters it.
   */
  async finish(): Promise<void> {
    this.#driver?.stop();
    await this.#clients?.close();
    await this.#mesh?.drain(DRAIN_MILLIS);
    await this.stop();
  }

  stop(): Promise<void> {
    return this.#stopList.stop();
  }

  /**
   * Logs each new reason for which the signer's approvals do not suffice. The reason is checked repeatedly,
   * because the signer in force can change while this replica catches up.
   */
  #logAwaitedApproval(): void {
    let logged: string | null = null;
    const look = (): void => {
      const reason = this.awaitedApproval;
      if (reason !== null && reason !== logged)
        this.shared.log("warn", "the new signer awaits approval, and the replica does not vote", { reason });
      logged = reason;
    };
    look();
    const timer = setInterval(look, APPROVALS_MILLIS).unref();
    this.#stopList.onStop(async () => clearInterval(timer));
  }

  /** A waiting preparation runs no step, so a replica with other code would start, and stop at the next write. */
  #checkPrepared(replica: Replica): void {
    const { pending, finalSlot } = replica.status().epoch;
    if (finalSlot === null && pending?.readiness.every((each) => each === Readiness.Ready))
      this.shared.services.checkPrepared(decodeDescription(pending.change.description));
  }

  get #leavers(): number {
    return outsidersOf(this.epoch, this.#previousEpoch).length;
  }

  #ownId(): ReplicaId {
    const { id, self } = this.configuration;
    if (this.role === "member" || this.role === "fetching") return id;
    const guests = guestsOf(this.epoch, this.#previousEpoch, this.#nextEpoch);
    const own = guests.find(({ fingerprint }) => fingerprint === self.certificate.fingerprint);
    return present(own, "a machine that is no member is a guest").id;
  }

  async #replicaFactory(): Promise<(outbox: Outbox) => Replica> {
    const { configuration, epoch } = this;
    const { disk, known, services, observerOf, localClients, callTimer, log, fail, hasFailed } = this.shared;
    const { store, signer } = disk;
    if (configuration.externalSigner !== undefined)
      this.#approvals = new OwnApprovals(configuration, signer.description);
    const identities = canReadmit(epoch)
      ? { genesis: membersOf(epoch), own: await introduce(signer), approved: this.#approvals?.approved }
      : undefined;
    const life = {
      onStop: (stop: () => Promise<void>) => this.#stopList.onStop(stop),
      fail,
      get hasFailed() {
        return hasFailed();
      },
    };
    const checked = openReplayCheck(life, configuration, { store, service: services.open(epoch), log });
    const { ordering, replies } = loadedProtocolOf(epoch);
    callTimer.answersAll = repliesOf({ replies }, parametersOf(epoch)) === "plain";
    this.#diskWatch = new DiskWatch({ ...configuration, store, log });
    life.onStop(async () => this.#diskWatch?.stop());
    const options = {
      self: configuration.id,
      ordering,
      replies,
      identities,
      memory: this.#options.memory,
      observer: observerOf?.(configuration),
      convert: services.convert,
      leavers: this.#leavers,
      needsPlainReplies: (client: Digest) => localClients.trusts(client),
      ...executionOptionsOf(epoch),
      ...timeOptionsOf(log),
      ...callTimer.observing(this.shared.serviceLog?.follow(checked.wasExecuted, epoch.service?.version)),
      lastCalls: checked.lastCalls,
      links: this.links,
      readCounts: this.shared.recorder.readCounts,
      diskRoom: () => this.diskSpace?.roomBytes ?? null,
      ...withDescription(
        withHistory(checked, configuration, {
          store,
          identity: known.identity,
          reports: {
            unfit: () => services.current?.preparation.unfit ?? [],
            causes: () => ({ trial: services.trialFailure, switch: services.failure }),
            work: () => ({ ...this.shared.serviceLog?.peaks.record, ...services.workTerms }),
            founding: known.all[0]?.founding,
          },
        }),
        configuration.genesis,
      ),
    };
    const keyAgreement = keyAgreementOf(randomBytes(AGREEMENT_SECRET_BYTES));
    return (outbox) => new Replica({ ...options, outbox, runId: randomInt(2 ** 48 - 1), keyAgreement });
  }

  #learnerFactory(self: ReplicaId): (outbox: Outbox) => Learner {
    const { epoch } = this;
    const options = {
      self,
      hash: digestOf,
      memory: this.#options.memory,
      firstState: firstStateOf(epoch),
      role: learnerRoleOf(this.role),
      faults: faultsOfGenesis(epoch),
      parameters: parametersOf(epoch),
      leavers: this.#leavers,
    };
    return (outbox) => new Learner({ ...options, outbox, links: this.links });
  }

  #createDriver(
    self: ReplicaId,
    create: (outbox: Outbox) => Replica | Learner,
    { verifier, ...keys }: KeysAndVerifier,
  ): ReplicaDriver<Replica | Learner> {
    const { configuration, epoch } = this;
    const { disk, backend, recorder, refusals, localClients, fail } = this.shared;
    return new ReplicaDriver({
      self,
      create,
      verifier,
      recorder,
      threads: this.shared.threads,
      callTimer: this.shared.callTimer,
      store: disk.store,
      hash: valueHash(),
      failed: fail,
      signerSharesLog: configuration.externalSigner === undefined,
      links: {
        send: (to, frame, traffic) => this.#mesh?.send(to, frame, traffic),
        broadcast: (frame, traffic, mayLinger) => this.#mesh?.broadcast(frame, traffic, mayLinger),
        pause: (peer) => this.#mesh?.pause(peer),
        resume: (peer) => this.#mesh?.resume(peer),
      },
      jobs: {
        ...keys,
        preamble: preambleOf(epoch),
        subsystem: disk.signer,
        hostKey: openHexSeed(configuration.secrets.hostSeed),
        shareSigner: openReplyShares(configuration, backend),
        fastSigner: openFastShares(configuration, backend),
      },
      reply: (reply) => {
        if (!localClients.send(reply)) this.#clients?.send(reply.client, reply);
      },
      notify: (notice) => localClients.notify(notice) || this.#clients?.notify(notice),
      onEpoch: this.#options.onNews,
      report: (peer, reason) => {
        refusals.report(peer, reason);
        if (reason === Misbehaviour.OldMemory) fail(refusalOfOldFolder(configuration));
      },
    });
  }
}

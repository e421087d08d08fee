import { setTimeout as sleep } from "node:timers/promises";
import { signRequest } from "@destiny/client/session/requests/request-signer";
import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import { toHex } from "@destiny/core/wire/hex";
import { readyFields } from "@destiny/core/wire/members/ready";
import { toDigest } from "@destiny/core/wire/reader";
import { lastingOf } from "@destiny/core/wire/statement";
import { CheckQueue } from "@destiny/crypto/bls/check-queue";
import { openHexSeed } from "@destiny/crypto/signatures/hex-keys";
import { SLICE_MILLIS } from "@destiny/runtime/conversions/data-check";
import { flawOfChange, flawOfExternalSigners, flawOfSigner } from "../configuration/change-flaws.ts";
import { readNextKeys } from "../configuration/machine-keys.ts";
import { hostKeysIn, nextConfigurationOf, nextSignerOf } from "../configuration/next-keys.ts";
import {
  openFastShares,
  openReplyShares,
  type ReplicaConfiguration,
} from "../configuration/replica-configuration.ts";
import { type Genesis, preambleOf } from "../genesis/genesis.ts";
import { openSchemes } from "../genesis/open-schemes.ts";
import { riskToAttachments } from "./attachments/attachment-readiness.ts";
import type { EpochRun } from "./epoch-run.ts";
import { type DescribedChange, nextOf } from "./epochs/change-finder.ts";
import { membersToProbe } from "./epochs/members-to-probe.ts";
import {
  type NextListener,
  occupyNextAddresses,
  whyNotListening,
  whyUnreachable,
} from "./epochs/next-addresses.ts";
import { flawOfExternalSigner } from "./signer/external-signer.ts";

const RETRY_MILLIS_MIN = 100;
const RETRY_MILLIS_MAX = 1_000;
const CHECKING_REASON = "it is checking the change";
/**
 * The reason for not being ready is logged only this long after the checks began, because a new machine takes
 * a moment to answer.
 */
const LOG_DELAY_MILLIS = 3_000;

export interface ReadinessOptions {
  /** The checks begin when this promise has resolved. */
  readonly after: Promise<unknown>;
  /** Whether the machine holds a recent state. */
  readonly isCaughtUp: () => boolean;
}

/**
 * Checks repeatedly whether this machine can run the next epoch. Once it can, submits a `Ready` request,
 * signed with the host key that the machine will have in that epoch.
 */
export class Readiness {
  readonly #run: EpochRun;
  readonly #change: DescribedChange;
  readonly #options: ReadinessOptions;
  readonly #startedAt = performance.now();
  #unreadyReason: string | null = null;
  #loggedReason: string | null = null;
  #areKeysSound = false;
  /** The listeners at the next addresses. Undefined again after a failure. */
  #nextListeners: Promise<NextListener[]> | undefined;
  #wake: () => void = () => {};
  #isStopped = false;

  constructor(run: EpochRun, change: DescribedChange, options: ReadinessOptions) {
    this.#run = run;
    this.#change = change;
    this.#options = options;
    if (this.#isRequired()) this.#unreadyReason = CHECKING_REASON;
    options.after.then(() => this.#checkUntilReady()).catch(run.shared.fail);
  }

  /** Why the machine is not ready, as a sentence for operators; null if it is ready or not required. */
  get unready(): string | null {
    return this.#unreadyReason;
  }

  /** Checks again at once. */
  retry(): void {
    this.#wake();
  }

  /** Releases the next addresses. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    this.#run.shared.services.dataCheck.end();
    this.#wake();
    const listeners = (await this.#nextListeners?.catch(() => undefined)) ?? [];
    await Promise.all(listeners.map(({ listener }) => listener.close()));
  }

  /**
   * Whether the change requires this machine to be ready. The keys in `next/` count too, and are read each
   * time, because the operator may have generated them since the last check.
   */
  #isRequired(): boolean {
    const own = hostKeysIn(this.#run.configuration);
    return this.#requiredHostKeys().some((key) => own.includes(key));
  }

  /**
   * A reason for not being ready if the change requires a machine at this address whose keys this machine
   * lacks; otherwise null.
   */
  #missingKeysReason(): string | null {
    const { host, port } = this.#run.configuration.self.client;
    const here = nextOf(this.#change)?.replicas.find(
      ({ client }) => client.host === host && client.port === port,
    );
    if (here === undefined || !this.#requiredHostKeys().includes(here.hostKey)) return null;
    return "the change names keys at its address that are not in next/ of its folder";
  }

  #requiredHostKeys(): string[] {
    return this.#change.approved.change.required.map(toHex);
  }

  async #checkUntilReady(): Promise<void> {
    for (let pause = RETRY_MILLIS_MIN; !this.#isStopped; pause = Math.min(RETRY_MILLIS_MAX, pause * 1.5)) {
      const outcome = this.#isRequired()
        ? await this.#check().catch(describeError)
        : this.#missingKeysReason();
      if (this.#isStopped) return;
      if (outcome !== null && typeof outcome !== "string") return this.#announceReady(outcome);
      this.#recordReason(outcome);
      await new Promise<void>((resolve) => {
        const timer = setTimeout(resolve, pause);
        this.#wake = () => resolve(clearTimeout(timer));
      });
    }
  }

  #recordReason(unready: string | null): void {
    this.#unreadyReason = unready;
    if (unready === null || unready === this.#loggedReason) return;
    if (performance.now() - this.#startedAt < LOG_DELAY_MILLIS) return;
    this.#loggedReason = unready;
    this.#run.shared.log("warn", "not ready for the pending change", { reason: unready });
  }

  /**
   * Runs all checks once. Returns the machine's configuration in the next epoch if it is ready, and otherwise
   * the reason why not. A `ConfigurationError` that is thrown is such a reason too.
   */
  async #check(): Promise<ReplicaConfiguration | string> {
    const { epoch, configuration, shared } = this.#run;
    const { next } = this.#change;
    if (next instanceof ConfigurationError) return `it cannot run the description: ${next.message}`;
    const required = this.#requiredHostKeys();
    const flaw = flawOfChange(epoch, next, required) ?? this.#flawOfOthers(next);
    if (flaw !== null) return flaw;
    const own = nextConfigurationOf(configuration, shared.known.all, next);
    if (own === null) return `the description names its host key, but not as replica ${configuration.member}`;
    const otherSigner = await this.#checkSigner(own);
    if (otherSigner !== null) return otherSigner;
    await this.#checkKeys(next, own);
    const listeners = await this.#listenAtNextAddresses(own);
    if (!this.#options.isCaughtUp()) return "it is fetching the state";
    const unreached = (await this.#whyNoLinks(own)) ?? (await whyNotListening(listeners, shared.openSocket));
    if (unreached !== null || this.#isStopped) return unreached ?? CHECKING_REASON;
    const change = { epoch, next, required, ownKey: configuration.self.hostKey };
    return riskToAttachments(shared.disk.attachments, change) ?? (await this.#checkService(next)) ?? own;
  }

  /** Why the service is not ready; null if it is. The replica serves between the slices of a long check. */
  async #checkService(next: Genesis): Promise<string | null> {
    const { services } = this.#run.shared;
    const ask = (): string | null => {
      const { replica } = this.#run.driver;
      return services.readiness(
        next,
        this.#run.epoch,
        "time" in replica ? replica.time.pendingCommands : undefined,
      );
    };
    const reason = ask();
    if (reason === null || reason !== services.dataCheck.progress) return reason;
    while (services.dataCheck.progress !== null) {
      this.#unreadyReason = services.dataCheck.progress;
      await sleep(SLICE_MILLIS);
      if (this.#isStopped) return CHECKING_REASON;
      services.dataCheck.advance();
    }
    return ask();
  }

  /** Why this machine would lack links that the next epoch needs; null if it would have them. */
  async #whyNoLinks({ genesis: next, self }: ReplicaConfiguration): Promise<string | null> {
    const { epoch, mesh, shared } = this.#run;
    // An edit keeps all addresses, and its author waits.
    if (shared.services.isEdit(epoch, next)) return null;
    const required = this.#requiredHostKeys();
    const others = next.replicas.filter((each) => each !== self && required.includes(each.hostKey));
    const probed = membersToProbe(epoch, next, others, (id) => mesh.linked(id));
    if (typeof probed === "string") return probed;
    const reasons = await Promise.all(probed.map((other) => whyUnreachable(other, epoch, shared.openSocket)));
    return reasons.find((reason) => reason !== null) ?? null;
  }

  /**
   * Checks that `next` names the present external signer of every member. Only a member can check this,
   * because only a member has executed the readmissions of new signers.
   */
  #flawOfOthers(next: Genesis): string | null {
    const { role, epoch, roster } = this.#run;
    return role === "member"
      ? flawOfExternalSigners(epoch, next, (id) => roster.of(id)?.identities.at(-1))
      : null;
  }

  /** Why the machine cannot run the signer that the description names; null if it can. */
  async #checkSigner(own: ReplicaConfiguration): Promise<string | null> {
    const { configuration, shared } = this.#run;
    const { directory, self } = configuration;
    const isRotating = own.self.hostKey !== self.hostKey;
    const signer = isRotating ? nextSignerOf(directory) : shared.disk.signer.description;
    const flaw = flawOfSigner(own.genesis, own.self, signer);
    if (flaw !== null) return flaw;
    const { external } = (isRotating ? readNextKeys(directory)?.card.signer : undefined) ?? self.signer;
    if (external !== own.self.signer.external)
      return `its signer is ${external ? "" : "not "}external, and the description says otherwise: make the change again`;
    // Only a new external signer is probed. The present signer was checked when the machine connected to it,
    // and a second connection would displace that connection.
    return isRotating && external ? flawOfExternalSigner(own) : null;
  }

  async #listenAtNextAddresses(own: ReplicaConfiguration): Promise<NextListener[]> {
    if (this.#isStopped) return [];
    this.#nextListeners ??= occupyNextAddresses(this.#run.configuration, own);
    return this.#nextListeners.catch((error: unknown) => {
      this.#nextListeners = undefined;
      throw error;
    });
  }

  async #checkKeys(next: Genesis, own: ReplicaConfiguration): Promise<void> {
    if (this.#areKeysSound) return;
    const { backend } = this.#run.shared;
    await openSchemes(next, backend, new CheckQueue(backend));
    openReplyShares(own, backend);
    openFastShares(own, backend);
    this.#areKeysSound = true;
  }

  #announceReady({ secrets }: ReplicaConfiguration): void {
    const { epoch, driver, shared } = this.#run;
    const { change, digest } = this.#change.approved;
    const key = openHexSeed(secrets.hostSeed);
    const fields = readyFields(toDigest(key.publicKey), { ...change, change: digest });
    const request = signRequest(fields, key, lastingOf(preambleOf(epoch)));
    this.#unreadyReason = null;
    shared.log("info", "ready for the pending change", { epoch: change.epoch, serial: change.serial });
    driver.sayReady(request);
  }
}

function describeError(error: unknown): string {
  if (error instanceof ConfigurationError) return error.message;
  throw error;
}

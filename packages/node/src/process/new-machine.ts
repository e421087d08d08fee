import { join } from "node:path";
import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import type { ServiceId } from "@destiny/core/service/interface/service";
import { readEpochs } from "../configuration/chain-files.ts";
import { type MachineKeys, readMachineKeys } from "../configuration/machine-keys.ts";
import { CARD_FILE, fingerprintOfCard } from "../configuration/member-card.ts";
import { leftBeforePreviousEpoch, removeMachine } from "../configuration/removal.ts";
import { configurationIn, type ReplicaConfiguration } from "../configuration/replica-configuration.ts";
import { FILES } from "../configuration/replica-files.ts";
import { type ReplicaSettings, readSettings } from "../configuration/replica-settings.ts";
import type { Ending } from "../host/running-replica.ts";
import { StopList } from "../host/setup/stop-list.ts";
import { WaitingMachine } from "../host/waiting-machine.ts";
import { hostLog, type Log } from "../observability/logger.ts";
import { openStatusListener } from "./listeners.ts";
import type { Serving } from "./serve.ts";

const WAITING_MESSAGE =
  "waiting for a change that names this machine: give its member.json to destiny add or destiny replace";

/** The folder of a machine that `destiny keys` has made, and that has never been a member. */
export interface NewFolder {
  readonly directory: string;
  readonly settings: ReplicaSettings;
  readonly keys: MachineKeys;
}

/**
 * Reads the folder of a new machine; null if the folder is that of a present or former member. Throws {@link
 * ConfigurationError}.
 */
export function readNewFolder(directory: string): NewFolder | null {
  const settings = readSettings(join(directory, FILES.settings));
  if (settings.id !== undefined || configurationIn(directory, readEpochs(directory)) !== null) return null;
  const keys = readMachineKeys(directory);
  if (keys !== null) return { directory, settings, keys };
  throw new ConfigurationError(
    `${join(directory, FILES.settings)} has no "id", and the folder has no ${CARD_FILE}: make the folder with destiny keys`,
  );
}

export interface NewMachineOptions {
  readonly log: Log;
  /** The versions of the service that the program has. */
  readonly services: readonly ServiceId[];
  readonly start: (configuration: ReplicaConfiguration) => Promise<Serving>;
}

/**
 * Runs a new machine: it waits, starts when a change names it, and waits again if that change is cancelled.
 */
export async function serveNewMachine(folder: NewFolder, options: NewMachineOptions): Promise<Serving> {
  const machine = new NewMachine(folder, options);
  await machine.wait();
  return machine;
}

class NewMachine implements Serving {
  readonly addresses: Serving["addresses"];
  readonly failed: Promise<Error>;
  readonly ended: Promise<Ending>;
  readonly #folder: NewFolder;
  readonly #options: NewMachineOptions;
  #running: Pick<Serving, "stop"> | undefined;
  /** The change between waiting and running that is under way. Never rejects. */
  #step: Promise<void> = Promise.resolve();
  #isStopped = false;
  #resolveFailed: (error: Error) => void = () => {};
  #resolveEnded: (ending: Ending) => void = () => {};

  constructor(folder: NewFolder, options: NewMachineOptions) {
    this.#folder = folder;
    this.#options = options;
    this.addresses = folder.settings.listen;
    this.failed = new Promise((resolve) => {
      this.#resolveFailed = resolve;
    });
    this.ended = new Promise((resolve) => {
      this.#resolveEnded = resolve;
    });
  }

  async wait(): Promise<void> {
    const { directory, settings, keys } = this.#folder;
    const { log, services } = this.#options;
    const parts = new StopList();
    this.#running = parts;
    const place = { ...settings, hostNames: settings.hostNames ?? [], self: keys.card };
    const backend = {
      unreadiness: () => [`it is ${WAITING_MESSAGE}`],
      status: () => null,
      metrics: async () => "",
    };
    const status = await openStatusListener(place, backend, log);
    parts.onStop(() => status?.close());
    const options = { directory, keys, services, listen: settings.listen.client, log: hostLog(log) };
    const waiting = await WaitingMachine.open(options);
    parts.onStop(() => waiting.close());
    log.logger.info({ fingerprint: fingerprintOfCard(keys.card) }, WAITING_MESSAGE);
    waiting.named.then(
      (configuration) => this.#queueStep(() => this.#run(configuration)),
      this.#resolveFailed,
    );
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    await this.#step;
    await this.#running?.stop();
  }

  async #run(configuration: ReplicaConfiguration): Promise<void> {
    if (leftBeforePreviousEpoch(configuration)) {
      removeMachine(configuration);
      return this.#resolveEnded("removed");
    }
    const serving = await this.#options.start(configuration);
    this.#running = serving;
    void serving.failed.then(this.#resolveFailed);
    void serving.ended?.then((ending) =>
      ending === "unnamed" ? this.#queueStep(() => this.wait()) : this.#resolveEnded(ending),
    );
  }

  /**
   * Queues a step. Before the step runs, the waiting machine or the replica that runs at that time is
   * stopped.
   */
  #queueStep(step: () => Promise<void>): void {
    const next = async (): Promise<void> => {
      if (this.#isStopped) return;
      await this.#running?.stop();
      this.#running = undefined;
      await step();
    };
    this.#step = this.#step.then(next).catch(this.#resolveFailed);
  }
}

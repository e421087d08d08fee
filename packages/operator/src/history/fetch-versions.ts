import { existsSync } from "node:fs";
import { join } from "node:path";
import type { Genesis } from "@destiny/node/genesis/genesis";
import {
  keptFile,
  keptNameOf,
  keptNamesOf,
  saveKept,
  savePrepared,
} from "@destiny/runtime/upgrades/approval/kept-versions";
import {
  decodePrepared,
  encodePrepared,
  type NamedCode,
  PREPARED_NAME,
} from "@destiny/runtime/upgrades/approval/prepared-versions";
import { runningMillis } from "@destiny/system/time/running-time";
import { fetchAgreed, fetchVersion, type VersionReader } from "../changes/fetch-version.ts";
import { fetchFounding } from "./founding-file.ts";

/** How often a follower asks again for files that no replica has given. */
const RETRY_MILLIS = 300_000;

/** Keeps the version files and the founding data in a follower's folder complete. */
export class FollowedVersions {
  readonly #reader: VersionReader;
  readonly #dir: string;
  readonly #onMissing: ((epoch: Genesis) => void) | undefined;
  #knownEpochs = 0;
  #retryAt = 0;

  /** `onMissing` is called once for each version that the replicas do not give. */
  constructor(reader: VersionReader, dir: string, onMissing?: (epoch: Genesis) => void) {
    this.#reader = reader;
    this.#dir = dir;
    this.#onMissing = onMissing;
  }

  /** To be called with all known epochs before a page is stored. */
  async update(epochs: readonly Genesis[], signal: AbortSignal): Promise<void> {
    const known = this.#knownEpochs;
    if (epochs.length === known && runningMillis() < this.#retryAt) return;
    if (epochs.length > known) await this.#renewUnapproved(epochs.slice(Math.max(0, known - 1)), signal);
    for (const [name, epoch] of keptNamesOf(epochs)) {
      const isKept = this.#has(name) || (await this.#fetch(name, epoch, signal));
      if (!isKept && (epoch.epoch ?? 0) >= known) this.#onMissing?.(epoch);
    }
    if (epochs[0] !== undefined) await fetchFounding(this.#reader, epochs[0], this.#dir, signal);
    this.#knownEpochs = epochs.length;
    this.#retryAt = runningMillis() + RETRY_MILLIS;
  }

  /** Fetches the code of changes that have prepared the data, and are still pending or were cancelled. */
  async updatePrepared(epochs: readonly Genesis[], signal: AbortSignal): Promise<void> {
    const last = epochs.at(-1);
    if (last === undefined || keptNameOf(last) === null) return;
    const itemsOf = (text: string): string[] => decodePrepared(text).map((code) => encodePrepared([code]));
    const agreed = await fetchAgreed(this.#reader, PREPARED_NAME, itemsOf, signal);
    for (const code of agreed.flatMap(decodePrepared)) await this.fetchPrepared(code, signal);
  }

  /** Fetches the code of one change, if the replicas keep it. */
  async fetchPrepared(code: NamedCode, signal: AbortSignal): Promise<void> {
    const name = keptNameOf(code);
    if (name !== null && !this.#has(name) && (await this.#fetch(name, code, signal)))
      savePrepared(this.#dir, code);
  }

  /** A version without a digest may get further commands while it is in force. */
  async #renewUnapproved(epochs: readonly Genesis[], signal: AbortSignal): Promise<void> {
    for (const [name, epoch] of keptNamesOf(epochs))
      if (epoch.programDigest === undefined && this.#has(name)) await this.#fetch(name, epoch, signal);
  }

  #has(name: string): boolean {
    return existsSync(join(this.#dir, keptFile(name)));
  }

  /** Saves an epoch's version file in the folder. Returns false if the replicas do not give it. */
  async #fetch(name: string, epoch: NamedCode, signal: AbortSignal): Promise<boolean> {
    const file = await fetchVersion(this.#reader, epoch, signal);
    if (file !== null) saveKept(this.#dir, name, file.text);
    return file !== null;
  }
}

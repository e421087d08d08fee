import { join } from "node:path";
import { setImmediate } from "node:timers/promises";
import { atMinimumRate } from "@destiny/client/attachments/minimum-rate";
import type { ByteParts, ObjectName } from "@destiny/client/attachments/object";
import { TransferError, Transfers } from "@destiny/client/attachments/transfers";
import type { OpenSocket } from "@destiny/client/links/open-socket";
import { TransferLinks } from "@destiny/client/links/transfer-links";
import type { Digest, ReplicaId } from "@destiny/core/kernel/ids";
import { asError, errorText } from "@destiny/core/kernel/thrown";
import { AttachmentKeeper } from "@destiny/core/replica/attachments/attachment-keeper";
import type { FetchResult, KeeperDevices } from "@destiny/core/replica/attachments/keeper-devices";
import { toHex } from "@destiny/core/wire/hex";
import { openHexSeed } from "@destiny/crypto/signatures/hex-keys";
import type { HostLog } from "@destiny/system/host-log";
import type { AttachmentStatus } from "../../observability/node-status.ts";
import { AttachmentFiles } from "../../store/attachments/attachment-files.ts";
import { DiscardedError, type Draft } from "../../store/attachments/draft.ts";
import { runProcedure } from "../driver/run-procedure.ts";
import { OnwardChain } from "./onward-chain.ts";
import { type EpochParts, ServedEpoch } from "./served-epoch.ts";
import { TransferAnswers } from "./transfer-answers.ts";
import { TransferServer } from "./transfer-server.ts";
import { Uploads } from "./uploads.ts";

const TICK_MILLIS = 250;
/** All files are verified once a day, unless that takes more than one file in a tick, or this rate. */
const CHECKS = { passMillis: 86_400_000, bytesPerMilli: 4_000 } as const;
/** A slower peer is given up. The rate halves each time until a fetch succeeds, as the own link may be slow. */
const FETCH_RATE = { bytesPerSecond: 100_000, lagMillis: 15_000 } as const;
const WARNING_PAUSE_MILLIS = 60_000;

interface AttachmentHostOptions {
  readonly cluster: Digest;
  readonly dataDirectory: string;
  readonly openSocket?: OpenSocket | undefined;
  readonly log: HostLog;
  /** Stops the replica, as after a deletion that has failed. */
  readonly failed: (error: Error) => void;
}

/** A machine's attachments through all epochs: gives the core's keeper its disk and peers, and serves transfers. */
export class AttachmentHost {
  readonly server: TransferServer;
  readonly #options: AttachmentHostOptions;
  readonly #files: AttachmentFiles;
  readonly #links: TransferLinks;
  readonly #uploads: Uploads;
  readonly #keeper: AttachmentKeeper;
  readonly #timer: NodeJS.Timeout;
  readonly #running = new Set<Promise<unknown>>();
  readonly #repairing = new Set<Digest>();
  #epoch: ServedEpoch | undefined;
  #transfers: Transfers | undefined;
  #isStepping = false;
  #isStepDue = false;
  #lastCheck = { at: performance.now(), bytes: 0 };
  #slowFetches = 0;
  #damaged = 0;
  #quietUntil = 0;

  /** The data folder must be locked. */
  constructor(options: AttachmentHostOptions) {
    const files = new AttachmentFiles(options.dataDirectory, {
      hasRoom: () => this.#epoch?.hasRoomFor(0) !== false,
    });
    const onFailure = this.#warn.bind(this);
    files.removeLeftDrafts();
    this.#options = options;
    this.#files = files;
    this.#links = new TransferLinks((replica) => this.#epoch?.addresses[replica], options.openSocket);
    this.#keeper = new AttachmentKeeper(this.#devices(), files.loadProgress());
    this.#uploads = new Uploads({
      files,
      onFailure,
      store: (id, draft) => this.#store(id, draft),
      hasRoomFor: (bytes) => this.#epoch?.hasRoomFor(bytes) === true,
    });
    const answers = new TransferAnswers({
      cluster: options.cluster,
      files,
      uploads: this.#uploads,
      onFailure,
      chain: new OnwardChain(this.#links.exchange),
      epoch: () => this.#epoch,
      onDamaged: (id) => this.#repair(id),
    });
    this.server = new TransferServer((request, admit) => answers.answer(request, admit));
    this.#timer = setInterval(() => this.#tick(), TICK_MILLIS).unref();
  }

  /** Undefined while no replica runs, and before the first upload. */
  get status(): AttachmentStatus | undefined {
    const table = this.#epoch?.table;
    if (table === undefined || table.changes === 0) return undefined;
    const { count, bytes } = table.totals;
    return { count, bytes, ...this.#keeper.status, damaged: this.#damaged };
  }

  /** What the disk lacks. */
  get keeper(): Pick<AttachmentKeeper, "isComplete" | "unobtainable"> {
    return this.#keeper;
  }

  /** Continues with a new run. */
  enter(parts: EpochParts): void {
    this.#epoch?.close();
    this.#epoch = new ServedEpoch(parts);
    this.#transfers = new Transfers(this.#options.cluster, openHexSeed(parts.hostSeed), this.#links.exchange);
    this.#wake();
  }

  /** Nothing is written afterwards. */
  async close(): Promise<void> {
    clearInterval(this.#timer);
    this.#epoch?.close();
    this.#epoch = undefined;
    this.#links.close();
    this.server.close();
    await Promise.all(this.#running);
    await this.#files.close();
  }

  #devices(): KeeperDevices {
    const files = this.#files;
    return {
      table: () => this.#epoch?.table,
      now: () => performance.now(),
      settle: () => this.#epoch?.settle() ?? false,
      has: (id) => files.hasDurably(id),
      isIntact: (record) => this.#isIntact(record),
      remove: (ids) => {
        for (const id of ids) this.#uploads.drop(id);
        return files.remove(ids);
      },
      fetch: (peer, record) => this.#fetch(peer, record),
      report: (ids, repeats) => this.#epoch?.ask((attachments) => attachments.report(ids, repeats)),
      save: (progress) => files.saveProgress(progress),
      spawn: (procedure) => void this.#track(runProcedure(procedure)),
      wake: () => this.#wake(),
    };
  }

  /** Lets {@link close} wait for work whose failure stops the replica. */
  #track<T>(work: Promise<T>): Promise<T | undefined> {
    const ended = work.catch((error: unknown) => void this.#options.failed(asError(error)));
    this.#running.add(ended);
    return ended.finally(() => this.#running.delete(ended));
  }

  #wake(): void {
    this.#isStepDue = true;
    if (!this.#isStepping) void this.#track(this.#stepWhileDue());
  }

  async #stepWhileDue(): Promise<void> {
    this.#isStepping = true;
    while (this.#isStepDue) {
      await setImmediate();
      this.#isStepDue = false;
      await runProcedure(this.#keeper.step());
    }
    this.#isStepping = false;
  }

  #tick(): void {
    const changes = this.#epoch?.table?.changes ?? 0;
    if (changes === 0) return;
    this.#wake();
    const { at, bytes } = this.#lastCheck;
    if (performance.now() < at + Math.max(CHECKS.passMillis / changes, bytes / CHECKS.bytesPerMilli)) return;
    this.#lastCheck.at = Number.POSITIVE_INFINITY;
    void this.#track(runProcedure(this.#keeper.checkNext())).then((read = 0) => {
      this.#lastCheck = { at: performance.now(), bytes: read };
    });
  }

  #repair(id: Digest): void {
    if (this.#repairing.has(id)) return;
    this.#repairing.add(id);
    void this.#track(runProcedure(this.#keeper.repair(id))).then(() => this.#repairing.delete(id));
  }

  async #isIntact(name: ObjectName): Promise<boolean> {
    // A failure that says nothing about the file is no reason to fetch it.
    if ((await this.#files.isIntact(name).catch((error: unknown) => this.#warn(error))) !== false)
      return true;
    if (!this.#files.lists(name.id)) return false;
    this.#damaged += 1;
    this.#options.log("warn", "an attachment's file is damaged, and is fetched again: check the disk", {
      attachment: toHex(name.id),
    });
    await this.#files.setAside(name.id).catch((error: unknown) => this.#warn(error));
    return false;
  }

  async #store(id: Digest, draft: Draft): Promise<boolean> {
    const commit = async (): Promise<boolean> => {
      try {
        await draft.commit();
        return true;
      } catch (error) {
        this.#warn(error);
        return false;
      }
    };
    return (await this.#track(runProcedure(this.#keeper.store(id, commit)))) === true;
  }

  async #fetch(peer: ReplicaId, name: ObjectName): Promise<FetchResult> {
    if (this.#transfers === undefined || !this.#epoch?.hasRoomFor(name.size)) return "failed";
    const rate = { ...FETCH_RATE, bytesPerSecond: FETCH_RATE.bytesPerSecond / 2 ** this.#slowFetches };
    try {
      // A peer's report may overtake the last pieces of the upload that passes this replica.
      if (await this.#uploads.endsSoon(name.id)) return "stored";
      const found = await this.#foundPieces(name);
      await this.#files.write(name.id, found ?? atMinimumRate(peer, this.#transfers.get(peer, name), rate));
      this.#uploads.drop(name.id);
      this.#slowFetches = 0;
      return "stored";
    } catch (error) {
      const fault = error instanceof TransferError ? error.fault : this.#warn(error);
      if (fault === "silent") this.#slowFetches += 1;
      return fault === "missing" || fault === "unknown" ? "denied" : "failed";
    }
  }

  /** An operator brings lost attachments back in the folder `found` (docs/recovery.md). */
  async #foundPieces(name: ObjectName): Promise<ByteParts | undefined> {
    const found = new AttachmentFiles(join(this.#options.dataDirectory, "found"));
    return found.has(name.id) && (await found.isIntact(name)) ? found.pieces(name) : undefined;
  }

  #warn(error: unknown): undefined {
    if (error instanceof DiscardedError || performance.now() < this.#quietUntil) return;
    this.#quietUntil = performance.now() + WARNING_PAUSE_MILLIS;
    this.#options.log("warn", "an attachment cannot be read or written", { reason: errorText(error) });
  }
}

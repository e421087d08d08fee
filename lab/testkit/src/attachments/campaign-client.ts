import { AttachmentClient } from "@destiny/client/attachments/attachment-client";
import { AttachmentError } from "@destiny/client/attachments/attachment-error";
import { contentOfBytes } from "@destiny/client/attachments/content";
import { CHUNK_BYTES, describeContent, type ObjectHead } from "@destiny/client/attachments/object";
import {
  decodeTransferRequest,
  encodeRefusal,
  encodeTransferAnswer,
  FOR_GOOD,
  type TransferRequest,
} from "@destiny/client/attachments/transfer-messages";
import { Transfers } from "@destiny/client/attachments/transfers";
import { UploadClaims } from "@destiny/client/calls/upload-claims";
import type { Counts } from "@destiny/core/kernel/counts";
import type { Digest } from "@destiny/core/kernel/ids";
import { present } from "@destiny/core/kernel/invariant";
import type { Random } from "@destiny/core/kernel/random";
import { OperationKind } from "@destiny/core/service/interface/operation";
import { type Announcement, decodeAnnouncement } from "@destiny/core/wire/attachments";
import type { Outcome } from "@destiny/core/wire/clients/reply";
import { toDigest } from "@destiny/core/wire/reader";
import { Writer } from "@destiny/core/wire/writer";
import { openHexSeed } from "@destiny/crypto/signatures/hex-keys";
import { REAL_TIMING } from "@destiny/system/time/running-time";
import type { DecidedLog } from "./decided-log.ts";
import type { KeepingMachine } from "./keeping-machine.ts";
import { claimAsRival } from "./rival.ts";
import { CLUSTER, TransferService } from "./transfer-service.ts";

const KEY = openHexSeed("1".repeat(64));
/** The name under which the {@link CampaignClient} calls, which is its key. */
export const CLIENT: Digest = toDigest(KEY.publicKey);
const TYPE = "text/plain";
const LIMITS = { timeoutMillis: 4_000 };
/** With more than three chunks, the order of requests would depend on the real time that answers take. */
const LARGE = new Uint8Array(2 * CHUNK_BYTES + 1).fill(1);
const GIVEN_UP = new Error("the upload is given up");

/** An announced attachment of the client. */
export interface Upload extends Announcement {
  readonly bytes: Uint8Array;
  /** What the results of calls have told the client. */
  told: "nothing" | "accepted" | "erased" | "cancelled";
}

/** What the client needs of its campaign. */
interface Surroundings {
  readonly log: DecidedLog;
  readonly random: Random;
  readonly tally: Counts<string>;
  /** Undefined for a member that lies. */
  machineOf(member: string): KeepingMachine | undefined;
  /** Lets one tick pass. */
  tick(): void;
}

/**
 * The shipped uploads and downloads, against the node's answers. It throws if a rival gets an upload's id, if a
 * replica is sent what it has, if a failed upload stays charged, or if an accepted attachment is refused.
 */
export class CampaignClient {
  readonly uploads: Upload[] = [];
  readonly #world: Surroundings;
  readonly #claims = new UploadClaims(CLIENT, async (operation) => this.#execute(operation));
  /** By the keeper of a machine's run, so that a crash loses the unfinished uploads. */
  readonly #services = new Map<unknown, TransferService>();
  /** The first piece that each replica lacked when the client last sent it the head. */
  readonly #lacking = new Map<TransferService, number>();
  /** While the rival pursues an upload, the digests that it has seen. */
  #seen: Set<Digest> | undefined;
  #isCut = false;
  /** What was thrown where the client would take it for a broken connection. */
  readonly #violations: unknown[] = [];

  constructor(world: Surroundings) {
    this.#world = world;
  }

  /** Only announces. The salt is not seeded, and no choice of the run depends on it. */
  async announce(): Promise<Upload> {
    const content = Uint8Array.of(1);
    await this.#claim(await describeContent([content]), content);
    return this.uploads.at(-1) as Upload;
  }

  /** Uploads over connections that break. The user may give up, and the source may fail. */
  async upload(): Promise<void> {
    const { log, random, tally } = this.#world;
    const button = new AbortController();
    const fate = random.below(5);
    const onProgress = ({ bytes }: { bytes: number }) => fate === 0 && bytes > 0 && button.abort(GIVEN_UP);
    const { size, read } = contentOfBytes(LARGE);
    const source = {
      size,
      read: (start: number, end: number) =>
        fate === 1 && start > 0 ? Promise.reject(GIVEN_UP) : read(start, end),
    };
    const before = log.table.usageOf(CLIENT).uploadBytes;
    const options = { ...LIMITS, onProgress, signal: button.signal };
    const isDone = await this.#succeeds(this.#client().upload(source, TYPE, options));
    const upload = this.uploads.at(-1) as Upload;
    for (const { uploads } of this.#services.values()) uploads.drop(upload.id);
    if (isDone) return tally.add("uploads", 1);

    upload.told = "cancelled";
    tally.add("cancelled", 1);
    if (log.table.usageOf(CLIENT).uploadBytes > before) throw new Error("a cancelled upload stays charged");
  }

  /** Downloads an accepted attachment. Too many replicas may be down, so it may time out. */
  async download(upload: Upload): Promise<void> {
    const { log, tally } = this.#world;
    const { epoch } = log;
    const read = async (): Promise<void> => {
      const out = new Writer();
      for await (const part of this.#client().download(upload, LIMITS)) out.raw(part);
      if (Buffer.compare(out.finish(), upload.bytes.subarray(-upload.size)) !== 0)
        throw new Error("a download gives other bytes");
    };
    if (await this.#succeeds(read()))
      tally.add(log.epoch === epoch ? "downloads" : "downloads across a change", 1);
  }

  async #succeeds(transfer: Promise<unknown>): Promise<boolean> {
    const error = await transfer.then(
      () => undefined,
      (thrown: unknown) => thrown,
    );
    // Requests may still be on their way along a chain.
    await new Promise(setImmediate);
    if (this.#violations.length > 0) throw this.#violations[0];
    const isExpected = error === GIVEN_UP || (error instanceof AttachmentError && error.reason === "timeout");
    if (error !== undefined && !isExpected) throw error;
    return error === undefined;
  }

  #client(): AttachmentClient {
    const { log, tick } = this.#world;
    class Ticks {
      constructor(millis: number, callback: () => void) {
        for (const end = log.clock + millis; log.clock < end;) tick();
        callback();
      }
      stop(): void {}
    }
    return new AttachmentClient({
      timing: { ...REAL_TIMING, runningMillis: () => log.clock, Countdown: Ticks },
      lifetime: new AbortController().signal,
      transfers: new Transfers(CLUSTER, KEY, (replica, request) => this.#exchange(replica, request.slice())),
      order: () => [...log.epoch.members.keys()],
      epoch: () => log.epoch.number,
      faulty: () => log.table.faults.f,
      claims: {
        claim: (object) => this.#claim(object, LARGE),
        isAvailable: (...call) => this.#claims.isAvailable(...call),
        cancel: (id) => this.#claims.cancel(id),
      },
      async barrier() {
        log.call(CLIENT, Uint8Array.of(OperationKind.Barrier));
        return { seq: log.stage.seq, entry: 0 };
      },
    });
  }

  async #claim(first: ObjectHead, content: Uint8Array): Promise<ObjectHead> {
    const { log, random, tally, machineOf } = this.#world;
    const hasLiar = log.epoch.members.some((member) => machineOf(member) === undefined);
    this.#seen = hasLiar && random.chance(0.15) ? new Set() : undefined;
    const object = await this.#claims.claim(first, TYPE, LIMITS);
    const { id, size, head } = object;
    if (id !== first.id) tally.add("claimed ids", 1);
    const bytes = new Writer().raw(head).raw(content).finish();
    this.uploads.push({ id, size, type: TYPE, bytes, told: "nothing" });
    return object;
  }

  /** The rival's replica sees each operation first. */
  #execute(operation: Uint8Array): Outcome {
    const { log, random } = this.#world;
    const announcement = decodeAnnouncement(operation);
    if (this.#seen?.has(announcement.id) === false) claimAsRival(log, random, announcement);
    this.#seen?.add(announcement.id);
    return log.call(CLIENT, operation);
  }

  /** A connection that breaks loses all requests until the next head. */
  async #exchange(replica: number, message: Uint8Array): Promise<Uint8Array> {
    const { log, random, tally, tick } = this.#world;
    const request = decodeTransferRequest(message);
    if (request.kind === "put") this.#isCut = request.first > 0 && (this.#isCut || random.chance(0.3));
    else if (random.chance(0.5)) this.#checked(tick);
    if (request.kind === "put" && this.#isCut) throw new Error("the connection is broken");
    const member = present(log.epoch.members[replica], "a member");
    const service = this.#serviceOf(member);
    if (service !== undefined && request.kind === "put") {
      if (request.first === 0) this.#lacking.set(service, service.uploads.firstLacking(request.id));
      const lacking = this.#lacking.get(service) ?? 0;
      if (request.first > 0 && request.first < lacking)
        this.#violations.push(new Error("an upload sends a piece that the replica has"));
      if (request.first > 0 && lacking > 1) tally.add("continued uploads", 1);
    }
    return await this.#answerOf(member, request);
  }

  /** A liar swallows uploads, and says that each attachment is erased. */
  async #answerOf(member: string, request: TransferRequest): Promise<Uint8Array> {
    if (this.#world.machineOf(member) === undefined && this.#world.log.epoch.members.includes(member))
      return request.kind === "put" ? encodeTransferAnswer("ok") : encodeRefusal("unknown", FOR_GOOD);
    return (await this.#serviceOf(member)?.answer(request)) ?? encodeTransferAnswer("busy");
  }

  #serviceOf(member: string): TransferService | undefined {
    const machine = this.#world.machineOf(member);
    if (machine?.keeper === undefined) return undefined;
    const service =
      this.#services.get(machine.keeper) ??
      new TransferService(machine, {
        exchange: (replica, request) =>
          this.#answerOf(machine.replay.epoch.members[replica] as string, decodeTransferRequest(request)),
        objectOf: (id) =>
          present(
            this.uploads.find((each) => each.id === id),
            "an upload",
          ).bytes,
        onFailure: (error) => this.#violations.push(error),
      });
    this.#services.set(machine.keeper, service);
    return service;
  }

  #checked(act: () => void): void {
    try {
      act();
    } catch (error) {
      this.#violations.push(error);
    }
  }
}

import { decodeFrame, MESSAGES } from "@destiny/core/frames";
import type { InstanceId, ReplicaId } from "@destiny/core/kernel/ids";
import { Misbehaviour } from "@destiny/core/kernel/misbehaviour";
import { asError } from "@destiny/core/kernel/thrown";
import { type Check, isLater } from "@destiny/core/wire/check";
import type { Message } from "@destiny/core/wire/peers/messages";
import { StatePages } from "@destiny/core/wire/peers/state-transfer";
import { unlessMalformed } from "@destiny/core/wire/reader";
import type { Hash } from "@destiny/core/wire/value";
import { applyVerdicts, type Verdicts } from "@destiny/core/wire/verdicts";
import { hashParts } from "@destiny/crypto/hash/hash-parts";
import type { JobThreads } from "@destiny/system/threads/job-threads";
import { TimeSlices } from "@destiny/system/time/time-slices";
import { Phase, TurnTask } from "@destiny/system/time/turn";
import type { HostRecorder } from "../../observability/host-recorder.ts";
import { SampledTimer, secondsSince } from "../../observability/sampled-timer.ts";
import { FrameQueue } from "./frame-queue.ts";
import type { FrameCache } from "./frames.ts";
import type { Verifier } from "./verifier.ts";

/** Bytes of one peer's frames that may wait for verification before the peer is paused: 16 MiB. */
export const UNVERIFIED_BYTES_MAX = 16_777_216;
/** Number of pending checks of one peer at which its further frames wait. Other peers are not affected. */
const CHECKS_MAX = 128;
/**
 * Fair-queuing costs, in bytes: the fixed cost of a frame, and the cost of a signature check (up to 50 us).
 */
const FRAME_COST = 2_048;
const CHECK_COST = 16_384;
/** A shorter frame is hashed in less time than it takes to hand it to another thread. */
const HASH_JOB_BYTES_MIN = 65_536;

/** One peer's unverified bytes and pending checks, and whether reading from the peer is paused. */
interface PeerLoad {
  bytes: number;
  checks: number;
  /** Whether another thread is hashing a frame. The peer's later frames wait, and so keep their order. */
  isHashing: boolean;
  paused: boolean;
}

/** A message that is not known to be authentic. */
interface UnverifiedMessage {
  readonly from: ReplicaId;
  readonly instance: InstanceId;
  readonly message: Message;
  readonly checks: readonly Check[];
}

/** The fair-queuing cost of a message beside its bytes. */
function costOf({ message, checks }: UnverifiedMessage): number {
  return (MESSAGES[message.kind]?.partsIn?.(message) ?? 1) * FRAME_COST + checks.length * CHECK_COST;
}

export interface IngressOptions {
  readonly verifier: Verifier;
  readonly recorder: HostRecorder;
  readonly frames: FrameCache;
  readonly hash: Hash;
  readonly threads: JobThreads;
  /** Whether a message should be verified at all. Other messages are dropped silently. */
  readonly admits: (from: ReplicaId, instance: InstanceId, message: Message) => boolean;
  readonly checks: (instance: InstanceId, message: Message) => readonly Check[] | null;
  /** Receives each message that passed its checks. */
  readonly deliver: (from: ReplicaId, instance: InstanceId, message: Message) => void;
  readonly report: (from: ReplicaId, reason: Misbehaviour) => void;
  /** Stops reading from a peer's connection (backpressure). */
  readonly pause: (from: ReplicaId) => void;
  readonly resume: (from: ReplicaId) => void;
  /**
   * Whether the replica has too much pending work to take messages; asked before each time slice.
   * {@link Ingress.wake} resumes processing.
   */
  readonly behind: () => boolean;
  /** Called when a thread has failed to hash a frame. The replica must stop. */
  readonly failed: (error: Error) => void;
}

/**
 * Turns peers' frames into authenticated messages. A frame waits in the `FrameQueue`, is decoded within
 * limits, is filtered by `admits`, has its signatures checked by the `Verifier`, and is then passed to
 * `deliver`. The pages of a state transfer are hashed on another thread first. Fair queuing ensures that a flooding peer delays only its own frames.
 */
export class Ingress {
  readonly #options: IngressOptions;
  readonly #loads = new Map<ReplicaId, PeerLoad>();
  readonly #queue = new FrameQueue();
  readonly #slice = new TurnTask(Phase.Input, () => this.#processSlice());
  readonly #sliceTime = new TimeSlices();
  /** The peers whose frames wait because too many of their checks are pending, or a frame is being hashed. */
  readonly #busyPeers = new Set<ReplicaId>();
  readonly #timer = new SampledTimer();
  /** Whether frames wait until the replica has caught up. */
  #waitsForReplica = false;
  #closed = false;

  constructor(options: IngressOptions) {
    this.#options = options;
  }

  /** Whether the last slice was too short for the frames of most peers. The next turn then has a slice. */
  get isBacklogged(): boolean {
    return this.#sliceTime.wasInterrupted && this.#queue.hasFramesOfMostPeers;
  }

  /** Queues a frame, and pauses a peer with too many unverified bytes. Never throws for malformed input. */
  onFrame(from: ReplicaId, bytes: Uint8Array): void {
    const load = this.#loadOf(from);
    load.bytes += bytes.length;
    this.#queue.push(from, bytes);
    this.#slice.schedule();
    if (load.paused || load.bytes <= UNVERIFIED_BYTES_MAX) return;
    load.paused = true;
    this.#options.pause(from);
  }

  /** Resumes processing frames if the replica is no longer behind. */
  wake(): void {
    if (!this.#waitsForReplica || this.#options.behind()) return;
    this.#waitsForReplica = false;
    this.#slice.schedule();
  }

  /** Stops processing; queued frames are dropped. */
  close(): void {
    this.#closed = true;
  }

  /** Processes frames for one time slice, after all pending network input has been queued. */
  #processSlice(): void {
    // A long slice delays the reading of all sockets, so flooding peers alone must not cause one.
    this.#sliceTime.begin(this.isBacklogged);
    this.#waitsForReplica = this.#options.behind();
    if (this.#waitsForReplica) return;
    while (!this.#closed) {
      const next = this.#queue.take(this.#busyPeers);
      if (next === null) return;
      this.#processFrame(next.from, next.frame);
      if (this.#queue.length === 0) return;
      if (this.#sliceTime.interrupts()) return this.#slice.schedule();
    }
  }

  #processFrame(from: ReplicaId, bytes: Uint8Array): void {
    const unverified = this.#decode(from, bytes);
    this.#queue.charge(from, bytes.length + (unverified === null ? FRAME_COST : costOf(unverified)));
    if (unverified === null) return this.#release(from, bytes.length);
    const { message } = unverified;
    if (
      message instanceof StatePages &&
      bytes.length >= HASH_JOB_BYTES_MIN &&
      this.#options.threads.count > 0
    )
      this.#hashPieces(unverified, message, bytes.length).catch((error) =>
        this.#options.failed(asError(error)),
      );
    else this.#verify(unverified, bytes.length);
  }

  /** Counts a message against its sender's limits until the digests have come. */
  async #hashPieces(unverified: UnverifiedMessage, message: StatePages, bytes: number): Promise<void> {
    const load = this.#loadOf(unverified.from);
    load.isHashing = true;
    this.#updateBusy(unverified.from);
    message.pieceDigests = await hashParts(this.#options.threads, message.pieces);
    load.isHashing = false;
    this.#updateBusy(unverified.from);
    if (!this.#closed) this.#verify(unverified, bytes);
  }

  #verify(unverified: UnverifiedMessage, bytes: number): void {
    const { from, instance, message, checks } = unverified;
    if (checks.length === 0) this.#options.deliver(from, instance, message);
    else {
      const start = this.#timer.start();
      const verdicts = this.#options.verifier.verify(checks);
      if (verdicts instanceof Promise) return void this.#awaitVerdicts(unverified, verdicts, bytes, start);
      this.#conclude(unverified, verdicts, start);
    }
    this.#release(from, bytes);
  }

  /** The message in a frame, with the checks that it needs; null if the frame is dropped. */
  #decode(from: ReplicaId, bytes: Uint8Array): UnverifiedMessage | null {
    const { admits, report, frames } = this.#options;
    const frame = unlessMalformed(() => decodeFrame(bytes, this.#options.hash));
    if (frame === null) report(from, Misbehaviour.BadFrame);
    if (frame === null || !admits(from, frame.instance, frame.message)) return null;
    const { instance, message } = frame;
    const checks = this.#options.checks(instance, message);
    if (checks === null) {
      report(from, Misbehaviour.NotForUs);
      return null;
    }
    frames.remember(message, bytes);
    return { from, instance, message, checks };
  }

  /** Counts a message against its sender's limits until the verdicts have come. */
  async #awaitVerdicts(
    unverified: UnverifiedMessage,
    pending: Promise<Verdicts>,
    bytes: number,
    start: number | null,
  ): Promise<void> {
    const { from, checks } = unverified;
    const load = this.#loadOf(from);
    load.checks += checks.length;
    this.#updateBusy(from);
    const verdicts = await pending;
    load.checks -= checks.length;
    this.#updateBusy(from);
    this.#release(from, bytes);
    this.#conclude(unverified, verdicts, start);
  }

  #conclude(
    { from, instance, message, checks }: UnverifiedMessage,
    verdicts: Verdicts,
    start: number | null,
  ): void {
    const { recorder, deliver, report } = this.#options;
    recorder.verified(checks.length, secondsSince(start));
    if (applyVerdicts(checks, verdicts)) deliver(from, instance, message);
    else if (!isLater(checks)) report(from, Misbehaviour.BadCertificate);
  }

  #updateBusy(from: ReplicaId): void {
    const { checks, isHashing } = this.#loadOf(from);
    if (isHashing || checks >= CHECKS_MAX) this.#busyPeers.add(from);
    else if (this.#busyPeers.delete(from)) this.#slice.schedule();
  }

  #release(from: ReplicaId, bytes: number): void {
    const load = this.#loadOf(from);
    load.bytes -= bytes;
    if (!load.paused || load.bytes > UNVERIFIED_BYTES_MAX / 2) return;
    load.paused = false;
    this.#options.resume(from);
  }

  #loadOf(from: ReplicaId): PeerLoad {
    let load = this.#loads.get(from);
    if (load === undefined) {
      load = { bytes: 0, checks: 0, isHashing: false, paused: false };
      this.#loads.set(from, load);
    }
    return load;
  }
}

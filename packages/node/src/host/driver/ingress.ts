import { decodeFrame } from "@destiny/core/frames";
import type { InstanceId, ReplicaId } from "@destiny/core/kernel/ids";
import { Misbehaviour } from "@destiny/core/kernel/misbehaviour";
import { type Check, isLater } from "@destiny/core/wire/check";
import type { Message } from "@destiny/core/wire/messages";
import { DecodeError } from "@destiny/core/wire/reader";
import { applyVerdicts } from "@destiny/core/wire/verdicts";
import { digestOf } from "@destiny/crypto/hash/sha256";
import type { HostRecorder } from "../../observability/host-recorder.ts";
import { FairQueue } from "./fair-queue.ts";
import type { FrameCache } from "./frames.ts";
import type { Verifier } from "./verifier.ts";

/** Bytes of one peer's frames that may wait for verification before the peer is paused: 16 MiB. */
export const UNVERIFIED_BYTES_MAX = 16_777_216;
/** Number of pending checks of one peer at which its further frames wait. Other peers are not affected. */
const CHECKS_MAX = 128;
/** Time spent on frames before yielding to the event loop, in milliseconds. */
const TURN_MILLIS = 2;
/**
 * Fair-queuing costs, in bytes: the fixed cost of a frame, and the cost of a signature check (up to 50 us).
 */
const FRAME_COST = 2_048;
const CHECK_COST = 16_384;

/** One peer's unverified bytes and pending checks, and whether reading from the peer is paused. */
interface PeerLoad {
  bytes: number;
  checks: number;
  paused: boolean;
}

/** A message that is not known to be authentic. */
interface UnverifiedMessage {
  readonly instance: InstanceId;
  readonly message: Message;
  readonly bytes: number;
  readonly neededChecks: readonly Check[];
}

export interface IngressOptions {
  readonly verifier: Verifier;
  readonly recorder: HostRecorder;
  readonly frames: FrameCache;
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
   * Whether the replica has too much pending work to take messages. {@link Ingress.wake} resumes processing.
   */
  readonly behind: () => boolean;
}

/**
 * Turns peers' frames into authenticated messages. A frame waits in the `FairQueue`, is decoded within
 * limits, is filtered by `admits`, has its signatures checked by the `Verifier`, and is then passed to
 * `deliver`. Fair queuing ensures that a flooding peer delays only its own frames.
 */
export class Ingress {
  readonly #options: IngressOptions;
  readonly #loads = new Map<ReplicaId, PeerLoad>();
  readonly #queue = new FairQueue();
  readonly #hasRoomForChecks = (from: ReplicaId): boolean => this.#loadOf(from).checks < CHECKS_MAX;
  #scheduled = false;
  /** Whether frames wait until the replica has caught up. */
  #waitsForReplica = false;
  #closed = false;

  constructor(options: IngressOptions) {
    this.#options = options;
  }

  /** Queues a frame, and pauses a peer with too many unverified bytes. Never throws for malformed input. */
  onFrame(from: ReplicaId, bytes: Uint8Array): void {
    const load = this.#loadOf(from);
    load.bytes += bytes.length;
    this.#queue.push(from, bytes);
    this.#schedule();
    if (load.paused || load.bytes <= UNVERIFIED_BYTES_MAX) return;
    load.paused = true;
    this.#options.pause(from);
  }

  /** Resumes processing frames if the replica is no longer behind. */
  wake(): void {
    if (!this.#waitsForReplica || this.#options.behind()) return;
    this.#waitsForReplica = false;
    this.#schedule();
  }

  /** Stops processing; queued frames are dropped. */
  close(): void {
    this.#closed = true;
  }

  #schedule(): void {
    if (this.#scheduled || this.#closed) return;
    this.#scheduled = true;
    setImmediate(this.#processSlice);
  }

  /**
   * Processes frames for one time slice. Runs by `setImmediate`, after pending network input has been queued.
   */
  readonly #processSlice = (): void => {
    this.#scheduled = false;
    const end = performance.now() + TURN_MILLIS;
    while (!this.#closed) {
      this.#waitsForReplica = this.#options.behind();
      if (this.#waitsForReplica) return;
      const next = this.#queue.take(this.#hasRoomForChecks);
      if (next === null) return;
      this.#processFrame(next.from, next.frame);
      if (performance.now() > end) return this.#schedule();
    }
  };

  #processFrame(from: ReplicaId, bytes: Uint8Array): void {
    const { admits, checks, deliver, report, frames } = this.#options;
    this.#queue.charge(from, FRAME_COST + bytes.length);
    const frame = tryDecodeFrame(bytes);
    if (frame !== null && !admits(from, frame.instance, frame.message))
      return this.#release(from, bytes.length, 0);
    const needed = frame === null ? null : checks(frame.instance, frame.message);
    if (frame !== null && needed !== null) frames.remember(frame.message, bytes);
    if (frame !== null && needed !== null && needed.length > 0) {
      return this.#verify(from, {
        instance: frame.instance,
        message: frame.message,
        bytes: bytes.length,
        neededChecks: needed,
      });
    }
    this.#release(from, bytes.length, 0);
    if (frame === null) report(from, Misbehaviour.BadFrame);
    else if (needed === null) report(from, Misbehaviour.NotForUs);
    else deliver(from, frame.instance, frame.message);
  }

  #verify(from: ReplicaId, { instance, message, bytes, neededChecks: needed }: UnverifiedMessage): void {
    const { verifier, recorder, deliver, report } = this.#options;
    this.#queue.charge(from, needed.length * CHECK_COST);
    this.#loadOf(from).checks += needed.length;
    const start = performance.now();
    void verifier.verify(needed).then((verdicts) => {
      recorder.verified(needed.length, (performance.now() - start) / 1_000);
      this.#release(from, bytes, needed.length);
      this.#schedule();
      if (applyVerdicts(needed, verdicts)) deliver(from, instance, message);
      else if (!isLater(needed)) report(from, Misbehaviour.BadCertificate);
    });
  }

  #release(from: ReplicaId, bytes: number, checks: number): void {
    const load = this.#loadOf(from);
    load.bytes -= bytes;
    load.checks -= checks;
    if (!load.paused || load.bytes > UNVERIFIED_BYTES_MAX / 2) return;
    load.paused = false;
    this.#options.resume(from);
  }

  #loadOf(from: ReplicaId): PeerLoad {
    let load = this.#loads.get(from);
    if (load === undefined) {
      load = { bytes: 0, checks: 0, paused: false };
      this.#loads.set(from, load);
    }
    return load;
  }
}

function tryDecodeFrame(bytes: Uint8Array): ReturnType<typeof decodeFrame> | null {
  try {
    return decodeFrame(bytes, digestOf);
  } catch (error) {
    if (error instanceof DecodeError) return null;
    throw error;
  }
}

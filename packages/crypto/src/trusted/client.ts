import type { Socket } from "node:net";
import { invariant } from "@destiny/core/kernel/invariant";
import { encodeFrames } from "@destiny/core/wire/frame-parser";
import { FRAME_BYTES_MAX, FrameCutter } from "@destiny/signer/connection/frames";
import {
  decodeAdvanced,
  decodeAttested,
  decodeCertified,
  decodeHello,
  decodeKept,
  decodeRecalled,
  encodeAdvance,
  encodeAttest,
  encodeCertify,
  encodeMark,
  encodeRecall,
  REQUEST_BYTES,
  REQUESTS_PER_FRAME,
} from "@destiny/signer/connection/protocol";
import {
  type Attestation,
  type Hello,
  type MarkKeeper,
  NONCE_BYTES_MAX,
  SignerUnavailable,
  type SubsystemDescription,
  type TrustedSubsystem,
  type TrustTier,
} from "@destiny/signer/connection/subsystem";
import { type Binding, isSound, refusalOf, withBinding } from "@destiny/signer/counters/binding";
import { type CertifyOutcome, type CertifyRequest, objection } from "@destiny/signer/counters/request";
import type { KeptRecord } from "@destiny/signer/journal/kept-records";

/** `certify` rejects while the unanswered requests exceed this size: 64 MiB. */
const UNANSWERED_BYTES_MAX = 64 * 1024 * 1024;

/** One call of `certify`, which may be spread over several frames. */
interface CertifyCall {
  readonly outcomes: CertifyOutcome[];
  missingOutcomes: number;
  readonly resolve: (outcomes: readonly CertifyOutcome[]) => void;
  readonly reject: (reason: SignerUnavailable) => void;
}

interface QueuedRequest {
  readonly call: CertifyCall;
  /** The index of this request's outcome in `call.outcomes`. */
  readonly position: number;
  readonly request: CertifyRequest;
}

/** The callbacks for a frame that awaits its answer. */
interface SentFrame {
  answer(payload: Uint8Array): void;
  reject(reason: SignerUnavailable): void;
}

/**
 * The host's side of the protocol with a signer, over any socket. `certify` queues its requests. At the end
 * of the event loop's iteration, the queued requests are packed into frames and sent in one write. The signer
 * answers frames in order, so each answer belongs to the oldest unanswered frame. A call of `certify`
 * resolves when all its requests have outcomes. If the connection ends, all pending calls reject.
 */
export class SignerConnection implements TrustedSubsystem, MarkKeeper {
  /** Whether a host was connected to this signer before, as the signer's hello reports. */
  readonly hasServed: boolean;
  /** Resolves when the connection ends for any other cause than {@link close}. */
  readonly lost: Promise<SignerUnavailable>;
  #onLost: (failure: SignerUnavailable) => void = () => {};
  /** The name by which error messages refer to the signer. */
  readonly #name: string;
  readonly #socket: Socket;
  readonly #cutter: FrameCutter;
  description: SubsystemDescription;
  readonly #unansweredFrames: SentFrame[] = [];
  #queuedRequests: QueuedRequest[] = [];
  /** The frames that are sent in one write at the end of this iteration of the event loop. */
  #outgoingFrames: Uint8Array[] = [];
  #isScheduled = false;
  #unansweredBytes = 0;
  #failure: SignerUnavailable | undefined;

  private constructor(socket: Socket, cutter: FrameCutter, hello: Hello, name: string) {
    this.#socket = socket;
    this.#cutter = cutter;
    this.#name = name;
    this.description = hello.description;
    this.hasServed = hello.hasServed;
    this.lost = new Promise((resolve) => {
      this.#onLost = resolve;
    });
    socket.on("data", (chunk: Buffer) => this.#receive(chunk));
    socket.on("error", (cause) => this.giveUp(`has lost the connection (${cause.message})`, cause));
    socket.on("close", () => this.giveUp("closed the connection"));
  }

  /** Waits for the signer's hello. If this rejects, the caller destroys the socket. */
  static async greet(socket: Socket, deadline: AbortSignal, name: string): Promise<SignerConnection> {
    const cutter = new FrameCutter();
    const hello = decodeHello(await readFirstPayload(socket, cutter, deadline));
    return new SignerConnection(socket, cutter, hello, name);
  }

  get isOver(): boolean {
    return this.#failure !== undefined;
  }

  /** Identifies the frame that is answered next; undefined if none awaits an answer. */
  get oldestUnanswered(): object | undefined {
    return this.#unansweredFrames[0];
  }

  /**
   * Ends the connection and resolves {@link lost}. The error's message is the signer's name followed by
   * `what`.
   */
  giveUp(what: string, cause?: unknown): void {
    if (this.isOver) return;
    const failure = new SignerUnavailable(`${this.#name} ${what}`, cause === undefined ? {} : { cause });
    this.#onLost(failure);
    this.#fail(failure);
  }

  get tier(): TrustTier {
    return this.description.tier;
  }

  certify(requests: readonly CertifyRequest[]): Promise<readonly CertifyOutcome[]> {
    if (this.#failure !== undefined) return Promise.reject(this.#failure);
    if (this.#unansweredBytes > UNANSWERED_BYTES_MAX) {
      return Promise.reject(new SignerUnavailable("too many requests are unanswered"));
    }
    return new Promise((resolve, reject) => {
      const call: CertifyCall = { outcomes: [], missingOutcomes: requests.length, resolve, reject };
      for (const [position, request] of requests.entries()) this.#enqueue({ call, position, request });
      if (requests.length === 0) resolve([]);
    });
  }

  attest(nonce: Uint8Array): Promise<Attestation> {
    invariant(nonce.length <= NONCE_BYTES_MAX, `a nonce has at most ${NONCE_BYTES_MAX} bytes`);
    if (this.#failure !== undefined) return Promise.reject(this.#failure);
    return new Promise((resolve, reject) => {
      this.#flush();
      this.#send(encodeAttest(nonce), { answer: (payload) => resolve(decodeAttested(payload)), reject });
    });
  }

  async advance(binding: Binding): Promise<void> {
    if (!isSound(binding)) throw refusalOf(binding, this.description);
    const isAccepted = await new Promise<boolean>((resolve, reject) => {
      this.#flush();
      this.#send(encodeAdvance(binding), { answer: (payload) => resolve(decodeAdvanced(payload)), reject });
    });
    if (!isAccepted) throw refusalOf(binding, this.description);
    this.description = withBinding(this.description, binding);
  }

  mark(run: number, position: number): Promise<void> {
    return new Promise((resolve, reject) => {
      this.#send(encodeMark(run, position), { answer: (payload) => resolve(decodeKept(payload)), reject });
    });
  }

  async recall(): Promise<readonly KeptRecord[]> {
    const found: KeptRecord[] = [];
    for (;;) {
      const more = await new Promise<readonly KeptRecord[]>((resolve, reject) => {
        const answer = (payload: Uint8Array): void => resolve(decodeRecalled(payload));
        this.#send(encodeRecall(found.length), { answer, reject });
      });
      if (more.length === 0) return found;
      found.push(...more);
    }
  }

  async close(): Promise<void> {
    this.#fail(new SignerUnavailable("the connection was closed"));
  }

  /** Queues a request. An invalid request is refused locally, because it may not even be encodable. */
  #enqueue(asked: QueuedRequest): void {
    const refusal = objection(asked.request, this.description.instances);
    if (refusal !== undefined) return settle(asked, { ok: false, refusal });
    this.#queuedRequests.push(asked);
    this.#schedule();
    this.#unansweredBytes += bytesOf(asked);
  }

  /** Sends all frames of this event loop iteration in one write, so that the signer wakes up only once. */
  #schedule(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    setImmediate(() => {
      this.#isScheduled = false;
      this.#flush();
      const frames = this.#outgoingFrames;
      this.#outgoingFrames = [];
      if (this.#failure === undefined && frames.length > 0) this.#socket.write(encodeFrames(frames));
    });
  }

  /** Packs the queued requests into as few frames as possible. */
  #flush(): void {
    const asked = this.#queuedRequests;
    this.#queuedRequests = [];
    let first = 0;
    while (first < asked.length) {
      const end = endOfFrame(asked, first);
      this.#sendRequests(asked.slice(first, end));
      first = end;
    }
  }

  #sendRequests(asked: readonly QueuedRequest[]): void {
    this.#send(encodeCertify(asked.map(({ request }) => request)), {
      answer: (payload) => {
        const outcomes = decodeCertified(payload, asked.length);
        for (const [i, one] of asked.entries()) {
          this.#unansweredBytes -= bytesOf(one);
          settle(one, outcomes[i] as CertifyOutcome);
        }
      },
      reject: (reason) => {
        for (const one of asked) one.call.reject(reason);
      },
    });
  }

  #send(payload: Uint8Array, sent: SentFrame): void {
    if (this.#failure !== undefined) return sent.reject(this.#failure);
    this.#unansweredFrames.push(sent);
    this.#outgoingFrames.push(payload);
    this.#schedule();
  }

  #receive(chunk: Uint8Array): void {
    try {
      for (const payload of this.#cutter.cut(chunk)) {
        const sent = this.#unansweredFrames[0];
        if (sent === undefined) throw new SignerUnavailable("the signer spoke out of turn");
        sent.answer(payload);
        this.#unansweredFrames.shift();
      }
    } catch (cause) {
      this.giveUp("sent what is not an answer", cause);
    }
  }

  #fail(failure: SignerUnavailable): void {
    if (this.#failure !== undefined) return;
    this.#failure = failure;
    this.#socket.destroy();
    for (const sent of this.#unansweredFrames.splice(0)) sent.reject(failure);
    for (const { call } of this.#queuedRequests.splice(0)) call.reject(failure);
  }
}

function settle({ call, position }: QueuedRequest, outcome: CertifyOutcome): void {
  call.outcomes[position] = outcome;
  call.missingOutcomes -= 1;
  if (call.missingOutcomes === 0) call.resolve(call.outcomes);
}

function bytesOf({ request }: QueuedRequest): number {
  return REQUEST_BYTES + request.message.length;
}

/** Index after the last request that fits into one frame with the one at `first`. */
function endOfFrame(asked: readonly QueuedRequest[], first: number): number {
  let bytes = 8;
  let end = first;
  while (end < asked.length && end - first < REQUESTS_PER_FRAME) {
    bytes += bytesOf(asked[end] as QueuedRequest);
    if (bytes > FRAME_BYTES_MAX) break;
    end += 1;
  }
  return end;
}

function readFirstPayload(socket: Socket, cutter: FrameCutter, deadline: AbortSignal): Promise<Uint8Array> {
  return new Promise((resolve, reject) => {
    const late = (): void => lost(deadline.reason);
    const settle = (): void => {
      socket.off("error", lost).off("close", closed).off("data", received);
      deadline.removeEventListener("abort", late);
    };
    const lost = (reason: unknown): void => {
      settle();
      socket.on("error", () => {}); // The caller destroys the socket; ignore further errors.
      reject(reason);
    };
    const closed = (): void => lost(new SignerUnavailable("closed before its hello"));
    const received = (chunk: Uint8Array): void => {
      try {
        const [payload] = cutter.cut(chunk);
        if (payload === undefined) return;
        settle();
        resolve(payload);
      } catch (error) {
        lost(error);
      }
    };
    socket.on("error", lost).on("close", closed).on("data", received);
    deadline.addEventListener("abort", late);
    if (deadline.aborted) late();
  });
}

import type { Micros, ReplicaId } from "@destiny/core/kernel/ids";
import type { Notice, QueueReport } from "@destiny/core/wire/clients/client-link";
import type { Request } from "@destiny/core/wire/clients/request";
import { SessionStage, type StageOptions } from "./session-stage.ts";

/** The report that is a standing credit, and the one that withdraws it. */
export const IDLE: QueueReport = { wait: 0, batchBytes: 0, isProgressing: false };
export const CONTENDED: QueueReport = { ...IDLE, isContended: true };

const STEP_MILLIS = 50;

/** A session with links to all replicas, which take inquiries and give credits. Its coordinator is replica 0. */
export class CreditStage extends SessionStage {
  /** The wait that a replica states during {@link until}; undefined for silence. */
  waitAt: (replica: ReplicaId) => Micros | undefined = () => 0;
  readonly #assigns: boolean;
  readonly #seen = new WeakSet<object>();

  constructor(n: number, { assigns = true, ...options }: StageOptions & { readonly assigns?: boolean } = {}) {
    super(n, { queueMax: 10_000, ...options });
    this.#assigns = assigns;
    for (let replica = 0; replica < n; replica += 1) this.tell(replica);
    this.begin(0);
  }

  get coordinator(): ReplicaId {
    return this.session.coordinator ?? 0;
  }

  tell(replica: ReplicaId, members: Partial<Notice> = {}): void {
    const notice = { client: this.client, latest: 0, assigns: this.#assigns, queue: IDLE };
    this.session.notice(replica, { ...notice, ...members }, this.now);
  }

  /** Makes a call that is signed at once. */
  send(bytes = 1): Request {
    this.submitAll([new Uint8Array(bytes)]);
    return this.takeRequest();
  }

  answer(request: Request): void {
    const reply = this.cluster.plain(request);
    for (let from = 0; from < this.cluster.faults.oneCorrect; from += 1) this.reply(from, reply);
  }

  /** The type and the receiver of each message since the last call. */
  takeKinds(): string[] {
    return this.takeSent().map(({ to, message }) => `${message.type} ${to}`);
  }

  /** The receivers of the requests for a credit among the messages that were not taken. */
  get asked(): ReplicaId[] {
    return this.sent.flatMap(({ to, message }) =>
      message.type === "inquire" && message.inquiry.uploadBytes ? [to] : [],
    );
  }

  /** Lets time pass and the replicas answer requests for credit. Returns the milliseconds until `isDone`, or infinity after `millisMax`. */
  until(isDone: () => boolean, millisMax = 100_000): number {
    for (let millis = 0; millis <= millisMax; millis += STEP_MILLIS) {
      this.#answerCreditRequests();
      if (isDone()) return millis;
      this.pass(STEP_MILLIS);
    }
    return Number.POSITIVE_INFINITY;
  }

  untilMove(millisMax?: number): number {
    const { coordinator } = this;
    return this.until(() => this.coordinator !== coordinator, millisMax);
  }

  #answerCreditRequests(): void {
    for (const { to, message } of this.sent) {
      if (message.type !== "inquire" || !message.inquiry.uploadBytes || this.#seen.has(message)) continue;
      this.#seen.add(message);
      const uploadWait = this.waitAt(to);
      if (uploadWait !== undefined) this.tell(to, { uploadWait, queue: uploadWait === 0 ? IDLE : CONTENDED });
    }
  }
}

import type { IncomingMessage } from "node:http";
import { type Answer, errorAnswer } from "../http/answer.ts";
import { HttpError, httpErrorOf } from "../http/http-error.ts";
import { KeyJournal, type KeyRecord } from "./key-journal.ts";
import { type KeyedRequest, readKeyedRequest } from "./keyed-request.ts";

/** The limits of {@link IdempotencyKeys} that its options do not set. */
export const IDEMPOTENCY_LIMITS = {
  /** How long a key is remembered after its answer. */
  ageMillis: 3_600_000,
  keysMax: 250_000,
  /** The size of all records, in which an answer's body is Base64. */
  bytesMax: 134_217_728,
  /** Requests that the gateway is still trying, whether or not their callers wait. */
  runningMax: 2_048,
  runningBytesMax: 67_108_864,
  /** How long the gateway tries a command, so that a repeat after a timeout can get the outcome. */
  tryMillis: 300_000,
} as const;

/** The errors after which a request has had no effect, so that a repeat executes it. */
const WITHOUT_EFFECT: readonly string[] = ["busy", "not-sent", "no-storage"];
/** The errors after which the gateway cannot learn the outcome. */
const WITHOUT_OUTCOME: readonly string[] = ["unknown-outcome", "stopping", "superseded"];
const RETRY_HEADERS = { "Retry-After": "1" };

type Limits = Readonly<Record<keyof typeof IDEMPOTENCY_LIMITS, number>>;

export interface IdempotencyOptions extends Partial<Limits> {
  readonly file: string;
  /** The cluster's identity in hexadecimal. A restored cluster has another, so answers from before a restore are not repeated. */
  readonly cluster: string;
  readonly warn: (message: string) => void;
  readonly now?: () => number;
}

/** How a request with an idempotency key submits its commands. */
export interface KeyedCommands {
  /** Resolves once the key is durable. No command may be submitted before. */
  begin(): Promise<void>;
  readonly deadlineMillis: number;
}

type Run = (commands: KeyedCommands) => Promise<Answer>;

/**
 * Executes at most one request for each `Idempotency-Key`, and gives repeats the first answer
 * (docs/adr/idempotency-keys.md). A key is durable before its command is sent, and an answer before it is given.
 */
export class IdempotencyKeys {
  readonly #options: Required<IdempotencyOptions>;
  readonly #running = new Map<string, { readonly digest: string; readonly answer: Promise<Answer> }>();
  #runningBytes = 0;
  #journal: Promise<KeyJournal> | undefined;

  constructor(options: IdempotencyOptions) {
    this.#options = { ...IDEMPOTENCY_LIMITS, now: Date.now, ...options };
  }

  /** Reads the file, unless that has happened. Rejects with `ConfigurationError`. */
  open(): Promise<KeyJournal> {
    this.#journal ??= KeyJournal.open(this.#options.file, this.#options.warn).catch((error: unknown) => {
      this.#journal = undefined;
      throw error;
    });
    return this.#journal;
  }

  /** Resolves when all requests have ended and their records are written. Close the cluster's client first. */
  async close(): Promise<void> {
    await Promise.allSettled(Array.from(this.#running.values(), ({ answer }) => answer));
  }

  /** Answers a request that has the header. `run` is called unless the key is known. Waits for `waitMillis` at most. */
  async answer(request: IncomingMessage, waitMillis: number, run: Run): Promise<Answer> {
    const { cluster, now, ageMillis } = this.#options;
    const keyed = await readKeyedRequest(request);
    const journal = await this.open().catch((error: unknown) => this.#throwStorageError(error));
    journal.forgetBefore(now() - ageMillis);
    const id = `${cluster.slice(0, 16)} ${keyed.key}`;
    const [running, record] = [this.#running.get(id), journal.get(id)];
    if ((running?.digest ?? record?.request ?? keyed.digest) !== keyed.digest) {
      const message = "This Idempotency-Key was used for another method, path, condition or body.";
      throw new HttpError(422, "idempotency-key-reused", `${message} This request has not executed.`);
    }
    if (running !== undefined) return asRepeated(await within(waitMillis, running.answer));
    if (record !== undefined) return asRepeated(answerOf(record));

    this.#checkRoom(journal);
    this.#runningBytes += keyed.bodyBytes;
    const answer = this.#execute(journal, id, keyed, run).finally(() => {
      this.#running.delete(id);
      this.#runningBytes -= keyed.bodyBytes;
    });
    this.#running.set(id, { digest: keyed.digest, answer });
    return within(waitMillis, answer);
  }

  async #execute(journal: KeyJournal, id: string, { digest }: KeyedRequest, run: Run): Promise<Answer> {
    const { now, tryMillis } = this.#options;
    let begun: Promise<void> | undefined;
    const begin = (): Promise<void> => {
      begun ??= journal.set(id, { at: now(), request: digest }).catch((e) => this.#throwStorageError(e));
      return begun;
    };
    // A request that has submitted no command, such as a query or one with a bad body, leaves no record.
    const save = async (record: KeyRecord | null): Promise<void> => {
      if (begun !== undefined) await journal.set(id, record).catch((error) => this.#warnOf(error));
    };
    let answer: Answer;
    try {
      answer = await run({ begin, deadlineMillis: tryMillis });
    } catch (error) {
      const known = httpErrorOf(error);
      if (known === undefined || WITHOUT_OUTCOME.includes(known.code)) throw error;
      if (WITHOUT_EFFECT.includes(known.code)) {
        await save(null);
        throw error;
      }
      answer = errorAnswer(known);
    }
    const { status, headers, body } = answer;
    const stored = { status, headers, body: Buffer.from(body).toString("base64") };
    await save({ at: now(), request: digest, answer: stored });
    return answer;
  }

  #checkRoom(journal: KeyJournal): void {
    const { keysMax, bytesMax, runningMax, runningBytesMax, ageMillis } = this.#options;
    const kept = `kept for ${ageMillis / 1_000} seconds`;
    const reached = [
      journal.size >= keysMax && `${keysMax} idempotency keys, each ${kept}`,
      journal.bytes >= bytesMax && `${bytesMax} bytes of answers for idempotency keys, each ${kept}`,
      this.#running.size >= runningMax && `${runningMax} requests with idempotency keys under way`,
      this.#runningBytes >= runningBytesMax && `${runningBytesMax} bytes of such requests under way`,
    ].find((limit) => limit !== false);
    if (reached === undefined) return;
    const message = `The gateway has reached its limit of ${reached}. This request has not executed.`;
    throw new HttpError(503, "busy", message, RETRY_HEADERS);
  }

  #warnOf(error: unknown): void {
    this.#options.warn(`${this.#options.file} cannot keep idempotency keys: ${(error as Error).message}`);
  }

  #throwStorageError(error: unknown): never {
    this.#warnOf(error);
    const cause = (error as NodeJS.ErrnoException).code ?? "its log has the cause";
    const message = `The gateway cannot use its file of idempotency keys (${cause}). This request has not executed.`;
    throw new HttpError(503, "no-storage", message, RETRY_HEADERS);
  }
}

function answerOf({ answer }: KeyRecord): Answer {
  if (answer !== undefined) return { ...answer, body: Buffer.from(answer.body, "base64") };
  const message =
    "The first request with this Idempotency-Key may have executed, and the gateway has stopped or given up before it got the outcome. " +
    "The request is not executed again: read the state, and use a new key if the command is missing.";
  throw new HttpError(409, "outcome-lost", message);
}

function asRepeated(answer: Answer): Answer {
  return { ...answer, headers: { ...answer.headers, "Idempotent-Replayed": "true" } };
}

function within(millis: number, answer: Promise<Answer>): Promise<Answer> {
  return new Promise((resolve, reject) => {
    const message =
      "No verified reply in time. The gateway keeps trying: repeat the request with the same Idempotency-Key.";
    const late = setTimeout(
      () => reject(new HttpError(504, "unknown-outcome", message, RETRY_HEADERS)),
      millis,
    );
    answer.then(resolve, reject).finally(() => clearTimeout(late));
  });
}

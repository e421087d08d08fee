import type { IncomingMessage } from "node:http";
import { DEFAULT_AGE_MILLIS, keepingOf, saltOfCaller } from "@destiny/client/idempotency-key";
import type { Digest } from "@destiny/core/kernel/ids";
import type { Level } from "@destiny/core/kernel/rules";
import { KEY_LIMITS } from "@destiny/core/replica/state/retention/key-limits";
import { type Answer, errorAnswer } from "../http/answer.ts";
import { HttpError } from "../http/http-error.ts";
import { type KeyOwner, noteOwner } from "./identities.ts";
import { IssuedReceipts } from "./issued-receipts.ts";
import { refuseRecentJournal } from "./key-journal.ts";
import { KeyedCommands } from "./keyed-commands.ts";
import { readKeyedRequest } from "./keyed-request.ts";

/** The log says at most once in this time that new keys are refused. */
const WARNING_PERIOD_MILLIS = 60_000;

/** Runs the route of a request with an idempotency key. */
type Run = (commands: KeyedCommands) => Promise<Answer>;

export interface IdempotencyOptions {
  readonly owner: KeyOwner;
  /** Earlier owners that the operator has named. */
  readonly former?: readonly KeyOwner[] | undefined;
  /** Where the gateway notes its owners, so that it notices a change of its signing key. */
  readonly identitiesFile?: string | undefined;
  readonly ageMillis?: number | undefined;
  /** The newest epoch that the gateway knows. */
  readonly epoch: () => Level;
  readonly warn: (message: string) => void;
  readonly now?: () => number;
}

/**
 * Executes at most one request for each `Idempotency-Key`, and gives repeats the first answer
 * (docs/design.md#idempotency-keys).
 */
export class IdempotencyKeys {
  readonly #options: IdempotencyOptions & { readonly now: () => number };
  readonly #former: readonly KeyOwner[];
  readonly #receipts = new IssuedReceipts();
  #warnedAt = Number.NEGATIVE_INFINITY;

  constructor(options: IdempotencyOptions) {
    this.#options = { now: Date.now, ...options };
    this.#former = this.#findFormerOwners();
  }

  /** Rejects with `ConfigurationError` if the journal of an owner has answers that callers may still repeat. */
  async checkJournals(): Promise<void> {
    const { owner, ageMillis = DEFAULT_AGE_MILLIS, now } = this.#options;
    for (const { journal } of [owner, ...this.#former]) await refuseRecentJournal(journal, ageMillis, now());
  }

  /** Answers a request that has the header, within `deadlineMillis`. A user's keys hold at every gateway. */
  async answer(request: IncomingMessage, deadlineMillis: number, run: Run, user?: Digest): Promise<Answer> {
    const { ageMillis, epoch, now } = this.#options;
    const owner = user === undefined ? this.#options.owner : { salt: saltOfCaller(user) };
    const keyed = await readKeyedRequest(request);
    const keeping = keepingOf(ageMillis, deadlineMillis, epoch());
    const options = { owner, former: this.#former, keeping, now, onFull: this.#onFull };
    const commands = new KeyedCommands(keyed, options);
    try {
      const fresh = await run(commands);
      const answer = commands.isForReceipt ? this.#receipts.firstOf(keyed, fresh, user) : fresh;
      return commands.isRepeat ? asRepeated(answer) : answer;
    } catch (error) {
      if (!(commands.isRepeat && error instanceof HttpError && error.status !== 504)) throw error;
      return asRepeated(errorAnswer(error));
    }
  }

  #findFormerOwners(): KeyOwner[] {
    const { owner, former = [], identitiesFile, now, warn } = this.#options;
    const noted = identitiesFile === undefined ? [] : noteOwner(identitiesFile, owner, now(), warn);
    const all = [...new Map([...former, ...noted].map((each) => [each.identity, each])).values()];
    for (const { identity } of all.splice(KEY_LIMITS.formerMax)) {
      warn(
        `the gateway has had more than ${KEY_LIMITS.formerMax} other keys: an Idempotency-Key that was used under ${identity} executes again`,
      );
    }
    return all;
  }

  readonly #onFull = (message: string): void => {
    if (performance.now() - this.#warnedAt < WARNING_PERIOD_MILLIS) return;
    this.#warnedAt = performance.now();
    this.#options.warn(message);
  };
}

/** Marks an answer as that of an earlier request. */
function asRepeated(answer: Answer): Answer {
  return { ...answer, headers: { ...answer.headers, "Idempotent-Replayed": "true" } };
}

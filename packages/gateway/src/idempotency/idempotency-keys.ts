import type { IncomingMessage } from "node:http";
import { DEFAULT_AGE_MILLIS, saltOfCaller } from "@destiny/client/idempotency-key";
import type { Digest } from "@destiny/core/kernel/ids";
import type { Rules } from "@destiny/core/kernel/rules";
import { KEY_LIMITS } from "@destiny/core/replica/state/retention/key-limits";
import { type Answer, errorAnswer } from "../http/answer.ts";
import { HttpError } from "../http/http-error.ts";
import { type KeyOwner, noteOwner } from "./identities.ts";
import { IssuedReceipts } from "./issued-receipts.ts";
import { asRepeated, type Run } from "./keyed-commands.ts";
import { readKeyedRequest } from "./keyed-request.ts";
import { JournalKeys, type JournalLimits } from "./released/journal-keys.ts";
import { ReplicatedCommands } from "./replicated-commands.ts";

export { DEFAULT_AGE_MILLIS };

/** The log says at most once in this time that new keys are refused. */
const WARNING_PERIOD_MILLIS = 60_000;

export interface IdempotencyOptions extends Partial<JournalLimits> {
  readonly owner: KeyOwner;
  /** Earlier owners that the operator has named. */
  readonly former?: readonly KeyOwner[] | undefined;
  /** Where the gateway notes its owners, so that it notices a change of its signing key. */
  readonly identitiesFile?: string | undefined;
  readonly ageMillis?: number;
  /** The cluster's identity in hexadecimal. */
  readonly cluster: string;
  /** The rules of the present epoch. */
  readonly rules: () => Rules;
  readonly warn: (message: string) => void;
  readonly now?: () => number;
}

/**
 * Executes at most one request for each `Idempotency-Key`, and gives repeats the first answer
 * (docs/adr/repeats.md).
 */
export class IdempotencyKeys {
  readonly #options: IdempotencyOptions & { readonly ageMillis: number; readonly now: () => number };
  readonly #former: readonly KeyOwner[];
  /** The journals of all owners, by path. From feature level 5 on they are only read. */
  readonly #journals: Map<string, JournalKeys>;
  readonly #ownJournal: JournalKeys;
  readonly #receipts = new IssuedReceipts();
  #warnedAt = Number.NEGATIVE_INFINITY;

  /** `before` is what this process has used under its previous signing key. */
  constructor(options: IdempotencyOptions, before?: IdempotencyKeys) {
    this.#options = { ageMillis: DEFAULT_AGE_MILLIS, now: Date.now, ...options };
    this.#former = this.#findFormerOwners();
    this.#journals = before === undefined ? new Map() : before.#journals;
    this.#ownJournal = this.#journalOf(options.owner);
    for (const each of this.#former) this.#journalOf(each);
  }

  /** Reads the journals that exist. Rejects with `ConfigurationError`. */
  async open(): Promise<void> {
    for (const journal of this.#journals.values()) await journal.open();
  }

  /** Resolves when the journal has all answers. Close the cluster's client first. */
  close(): Promise<void> {
    return this.#ownJournal.close();
  }

  /** Answers a request that has the header, within `deadlineMillis`. A user's keys hold at every gateway. */
  async answer(request: IncomingMessage, deadlineMillis: number, run: Run, user?: Digest): Promise<Answer> {
    const { rules, ageMillis, now } = this.#options;
    const owner = user === undefined ? this.#options.owner : { salt: saltOfCaller(user) };
    const keyed = await readKeyedRequest(request);
    for (const journal of this.#journals.values()) {
      const repeated = await journal.repeat(keyed, deadlineMillis);
      if (repeated !== undefined) return repeated;
    }
    if (!rules().idempotencyKeys) return this.#ownJournal.answer(keyed, deadlineMillis, run);

    // A repeat that is sent at the end of the age may be ordered until its deadline.
    const keepMillis = ageMillis + deadlineMillis;
    const options = { owner, former: this.#former, keepMillis, now, onFull: this.#onFull };
    const commands = new ReplicatedCommands(keyed, { ...options, hasPositions: rules().keyedPositions });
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

  #journalOf({ journal: file }: KeyOwner): JournalKeys {
    const journal =
      this.#journals.get(file) ?? new JournalKeys({ ...this.#options, file, onFull: this.#onFull });
    this.#journals.set(file, journal);
    return journal;
  }

  readonly #onFull = (message: string): void => {
    if (performance.now() - this.#warnedAt < WARNING_PERIOD_MILLIS) return;
    this.#warnedAt = performance.now();
    this.#options.warn(message);
  };
}

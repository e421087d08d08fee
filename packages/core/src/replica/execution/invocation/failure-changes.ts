import { Counts } from "../../../kernel/counts.ts";
import type { Digest } from "../../../kernel/ids.ts";
import { FAILURE_LIMITS, type FailureAction } from "../../../service/interface/failures.ts";
import { WORK, type WorkMeter } from "../../../service/values/work.ts";
import { accountOf } from "../../../wire/clients/user-id.ts";
import type { KeptFailure } from "../../state/failures/failure.ts";
import type { FailureTable } from "../../state/failures/failure-table.ts";

/** The failures that one running command has repeated and dismissed. The table does not change before {@link commit}. */
export class FailureChanges {
  readonly #table: FailureTable;
  readonly #work: WorkMeter;
  readonly #actions = new Map<number, FailureAction>();
  readonly #repeatedByAccount = new Counts<Digest>();

  constructor(table: FailureTable, work: WorkMeter) {
    this.#table = table;
    this.#work = work;
  }

  /** As `Invocation.settleFailure`. Without `caller`, the failure may be anybody's. */
  add(action: FailureAction, number: number, caller: Digest | undefined): boolean | null {
    const { changesMax, repeatingMax } = FAILURE_LIMITS;
    const table = this.#table;
    const item = table.find(number);
    const earlier = this.#actions.get(number);
    if (item === undefined || earlier === "dismiss") return false;
    if (caller !== undefined && table.ownerOf(caller) !== item.owner) return null;
    if (earlier === undefined && this.#actions.size >= changesMax)
      throw new Error(`a command can repeat or dismiss at most ${changesMax} failures`);

    const failure = table.read(number);
    this.#work.units += workOfSettling(failure);
    if (action === "repeat" && earlier === undefined && !failure.isRepeating) {
      const account = accountOf(item.caller);
      if (this.#repeatedByAccount.of(account) >= table.roomToRepeat(item.caller))
        throw new Error(
          `${repeatingMax} repetitions of one client or organisation wait already: try again later`,
        );
      this.#repeatedByAccount.add(account, 1);
    }
    this.#actions.set(number, action);
    return true;
  }

  commit(): void {
    for (const [number, action] of this.#actions) this.#table[action](number);
  }
}

/** The units of work for repeating or dismissing a failure. */
export function workOfSettling({ command }: Pick<KeptFailure, "command">): number {
  return WORK.settledFailure + command.length / WORK.storedBytesPerUnit;
}

import type { Digest } from "../../kernel/ids.ts";
import { decodeFailureRequest, type Settled } from "../../service/interface/failure-operation.ts";
import {
  decodeFailure,
  FAILURE_LIMITS,
  type FailureAction,
  idOfFailure,
  numberOfFailure,
} from "../../service/interface/failures.ts";
import { OperationKind } from "../../service/interface/operation.ts";
import type { WorkMeter } from "../../service/values/work.ts";
import { type Outcome, OutcomeCode } from "../../wire/clients/reply.ts";
import type { Request } from "../../wire/clients/request.ts";
import { SERVICE_CALLER } from "../../wire/clients/service-caller.ts";
import type { Administrators } from "../../wire/members/approval.ts";
import { encodeUtf8 } from "../../wire/utf8.ts";
import type { Item, Selection } from "../state/failures/failure-index.ts";
import type { FailureTable } from "../state/failures/failure-table.ts";
import { workOfSettling } from "./invocation/failure-changes.ts";

const MALFORMED: Outcome = { ok: false, code: OutcomeCode.Malformed };
const FORBIDDEN: Outcome = {
  ok: false,
  code: OutcomeCode.Forbidden,
  text: "only an administrator may list, repeat or dismiss failures",
};
/** An operation settles no further failure after this much work. */
const WORK_MAX = 20_000;

/**
 * Executes the requests of administrators. An organisation's failures concern only its own administrators. Where an
 * owner has none, all may read, and as many must ask as must approve a change. Clients have no such operation: they
 * could choose when a deadline runs, or hide that it has failed.
 */
export class FailureRunner {
  readonly #table: FailureTable;
  readonly #administrators: Administrators;

  constructor(table: FailureTable, administrators: Administrators = { keys: [], threshold: 1 }) {
    this.#table = table;
    this.#administrators = administrators;
  }

  /** Whether an administrator asks about failures, for which it need not be admitted as a client. */
  accepts({ identity, soleOperation }: Request): boolean {
    return soleOperation?.[0] === OperationKind.Failures && this.serves(identity);
  }

  /** Whether this key may ask about failures. */
  serves(key: Digest): boolean {
    return this.#table.isOpen && this.#administrators.keys.includes(key);
  }

  run(operation: Uint8Array, key: Digest | undefined, work: WorkMeter): Outcome {
    const table = this.#table;
    const request = table.isOpen ? decodeFailureRequest(operation) : null;
    if (request === null) return MALFORMED;
    if (key === undefined || !this.#administrators.keys.includes(key)) return FORBIDDEN;

    const own = table.ownerOf(key);
    const represented = new Set(this.#administrators.keys.map((each) => table.ownerOf(each)));
    const selection: Selection = {
      name: request.name,
      source: request.source,
      after: numberOfFailure(request.after) ?? 0,
      only: numberOfFailure(request.id),
      includes: ({ owner }) => owner === own || !represented.has(owner),
    };
    if (request.action !== "list") return answer(this.#settle(request.action, selection, key, work));
    const { failures, next } = table.page(selection, FAILURE_LIMITS.pageMax, work);
    return answer({ failures: failures.map(decodeFailure), next });
  }

  #settle(action: FailureAction, selection: Selection, key: Digest, work: WorkMeter): Settled {
    const table = this.#table;
    const workEnd = work.units + WORK_MAX;
    const numbers = Iterator.from(table.select(selection, work))
      .take(FAILURE_LIMITS.changesMax + 1)
      .toArray();
    const settled = { done: 0, waiting: 0, threshold: this.#administrators.threshold };
    let next = selection.after === 0 ? null : idOfFailure(selection.after);
    for (const [index, number] of numbers.entries()) {
      const failure = table.read(number);
      const isBusy = action === "repeat" && !failure.isRepeating && table.roomToRepeat(failure.caller) <= 0;
      if (isBusy || index === FAILURE_LIMITS.changesMax || work.units >= workEnd)
        return { ...settled, isBusy, next };
      work.units += workOfSettling(failure);
      const isDone = (action === "repeat" && failure.isRepeating) || this.#vote(action, number, key);
      settled[isDone ? "done" : "waiting"] += 1;
      next = idOfFailure(number);
    }
    return { ...settled, isBusy: false, next: null };
  }

  /** Returns whether enough administrators have asked, so that the action has taken effect. */
  #vote(action: FailureAction, number: number, key: Digest): boolean {
    const table = this.#table;
    const { keys, threshold } = this.#administrators;
    const { owner } = table.find(number) as Item;
    const others = table.read(number).votes.filter((each) => each.key !== key && keys.includes(each.key));
    // Repeating the service's own work does what its approved definition demands.
    const mayActAlone = owner === table.ownerOf(key) || (owner === SERVICE_CALLER && action === "repeat");
    const isDecided = mayActAlone || others.filter((each) => each.action === action).length + 1 >= threshold;
    if (isDecided) table[action](number);
    else table.setVotes(number, [...others, { key, action }]);
    return isDecided;
  }
}

function answer(result: object): Outcome {
  return { ok: true, result: encodeUtf8(JSON.stringify(result)) };
}

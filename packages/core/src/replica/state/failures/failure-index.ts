import { Counts } from "../../../kernel/counts.ts";
import type { Digest } from "../../../kernel/ids.ts";
import type { FailureFilter, FailureKind } from "../../../service/interface/failures.ts";
import { ID_PREFIX } from "../../../service/interface/scheduled-id.ts";
import type { WorkMeter } from "../../../service/values/work.ts";
import { SortedList } from "../../../state-tree/sorted-list.ts";
import { Holdings } from "../../../wire/clients/accounts.ts";
import { accountOf } from "../../../wire/clients/user-id.ts";
import type { KeptFailure } from "./failure.ts";

/** What memory holds of a failure. */
export interface Item extends Pick<KeptFailure, "kind" | "name" | "source" | "caller"> {
  /** The caller's organisation, or the caller if it has none. */
  readonly owner: Digest;
}

/** Selects failures. Without `owner`, those of all callers. */
export interface Selection extends Omit<FailureFilter, "limit"> {
  readonly owner?: Digest | undefined;
  /** The number of the only failure to consider. */
  readonly only?: number | undefined;
  readonly includes?: (item: Item) => boolean;
}

/** The number and the size of the commands that callers have among the failures of one kind. */
export interface Held {
  readonly counts: Holdings;
  readonly bytes: Holdings;
}

/** How many failures one command or job has. */
export interface FailureCount extends Pick<KeptFailure, "kind" | "name"> {
  readonly count: number;
}

const ALL = "";
const CHUNK = 256;
/** The work for a failure that a search passes. */
const UNITS_PER_ITEM = 0.125;

/** Finds and counts failures without reading the tree. */
export class FailureIndex {
  readonly items: Map<number, Item> = new Map();
  /** The repetitions that have not run, by account. */
  readonly repeating: Counts<Digest> = new Counts();
  /** The numbers of all failures, of each owner's, and of each source's. */
  readonly #lists = new Map<string, SortedList<number>>();
  readonly #listSizes = new Counts<string>();
  readonly #held = new Map<FailureKind, Held>();
  readonly #byName = new Map<string, FailureCount>();

  heldOf(kind: FailureKind): Held {
    const held = this.#held.get(kind) ?? { counts: new Holdings(), bytes: new Holdings() };
    this.#held.set(kind, held);
    return held;
  }

  countOfSource(source: string): number {
    return this.#listSizes.of(listOfSource(source));
  }

  countOfName(kind: FailureKind, name: string): number {
    return this.#byName.get(`${kind} ${name}`)?.count ?? 0;
  }

  /** The highest count first. */
  get counts(): FailureCount[] {
    return [...this.#byName]
      .sort(([oneKey, one], [otherKey, other]) => other.count - one.count || (oneKey < otherKey ? -1 : 1))
      .map(([, count]) => count);
  }

  /** Adds a failure, or with the sign −1 removes it. */
  change(number: number, failure: KeptFailure, owner: Digest, sign: 1 | -1): void {
    const { kind, name, source, caller, command, isRepeating } = failure;
    if (sign > 0) this.items.set(number, { kind, name, source, caller, owner });
    else this.items.delete(number);
    for (const list of [ALL, listOfOwner(owner), ...(source === undefined ? [] : [listOfSource(source)])])
      this.#changeList(list, number, sign);
    const { counts, bytes } = this.heldOf(kind);
    counts.add(caller, sign);
    bytes.add(caller, sign * command.length);
    if (isRepeating) this.repeating.add(accountOf(caller), sign);
    const count = this.countOfName(kind, name) + sign;
    if (count > 0) this.#byName.set(`${kind} ${name}`, { kind, name, count });
    else this.#byName.delete(`${kind} ${name}`);
  }

  /** The selected numbers, ascending. The work is counted by the failures that the search passes. */
  *select(selection: Selection, work?: WorkMeter): Generator<number> {
    for (const number of this.#candidatesOf(selection, work))
      if (number > selection.after && this.#isSelected(number, selection)) yield number;
  }

  #candidatesOf({ owner, source, after, only }: Selection, work: WorkMeter | undefined): Iterable<number> {
    if (only !== undefined) return [only];
    // The failure of a scheduled command has that command's number, and so needs no list for its source.
    if (source?.startsWith(ID_PREFIX)) return [Number(source.slice(ID_PREFIX.length))];
    const wider = owner === undefined ? ALL : listOfOwner(owner);
    const list = this.#lists.get(source === undefined ? wider : listOfSource(source));
    return list === undefined ? [] : numbersAfter(list, after, work);
  }

  #isSelected(number: number, { owner, name, source, includes }: Selection): boolean {
    const item = this.items.get(number);
    if (item === undefined || (source !== undefined && source !== sourceOf(number, item))) return false;
    return (
      (owner ?? item.owner) === item.owner && (name ?? item.name) === item.name && includes?.(item) !== false
    );
  }

  #changeList(key: string, number: number, sign: 1 | -1): void {
    const list = this.#lists.get(key) ?? new SortedList<number>([], (one, other) => one - other);
    list.set(number, sign > 0);
    this.#listSizes.add(key, sign);
    if (this.#listSizes.of(key) > 0) this.#lists.set(key, list);
    else this.#lists.delete(key);
  }
}

/** The `source` that a service sees. */
export function sourceOf(number: number, { kind, source }: Pick<Item, "kind" | "source">): string | null {
  return kind === "scheduled" ? ID_PREFIX + number : (source ?? null);
}

function* numbersAfter(
  list: SortedList<number>,
  after: number,
  work: WorkMeter | undefined,
): Generator<number> {
  for (let last: number | undefined = after; last !== undefined;) {
    const chunk: number[] = list.list({ from: last + 1, to: undefined, reverse: false, limit: CHUNK });
    if (work !== undefined) work.units += UNITS_PER_ITEM * chunk.length;
    yield* chunk;
    last = chunk.at(-1);
  }
}

function listOfOwner(owner: Digest): string {
  return `owner ${owner}`;
}

function listOfSource(source: string): string {
  return `source ${source}`;
}

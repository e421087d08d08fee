import { isSealed } from "@destiny/core/service/values/declared/sealed-value";
import type { StateEntry } from "@destiny/operator/reading/state-entries";
import { UsageError } from "../output/failure.ts";
import { printable } from "../output/user-text.ts";

/** Values with more names of members are maps rather than records. */
const MEMBERS_MAX = 256;

/** What `--key` and `--columns` ask for. */
export interface ColumnChoice {
  readonly key?: readonly string[];
  readonly columns?: readonly string[];
}

type Column = readonly [name: string, cellOf: (entry: StateEntry) => unknown];

/** Finds the columns that hold all entries: the key, and each member of the values or else the whole value. */
export class EntryColumns {
  readonly #choice: ColumnChoice;
  readonly #keys: readonly Column[];
  readonly #members = new Set<string>();
  /** The names of key columns under which a value has something else than that key. */
  readonly #clashes = new Set<string>();
  #areRecords = true;
  #isEmpty = true;

  constructor(choice: ColumnChoice) {
    const { key: names = ["key"] } = choice;
    this.#choice = choice;
    this.#keys = names.map((name, at) => [name, ({ key }) => (names.length > 1 ? Object(key)[at] : key)]);
  }

  see(entry: StateEntry): void {
    const { key, value } = entry;
    const { length } = this.#keys;
    if (length > 1 && !(Array.isArray(key) && key.length === length))
      throw new UsageError(
        printable(`--key has ${length} names, but ${JSON.stringify(key)} is no list of ${length} parts`),
      );
    if (entry.error !== undefined) return;
    this.#isEmpty = false;
    this.#areRecords &&=
      typeof value === "object" && value !== null && !Array.isArray(value) && !isSealed(value);
    if (!this.#areRecords) return;
    for (const name of Object.keys(Object(value))) this.#members.add(name);
    this.#areRecords = this.#members.size <= MEMBERS_MAX;
    for (const [name, cellOf] of this.#keys)
      if (JSON.stringify(memberOf(entry, name)) !== JSON.stringify(cellOf(entry))) this.#clashes.add(name);
  }

  /** The chosen columns, once all entries are seen. Throws {@link UsageError} for an unknown one. */
  chosen(): Column[] {
    const all = this.#all();
    return (this.#choice.columns ?? [...all.keys()]).map((name) => {
      const cellOf = all.get(name);
      if (cellOf !== undefined || this.#isEmpty) return [name, cellOf ?? (() => undefined)];
      throw new UsageError(
        printable(`no row has the column "${name}": they have ${[...all.keys()].join(", ")}`),
      );
    });
  }

  #all(): Map<string, Column[1]> {
    const values = new Map<string, Column[1]>(
      this.#areRecords
        ? [...this.#members].sort().map((name) => [name, (entry) => memberOf(entry, name)])
        : [["value", ({ value }) => value]],
    );
    const unused = (name: string): string => (values.has(name) ? unused(`_${name}`) : name);
    const keys = this.#keys.map(
      ([name, cellOf]): Column => [
        this.#areRecords && !this.#clashes.has(name) ? name : unused(name),
        cellOf,
      ],
    );
    return new Map([...keys, ...values]);
  }
}

function memberOf({ value }: StateEntry, name: string): unknown {
  return Object.hasOwn(Object(value), name) ? Object(value)[name] : undefined;
}

import { demand } from "../../oracles/violation.ts";
import { type Batch, GROUPS, ROWS, SEATS } from "./service.ts";

/** The service `tables` in arrays. Version v is the state after the first v batches and upgrades. */
export class TablesModel {
  /** By the amount of each executed batch: its result as JSON, and the version that it has made. */
  readonly executed: Map<number, { readonly text: string; readonly version: number }> = new Map();
  /** The amount of each row of each group; 0 if the row is absent. */
  readonly #amounts = GROUPS.map(() => new Array<number>(ROWS).fill(1));
  readonly #seats = new Map<string, number>();
  readonly #totals = [this.#amounts.map(totalsOf)];
  /** The first version that has the service's second version, and with it seats. */
  #seatsFrom: number;

  constructor(hasSeats: boolean) {
    this.#seatsFrom = hasSeats ? 0 : Number.POSITIVE_INFINITY;
  }

  upgrade(): void {
    this.#seatsFrom = Math.min(this.#seatsFrom, this.#totals.length);
    this.#totals.push(this.#amounts.map(totalsOf));
  }

  /** The service's own version as JSON, in each version. */
  serviceVersions(): string[] {
    return this.#totals.map((_, version) => (version < this.#seatsFrom ? "1" : "2"));
  }

  /** The totals of a group as JSON, in each version. */
  totalsOf(group: string): string[] {
    return this.#totals.map((all) => all[GROUPS.indexOf(group)] as string);
  }

  run({ kind, group, from, to, amount }: Batch): void {
    demand(!this.executed.has(amount), "S21 own answer", () => `the batch ${amount} executes twice`);
    const amounts = this.#amounts[GROUPS.indexOf(group)] as number[];
    for (let at = from; at < to; at += 1) {
      const before = amounts[at] ?? 0;
      amounts[at] = { set: amount, add: before && before + amount, delete: 0 }[kind];
    }
    const seat = amount % SEATS;
    const isSeated =
      this.#seatsFrom < this.#totals.length &&
      [...this.#seats].every(([other, taken]) => other === group || taken !== seat);
    if (isSeated) this.#seats.set(group, seat);
    const text = JSON.stringify([this.#amounts.flat().filter(Boolean).length, isSeated]);
    this.executed.set(amount, { text, version: this.#totals.length });
    this.#totals.push(this.#amounts.map(totalsOf));
  }
}

function totalsOf(amounts: readonly number[]): string {
  const ranges = [amounts.filter(Boolean), amounts.filter((each) => each % 2 === 1)];
  return JSON.stringify(ranges.flatMap((all) => [all.length, all.reduce((sum, each) => sum + each, 0)]));
}

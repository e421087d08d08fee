// What both systems take from TPC-C: the sizes, the mix, the distributions and the consistency conditions.
import { uniform } from "../cluster/chance.ts";
import { sumOf } from "../cluster/statistics.ts";
import type { Audit } from "./service.ts";
import { DISTRICTS } from "./tables.ts";

/** Customers and their different last names are counted for one district. */
export type Sizes = Readonly<Record<"warehouses" | "items" | "customers" | "names", number>>;

/** The percentage of each transaction. */
export const MIX = { newOrder: 45, payment: 43, orderStatus: 4, delivery: 4, stockLevel: 4 } as const;
export type Transaction = keyof typeof MIX;

/** The constants A and C of the specification's function NURand. */
export const SKEWS = { items: [8_191, 5_000], customers: [1_023, 600], names: [255, 90] } as const;

const SYLLABLES = ["BAR", "OUGHT", "ABLE", "PRI", "PRES", "ESE", "ANTI", "CALLY", "ATION", "EING"];

export function sizesOf(warehouses: number, scale: number): Sizes {
  const names = Math.ceil(1_000 * scale);
  return { warehouses, items: 100 * names, customers: 3 * names, names };
}

/** The number of an item, a customer or a name, from 1 on. Some numbers are much more likely than others. */
export function skewed(sizes: Sizes, kind: keyof typeof SKEWS, offset: number = SKEWS[kind][1]): number {
  return 1 + (((uniform(0, SKEWS[kind][0]) | uniform(1, sizes[kind])) + offset) % sizes[kind]);
}

export function lastNameOf(number: number): string {
  return [100, 10, 1].map((unit) => SYLLABLES[Math.floor(number / unit) % 10]).join("");
}

/** The numbers from 1 to `last`. */
export function numbersTo(last: number): number[] {
  return Array.from({ length: last }, (_, at) => at + 1);
}

/** Throws unless every district meets the consistency conditions 1 to 4. */
export function checkConsistency({ warehouses }: Sizes, audits: readonly Audit[]): void {
  if (audits.length !== warehouses * DISTRICTS) throw new Error(`${audits.length} districts are stored`);
  for (const audit of audits) {
    const { warehouse, lastOrder, lowestUndelivered, highestUndelivered } = audit;
    const received = audits.filter((each) => each.warehouse === warehouse).map((each) => each.received);
    const broken = [
      audit.warehouseReceived === sumOf(received),
      audit.highestOrder === lastOrder && (highestUndelivered ?? lastOrder) === lastOrder,
      audit.undelivered === (highestUndelivered ?? 0) - (lowestUndelivered ?? 1) + 1,
      audit.lines === audit.orderedLines,
    ].indexOf(false);
    if (broken >= 0) throw new Error(`consistency condition ${broken + 1} fails: ${JSON.stringify(audit)}`);
  }
}

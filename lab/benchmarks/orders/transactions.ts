// The order and the arguments of the transactions. postgres-mix.ts makes the same choices in pgbench.
import { happens, uniform } from "../cluster/chance.ts";
import { DISTRICTS } from "./tables.ts";
import { lastNameOf, MIX, numbersTo, type Sizes, skewed, type Transaction } from "./workload.ts";

const CARDS = Object.entries(MIX).flatMap(([name, share]) => numbersTo(share).map(() => name as Transaction));
/** Has no common divisor with the deck's size, so any 100 successive transactions have the exact mix. */
const STRIDE = 37;

type Place = { warehouse: number; district: number };

interface Drawn {
  readonly argument: object;
  /** Whether this is an order of an unknown item, which the service must refuse. */
  readonly isMistaken?: boolean;
}

/** Gives the names of transactions in the mix. */
export class Deck {
  /** Decks begin at different places, so that many clients with few calls each also have the mix. */
  #card = uniform(0, CARDS.length - 1);

  next(): Transaction {
    this.#card = (this.#card + STRIDE) % CARDS.length;
    return CARDS[this.#card] as Transaction;
  }
}

export function anyTransaction(name: Transaction, sizes: Sizes): Drawn {
  const warehouse = uniform(1, sizes.warehouses);
  const place = { warehouse, district: uniform(1, DISTRICTS) };
  if (name === "newOrder") return newOrder(place, sizes);
  if (name === "payment") return { argument: payment(place, sizes) };
  if (name === "orderStatus") return { argument: personIn(place, sizes) };
  if (name === "delivery") return { argument: { warehouse, carrier: uniform(1, 10) } };
  return { argument: { ...place, threshold: uniform(10, 20) } };
}

function newOrder(place: Place, sizes: Sizes): Drawn {
  const count = uniform(5, 15);
  const isMistaken = happens(1);
  const wanted = numbersTo(count).map((line) => ({
    item: isMistaken && line === count ? sizes.items + 1 : skewed(sizes, "items"),
    supplier: happens(1) ? otherWarehouse(place, sizes) : place.warehouse,
    quantity: uniform(1, 10),
  }));
  return { argument: { ...place, customer: skewed(sizes, "customers"), wanted }, isMistaken };
}

function payment(place: Place, sizes: Sizes): object {
  const remote = { warehouse: otherWarehouse(place, sizes), district: uniform(1, DISTRICTS) };
  return { ...place, payer: personIn(happens(15) ? remote : place, sizes), amount: uniform(100, 500_000) };
}

function personIn(place: Place, sizes: Sizes): object {
  const numberOrName = happens(60) ? lastNameOf(skewed(sizes, "names")) : skewed(sizes, "customers");
  return { ...place, numberOrName };
}

function otherWarehouse({ warehouse }: Place, { warehouses }: Sizes): number {
  return 1 + ((warehouse + uniform(0, Math.max(0, warehouses - 2))) % warehouses);
}

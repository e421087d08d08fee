import { join } from "node:path";
import { type Connection, connect } from "destiny";
import type { BenchCluster } from "../cluster/bench-cluster.ts";
import service, { unknownItem } from "./service.ts";
import { DISTRICTS, type Row } from "./tables.ts";
import { anyTransaction, Deck } from "./transactions.ts";
import { checkConsistency, numbersTo, type Sizes, type Transaction } from "./workload.ts";

/** The file that the replicas load. */
export const ORDERS_PROGRAM: string = join(import.meta.dirname, "service.ts");

const ROWS_PER_COMMAND = 500;
/** A slow call shall be measured, and not fail. */
const PATIENCE = { timeoutMillis: 300_000, connectTimeoutMillis: 300_000 };

/** One connection that fills the tables and sends the mix of transactions. */
export class OrdersClient {
  /** The new orders and payments of this client that the cluster has acknowledged. */
  acknowledged = 0;
  readonly #db: Connection;
  readonly #calls: ReturnType<typeof service>;
  readonly #sizes: Sizes;
  readonly #deck = new Deck();

  constructor(db: Connection, sizes: Sizes) {
    this.#db = db;
    this.#calls = service(db);
    this.#sizes = sizes;
  }

  static async connect({ description }: BenchCluster, sizes: Sizes): Promise<OrdersClient> {
    return new OrdersClient(await connect(description, PATIENCE), sizes);
  }

  /** Stores rows, and returns their number. Several clients may share the generator. */
  async fill(population: Generator<Row>): Promise<number> {
    const rows: Row[] = [];
    let count = 0;
    for (const row of population) {
      count += 1;
      if (rows.push(row) === ROWS_PER_COMMAND) await this.#calls.fill(rows.splice(0));
    }
    await this.#calls.fill(rows);
    return count;
  }

  /** Sends a transaction with random arguments: the named one, or else the next of the mix. */
  async transact(name: Transaction = this.#deck.next()): Promise<void> {
    const { argument, isMistaken } = anyTransaction(name, this.#sizes);
    try {
      await this.#calls[name](argument as never);
      if (name === "newOrder" || name === "payment") this.acknowledged += 1;
    } catch (error) {
      if (!(isMistaken && unknownItem.is(error))) throw error;
    }
  }

  countOrdersAndPayments(): Promise<number> {
    return this.#calls.ordersAndPayments();
  }

  /** Throws if a consistency condition fails. No transaction may be under way. */
  async check(): Promise<void> {
    const audits = [];
    for (const warehouse of numbersTo(this.#sizes.warehouses))
      for (const district of numbersTo(DISTRICTS))
        audits.push(await this.#calls.audit({ warehouse, district }));
    checkConsistency(this.#sizes, audits);
  }

  close(): Promise<void> {
    return this.#db.close();
  }
}

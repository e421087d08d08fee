// The rows with which both systems begin. Members are in the order of the columns of tables.sql.
import { happens, text, uniform } from "../cluster/chance.ts";
import { DISTRICTS, type Row } from "./tables.ts";
import { lastNameOf, numbersTo, type Sizes, skewed } from "./workload.ts";

const FILLED_AT = Date.UTC(2026, 0);
const FIRST_PAYMENT = 1_000;
const DELIVERED_FRACTION = 0.7;

export function* populationOf(sizes: Sizes): Generator<Row> {
  const received = FIRST_PAYMENT * sizes.customers;
  for (const item of numbersTo(sizes.items)) {
    const image = uniform(1, 10_000);
    const price = uniform(100, 10_000);
    yield ["items", item, { name: text(14, 24), image, price, remark: itemRemark() }];
  }
  for (const warehouse of numbersTo(sizes.warehouses)) {
    yield ["warehouses", warehouse, site(DISTRICTS * received)];
    for (const item of numbersTo(sizes.items)) yield ["stock", [warehouse, item], stock()];
    for (const district of numbersTo(DISTRICTS)) {
      yield ["districts", [warehouse, district], { ...site(received), lastOrder: sizes.customers }];
      yield* customersOf(sizes, warehouse, district);
      yield* ordersOf(sizes, warehouse, district);
    }
  }
}

function* customersOf(sizes: Sizes, warehouse: number, district: number): Generator<Row> {
  for (const number of numbersTo(sizes.customers)) {
    const payer = [warehouse, district, number];
    // With another offset than in the mix, the most frequent names are not also the most wanted.
    const lastName = lastNameOf(number <= sizes.names ? number : skewed(sizes, "names", 0));
    const customer = {
      firstName: text(8, 16),
      initials: "OE",
      lastName,
      ...address(),
      phone: text(16),
      joinedAt: FILLED_AT,
      credit: happens(10) ? "BC" : "GC",
      creditLimit: 5_000_000,
      discountRate: uniform(0, 5_000),
      balance: -FIRST_PAYMENT,
      paid: FIRST_PAYMENT,
      paymentCount: 1,
      deliveryCount: 0,
      remark: text(300, 500),
    };
    yield ["customers", payer, customer];
    const receipt = { warehouse, district, payer, paidAt: FILLED_AT, amount: FIRST_PAYMENT };
    // These keys precede all rising ids.
    const key = payer.map((part) => `${part}`.padStart(6, "0")).join("");
    yield ["history", key, { ...receipt, remark: text(12, 24) }];
  }
}

function* ordersOf(sizes: Sizes, supplier: number, district: number): Generator<Row> {
  const shuffled: number[] = [];
  for (const customer of numbersTo(sizes.customers)) shuffled.splice(uniform(0, customer - 1), 0, customer);
  for (const [at, customer] of shuffled.entries()) {
    const key = [supplier, district, at + 1];
    const enteredAt = FILLED_AT;
    const lineCount = uniform(5, 15);
    const isDelivered = at < DELIVERED_FRACTION * sizes.customers;
    const [carrier, deliveredAt] = isDelivered ? [uniform(1, 10), enteredAt] : [null, null];
    yield ["orders", key, { customer, enteredAt, carrier, lineCount, isLocal: true }];
    if (!isDelivered) yield ["undelivered", key, {}];
    for (const line of numbersTo(lineCount)) {
      const item = uniform(1, sizes.items);
      const amount = isDelivered ? 0 : uniform(1, 999_999);
      yield ["lines", [...key, line], { item, supplier, quantity: 5, amount, deliveredAt, label: text(24) }];
    }
  }
}

function stock(): object {
  const labels = numbersTo(DISTRICTS).map(() => text(24));
  return { onHand: uniform(10, 100), sold: 0, orderCount: 0, remoteCount: 0, labels, remark: itemRemark() };
}

function site(received: number): object {
  return { name: text(6, 10), ...address(), taxRate: uniform(0, 2_000), received };
}

function address(): object {
  return { street: text(10, 20), street2: text(10, 20), city: text(10, 20), state: text(2), zip: text(9) };
}

function itemRemark(): string {
  return text(9, 21) + (happens(10) ? "ORIGINAL" : text(8)) + text(9, 21);
}

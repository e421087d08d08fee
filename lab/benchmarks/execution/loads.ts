// The states and the calls that the benchmark of execution measures.
import { happens, text, uniform } from "../cluster/chance.ts";
import { populationOf } from "../orders/population.ts";
import { anyTransaction, Deck } from "../orders/transactions.ts";
import { numbersTo, sizesOf } from "../orders/workload.ts";
import type { Article, Row, Step } from "./samples.ts";

export interface Call {
  readonly name: string;
  readonly argument: unknown;
  readonly isQuery?: boolean;
  /** Whether the service must refuse the call. */
  readonly isMistaken?: boolean | undefined;
}

export interface Load {
  /** The service's file, relative to the folder of the benchmarks. */
  readonly program: string;
  /** The calls of one round. They are about as many as lie between two checkpoints. */
  readonly calls: number;
  readonly filling: Iterable<Call>;
  next(): Call;
}

/** The factor of each size of state. */
export const SIZES = { small: 1, large: 20 } as const;

const SAMPLES = "execution/samples.ts";
const INVOICES_EACH = 100;

function* inCalls(name: string, rows: Iterable<unknown>, rowsEach = 500): Generator<Call> {
  const some: unknown[] = [];
  for (const row of rows) if (some.push(row) === rowsEach) yield { name, argument: some.splice(0) };
  if (some.length > 0) yield { name, argument: some };
}

function rowsOf<Each>(count: number, rowOf: (number: number) => Each): Iterable<Each> {
  return numbersTo(count).values().map(rowOf);
}

function pay(size: number): Load {
  const accounts = 5_000 * size;
  const anyAccount = (): string => `account-${uniform(1, accounts)}`;
  return {
    program: "applications/payments.ts",
    calls: 25_600,
    filling: inCalls(
      "open",
      rowsOf(accounts, (number) => `account-${number}`),
    ),
    next: () => ({ name: "pay", argument: { from: anyAccount(), to: anyAccount(), amount: 1 } }),
  };
}

function orders(size: number): Load {
  const sizes = sizesOf(2, size / 100);
  const deck = new Deck();
  return {
    program: "orders/service.ts",
    calls: 3_840,
    filling: inCalls("fill", populationOf(sizes)),
    next() {
      const name = deck.next();
      return {
        name,
        isQuery: name === "orderStatus" || name === "stockLevel",
        ...anyTransaction(name, sizes),
      };
    },
  };
}

function anyStep(): Step {
  if (happens(50)) return { kind: "comment", author: `Zoë ${text(4, 8)}`, text: text(20, 120) };
  return { kind: "rating", stars: uniform(1, 5), ...(happens(30) && { reason: text(10, 40) }) };
}

/** One article in ten has a long text, and one in ten a long list. */
function anyArticle(): Article {
  return {
    title: text(10, 60),
    ...(happens(50) && { subtitle: `Résumé ${text(10, 60)}` }),
    owner: happens(50) ? uniform(1, 1_000) : text(8),
    views: 0,
    body: happens(10) ? text(4_000, 12_000) : text(100, 600),
    steps: numbersTo(happens(10) ? 100 : uniform(1, 6)).map(anyStep),
  };
}

function articlesIn(shelf: Row[0], size: number): Load {
  const count = 1_000 * size;
  return {
    program: SAMPLES,
    calls: 5_120,
    filling: inCalls(
      "fill",
      rowsOf(count, (number): Row => [shelf, `article-${number}`, anyArticle()]),
      20,
    ),
    next() {
      const place = [shelf, `article-${uniform(1, count)}`];
      const draw = uniform(1, 10);
      if (draw <= 4) return { name: "view", argument: place };
      if (draw <= 7) return { name: "addStep", argument: [...place, anyStep()] };
      if (draw <= 9) return { name: "toggleLock", argument: place };
      return { name: "replace", argument: [...place, anyArticle()] };
    },
  };
}

function anyDay(): number | null {
  return happens(50) ? null : uniform(1, 365);
}

/** A load on invoices, whose calls each concern one invoice of one customer. */
function onInvoices(size: number, calls: number, callFor: (customer: number, number: number) => Call): Load {
  const customers = 50 * size;
  const rowOf = (at: number): Row => [
    "invoices",
    [Math.ceil(at / INVOICES_EACH), 1 + (at % INVOICES_EACH)],
    { reference: text(12), cents: uniform(100, 100_000), paidOn: anyDay() },
  ];
  return {
    program: SAMPLES,
    calls,
    filling: inCalls("fill", rowsOf(customers * INVOICES_EACH, rowOf)),
    next: () => callFor(uniform(1, customers), uniform(1, INVOICES_EACH)),
  };
}

function anyQuery(customer: number, number: number): Call {
  if (happens(80)) return { name: "invoice", argument: [customer, number], isQuery: true };
  return { name: happens(50) ? "newest" : "unpaid", argument: customer, isQuery: true };
}

function unique(size: number): Load {
  const count = 5_000 * size;
  const emailOf = (id: number): string => `${text(6, 12)}.${id}@example.org`;
  const memberOf = (id: number): object => ({ email: emailOf(id), handle: `${text(6)}.${id}`, visits: 0 });
  return {
    program: SAMPLES,
    calls: 10_240,
    filling: inCalls(
      "fill",
      rowsOf(count, (id): Row => ["members", id, memberOf(id)]),
    ),
    next() {
      const id = uniform(1, count);
      if (happens(50)) return { name: "changeEmail", argument: [id, emailOf(id)] };
      return { name: "rejoin", argument: [id, memberOf(id)] };
    },
  };
}

export const LOADS = {
  pay,
  orders,
  articles: (size) => articlesIn("articles", size),
  untyped: (size) => articlesIn("untyped", size),
  ranges: (size) =>
    onInvoices(size, 2_560, (customer, from) => ({ name: "settle", argument: [customer, from, anyDay()] })),
  sums: (size) =>
    onInvoices(size, 5_120, (...key) => ({ name: "correct", argument: [...key, uniform(100, 100_000)] })),
  unique,
  queries: (size) => onInvoices(size, 10_240, anyQuery),
} satisfies Record<string, (size: number) => Load>;

// With --against, a copy of this module runs with the other build's library. The services name their rules for that library.

import { randomBytes, randomInt } from "node:crypto";
import { join } from "node:path";
import { type Connection, connect } from "destiny";
import type { BenchCluster } from "../cluster/bench-cluster.ts";
import { sumOf } from "../cluster/statistics.ts";
import { OrdersClient } from "../orders/orders-client.ts";
import { populationOf } from "../orders/population.ts";
import { type Application, type LoadName, NEW_TICKET, NOTE, type State, TEAMS } from "./loads.ts";
import paymentsService from "./payments.ts";
import ticketsService from "./tickets.ts";

const ENTRIES_PER_COMMAND = 500;
const FILLING_COMMANDS = 4;
/** A slow call shall be measured, and not fail. */
const PATIENCE = { timeoutMillis: 300_000, connectTimeoutMillis: 300_000 };

/** One connection with a key of its own, which calls an application with random arguments. */
export interface ApplicationClient {
  call(load: LoadName): Promise<unknown>;
  write(): Promise<unknown>;
  /** Stores the state, and returns the number of its rows. */
  fill(): Promise<number>;
  /** The payments and orders of this client that the cluster has acknowledged. */
  acknowledged?(): number;
  /** Counts all stored payments and orders. */
  stored?(): Promise<number>;
  /** Throws if the data are inconsistent. */
  check?(): Promise<void>;
  close(): Promise<void>;
}

type Uses = Omit<ApplicationClient, "close">;

const APPLICATIONS = {
  store: { file: undefined, use: useStore },
  payments: { file: "payments.ts", use: usePayments },
  statements: { file: "payments.ts", use: usePayments },
  tickets: { file: "tickets.ts", use: useTickets },
  orders: { file: "../orders/service.ts", use: useOrders },
};

/** The file that the replicas load; none for the built-in store. */
export function programOf(application: Application): string | undefined {
  const { file } = APPLICATIONS[application];
  return file && join(import.meta.dirname, file);
}

export async function connectClient(
  { folder }: BenchCluster,
  state: State,
  options: { readonly coordinator?: number } = {},
): Promise<ApplicationClient> {
  const db = await connect(join(folder, "cluster/client.json"), {
    key: randomBytes(32),
    ...PATIENCE,
    ...options,
  });
  return { ...APPLICATIONS[state.application].use(db, state), close: () => db.close() };
}

function useStore(db: Connection, { accounts }: State): Uses {
  const write = (key = anyAccount(accounts)) => db.put(key, JSON.stringify(anyTransfer(accounts)));
  return {
    call: (load) => (load === "get" ? db.get(anyAccount(accounts)) : write()),
    write,
    fill: () => inCommands(accounts, (numbers) => Promise.all(numbers.map((at) => write(`account-${at}`)))),
  };
}

function usePayments(db: Connection, { accounts, payments }: State): Uses {
  const bank = paymentsService(db);
  const earlier = () => ({ ...anyTransfer(accounts), at: Date.now() });
  const write = () => bank.move(anyTransfer(accounts));
  let paid = 0;
  return {
    call(load) {
      if (load === "balance" || load === "statement") return bank[load](anyAccount(accounts));
      return load === "pay" ? bank.pay(anyTransfer(accounts)).then(() => paid++) : write();
    },
    write,
    fill: async () =>
      (await inCommands(accounts, (numbers) => bank.open(numbers.map((at) => `account-${at}`)))) +
      (await inCommands(payments, (numbers) => bank.addEarlier(numbers.map(() => [earlierId(), earlier()])))),
    acknowledged: () => paid,
    stored: () => bank.count(),
  };
}

function useTickets(db: Connection, { accounts }: State): Uses {
  const desk = ticketsService(db);
  const write = () =>
    desk.assign({ key: `requête-${randomInt(accounts)}`, team: `équipe-${randomInt(TEAMS)}`, text: NOTE });
  return {
    call: write,
    write,
    fill: () =>
      inCommands(accounts, (numbers) => desk.open(numbers.map((at) => [`requête-${at}`, NEW_TICKET]))),
  };
}

function useOrders(db: Connection, { sizes }: State): Uses {
  const client = new OrdersClient(db, sizes);
  return {
    call: () => client.transact(),
    write: () => client.transact("payment"),
    async fill() {
      const rows = populationOf(sizes);
      return sumOf(await Promise.all(Array.from({ length: FILLING_COMMANDS }, () => client.fill(rows))));
    },
    acknowledged: () => client.acknowledged,
    stored: () => client.countOrdersAndPayments(),
    check: () => client.check(),
  };
}

function anyAccount(accounts: number): string {
  return `account-${randomInt(accounts)}`;
}

function anyTransfer(accounts: number) {
  return { from: anyAccount(accounts), to: anyAccount(accounts), amount: 1 };
}

/** Has the length and the order of a `risingId`. */
function earlierId(): string {
  return Date.now().toString(32).padStart(10, "0") + randomBytes(16).toString("hex");
}

/** Passes the numbers below `count` to `send`, in parts, and returns `count`. */
async function inCommands(count: number, send: (numbers: number[]) => Promise<unknown>): Promise<number> {
  let next = 0;
  const sendParts = async (): Promise<void> => {
    while (next < count)
      await send(Array.from({ length: Math.min(ENTRIES_PER_COMMAND, count - next) }, () => next++));
  };
  await Promise.all(Array.from({ length: FILLING_COMMANDS }, sendParts));
  return count;
}

// What Destiny and PostgreSQL have in common in this benchmark.
import type { Sizes } from "../orders/workload.ts";

/** Each load with its application, in the order in which the loads run. */
export const APPLICATION_OF = {
  put: "store",
  get: "store",
  move: "payments",
  pay: "payments",
  balance: "payments",
  // It has a state of its own, because a system that has made more payments would return longer statements.
  statement: "statements",
  assign: "tickets",
  orders: "orders",
} as const;

/** Who makes the calls. The full loads come first, because V8 optimises a service only after many calls. */
export const CALLERS = ["bundled", "users", "crowd", "light", "alone"] as const;

export type Callers = (typeof CALLERS)[number];
export type LoadName = keyof typeof APPLICATION_OF;
export type Application = (typeof APPLICATION_OF)[LoadName];

export const LOAD_NAMES = Object.keys(APPLICATION_OF) as LoadName[];
export const TEAMS = 100;
export const NOTE = "Rückruf erbeten, 至急お願いします 📞";
export const NEW_TICKET = {
  customer: { name: "Zoë Dvořák", address: { city: "Αθήνα", lines: ["Οδός Ερμού 12", "3ος όροφος"] } },
  handling: { team: "réception", since: "2030-01-01T00:00:00.000Z" },
  notes: [{ text: "Посылка повреждена" }, { text: "Reçu à l'entrepôt" }],
};

/** What a system holds before its first load. */
export interface State {
  readonly application: Application;
  /** The accounts, tickets or keys. */
  readonly accounts: number;
  readonly payments: number;
  readonly sizes: Sizes;
}

/** The calls of one turn. */
export interface Calls {
  readonly perSecond: number;
  readonly connections: number;
  /** The milliseconds of each call. */
  readonly times: readonly number[];
}

/** Running servers with one application. Processor time and sizes are those of one replica, or of the primary. */
export interface System {
  cpuMillis(): number;
  /** Returns a function that gives the seconds of the busiest thread from now on. */
  watchBusiestThread?(): () => number;
  /** Returns the number of rows. */
  fill(): Promise<number>;
  warmUp(load: LoadName, callers: Callers, calls: number): Promise<void>;
  call(load: LoadName, callers: Callers, seconds: number): Promise<Calls>;
  sizes(): Promise<{ stateMegabytes: number; peakMegabytes: number }>;
  /** Kills all servers, and waits until a write succeeds again. */
  restart(): Promise<void>;
  /** Throws if the data are inconsistent. */
  check(): Promise<void>;
  stop(): Promise<void>;
}

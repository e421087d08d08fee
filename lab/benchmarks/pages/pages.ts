import { randomInt } from "node:crypto";
import { setTimeout as sleep } from "node:timers/promises";
import type { Connection } from "destiny";
import { connectPage } from "./connect-page.ts";
import counters from "./service.ts";
import type { Site } from "./site.ts";

const QUERIES_EACH = 3;
/** The pages that open together. */
const WAVE_PAGES = 25;
/** An update that takes longer counts as missing. */
const UPDATE_MILLIS_MAX = 40_000;

/** Signed-in pages, each with its own key, connection and live queries. */
export class Pages {
  /** How often a snapshot has said that it may be out of date. */
  staleSnapshots = 0;
  /** The number of missing updates for each reason. */
  readonly failures: Map<string, number> = new Map();
  readonly #site: Site;
  readonly #connections: Connection[] = [];
  /** For each counter, the values that its page has shown. */
  readonly #shown: { readonly value: number; readonly at: number }[][] = [];
  #count = 0;

  constructor(site: Site) {
    this.#site = site;
  }

  /** Opens pages until so many show their queries. */
  async growTo(count: number): Promise<void> {
    while (this.#count < count) {
      const length = Math.min(WAVE_PAGES, count - this.#count);
      await Promise.all(Array.from({ length }, (_, index) => this.#open(this.#count + index)));
      this.#count += length;
    }
  }

  /**
   * Lets random pages raise random counters. Returns the milliseconds from the time at which each command was
   * due until the counter's page has shown it; infinity if the command has failed or the update is missing.
   */
  async run(rate: number, seconds: number): Promise<number[]> {
    const delays: Promise<number>[] = [];
    for (const start = performance.now(); delays.length < rate * seconds;) {
      const due = start + (delays.length * 1_000) / rate;
      if (due > performance.now()) await sleep(due - performance.now());
      delays.push(this.#raise(due));
    }
    return Promise.all(delays);
  }

  async close(): Promise<void> {
    await Promise.all(this.#connections.map((db) => db.close()));
  }

  async #raise(due: number): Promise<number> {
    const db = this.#connections[randomInt(this.#count)] as Connection;
    const counter = randomInt(this.#shown.length);
    const count = await counters(db)
      .raise(counter)
      .catch((error: Error) => error);
    if (count instanceof Error)
      return this.#fail(`the command failed: ${count.message.replace(/\b\d\b/g, "N")}`);
    do {
      await sleep(250);
      const update = this.#shown[counter]?.find(({ value }) => value >= count);
      if (update !== undefined) return update.at - due;
    } while (performance.now() < due + UPDATE_MILLIS_MAX);
    return this.#fail(`the command succeeded, but the page did not show it within ${UPDATE_MILLIS_MAX} ms`);
  }

  #fail(reason: string): number {
    this.failures.set(reason, (this.failures.get(reason) ?? 0) + 1);
    return Number.POSITIVE_INFINITY;
  }

  async #open(user: number): Promise<void> {
    const db = await connectPage(this.#site, await this.#site.signIn(`user ${user}`));
    this.#connections.push(db);
    await Promise.all(Array.from({ length: QUERIES_EACH }, () => this.#follow(db, this.#shown.push([]) - 1)));
  }

  #follow(db: Connection, counter: number): Promise<void> {
    return new Promise((resolve, reject) => {
      db.live(counters)
        .count(counter)
        .subscribe(({ value, error, isStale }) => {
          if (value === undefined) return reject(error);
          if (isStale) this.staleSnapshots += 1;
          this.#shown[counter]?.push({ value, at: performance.now() });
          resolve();
        });
    });
  }
}

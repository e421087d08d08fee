// A copy of this module runs with the library of the build that is measured.
import { randomBytes } from "node:crypto";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { connect } from "destiny";
import service from "./by-steps.ts";

const ENTRIES_PER_COMMAND = 500;
const POLL_MILLIS = 1_000;
const PATIENCE = { timeoutMillis: 600_000, connectTimeoutMillis: 300_000 };

/** Calls either service, which have the same calls. */
export interface InterestClient extends AsyncDisposable {
  fill(positions: number): Promise<void>;
  /** Returns the sum of all interest. */
  addInterest(day: string): Promise<number>;
}

export async function connectClient(folder: string): Promise<InterestClient> {
  const db = await connect(join(folder, "cluster/client.json"), { key: randomBytes(32), ...PATIENCE });
  const calls = service(db);
  return {
    async fill(positions) {
      for (let from = 0; from < positions; from += ENTRIES_PER_COMMAND)
        await calls.fill({ from, to: Math.min(positions, from + ENTRIES_PER_COMMAND) });
    },
    async addInterest(day) {
      await calls.start(day);
      do await sleep(POLL_MILLIS);
      while (!(await calls.isDone(day)));
      return calls.interestCents();
    },
    [Symbol.asyncDispose]: () => db.close(),
  };
}

import type { Micros } from "@destiny/core/kernel/ids";
import type { Harness } from "../harness/harness.ts";
import { encodeKeyed } from "../plan/operations.ts";
import { demandAnswers } from "./recovery.ts";
import type { Tally } from "./tally.ts";

/** The backlog may take this multiple of the time in which the thinnest link could send all values to all peers. */
const BACKLOG_FACTOR = 2;
/** The messages in a row that a call may take. */
const STEPS_PER_CALL = 10;
/** Latency must be normal this long after the backlog is served. */
const CALMING_MICROS: Micros = 5_000_000;
const NORMAL_LATENCY_MICROS: Micros = 3_000_000;

/** L14: a cluster on thin links without a fault serves a burst at about the rate of its links, and then answers quickly again. */
export function demandServiceAfterBurst(harness: Harness, tally: Tally): void {
  const { plan, clients, world, n } = harness;
  const rates = plan.links?.rates ?? [];
  if (rates.length === 0 || plan.decisions.some(({ kind }) => kind !== "command")) return;

  const open = clients.flatMap(({ calls }) => calls.filter(({ answer }) => answer === null));
  const bytes = open.flatMap(({ operations }) => operations).reduce((sum, { length }) => sum + length, 0);
  const sending = (1e6 * bytes * (n - 1)) / Math.min(...rates);
  // A client may have only one request under way, so each of its calls adds a latency.
  const slowest = Math.max(0, ...clients.map(({ outstanding }) => outstanding));
  const waiting = slowest * STEPS_PER_CALL * (plan.latency.max + plan.delays.diskMicros);
  demandAnswers(harness, BACKLOG_FACTOR * sending + waiting + CALMING_MICROS, "L14 burst");
  world.run(CALMING_MICROS);
  for (const client of clients) client.submit([encodeKeyed({ type: "get", key: 0 })]);
  demandAnswers(harness, NORMAL_LATENCY_MICROS, "L14 burst");
  tally.add("bursts served in time");
}

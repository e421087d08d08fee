import type { HostLog } from "@destiny/system/host-log";

/**
 * What V8 says when a frozen object is changed. The text affects no result, so it may differ between
 * replicas.
 */
const FROZEN_OBJECT =
  /not extensible|read only property|Cannot (delete|redefine) property|Immutable prototype/;

let count = 0;

/** Counts an error of a service if a frozen object caused it. Logs the 1st, 2nd, 4th such error and so on. */
export function noteRefusedChange(error: unknown, log: HostLog): void {
  if (!(error instanceof TypeError && FROZEN_OBJECT.test(error.message))) return;
  count += 1;
  if (!Number.isInteger(Math.log2(count))) return;
  log("warn", "the service tried to change a frozen object, for example through a client's key __proto__", {
    advice: "a value from an earlier command is frozen too: get it from the state in each command",
    error: error.message.slice(0, 200),
    count,
  });
}

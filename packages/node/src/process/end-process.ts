import { closeSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { DiskWait, diskWaits } from "@destiny/system/files/writing";
import { STOP_SIGNALS } from "./stop-requests.ts";

/**
 * Requests that a thread of Node's pool works on, by their names in `process.getActiveResourcesInfo`. That list lacks
 * the functions that read or write a whole file by its path, so biome.json forbids them in a replica's packages.
 */
const POOL_REQUEST = /^(FSReq|GetAddrInfo|GetNameInfo)/;
/** Maximum wait for pending thread-pool requests before the process is ended by a signal. */
const POOL_WAIT_MILLIS = 1_000;
const RETRY_MILLIS = 20;

/**
 * Ends this process with an exit status. `process.exit` waits for Node's thread pool, where a thread can
 * block forever, for example in a write to a suspended terminal or in a DNS lookup. In that case the process
 * kills itself instead: with SIGTERM, which service managers treat as a clean exit, if the status is 0, and
 * otherwise with SIGKILL.
 */
export async function endProcess(status: number): Promise<never> {
  for (let waited = 0; isPoolBusy(); waited += RETRY_MILLIS) {
    if (waited >= POOL_WAIT_MILLIS) return endBySignal(status === 0 ? "SIGTERM" : "SIGKILL");
    await sleep(RETRY_MILLIS);
  }
  process.exit(status);
}

function isPoolBusy(): boolean {
  // Node does not list LMDB's commits among its requests.
  if ((diskWaits[DiskWait.BackgroundSeconds] ?? 0) > 0) return true;
  return process.getActiveResourcesInfo().some((name) => POOL_REQUEST.test(name));
}

function endBySignal(signal: NodeJS.Signals): Promise<never> {
  for (const name of STOP_SIGNALS) process.removeAllListeners(name);
  process.kill(process.pid, signal);
  // Linux drops the signals that process 1 sends to itself, but `abort` ends process 1 too. Standard error is
  // closed first, because `abort` writes to it and that write could block.
  if (process.pid === 1) {
    closeSync(2);
    process.abort();
  }
  return new Promise(() => undefined);
}

// What Linux reports about the servers' processes.
import { readFileSync, readlinkSync } from "node:fs";
import { childrenOf, resourceUse } from "@destiny/node/operator/local/resource-use";
import { sumOf } from "./statistics.ts";

/** The system calls that read or write files and sockets, and the bytes that were written. */
export interface InputOutput {
  readonly reads: number;
  readonly writes: number;
  readonly bytesWritten: number;
}

/** A process and its descendants that run Node. A replica also starts short-lived tools of the system. */
export function familyOf(pid: number): number[] {
  return [pid, ...childrenOf(pid).filter(runsNode).flatMap(familyOf)];
}

function runsNode(pid: number): boolean {
  try {
    return readlinkSync(`/proc/${pid}/exe`) === process.execPath;
  } catch {
    return false;
  }
}

/** The processor time that these processes have used so far. Throws if one of them has ended. */
export function cpuMillisOf(pids: readonly number[]): number {
  const seconds = pids.map((pid) => {
    const use = resourceUse(pid);
    if (use === null) throw new Error(`the server process ${pid} has ended`);
    return use.cpuSeconds;
  });
  return 1_000 * sumOf(seconds);
}

/** What all threads of these processes have read and written so far. */
export function inputOutputOf(pids: readonly number[]): InputOutput {
  const files = pids.map((pid) => readFileSync(`/proc/${pid}/io`, "utf8"));
  const total = (field: string): number =>
    sumOf(files.map((text) => Number(new RegExp(`^${field}: (\\d+)`, "m").exec(text)?.[1])));
  return { reads: total("syscr"), writes: total("syscw"), bytesWritten: total("wchar") };
}

/** The highest resident size that a process has had. */
export function peakMegabytesOf(pid: number): number {
  const [, kibibytes] = /VmHWM:\s*(\d+)/.exec(readFileSync(`/proc/${pid}/status`, "utf8")) ?? [];
  return (Number(kibibytes) * 1_024) / 1e6;
}

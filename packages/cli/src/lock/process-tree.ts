import { execFileSync } from "node:child_process";
import { existsSync, readdirSync, readFileSync } from "node:fs";
import { unlessFailing } from "@destiny/core/kernel/thrown";

/** The variable of the environment that lists the marks of all trees to which a process belongs. */
export const MARKS_VARIABLE = "DESTINY_LOCK_MARKS";

interface ProcessEntry {
  readonly pid: number;
  readonly parent: number;
  readonly group: number;
  readonly isMarked: boolean;
}

/**
 * The processes that a command has started. A process belongs to the tree if it has the tree's mark in its
 * environment, is in the command's process group, or descends from such a process. So the tree includes
 * orphans and daemons.
 */
export class ProcessTree {
  readonly #mark: string;
  #group = -1;
  /** The members at the last look. A member stays one when its parent ends. */
  #known = new Set<number>();

  constructor(mark: string) {
    this.#mark = mark;
  }

  /** Adds the command's own process, and the process group that it leads or will lead. */
  addRoot(pid: number): void {
    this.#group = pid;
    this.#known.add(pid);
  }

  /** The ids of the members that are running now. */
  members(): number[] {
    const table = existsSync("/proc/self/stat") ? readProc(this.#mark) : readPs(this.#mark);
    const roots = table.filter(
      ({ pid, group, isMarked }) => isMarked || group === this.#group || this.#known.has(pid),
    );
    const members = new Set(roots.map(({ pid }) => pid));
    for (const member of members)
      for (const { pid, parent } of table) if (parent === member) members.add(pid);
    this.#known = members;
    return [...members];
  }
}

/** Sends a signal to processes. A process that has ended, or that belongs to another user, is left out. */
export function signalAll(pids: readonly number[], signal: NodeJS.Signals): void {
  for (const pid of pids) unlessFailing(() => process.kill(pid, signal));
}

function readProc(mark: string): ProcessEntry[] {
  const read = (pid: string, file: string) =>
    unlessFailing(() => readFileSync(`/proc/${pid}/${file}`, "latin1"));
  return readdirSync("/proc").flatMap((pid) => {
    const stat = /^\d+$/.test(pid) ? read(pid, "stat") : undefined;
    // The fields follow the program's name, which may contain spaces and parentheses.
    const [state, parent, group] = stat?.slice(stat.lastIndexOf(")") + 2).split(" ") ?? [];
    if (state === undefined || state === "Z") return [];
    const isMarked = read(pid, "environ")?.includes(mark) === true;
    return [{ pid: Number(pid), parent: Number(parent), group: Number(group), isMarked }];
  });
}

/** For systems without /proc. The letter `e` makes ps print the environment after the command. */
function readPs(mark: string): ProcessEntry[] {
  const columns = ["pid", "ppid", "pgid", "stat", "command"].flatMap((name) => ["-o", `${name}=`]);
  const text = execFileSync("ps", ["axeww", ...columns], { encoding: "latin1", maxBuffer: 2 ** 28 });
  return text.split("\n").flatMap((line) => {
    const [pid, parent, group, state] = line.trim().split(/\s+/, 4);
    if (state === undefined || state.startsWith("Z")) return [];
    return [
      { pid: Number(pid), parent: Number(parent), group: Number(group), isMarked: line.includes(mark) },
    ];
  });
}

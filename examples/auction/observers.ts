// The parties of the story that have no replica: the mirror, the reader of receipts, and the auditor.
import assert from "node:assert/strict";
import type { ChildProcess } from "node:child_process";
import { existsSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { DatabaseSync } from "node:sqlite";
import { setTimeout } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { connect, type Receipt } from "destiny";
import { CLIENT_JSON, SERVICE } from "./cluster.ts";
import type { Programs } from "./programs.ts";
import { auction } from "./service.ts";

const CONNECT = ["--connect", CLIENT_JSON];
/** The most slots between two checkpoints of a new cluster. */
const CHECKPOINT_PERIOD = 256;
const FOLLOW = ["follow", ...CONNECT, "--key", "auditor.key", "--out", "history"];

export function startMirror(programs: Programs): ChildProcess {
  const program = fileURLToPath(new URL("mirror.ts", import.meta.url));
  const node = ["--import", import.meta.resolve("destiny/typescript")];
  return programs.start("mirror", process.execPath, [
    ...node,
    program,
    CLIENT_JSON,
    "mirror.key",
    "mirror.db",
  ]);
}

/** What the mirror's database holds, or undefined before the mirror has made its tables. */
export function mirrored({ folder }: Programs) {
  if (!existsSync(join(folder, "mirror.db"))) return undefined;
  const sql = new DatabaseSync(join(folder, "mirror.db"));
  const rows = (query: string) => sql.prepare(query).all().map(Object.values);
  try {
    sql.exec("PRAGMA busy_timeout = 5000");
    if (rows("SELECT name FROM sqlite_schema WHERE name = 'progress'").length === 0) return undefined;
    const [[cursor, events] = []] = rows("SELECT cursor, events FROM progress") as [string, number][];
    const lots = rows("SELECT item, phase, winner, price, forfeited FROM lots");
    return { cursor, events, lots, bids: rows("SELECT bidder, escrow, amount FROM bids ORDER BY bidder") };
  } finally {
    sql.close();
  }
}

/** Checks the receipts of a reveal and of a late bid, and a forged receipt, without asking a replica. */
export async function verify(programs: Programs, reveal: Receipt, lateBid: Receipt): Promise<void> {
  const check = (file: string, receipt: unknown, status = 0) => {
    writeFileSync(join(programs.folder, file), JSON.stringify(receipt, null, 2));
    return programs.destiny(["verify", file, ...CONNECT], status);
  };
  assert.match(await check("reveal.json", reveal), /"amount": ?420/);
  await check("forged.json", { ...reveal, args: { ...(reveal.args as object), amount: 42 } }, 1);
  console.log("destiny verify accepts the receipt of Cedar's reveal, and rejects it with another amount.");
  const printed = await check("late-bid.json", lateBid);
  assert.match(printed, /the bidding has closed/);
  console.log(`Birch has bid again after the deadline. destiny verify late-bid.json:\n${indent(printed)}`);
}

export function startFollower(programs: Programs): ChildProcess {
  return programs.start("follower", "destiny", FOLLOW);
}

/** Completes the history, and executes it again. */
export async function audit(programs: Programs, follower: ChildProcess): Promise<void> {
  assert.equal(follower.exitCode, null, "the follower has failed: see follower.log");
  await programs.stop(follower);
  // An audit compares the state and the events only at checkpoints. These queries take the slots up to the next one.
  const db = await connect(join(programs.folder, CLIENT_JSON), { key: join(programs.folder, "auditor.key") });
  for (let slot = 0; slot < CHECKPOINT_PERIOD; slot++) await auction(db).members();
  await db.close();
  await programs.destiny([...FOLLOW, "--once"]);
  const printed = await programs.destiny(["audit", "history", ...CONNECT, "--program", SERVICE]);
  assert.match(printed, /checkpoints +[1-9]/);
  console.log(`The auditor has followed the cluster. destiny audit history:\n${indent(printed)}`);
}

export async function until(what: string, holds: () => boolean, seconds = 60): Promise<void> {
  const deadline = performance.now() + seconds * 1000;
  while (!holds()) {
    if (performance.now() > deadline) throw new Error(`waited ${seconds} s in vain until ${what}`);
    await setTimeout(50);
  }
}

function indent(text: string): string {
  return text.replaceAll(/^(?=.)/gm, "  ");
}

// Reads the histories and mirrors of the samples as their contents.json describes them.
import { hash } from "node:crypto";
import { DatabaseSync } from "node:sqlite";
import { bridgeBuild } from "./released-builds.ts";
import { done } from "./samples.ts";

/** The consent to the code that a history carries. */
export const CARRIED: readonly string[] = ["--allow-code", "approved"];

/** The option that names a built bridge. */
export async function bridgeFlags(): Promise<string[]> {
  return ["--bridge", await bridgeBuild()];
}

/** Runs a command that lists rows, and returns them. */
export async function listed(...args: string[]): Promise<Record<string, unknown>[]> {
  const lines = (await done(...args, "--json")).split("\n").slice(0, -1);
  return lines.map((line) => JSON.parse(line));
}

/** The form in which contents.json describes a long list. */
export function summaryOf(list: readonly unknown[]): { count: number; digest: string } {
  return { count: list.length, digest: hash("sha256", JSON.stringify(list)) };
}

/** The {@link summaryOf} the output of `destiny calls`. */
export function summaryOfCalls(calls: readonly Record<string, unknown>[]): ReturnType<typeof summaryOf> {
  const fields = ["slot", "organisation", "user", "kind", "command", "outcome"];
  return summaryOf(calls.map((call) => fields.map((field) => call[field])));
}

/** The rows of a query of a mirror, each as a list. */
export function select(file: string, sql: string): unknown[][] {
  const database = new DatabaseSync(file, { returnArrays: true });
  try {
    return database.prepare(sql).all() as unknown as unknown[][];
  } finally {
    database.close();
  }
}

/** The {@link summaryOf} the values that a mirror has kept up to a slot, with these columns of their calls. */
export function summaryOfKept(file: string, columns: string, slot: number): ReturnType<typeof summaryOf> {
  const sql = `select call, slot, ${columns}, collection, key, value from destiny_history join destiny_calls using (call)
    where slot <= ${slot} order by call, collection, key`;
  return summaryOf(select(file, sql));
}

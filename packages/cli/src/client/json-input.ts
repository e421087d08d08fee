import { parseJson, readJson } from "@destiny/system/files/read-json";
import { readInput } from "@destiny/system/files/read-text";
import { invocation } from "../output/invocation.ts";

/** Parses an argument that is JSON, `@FILE` for JSON in a file, or `-` for JSON on standard input. */
export async function jsonOf(argument: string): Promise<unknown> {
  if (argument.startsWith("@")) return readJson(argument.slice(1), "name a file of JSON after the @");
  if (argument !== "-") return parseJson(argument, "the argument");
  return parseJson(await readInput(invocation().stdin, "standard input"), "standard input");
}

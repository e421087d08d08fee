import { LIMITS } from "@destiny/core/wire/limits";
import { parseJson, readJson } from "@destiny/system/files/read-json";
import { decodeText } from "@destiny/system/files/read-text";
import { UsageError } from "../output/failure.ts";

/** UTF-16 and indentation make a text longer than the operation that it becomes. */
const INPUT_BYTES_MAX = 8 * LIMITS.operationBytesMax;

/** Reads standard input. Stops after more than `bytesMax`. */
export async function readInput(bytesMax: number): Promise<Uint8Array> {
  const chunks: Uint8Array[] = [];
  let bytes = 0;
  for await (const chunk of process.stdin) {
    chunks.push(chunk);
    bytes += chunk.length;
    if (bytes > bytesMax) break;
  }
  return Uint8Array.from(Buffer.concat(chunks));
}

/** The value of an argument that is JSON, `@FILE` for a file's JSON, or `-` for that of standard input. */
export async function jsonOf(argument: string): Promise<unknown> {
  if (argument.startsWith("@")) return readJson(argument.slice(1), "name a file of JSON after the @");
  if (argument !== "-") return parseJson(argument, "the argument");
  const bytes = await readInput(INPUT_BYTES_MAX);
  if (bytes.length > INPUT_BYTES_MAX)
    throw new UsageError(`standard input is above ${INPUT_BYTES_MAX} bytes`);
  return parseJson(decodeText(bytes, "standard input"), "standard input");
}

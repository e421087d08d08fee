import { COUNTER_MAX } from "@destiny/core/kernel/ids";
import { VALUE_BYTES_MAX } from "@destiny/core/service/storage/entries";
import { Command, Option } from "commander";
import type { Conditions } from "destiny";
import { type ClientOptions, withClientOptions } from "../../cluster/find-cluster.ts";
import { useConnection } from "../../cluster/use-connection.ts";
import { jsonOption, whole } from "../../options/options.ts";
import { UsageError } from "../../output/failure.ts";
import { invocation } from "../../output/invocation.ts";
import { note, printJson, printLine } from "../../output/print.ts";

const EXAMPLES = `
Examples:
  destiny put greeting hello --dir cluster
  destiny put picture - --dir cluster < picture.png
  destiny put leader a --if-absent --lease 7 --dir cluster
  destiny put counter 2 --if-value 1 --dir cluster

Standard input is taken as it is, byte for byte. Exit status 1 if a condition does not hold.`;

interface PutOptions extends ClientOptions {
  readonly ifAbsent?: true;
  readonly ifValue?: string;
  readonly ifRevision?: number;
  readonly lease?: number;
  readonly json?: true;
}

/** `destiny put`: sets a key. */
export function putCommand(): Command {
  const command = new Command("put")
    .description("set a key of the built-in key-value service")
    .argument("<key>", "the key")
    .argument("<value>", "the value, or - to read it from standard input")
    .addOption(new Option("--if-absent", "only if the key has no value").conflicts(["ifValue", "ifRevision"]))
    .option("--if-value <value>", "only if the key has this value")
    .option(
      "--if-revision <revision>",
      "only if this is the key's modRevision, as get --revisions shows it",
      whole(0, COUNTER_MAX),
    )
    .option("--lease <id>", "delete the key when this lease ends", whole(1, COUNTER_MAX))
    .addOption(jsonOption())
    .addHelpText("after", EXAMPLES);
  return withClientOptions(command).action(put);
}

async function put(key: string, value: string, options: PutOptions): Promise<void> {
  const bytes = value === "-" ? await readInput() : textOf(value);
  if (conditionsOf(options) !== null || options.lease !== undefined) return putIf(key, bytes, options);
  const { value: replaced, seq } = await useConnection(options, (db) => db.put(key, bytes).withSlot());
  if (options.json) printJson({ key, replaced, seq });
  else printLine(`${replaced ? "replaced" : "created"} at slot ${seq}`);
}

/** The conditions that the options state; null if they state none. */
function conditionsOf({ ifAbsent, ifValue, ifRevision }: PutOptions): Conditions | null {
  if (!ifAbsent && ifValue === undefined && ifRevision === undefined) return null;
  return {
    ...(ifAbsent && { exists: false }),
    ...(ifValue !== undefined && { value: ifValue }),
    ...(ifRevision !== undefined && { modRevision: ifRevision }),
  };
}

async function putIf(key: string, value: string | Uint8Array, options: PutOptions): Promise<void> {
  const conditions = conditionsOf(options);
  const compare = conditions === null ? [] : [{ key, ...conditions }];
  const success = [{ put: key, value, lease: options.lease }];
  const { succeeded, results } = await useConnection(options, (db) =>
    db.transaction({ compare, success }, { revisions: false }),
  );
  const replaced = results.some((result) => result.type === "put" && result.existed);
  if (options.json) printJson({ key, succeeded, replaced });
  else if (succeeded) printLine(replaced ? "replaced" : "created");
  else note("destiny: the condition does not hold, and nothing has changed");
  if (!succeeded) invocation().exitCode = 1;
}

/** Reads standard input, and stops once the input is longer than any value may be. */
async function readInput(): Promise<Uint8Array> {
  const chunks: Uint8Array[] = [];
  let bytes = 0;
  for await (const chunk of invocation().stdin) {
    chunks.push(chunk);
    bytes += chunk.length;
    if (bytes > VALUE_BYTES_MAX) break;
  }
  return Uint8Array.from(Buffer.concat(chunks));
}

/** Refuses a value with U+FFFD, which Node puts in place of an argument's bytes that are not UTF-8. */
function textOf(value: string): string {
  if (!value.includes("\uFFFD")) return value;
  throw new UsageError("the value is not UTF-8: pipe it, as in printf VALUE | destiny put KEY -");
}

import { decodeJson, type Json } from "@destiny/core/service/canonical-json";
import { encodeWrapped } from "@destiny/core/service/plain-data";
import { encodeOperation, OperationKind } from "@destiny/core/service/operation";
import { Command } from "commander";
import { type Call, type Connection, DestinyError } from "destiny";
import { explainUnknownCall } from "../client/call-names.ts";
import { jsonOf } from "../client/json-input.ts";
import { ReceiptFile } from "../client/receipt-file.ts";
import { type ClientOptions, withClientOptions } from "../cluster/find-cluster.ts";
import { hasCode, useConnection } from "../cluster/use-connection.ts";
import { UsageError } from "../output/failure.ts";
import { writeJson } from "../output/user-text.ts";
import { jsonOption } from "./options.ts";

const EXAMPLES = `
Examples:
  destiny call transfer '{"to":"bob","amount":5}' --dir cluster --key alice.key
  destiny call balance '"bob"' --dir cluster
  destiny call import @accounts.json --dir cluster
  destiny call close '{"lot":7}' --receipt receipt.json --dir cluster

The result is printed as JSON. The service sees the client's key as the caller. Exit status 1 if the service throws an error, and 2 if
the name is unknown or the argument does not fit its schema. --json prints {"result":...} or {"error":{"code":...,"message":...}}.`;

interface CallOptions extends ClientOptions {
  readonly receipt?: string;
  readonly json?: true;
}

/** `destiny call`: calls a command or query of the cluster's own service. */
export function callCommand(): Command {
  const command = new Command("call")
    .description("call a command or query of the cluster's own service")
    .argument("<name>", "the command or query")
    .argument("[json]", "its argument: JSON, @FILE for a file's JSON, or - to read it from standard input")
    .option("--receipt <file>", "write a receipt to this file, also if the service refuses the call")
    .addOption(jsonOption())
    .addHelpText("after", EXAMPLES);
  return withClientOptions(command).action(call);
}

async function call(name: string, json: string | undefined, options: CallOptions): Promise<void> {
  const words = json === undefined ? [name] : [name, await jsonOf(json)];
  const file = options.receipt === undefined ? null : new ReceiptFile(options.receipt);
  const send = (db: Connection, kind: OperationKind): Promise<Json> => {
    const prepare = () => ({ bytes: encodeOperation(kind, encodeWrapped(words, ["argument"])) });
    const sent: Call<Json> = db.execute(prepare, { encoding: "json", decode: decodeJson });
    return file === null ? sent : file.keep(sent);
  };
  try {
    // Only the service knows which names are queries. Trying a command first is safe: an unknown one changes
    // nothing.
    const result = await useConnection(options, (db) =>
      send(db, OperationKind.Command).catch((error: unknown) =>
        isUnknown(error) ? send(db, OperationKind.Query) : Promise.reject(error),
      ),
    );
    await writeJson(options.json ? { result } : result, 2);
  } catch (error) {
    const cause = (error as Error).cause;
    const explained = isUnknown(cause) ? new UsageError(await explainUnknownCall(name, options)) : error;
    if (options.json && cause instanceof DestinyError) {
      const { message } = explained === error ? cause : (explained as Error);
      await writeJson({ error: { code: cause.code, message, mayHaveExecuted: cause.mayHaveExecuted } }, 2);
    }
    throw explained;
  }
}

function isUnknown(error: unknown): boolean {
  return hasCode(error, "UNKNOWN_OPERATION") && !(error as DestinyError).mayHaveExecuted;
}

import { checksOf } from "@destiny/client/sealed/service-checks";
import { UNSTATED } from "@destiny/core/service/interface/version-tag";
import { plainValueIn } from "@destiny/core/service/values/declared/sealed-places";
import { notSent } from "@destiny/core/service/values/declared/what-has-left";
import { Command } from "commander";
import { type Connection, DestinyError } from "destiny";
import { callByName, isUnknown } from "../../client/call-by-name.ts";
import { explainUnknownCall } from "../../client/call-names.ts";
import { flawByGateways } from "../../client/gateway-facts.ts";
import { jsonOf } from "../../client/json-input.ts";
import { ReceiptFile } from "../../client/receipt-file.ts";
import { type ClientOptions, withClientOptions } from "../../cluster/find-cluster.ts";
import { useConnection } from "../../cluster/use-connection.ts";
import { jsonOption } from "../../options/options.ts";
import { UsageError } from "../../output/failure.ts";
import { writeJson } from "../../output/user-text.ts";

const UNKNOWN = "the service has no such command or query";

const EXAMPLES = `
Examples:
  destiny call transfer '{"to":"bob","amount":5}' --dir cluster --key alice.key
  destiny call balance '"bob"' --dir cluster
  destiny call import @accounts.json --dir cluster
  destiny call close '{"lot":7}' --receipt receipt.json --dir cluster

The result is printed as JSON. The service sees the client's key as the caller. Exit status 1 if the service throws an error, and 2 if
the name is unknown or the argument does not fit its schema. --json prints {"result":...,"version":...} or
{"error":{"code":...,"message":...}}, with "refusal" or "versions" if the error has them. A script should give --service-version, so that
a later version of the service converts or refuses its calls.`;

interface CallOptions extends ClientOptions {
  readonly receipt?: string;
  readonly serviceVersion?: string;
  readonly json?: true;
}

/** `destiny call`: calls a command or query of the cluster's own service. */
export function callCommand(): Command {
  const command = new Command("call")
    .description("call a command or query of the cluster's own service")
    .argument("<name>", "the command or query")
    .argument("[json]", "its argument: JSON, @FILE for a file's JSON, or - to read it from standard input")
    .option("--receipt <file>", "write a receipt to this file, also if the service refuses the call")
    .option("--service-version <version>", "the version of the service for which the call is meant")
    .addOption(jsonOption())
    .addHelpText("after", EXAMPLES);
  return withClientOptions(command).action(call);
}

async function call(name: string, json: string | undefined, options: CallOptions): Promise<void> {
  const argument = json === undefined ? undefined : await jsonOf(json);
  const version = statedVersion(options);
  const file = options.receipt === undefined ? null : new ReceiptFile(options.receipt);
  try {
    const answered = await useConnection(options, async (db) => {
      if (json !== undefined) await checkArgument(db, name, argument, options);
      return callByName(db, { name, argument, version }, (sent) => file?.keep(sent) ?? sent);
    });
    await writeJson(options.json ? answered : answered.result, 2);
  } catch (error) {
    const cause = (error as Error).cause;
    const explained = isUnknown(cause) ? new UsageError(await explainUnknownCall(name, options)) : error;
    if (options.json && cause instanceof DestinyError) {
      const { message } = explained === error ? cause : (explained as Error);
      const { code, mayHaveExecuted, refusal, versions, callId, timing } = cause;
      await writeJson({ error: { code, message, mayHaveExecuted, refusal, versions, callId, timing } }, 2);
    }
    throw explained;
  }
}

async function checkArgument(
  db: Connection,
  name: string,
  argument: unknown,
  options: CallOptions,
): Promise<void> {
  await db.checkSealed(name, argument);
  const flaw = await flawByGateways(options, (service) => {
    const { functions } = checksOf({ describe: () => service });
    const called = functions.find((each) => each.name === name);
    return called || functions.length === 0 ? plainValueIn(called?.sealed, argument) : UNKNOWN;
  });
  if (flaw !== undefined)
    throw new DestinyError(
      flaw === UNKNOWN ? "UNKNOWN_OPERATION" : "BAD_ARGUMENT",
      `${name}: ${flaw}. ${notSent(argument)}`,
    );
}

function statedVersion({ serviceVersion }: CallOptions): string {
  if (serviceVersion?.trim() !== "") return serviceVersion?.trim() ?? UNSTATED;
  throw new UsageError("--service-version is empty: give a version of the service, such as 2");
}

import { isUtf8 } from "node:buffer";
import type { ClusterDescription } from "@destiny/client/cluster-description";
import type { VerifiedReply } from "@destiny/client/verified-reply";
import { fetchEntry } from "@destiny/client/verify-entry";
import { replyToJson, verifyReply } from "@destiny/client/verify-reply";
import { Command, Option } from "commander";
import { type ClientOptions, findCluster, useStore, withClientOptions } from "../cluster/find-cluster.ts";
import { Failure, UsageError } from "../output/failure.ts";
import { note, printJson } from "../output/print.ts";
import { jsonOption } from "./options.ts";

const EXAMPLES = `
Examples:
  destiny get greeting --dir cluster
  destiny get greeting --proof --dir cluster > proof.json
  destiny get picture --dir cluster > picture.png
  destiny get greeting --from http://127.0.0.1:8080 --dir cluster

A file or a pipe gets exactly the bytes of the value: no line end is added. On a terminal text ends with one, and what is not text
is described. --json gives text as value, and other bytes as valueBase64. Exit status 1 if the key has no value. With --proof,
a JSON value is printed that anybody who has the cluster's client.json can check without the cluster (verifyProof in the library).
--from orders no command: one replica answers, and need not be trusted. The value may be older than the latest write.`;

interface GetOptions extends ClientOptions {
  readonly proof?: true;
  readonly from?: string;
  readonly json?: true;
}

/** `destiny get`: a key's value, and on request what proves it. */
export function getCommand(): Command {
  const command = new Command("get")
    .description("a key's value, linearizable and verified")
    .argument("<key>", "the key")
    .addOption(
      new Option(
        "--from <url>",
        "read from this replica's gateway alone: the value after its last checkpoint, proven",
      ).conflicts(["proof", "coordinator"]),
    )
    .option("--proof", "print the reply with its proof, as JSON, and say what it proves")
    .addOption(jsonOption())
    .addHelpText("after", EXAMPLES);
  return withClientOptions(command).action(get);
}

async function get(key: string, options: GetOptions): Promise<void> {
  if (options.from !== undefined) return getFrom(options.from, key, options);
  const { value, reply } = await useStore(options, (store) => store.get(key));
  const found = value !== undefined;
  if (options.proof || options.json) {
    const proof = options.proof ? await provenPart(reply, findCluster(options)) : {};
    printJson({ key, found, ...(found ? valuePart(value) : {}), seq: reply.seq, ...proof });
  } else if (found) await printValue(value);
  if (found) return;
  if (!options.json && !options.proof) note(`destiny: ${key} has no value`);
  process.exitCode = 1;
}

/** Of one replica, which executes nothing for it. */
async function getFrom(gateway: string, key: string, options: GetOptions): Promise<void> {
  if (!URL.canParse(gateway))
    throw new UsageError(`--from takes a gateway's address, such as http://127.0.0.1:8080`);
  const { seq, value } = await fetchEntry(gateway, key, findCluster(options), {
    deadlineMillis: options.deadline * 1_000,
  });
  const found = value !== undefined;
  if (options.json) printJson({ key, found, ...(found ? valuePart(value) : {}), seq });
  else if (found) await printValue(value);
  note(found ? `as it was after slot ${seq}` : `destiny: ${key} had no value after slot ${seq}`);
  if (!found) process.exitCode = 1;
}

/** As text where it is text. */
function valuePart(value: Uint8Array): { readonly value: string } | { readonly valueBase64: string } {
  const bytes = Buffer.from(value);
  return isUtf8(bytes) ? { value: bytes.toString("utf8") } : { valueBase64: bytes.toString("base64") };
}

async function provenPart(
  reply: VerifiedReply,
  cluster: ClusterDescription,
): Promise<Record<string, unknown>> {
  if (!(await verifyReply(reply, cluster))) {
    throw new Failure("the reply has no proof: this cluster's replies come without certificates");
  }
  const { n, oneCorrect } = cluster.faults;
  const proves =
    `at least ${oneCorrect} of the ${n} replicas, one correct among them, certify that the cluster executed this client's ` +
    `request ${reply.timestamp} as entry ${reply.entry} of slot ${reply.seq} of the one global order, with exactly ` +
    "these results; it does not say what the request asked, so keep that with it";
  note(proves);
  return { verified: true, proves, reply: replyToJson(reply) };
}

/** Control characters, but those that lay out text: a terminal would obey them. */
const CONTROL = /(?![\t\n\r])\p{Cc}/u;

/** Writes a value: exactly its bytes into a file or a pipe, and something readable on a terminal. */
async function printValue(value: Uint8Array): Promise<void> {
  const { stdout } = process;
  await new Promise<void>((written) => {
    // Whoever stops reading in the middle has what he wants.
    stdout.write(stdout.isTTY ? forTerminal(value) : value, () => written());
  });
}

/** Text with an end of line; of other bytes, how many there are and how to get them. */
export function forTerminal(value: Uint8Array): string {
  const bytes = Buffer.from(value);
  const text = bytes.toString("utf8");
  if (isUtf8(bytes) && !CONTROL.test(text)) return `${text}\n`;
  return `${bytes.length} bytes that are not text: send them to a file with > FILE\n`;
}

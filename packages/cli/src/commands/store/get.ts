import type { ClusterDescription } from "@destiny/client/cluster-description";
import { replyFromJson } from "@destiny/client/proofs/reply-json";
import { fetchEntry } from "@destiny/client/verify-entry";
import { voucherOfReply } from "@destiny/client/verify-reply";
import { valuePart } from "@destiny/gateway/store/store-json";
import { Command, Option } from "commander";
import type { Call, Proof } from "destiny";
import { type GetRangeOptions, getEntry, getRange } from "../../client/get-range.ts";
import { findCluster, withClientOptions } from "../../cluster/find-cluster.ts";
import { hasCode, useConnection } from "../../cluster/use-connection.ts";
import { jsonOption, whole } from "../../options/options.ts";
import { Failure, UsageError } from "../../output/failure.ts";
import { invocation } from "../../output/invocation.ts";
import { note, printJson } from "../../output/print.ts";
import { forTerminal, write } from "../../output/user-text.ts";

const EXAMPLES = `
Examples:
  destiny get greeting --dir cluster
  destiny get greeting --proof --dir cluster > proof.json
  destiny get picture --dir cluster > picture.png
  destiny get greeting --from http://127.0.0.1:8080 --dir cluster
  destiny get jobs/ --prefix --keys-only --dir cluster
  destiny get --from a --to n --limit 10 --dir cluster

A file or a pipe gets exactly the bytes of the value, without an added line end. A terminal gets text with a
line end, and a description in place of bytes that are not text. --json gives text as value, and other bytes
as valueBase64. Exit status 1 if the key has no value.

--proof prints JSON that anybody with the cluster's client.json can check offline (destiny verify, or
verifyProof in the library). With a key, --from names a gateway and orders no command: one replica answers,
and need not be trusted. The value may be older than the latest write.

A range prints each key and its value on lines of their own, in the order of the keys' bytes. Each page of up to 1,000 keys is read at one revision.`;

interface GetOptions extends GetRangeOptions {
  readonly proof?: true;
  readonly revisions?: true;
}

const NO_PROOF = "the reply has no proof: this cluster's replies come without certificates";
const RANGE_OPTIONS = ["prefix", "to", "limit", "keysOnly", "reverse"] as const;

/** `destiny get`: prints a key's value, optionally with its proof, or a range of keys. */
export function getCommand(): Command {
  const command = new Command("get")
    .description("print a key's value or a range of keys, linearizable and verified")
    .argument("[key]", "the key, or with --prefix the prefix")
    .option("--prefix", "all keys that begin with the argument")
    .addOption(
      new Option(
        "--from <key or url>",
        "for a range, its first key; for one key, the URL of a gateway that returns the value at its last stable checkpoint, with a proof",
      ).conflicts(["proof", "coordinator", "revisions"]),
    )
    .option("--to <key>", "the range ends before this key")
    .option("--limit <keys>", "print at most this many keys of the range", whole(1, Number.MAX_SAFE_INTEGER))
    .option("--keys-only", "the range's keys without their values")
    .option("--reverse", "the range in descending order")
    .addOption(
      new Option("--revisions", "print the key with its revisions, as JSON").conflicts([
        ...RANGE_OPTIONS,
        "proof",
      ]),
    )
    .addOption(
      new Option("--proof", "print the reply with its proof, as JSON, and say what it proves").conflicts([
        ...RANGE_OPTIONS,
      ]),
    )
    .addOption(jsonOption())
    .addHelpText("after", EXAMPLES);
  return withClientOptions(command).action(get);
}

function get(key: string | undefined, options: GetOptions): Promise<void> {
  if (key === undefined || RANGE_OPTIONS.some((name) => name in options)) return getRange(key, options);
  if (options.revisions) return getEntry(key, options);
  return options.from === undefined ? getValue(key, options) : getFrom(options.from, key, options);
}

async function getValue(key: string, options: GetOptions): Promise<void> {
  const { value, seq, proof } = await useConnection(options, async (db) => {
    const call = db.getBytes(key);
    return { ...(await call.withSlot()), proof: options.proof && (await proofOf(call)) };
  });
  const found = value !== undefined;
  if (options.proof || options.json) {
    const proven = proof === undefined ? {} : await provenPart(proof, findCluster(options));
    printJson({ key, found, ...(found ? valuePart(value) : {}), seq, ...proven });
  } else if (found) await printValue(value);
  if (found) return;
  if (!options.json && !options.proof) note(`destiny: ${key} has no value`);
  invocation().exitCode = 1;
}

/** Reads a key from one gateway's last stable checkpoint, without ordering a command. */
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
  if (!found) invocation().exitCode = 1;
}

async function proofOf(call: Call<unknown>): Promise<Proof> {
  try {
    return (await call.withProof()).proof;
  } catch (error) {
    throw hasCode(error, "NO_PROOF") ? new Failure(NO_PROOF) : error;
  }
}

/**
 * Verifies the proof against `client.json` as a later reader would, and returns the fields that `--proof`
 * adds to the output.
 */
async function provenPart(proof: Proof, cluster: ClusterDescription): Promise<Record<string, unknown>> {
  const reply = replyFromJson(proof.reply);
  const voucher = await voucherOfReply(reply, cluster);
  if (voucher === null) throw new Failure(NO_PROOF);
  const { n, oneCorrect } = voucher.faults;
  const proves =
    `at least ${oneCorrect} of the ${n} replicas, one correct among them, certify that the cluster executed this client's ` +
    `request ${reply.timestamp} as entry ${reply.entry} of slot ${reply.seq} of the one global order, with exactly ` +
    "these results; it does not say what the request asked, so keep that with it";
  note(proves);
  return { verified: true, proves, reply: proof.reply };
}

/** Writes a value: exactly its bytes into a file or a pipe, and something readable on a terminal. */
function printValue(value: Uint8Array): Promise<void> {
  return write(invocation().stdout.isTTY ? forTerminal(value) : value);
}

import { pipeline } from "node:stream/promises";
import { Command } from "commander";
import type { Attachment } from "destiny";
import { jsonOf } from "../../client/json-input.ts";
import { unlessUnwritable, withProgress } from "../../client/transfer-progress.ts";
import { type ClientOptions, withClientOptions } from "../../cluster/find-cluster.ts";
import { useConnection } from "../../cluster/use-connection.ts";
import { invocation } from "../../output/invocation.ts";

const EXAMPLES = `
Examples:
  destiny download @terms.json --out terms.pdf --dir cluster --key globex.key
  destiny download @offer.json --out offer.pdf --sealing-key sealing.key --dir cluster --key acme.key

Every byte is verified, and the file appears only when it is whole. Exit status 1 if the attachment is erased or the service refuses it.`;

/** `destiny download`: fetches an attachment. */
export function downloadCommand(): Command {
  const command = new Command("download")
    .description("fetch and verify an attachment")
    .argument("<reference>", "JSON, @FILE for a file's JSON, or - to read it from standard input")
    .requiredOption("--out <file>", "the file to write or replace, or - for standard output")
    .option("--sealing-key <file>", "the organisation's key, which opens a sealed attachment")
    .addHelpText("after", EXAMPLES);
  return withClientOptions(command).action(download);
}

async function download(json: string, options: ClientOptions & { readonly out: string }): Promise<void> {
  const reference = (await jsonOf(json)) as Attachment;
  const { out } = options;
  await useConnection(options, async (db) => {
    if (out === "-") return pipeline(db.download(reference), invocation().stdout, { end: false });
    await withProgress((each) => unlessUnwritable(out, db.download(reference, each).save(out)));
  });
}

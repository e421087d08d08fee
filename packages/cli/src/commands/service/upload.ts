import { createReadStream, fstatSync, openAsBlob } from "node:fs";
import { access, constants, stat } from "node:fs/promises";
import { extname } from "node:path";
import { UNKNOWN_TYPE } from "@destiny/client/attachments/media-types";
import { errorText } from "@destiny/core/kernel/thrown";
import { flawOfPlanned } from "@destiny/core/service/values/declared/references";
import { Command, Option } from "commander";
import type { SealedUploadOptions, UploadSource } from "destiny";
import { flawByGateways } from "../../client/gateway-facts.ts";
import { withProgress } from "../../client/transfer-progress.ts";
import { type ClientOptions, withClientOptions } from "../../cluster/find-cluster.ts";
import { useConnection } from "../../cluster/use-connection.ts";
import { UsageError } from "../../output/failure.ts";
import { invocation } from "../../output/invocation.ts";
import { printable, writeJson } from "../../output/user-text.ts";

const EXAMPLES = `
Examples:
  destiny upload terms.pdf --plain --dir cluster --key acme.key > terms.json
  destiny upload offer.pdf --seal offer --entry 7 --reader acme:buyer --reader globex --dir cluster --key globex.key

The reference is printed as JSON. Pass it to a command within an hour, with the same key.`;

const TYPES: Readonly<Record<string, string>> = {
  ".pdf": "application/pdf",
  ".json": "application/json",
  ".xml": "application/xml",
  ".zip": "application/zip",
  ".txt": "text/plain",
  ".csv": "text/csv",
  ".html": "text/html",
  ".png": "image/png",
  ".jpg": "image/jpeg",
  ".jpeg": "image/jpeg",
  ".svg": "image/svg+xml",
};

interface Options extends ClientOptions {
  readonly type?: string;
  readonly plain?: true;
  readonly seal?: string;
  readonly entry?: string;
  readonly reader?: readonly string[];
}

/** `destiny upload`: stores a file as an attachment. */
export function uploadCommand(): Command {
  const command = new Command("upload")
    .description("store a file as an attachment, and print its reference")
    .argument("<file>", "the file, or - for standard input")
    .option(
      "--type <type>",
      "the media type; by default that of a common extension, or application/octet-stream",
    )
    .addOption(
      new Option(
        "--plain",
        "leave the file readable for every operator; a service with sealed attachments needs this or --seal",
      ).conflicts(["seal", "entry", "reader"]),
    )
    .option(
      "--seal <name>",
      "encrypt the file, under the name that the service has given to sealedAttachment",
    )
    .option("--entry <entry>", "what the sealed file belongs to, such as the id of a tender")
    .option(
      "--reader <organisation>",
      "who can open the sealed file: ORGANISATION or ORGANISATION:ROLE; may be repeated",
      (reader: string, others: readonly string[] = []) => [...others, reader],
    )
    .addHelpText("after", EXAMPLES);
  return withClientOptions(command).action(upload);
}

async function upload(file: string, options: Options): Promise<void> {
  const given = {
    type: options.type ?? TYPES[extname(file).toLowerCase()],
    plain: options.plain,
    ...sealOf(options),
  };
  const source = await sourceOf(file);
  const planned = {
    sealed: options.seal,
    isPlain: options.plain === true,
    size: source instanceof Blob ? source.size : 0,
    type: given.type || UNKNOWN_TYPE,
  };
  const flaw = await flawByGateways(options, (service) => flawOfPlanned(service, planned));
  if (flaw !== undefined) throw new UsageError(printable(`${flaw}. Nothing was sent`));
  await writeJson(
    await useConnection(options, (db) => withProgress((each) => db.upload(source, { ...each, ...given }))),
  );
}

function sealOf({ seal, entry, reader }: Options): Partial<SealedUploadOptions> {
  if ((seal ?? entry ?? reader) === undefined) return {};
  if (seal === undefined || entry === undefined || reader === undefined)
    throw new UsageError("a sealed upload needs all of --seal, --entry and --reader");
  const readers = reader.map((text) => {
    const [organisation = "", role] = text.split(/:(.*)/);
    return { organisation, ...(role !== undefined && { role }) };
  });
  return { seal: { as: seal, entry, readers } };
}

async function sourceOf(file: string): Promise<UploadSource> {
  const { stdin } = invocation();
  // Node gives a folder on standard input as an empty stream.
  if (file === "-" && stdin === process.stdin && fstatSync(0).isDirectory())
    throw new UsageError("cannot read standard input: it is a folder");
  if (file === "-") return stdin;
  try {
    await access(file, constants.R_OK);
    const facts = await stat(file);
    if (facts.isDirectory()) throw new Error("it is a folder");
    // The files of /proc state the size 0.
    return facts.isFile() && facts.size > 0 ? await openAsBlob(file) : createReadStream(file);
  } catch (error) {
    throw new UsageError(`cannot read ${file}: ${errorText(error)}`);
  }
}

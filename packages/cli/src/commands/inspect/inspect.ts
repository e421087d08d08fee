import { join, resolve } from "node:path";
import { MESSAGES } from "@destiny/core/frames";
import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import { MessageKind } from "@destiny/core/wire/peers/messages";
import { readEpochs } from "@destiny/node/configuration/chain-files";
import { FILES } from "@destiny/node/configuration/replica-configuration";
import { readSettings } from "@destiny/node/configuration/replica-settings";
import { loadComparisonProtocols } from "@destiny/node/protocols/cluster-protocol";
import { type Inspection, inspectStore } from "@destiny/node/store/inspection";
import { isThere } from "@destiny/system/files/read-text";
import { Command } from "commander";
import { jsonOption } from "../../options/options.ts";
import { Failure, UsageError } from "../../output/failure.ts";
import { formatTable, note, printJson, printLine } from "../../output/print.ts";

const EXAMPLES = `
Example: destiny inspect cluster/replica-0

Reads every record and verifies every checksum; changes nothing. Exit status 1 if anything is damaged.`;

/** `destiny inspect`: shows what a stopped replica's store holds. */
export function inspectCommand(): Command {
  return new Command("inspect")
    .description("read a stopped replica's store: records, last votes, checkpoint, damage")
    .argument("<folder>", "the replica's folder, or its data folder")
    .addOption(jsonOption())
    .addHelpText("after", EXAMPLES)
    .action(inspect);
}

async function inspect(folder: string, { json }: { readonly json?: true }): Promise<void> {
  // The log's records may be of any built-in protocol.
  await loadComparisonProtocols();
  let before = 0;
  const found = await inspectStore(dataFolderOf(folder), (epoch) => {
    before = slotsBefore(folder, epoch);
    return before;
  });
  if (json) printJson({ ...found, slotsBefore: before });
  else printLine(describe(found, before));
  if (found.damage.length > 0) {
    throw new Failure(
      `the store is damaged: move the data folder away and start the replica, which gets the state from its peers. ` +
        "Never put a backup in its place: an older memory may contradict what the replica has signed",
    );
  }
  if (found.auditLog.damage.length > 0) {
    throw new Failure(
      "the audit log is damaged. The replica can run, and followers get the damaged slots from other replicas: delete the damaged files",
    );
  }
  if (found.historyDamage.length > 0)
    throw new Failure(
      "only log records that a checkpoint covers are damaged. The replica can run: check its disk",
    );
}

function dataFolderOf(folder: string): string {
  const directory = resolve(folder);
  if (!isThere(directory)) throw new UsageError(`${folder} does not exist: name a replica's folder`);
  const settings = join(directory, FILES.settings);
  return isThere(settings) ? resolve(directory, readSettings(settings).data) : directory;
}

/**
 * The number of slots before an epoch, read from a replica's folder or the parent of its data folder. Returns
 * 0 for other folders, and the audit log is then read only in part.
 */
function slotsBefore(folder: string, epoch: number): number {
  const directory = [resolve(folder), resolve(folder, "..")].find((each) =>
    isThere(join(each, FILES.settings)),
  );
  try {
    return directory === undefined ? 0 : (readEpochs(directory)[epoch]?.start?.slot ?? 0);
  } catch (error) {
    if (!(error instanceof ConfigurationError)) throw error;
    note(`the audit log may be read only in part: ${error.message}`);
    return 0;
  }
}

function describe(
  { cluster, replica, epoch, records, checkpoint, auditLog, ...store }: Inspection,
  before: number,
): string {
  const damage = [...store.damage, ...store.historyDamage, ...auditLog.damage];
  const runs = auditLog.runs.map(({ first, last }) => `${first} to ${last}`).join(", ");
  const rows = records.map(({ instance, kind, records: count, bytes, firstSeq, lastSeq }) => {
    return [instance, nameOfKind(kind), count, bytes, firstSeq, lastSeq];
  });
  const saved =
    checkpoint === null
      ? "no checkpoint yet"
      : `checkpoint at slot ${checkpoint.seq}: ${checkpoint.pageCount} pages (${checkpoint.pages} with those of older ones), ` +
        `${checkpoint.nodes} nodes of the state's tree, ${checkpoint.metaBytes} bytes of other state`;
  return [
    `replica ${replica} of cluster ${cluster}`,
    ...(epoch + before === 0
      ? []
      : [
          `epoch ${epoch}: records and checkpoint count from its beginning${before === 0 ? "" : `, which is after slot ${before}`}`,
        ]),
    "",
    formatTable(["instance", "kind", "records", "bytes", "first seq", "last vote"], rows),
    "",
    saved,
    `audit log: ${auditLog.bytes} bytes${runs === "" ? "" : `, slots ${runs}`}`,
    damage.length === 0 ? "no damage" : `DAMAGE:\n${damage.map((each) => `  ${each}`).join("\n")}`,
  ].join("\n");
}

function nameOfKind(kind: number): string {
  if (kind === MessageKind.PrepareCertificate) return "PrepareCertificate";
  return MESSAGES[kind]?.name ?? `kind ${kind}`;
}

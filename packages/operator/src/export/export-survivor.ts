import { dirname, resolve } from "node:path";
import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import { errorText } from "@destiny/core/kernel/thrown";
import { encodeJson } from "@destiny/core/service/values/canonical-json";
import { exportStatement } from "@destiny/core/wire/statement";
import { openHexSeed } from "@destiny/crypto/signatures/hex-keys";
import type { ReplicaConfiguration } from "@destiny/node/configuration/replica-configuration";
import { epochOf, firstStateOf } from "@destiny/node/genesis/epoch";
import { ExportError, type ExportHeader, wordSubjectOf } from "@destiny/node/host/export/format";
import { anchorIn, chainOf, treeIn } from "@destiny/node/host/export/stored-state";
import { digestOfTree, exportChunks, type StoredTree } from "@destiny/node/host/export/tree-frames";
import { AttachmentFiles } from "@destiny/node/store/attachments/attachment-files";
import { isDamage } from "@destiny/node/store/attachments/damage";
import type { Store } from "@destiny/node/store/store";
import { CarriedCode } from "./carried-code.ts";
import { checkTarget, saveExport } from "./export-file.ts";
import type { ExportFacts, OnProgress } from "./export-reader.ts";
import { AbsentAttachment, type AttachmentSupply } from "./exported-attachments.ts";
import type { VersionSupply } from "./exported-versions.ts";
import { type Execution, replayLog } from "./replay-log.ts";
import { type StoreCopy, withStoreCopy } from "./store-copy.ts";

/** How a stopped replica's folder is exported. */
export interface SurvivorOptions {
  readonly out: string;
  /**
   * The service that executes the log after the newest checkpoint. If null, the export ends at the newest
   * stable checkpoint, and has the cluster's certificate.
   */
  readonly execution: Execution | null;
  readonly signal?: AbortSignal | undefined;
  readonly onProgress?: OnProgress | undefined;
  readonly log: (line: string) => void;
}

interface ExportContent {
  readonly header: ExportHeader;
  readonly tree: StoredTree;
}

/**
 * Writes a verified export of the state in a stopped replica's folder, and leaves the folder unchanged.
 * Throws `ConfigurationError`, and `IncompleteExportError` if the folder lacks attachments.
 */
export function exportSurvivor(
  configuration: ReplicaConfiguration,
  { out, execution, signal, onProgress, log }: SurvivorOptions,
): Promise<ExportFacts> {
  checkTarget(out);
  return withStoreCopy(configuration, { parent: dirname(resolve(out)), log }, async (copy) => {
    const { header, tree } = await chooseContent(configuration, copy, execution);
    async function* chunks(): AsyncGenerator<Uint8Array> {
      for (const chunk of exportChunks(header, tree)) {
        signal?.throwIfAborted();
        yield chunk;
      }
    }
    const versions = versionsIn(configuration.directory, log);
    const attachments = attachmentsIn(configuration.dataDirectory, { log, signal });
    return saveExport(out, chunks(), { onProgress, versions, attachments }).catch((error: unknown) => {
      if (!(error instanceof ExportError)) throw error;
      throw new ExportError(`what ${configuration.directory} holds is refused: ${error.message}`);
    });
  });
}

function attachmentsIn(
  dir: string,
  { log, signal }: Pick<SurvivorOptions, "log" | "signal">,
): AttachmentSupply {
  const files = new AttachmentFiles(dir);
  return {
    log,
    async *piecesOf(name) {
      signal?.throwIfAborted();
      try {
        yield* files.pieces(name);
      } catch (error) {
        if (!isDamage(error))
          throw new ConfigurationError(`an attachment cannot be read: ${errorText(error)}`);
        throw new AbsentAttachment(`its file in ${dir} is ${files.lists(name.id) ? "damaged" : "missing"}`);
      }
    },
  };
}

function versionsIn(dir: string, log: SurvivorOptions["log"]): VersionSupply {
  return {
    log,
    async textOf(epoch) {
      try {
        return new CarriedCode({ dir }).of(epoch)?.text;
      } catch (error) {
        // Damaged code must not prevent the rescue of the data.
        log(`warning: ${errorText(error)}`);
        return undefined;
      }
    },
  };
}

async function chooseContent(
  configuration: ReplicaConfiguration,
  copy: StoreCopy,
  execution: Execution | null,
): Promise<ExportContent> {
  const { store } = copy;
  const { number } = epochOf(configuration.genesis);
  // A machine that has left the cluster has only the final state of its last epoch, which a handover
  // certifies.
  const later = store.epoch > number ? configuration.epochs[store.epoch] : undefined;
  if (later !== undefined) return certifiedContent({ ...configuration, genesis: later }, store);
  if (store.epoch > number)
    throw new ConfigurationError(
      `${configuration.directory} lacks the handover to epoch ${store.epoch}: copy epochs/ from another replica's folder`,
    );
  await store.beginEpoch(number);
  return execution === null
    ? certifiedContent(configuration, store)
    : contentWithoutCertificate(configuration, copy, execution);
}

function certifiedContent(configuration: ReplicaConfiguration, store: Store): ExportContent {
  const { genesis, directory } = configuration;
  const anchor = anchorIn(store);
  const tree = treeIn(store, anchor?.seq ?? 0);
  if (tree === null || (anchor === null && digestOfTree(tree) !== firstStateOf(genesis))) {
    throw new ConfigurationError(
      `${directory} has no stable checkpoint: leave out --certified to export what the replica has`,
    );
  }
  const slot = epochOf(genesis).slotsBefore + (anchor?.seq ?? 0);
  return { header: { ...chainOf(configuration), slot, state: digestOfTree(tree), anchor, word: null }, tree };
}

async function contentWithoutCertificate(
  configuration: ReplicaConfiguration,
  copy: StoreCopy,
  execution: Execution,
): Promise<ExportContent> {
  const { id: replica, directory, preamble, secrets } = configuration;
  const { slot, tree } = await replayLog(configuration, copy, execution);
  if (slot === 0)
    throw new ConfigurationError(`${directory} has executed nothing, so there is nothing to export`);
  const { id } = execution.service;
  const service = encodeJson(id === undefined ? null : { name: id.name, version: id.version });
  const word = { replica, service, signature: new Uint8Array(0) };
  const header = { ...chainOf(configuration), slot, state: digestOfTree(tree), anchor: null, word };
  const key = openHexSeed(secrets.hostSeed);
  const signature = key.sign(exportStatement(preamble, "word", wordSubjectOf(header)));
  return { header: { ...header, word: { ...word, signature } }, tree };
}

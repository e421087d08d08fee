import { existsSync, readdirSync, rmSync } from "node:fs";
import { join, resolve } from "node:path";
import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import { toHex } from "@destiny/core/wire/hex";
import { configurationIn } from "@destiny/node/configuration/replica-configuration";
import { FILES } from "@destiny/node/configuration/replica-files";
import { type ReplicaSettings, readSettings } from "@destiny/node/configuration/replica-settings";
import { writeServiceMemory } from "@destiny/node/configuration/service-memory";
import { toJsonText, writeNewFile } from "@destiny/node/files/secret-file";
import { clusterOf, type Genesis, instanceCountOf, preambleOf } from "@destiny/node/genesis/genesis";
import { readGenesis } from "@destiny/node/genesis/read-genesis";
import { withAdvice } from "@destiny/node/store/file/opening-errors";
import { createSignerDirectory, readSignerKey } from "@destiny/signer/folder/signer-directory";
import { isThere } from "@destiny/system/files/read-text";
import { renameDurably } from "@destiny/system/files/replace-file";
import { syncDirectory } from "@destiny/system/files/writing";
import type { OpenedExport, RestoredExport } from "../export/restore.ts";
import { makeDraft } from "../init/new-folder.ts";
import { type ExportChoice, openFirstState } from "./first-state.ts";
import { readFounder } from "./founding-cards.ts";
import { type Expectations, numberOfFounder, reviewGenesis } from "./review.ts";
import { checkFoundersSigners } from "./trusted-signers.ts";

const DRAFT_NAME = "accept";

/** A founder's folder, and the genesis that the founder wants to accept. */
export interface AcceptPlan extends Expectations {
  readonly genesis: Genesis;
  /** The folder that `createFounder` has made. */
  readonly directory: string;
  /** The service's program, which the folder then remembers. */
  readonly program?: string | undefined;
  /** The export that the genesis begins with. Needed if the genesis has a `start`. */
  readonly from?: ExportChoice | undefined;
}

/** The result of accepting a genesis. The folder can then start its replica. */
export interface Accepted {
  /** The replica's number. */
  readonly id: number;
  /** False if the folder had accepted this genesis before. */
  readonly isNew: boolean;
  /** The export whose header was verified. */
  readonly from: RestoredExport | undefined;
}

/**
 * Checks a genesis against a founder's folder, and adds the files that the replica needs. Throws {@link
 * ConfigurationError} or `ExportError`.
 *
 * The new files are written into a temporary folder. Renaming that folder to `accepted/` is the commit point:
 * it succeeds only once, and binds the founder to this genesis. The files are then moved into place, the
 * genesis last. A crash before the renaming changes nothing. After a later crash, another call moves the
 * remaining files.
 */
export async function acceptGenesis(plan: AcceptPlan): Promise<Accepted> {
  const { genesis } = plan;
  const directory = resolve(plan.directory);
  if (!isThere(join(directory, FILES.settings)))
    throw new ConfigurationError(
      `${directory} is no replica's folder: name the folder of destiny keys --founding`,
    );
  const isNew = !isCommittedTo(directory, genesis);
  await reviewGenesis(genesis, plan);
  const id = numberOfFounder(genesis, readFounder(directory));
  if (isNew) checkFoundersSigners(genesis);
  const opened = plan.from && (await openFirstState(genesis, plan.from));
  if (isNew) await commitToGenesis(directory, { ...plan, id, opened });
  // Check again: another process may have committed the folder to another genesis meanwhile.
  if (!isCommittedTo(directory, genesis))
    throw new ConfigurationError(`${directory} has changed: run destiny accept again`);
  withAdvice(directory, () => moveAcceptedFiles(directory));
  if (plan.program !== undefined)
    writeServiceMemory(directory, { service: genesis.service ?? null, program: resolve(plan.program) });
  return { id, isNew, from: opened?.from };
}

/** A plan with the founder's replica number and, if the cluster begins with an export, that export. */
interface Decision extends AcceptPlan {
  readonly id: number;
  readonly opened: OpenedExport | undefined;
}

/** Whether the folder is already committed to this genesis. Throws if it is committed to another. */
function isCommittedTo(directory: string, genesis: Genesis): boolean {
  const settings = readSettings(join(directory, FILES.settings));
  const path = [resolve(directory, settings.genesis), join(directory, FILES.accepted, FILES.genesis)].find(
    existsSync,
  );
  if (path === undefined) return false;
  const before = readGenesis(path);
  if (clusterOf(before) !== clusterOf(genesis)) {
    throw new ConfigurationError(
      `${directory} belongs to the cluster ${toHex(clusterOf(before))}, and its keys serve no other: ` +
        "for another genesis, make a new folder and card with destiny keys --founding",
    );
  }
  if (JSON.stringify(before.replicas) === JSON.stringify(genesis.replicas)) return true;
  throw new ConfigurationError(
    `${directory} has accepted this cluster with other addresses: destiny move changes an address`,
  );
}

async function commitToGenesis(directory: string, decision: Decision): Promise<void> {
  const { genesis, id, opened } = decision;
  const settings = readSettings(join(directory, FILES.settings));
  const hasEmbeddedSigner = genesis.replicas[id]?.signer.external !== true;
  checkUnused(directory, settings, [
    "genesis",
    ...(hasEmbeddedSigner ? ["signer" as const] : []),
    ...(opened ? ["data" as const] : []),
  ]);
  if (genesis.start !== undefined && opened === undefined)
    throw new ConfigurationError(
      "this genesis begins with the state of an export: name that file with --from",
    );
  if (configurationIn(directory, [genesis]) === null)
    throw new ConfigurationError(
      `${join(directory, FILES.key)} does not belong to the card beside it: make a new folder`,
    );
  const draft = makeDraft(directory, DRAFT_NAME);
  try {
    if (opened !== undefined)
      await (await import("../export/first-stores.ts")).writeFirstStore(
        join(draft, FILES.data),
        { cluster: clusterOf(genesis), replica: id },
        opened.source,
      );
    if (hasEmbeddedSigner) bindSigner(directory, draft, decision);
    writeNewFile(join(draft, FILES.settings), toJsonText({ ...settings, id }), 0o644);
    writeNewFile(join(draft, FILES.genesis), toJsonText(genesis), 0o644);
    withAdvice(directory, () => renameOnce(draft, join(directory, FILES.accepted)));
  } finally {
    rmSync(draft, { recursive: true, force: true });
  }
}

function checkUnused(
  directory: string,
  settings: ReplicaSettings,
  names: readonly ("genesis" | "signer" | "data")[],
): void {
  if (settings.id !== undefined) {
    throw new ConfigurationError(
      `${directory} has accepted a genesis before, and has lost the file: copy ${FILES.genesis} from another member`,
    );
  }
  const taken = names.find(
    (name) => settings[name] !== FILES[name] || existsSync(join(directory, FILES[name])),
  );
  if (taken === undefined) return;
  throw new ConfigurationError(
    `destiny accept makes ${join(directory, FILES[taken])}, so that path must be free, and "${taken}" in ${FILES.settings} must be ` +
      `"${FILES[taken]}": accept first, and choose another place afterwards`,
  );
}

function bindSigner(directory: string, draft: string, { genesis, id }: Decision): void {
  const key = readSignerKey(join(directory, FILES.unboundSigner));
  const binding = { preamble: preambleOf(genesis), replica: id, instances: instanceCountOf(genesis) };
  createSignerDirectory(join(draft, FILES.signer), { ...key, ...binding });
}

function renameOnce(draft: string, accepted: string): void {
  try {
    renameDurably(draft, accepted);
  } catch (error) {
    if (!existsSync(accepted)) throw error;
  }
}

/**
 * Moves the files from `accepted/` into the replica's folder. First deletes every other copy of the signer's
 * keys, so that no second signer with the same keys and its own counters can ever start.
 */
function moveAcceptedFiles(directory: string): void {
  const accepted = join(directory, FILES.accepted);
  syncDirectory(directory);
  const drafts = readdirSync(directory).filter((name) => name.startsWith(`.${DRAFT_NAME}-`));
  for (const name of [FILES.unboundSigner, ...drafts])
    rmSync(join(directory, name), { recursive: true, force: true });
  if (existsSync(accepted) && !existsSync(join(directory, FILES.genesis))) {
    const names = readdirSync(accepted).filter((name) => name !== FILES.genesis);
    for (const name of [...names, FILES.genesis]) {
      renameDurably(join(accepted, name), join(directory, name));
    }
  }
  rmSync(accepted, { recursive: true, force: true });
}

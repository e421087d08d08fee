import { existsSync, readdirSync, renameSync, rmSync } from "node:fs";
import { join, resolve } from "node:path";
import { toHex } from "@destiny/client/hex";
import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import { createSignerDirectory, readSignerKey } from "@destiny/signer/folder/signer-directory";
import { isThere } from "@destiny/system/files/read-text";
import { syncDirectory } from "@destiny/system/files/writing";
import { makeDraft } from "../configuration/new-folder.ts";
import { configurationIn } from "../configuration/replica-configuration.ts";
import { FILES } from "../configuration/replica-files.ts";
import { type ReplicaSettings, readSettings } from "../configuration/replica-settings.ts";
import { writeServiceMemory } from "../configuration/service-memory.ts";
import { writeFirstStore } from "../export/first-stores.ts";
import type { ExportHead } from "../export/header-check.ts";
import type { OpenedExport } from "../export/restore.ts";
import { toJsonText, writeNewFile } from "../files/secret-file.ts";
import { clusterOf, type Genesis, instanceCountOf, preambleOf } from "../genesis/genesis.ts";
import { readGenesis } from "../genesis/read-genesis.ts";
import { withAdvice } from "../store/opening-errors.ts";
import { type ExportChoice, openFirstState } from "./first-state.ts";
import { readFounder } from "./founding-cards.ts";
import { type Expectations, numberOfFounder, reviewGenesis } from "./review.ts";

const DRAFT = "accept";

/** A founder's folder, and the genesis that it is to accept. */
export interface AcceptPlan extends Expectations {
  readonly genesis: Genesis;
  /** The folder that `createFounder` has made. */
  readonly directory: string;
  /** The service's program, which the folder then remembers. */
  readonly program?: string | undefined;
  /** The export that the genesis begins with. Needed if the genesis has a `start`. */
  readonly from?: ExportChoice | undefined;
}

/** A folder that is ready to start. */
export interface Accepted {
  /** The replica's number. */
  readonly id: number;
  /** False if the folder had accepted this genesis before. */
  readonly isNew: boolean;
  /** The export whose header was verified. */
  readonly from: ExportHead | undefined;
}

/**
 * Checks a genesis against a founder's folder, and completes the folder. Throws {@link ConfigurationError} or `ExportError`.
 *
 * Everything is written into a draft. Renaming the draft to `accepted/` decides for one genesis, and succeeds once. The files are then
 * moved into place, the genesis last. After a crash before the renaming nothing has changed, and after it another call moves the rest.
 */
export async function acceptGenesis(plan: AcceptPlan): Promise<Accepted> {
  const { genesis } = plan;
  const directory = resolve(plan.directory);
  if (!isThere(join(directory, FILES.settings)))
    throw new ConfigurationError(
      `${directory} is no replica's folder: name the folder of destiny keys --founding`,
    );
  const isNew = !hasDecided(directory, genesis);
  await reviewGenesis(genesis, plan);
  const id = numberOfFounder(genesis, readFounder(directory));
  const opened = plan.from && (await openFirstState(genesis, plan.from));
  if (isNew) await decide(directory, { ...plan, id, opened });
  // Another process may have decided meanwhile.
  if (!hasDecided(directory, genesis))
    throw new ConfigurationError(`${directory} has changed: run destiny accept again`);
  withAdvice(directory, () => complete(directory));
  if (plan.program !== undefined)
    writeServiceMemory(directory, { service: genesis.service ?? null, program: resolve(plan.program) });
  return { id, isNew, from: opened?.from };
}

interface Decision extends AcceptPlan {
  readonly id: number;
  readonly opened: OpenedExport | undefined;
}

/** Whether the folder has decided for this genesis. Throws if it has decided for another. */
function hasDecided(directory: string, genesis: Genesis): boolean {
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

async function decide(directory: string, decision: Decision): Promise<void> {
  const { genesis, id, opened } = decision;
  const settings = readSettings(join(directory, FILES.settings));
  const hasChildSigner = genesis.replicas[id]?.signer.external !== true;
  checkUnused(directory, settings, [
    "genesis",
    ...(hasChildSigner ? ["signer" as const] : []),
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
  const draft = makeDraft(directory, DRAFT);
  try {
    if (opened !== undefined)
      await writeFirstStore(
        join(draft, FILES.data),
        { cluster: clusterOf(genesis), replica: id },
        opened.source,
      );
    if (hasChildSigner) bindSigner(directory, draft, decision);
    writeNewFile(join(draft, FILES.settings), toJsonText({ ...settings, id }), 0o644);
    writeNewFile(join(draft, FILES.genesis), toJsonText(genesis), 0o644);
    syncDirectory(draft);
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
    renameSync(draft, accepted);
  } catch (error) {
    if (!existsSync(accepted)) throw error;
  }
}

/** Every other copy of the signer's keys is deleted before the signer can start, so that the keys never have a second journal. */
function complete(directory: string): void {
  const accepted = join(directory, FILES.accepted);
  syncDirectory(directory);
  const drafts = readdirSync(directory).filter((name) => name.startsWith(`.${DRAFT}-`));
  for (const name of [FILES.unboundSigner, ...drafts])
    rmSync(join(directory, name), { recursive: true, force: true });
  if (existsSync(accepted) && !existsSync(join(directory, FILES.genesis))) {
    const names = readdirSync(accepted).filter((name) => name !== FILES.genesis);
    for (const name of [...names, FILES.genesis]) {
      renameSync(join(accepted, name), join(directory, name));
      for (const folder of [directory, accepted]) syncDirectory(folder);
    }
  }
  rmSync(accepted, { recursive: true, force: true });
}

import { isDeepStrictEqual } from "node:util";
import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import { KEY_VALUE } from "@destiny/core/key-value/key-value";
import type { Parameters } from "@destiny/core/parameters";
import { type Genesis, parametersOf } from "@destiny/node/genesis/genesis";
import { isSameService } from "@destiny/runtime/program/program";
import { fixedParameters } from "../export/inherited-parameters.ts";
import { type OpenedExport, openExport, type RestoreOptions } from "../export/restore.ts";

/** The file of an export, and how to read it. */
export type ExportChoice = Omit<RestoreOptions, "plan" | "log">;

/** Verifies the whole state of an export by reading it, without storing it. Throws `ExportError`. */
export async function verifyState({ source }: OpenedExport): Promise<void> {
  let count = 0;
  await source.read(
    () => ++count,
    async () => undefined,
  );
}

/**
 * Opens the export that a genesis begins with. Throws {@link ConfigurationError} if the genesis does not
 * continue this export.
 */
export async function openFirstState(genesis: Genesis, choice: ExportChoice): Promise<OpenedExport> {
  const { start } = genesis;
  if (start === undefined)
    throw new ConfigurationError(
      "this genesis begins with an empty state: leave out --from, or have it assembled with --from",
    );
  const opened = await openExport(choice);
  // The time of the restore is that of the assembly.
  if (!isDeepStrictEqual({ ...start, restoredAt: 0 }, { ...opened.at, restoredAt: 0 })) {
    throw new ConfigurationError(
      `this genesis begins with another state than ${choice.file}: it names slot ${start.slot} of cluster ${start.exportedFrom ?? "unknown"}, ` +
        `with the digest ${start.state}. Take the export that destiny assemble was given`,
    );
  }
  const changed = changedTerms(opened.from, genesis);
  if (changed.length === 0) return opened;
  throw new ConfigurationError(
    `this genesis differs from ${choice.file} in what the state depends on (${changed.join(", ")}): have it assembled again`,
  );
}

function changedTerms({ genesis: old, epochs }: OpenedExport["from"], genesis: Genesis): string[] {
  const { service = KEY_VALUE } = genesis;
  const parameters = parametersOf(genesis);
  const kept = Object.entries(fixedParameters(epochs, isSameService(service, KEY_VALUE)));
  return [
    ...(old.service === undefined || isSameService(old.service, service) ? [] : ["service"]),
    ...(isDeepStrictEqual(toPlainJson(old.founding), toPlainJson(genesis.founding)) ? [] : ["founding data"]),
    ...kept.filter(([name, value]) => parameters[name as keyof Parameters] !== value).map(([name]) => name),
  ];
}

function toPlainJson(value: Genesis["founding"]): unknown {
  return JSON.parse(JSON.stringify({ value }));
}

// The key with which a command reads the history.
import { ReadRefusedError } from "@destiny/client/client-errors";
import { ReadRefusal } from "@destiny/core/wire/clients/client-reads";
import { publicKeyOf } from "@destiny/crypto/signatures/hex-keys";
import { keyBeside } from "@destiny/node/configuration/key-beside";
import { isHistoryClosed } from "@destiny/node/genesis/history-readers";
import { readExportKey } from "@destiny/operator/export/administrator-key";
import { Option } from "commander";
import { type ClientOptions, clusterWords, descriptionPath } from "../cluster/find-cluster.ts";
import { Failure } from "../output/failure.ts";

type ReaderOptions = Pick<ClientOptions, "dir" | "connect" | "key">;

/** `--key` of a command that reads the history. */
export function readerKeyOption(): Option {
  return new Option(
    "--key <file>",
    "key of an auditor or an administrator (default: admin.key beside client.json, or else client.key)",
  );
}

/**
 * Runs `read` with the key of `--key`, or else with the first key beside `client.json` that the replicas let
 * read. Throws a `Failure` that names the step if they refuse all.
 */
export async function asHistoryReader<T>(
  options: ReaderOptions,
  read: (seed: Uint8Array | undefined) => Promise<T>,
): Promise<T> {
  const seeds = filesOf(options).map(readExportKey);
  for (const seed of seeds.length > 0 ? seeds : [undefined]) {
    try {
      return await read(seed);
    } catch (error) {
      rethrowUnlessForbidden(error);
    }
  }
  throw new Failure(await describeRefusal(options, options.key === undefined ? undefined : seeds[0]));
}

function rethrowUnlessForbidden(error: unknown): void {
  const code = error instanceof ReadRefusedError ? error.code : undefined;
  if (code === ReadRefusal.Forbidden) return;
  if (code !== ReadRefusal.Unsupported) throw error;
  throw new Failure(
    "this cluster records no history, because it is too old: run destiny migrate --check on a replica's folder",
  );
}

/** An open history does not know the administrators, unless it has auditors. */
function filesOf(options: ReaderOptions): string[] {
  if (options.key !== undefined) return [options.key];
  return (["adminKey", "clientKey"] as const).flatMap(
    (key) => keyBeside(descriptionPath(options), key) ?? [],
  );
}

async function describeRefusal(options: ReaderOptions, given: Uint8Array | undefined): Promise<string> {
  const { remoteEpoch } = await import("../cluster/remote-epoch.ts");
  const present = await remoteEpoch(descriptionPath(options)).catch(() => null);
  const why =
    present !== null && isHistoryClosed(present.genesis)
      ? "this key may not read the history, which is closed"
      : "this key may not read the history, because it is not admitted, lacks the right to read every key, or would see private events";
  const id = given === undefined ? "ID" : publicKeyOf(given);
  return (
    `${why}: give --key the key of an auditor or an administrator. ` +
    `An administrator lets ${given === undefined ? "a" : "this"} key read all commands with: destiny history --add-auditor ${id} ${clusterWords(options)}`
  );
}

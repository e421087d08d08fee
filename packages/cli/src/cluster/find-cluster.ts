import { dirname, join, resolve } from "node:path";
import type { AdviceWords } from "@destiny/client/admission-advice";
import type { ClusterDescription } from "@destiny/client/cluster-description";
import { readClusterFile } from "@destiny/client/cluster-file";
import { REPLICAS_MAX, type ReplicaId } from "@destiny/core/kernel/ids";
import { CLUSTER_FILES } from "@destiny/node/configuration/cluster-files";
import { readClientKey } from "@destiny/node/configuration/key-files";
import { isThere } from "@destiny/system/files/read-text";
import { type Command, Option } from "commander";
import { deadlineOption, whole } from "../options/options.ts";
import { shellWord } from "../output/command-name.ts";
import { UsageError } from "../output/failure.ts";
import { readCertificateFile } from "../users/certificate-file.ts";

/** The options of every command that is a client of a running cluster. */
export interface ClientOptions {
  readonly dir?: string;
  readonly connect?: string;
  readonly key?: string;
  readonly sealingKey?: string;
  readonly certificate?: string;
  /** The seconds after which the command gives up. */
  readonly deadline: number;
  /** The replica that is to propose the command. */
  readonly coordinator?: ReplicaId;
}

/** Adds the options that name the cluster, the client's key, the coordinator and the deadline. */
export function withClientOptions(command: Command): Command {
  return withClusterOptions(command)
    .option("--key <file>", "key of the client (default: client.key beside client.json)")
    .addOption(certificateOption())
    .addOption(
      new Option(
        "--coordinator <replica>",
        "the replica that proposes this client's commands from now on (default: the client's present coordinator)",
      ).argParser(whole(0, REPLICAS_MAX - 1)),
    )
    .addOption(deadlineOption("give up after this long"));
}

/** Adds the options that name the cluster. */
export function withClusterOptions(command: Command): Command {
  return command
    .addOption(
      new Option("--dir <folder>", "the cluster's folder, as destiny init or up made it").env("DESTINY_DIR"),
    )
    .addOption(
      new Option("--connect <file>", "the cluster's client.json, for a cluster elsewhere").env(
        "DESTINY_CONNECT",
      ),
    );
}

/** The cluster that the options name. Throws an error that says how to name one. */
export function findCluster(options: Pick<ClientOptions, "dir" | "connect">): ClusterDescription {
  const remedy = "name the folder of a cluster with --dir, or its client.json with --connect";
  return readClusterFile(resolve(descriptionPath(options)), remedy);
}

/** The path of the `client.json` that the options name. */
export function descriptionPath({ dir, connect: file }: Pick<ClientOptions, "dir" | "connect">): string {
  if (file !== undefined) return file;
  if (dir !== undefined) return join(dir, CLUSTER_FILES.client);
  throw new UsageError(
    "which cluster? Give --dir FOLDER, or --connect client.json. Without --dir, destiny up keeps its cluster in destiny-cluster",
  );
}

/** The option that names the cluster, for a command that a message suggests. */
export function clusterWords({ dir, connect }: Pick<ClientOptions, "dir" | "connect">): string {
  if (connect !== undefined) return `--connect ${shellWord(connect)}`;
  return dir === undefined ? "--connect client.json" : `--dir ${shellWord(dir)}`;
}

/** The words with which a command advises the holder of a refused key. */
export function adviceWordsOf(options: Pick<ClientOptions, "dir" | "connect">): AdviceWords {
  return {
    command: "destiny",
    cluster: clusterWords(options),
    keyless: "The command has drawn the key, because no client.key lies beside client.json: give --key FILE",
  };
}

/** The client's key; undefined if the options name none and no `client.key` lies beside the description. */
export function seedOf(options: Pick<ClientOptions, "dir" | "connect" | "key">): Uint8Array | undefined {
  if (options.key !== undefined) return readClientKey(options.key);
  const beside = join(dirname(descriptionPath(options)), CLUSTER_FILES.clientKey);
  return isThere(beside) ? readClientKey(beside) : undefined;
}

/** `--certificate`: the certificate of the client's key. */
export function certificateOption(): Option {
  return new Option(
    "--certificate <file>",
    "the certificate of --key, from destiny users certify; read again before it expires",
  );
}

/** A function that reads the file of `--certificate`; undefined without that option. */
export function certificateOf({
  key,
  certificate,
}: Pick<ClientOptions, "key" | "certificate">): (() => string) | undefined {
  if (certificate === undefined) return undefined;
  if (key === undefined)
    throw new UsageError("--certificate needs the key that it certifies: add --key FILE");
  const read = (): string => readCertificateFile(certificate);
  // The library repeats a function that fails, and a mistyped path must end the command at once.
  read();
  return read;
}

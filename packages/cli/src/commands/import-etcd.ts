import type { SecureContextOptions } from "node:tls";
import { readClientKey } from "@destiny/node/configuration/key-files";
import type { EtcdStore } from "@destiny/node/gateway/etcd/etcd-store";
import { EtcdImport, type ImportReport } from "@destiny/node/gateway/etcd/import/etcd-import";
import { EtcdSource } from "@destiny/node/gateway/etcd/import/etcd-source";
import { readCertificates, readPrivateKey } from "@destiny/node/gateway/http/pem-files";
import { withEtcdStore } from "@destiny/node/process/open-etcd-store";
import { Command, InvalidArgumentError, Option } from "commander";
import {
  type ClientOptions,
  descriptionPath,
  findCluster,
  withClusterOptions,
} from "../cluster/find-cluster.ts";
import { keepClientFile } from "../cluster/keep-client-file.ts";
import { UsageError } from "../output/failure.ts";
import { printJson, printLine } from "../output/print.ts";
import { decimal, jsonOption } from "./options.ts";

const EXAMPLES = `
Examples:
  destiny import-etcd http://127.0.0.1:2379 --connect client.json --key org.key

Stop etcd's clients first. etcd is only read. The keys' leases keep their ids, and begin their time anew. Every key gets the version 1
and a revision above all of etcd's, and older revisions count as compacted. Users and roles are not copied.`;

interface ImportOptions extends ClientOptions {
  readonly key: string;
  readonly etcdCafile?: string;
  readonly etcdCertfile?: string;
  readonly etcdKeyfile?: string;
  readonly etcdUser?: string;
  readonly replace?: true;
  readonly json?: true;
}

/** `destiny import-etcd`: copies the data of a running etcd into the key-value store. */
export function importEtcdCommand(): Command {
  const command = new Command("import-etcd")
    .description("copy the keys and leases of a running etcd into an empty key-value store")
    .argument("<url>", "where one member of etcd serves clients", parseUrl);
  return withClusterOptions(command)
    .requiredOption("--key <file>", "the key of the gateways, which will own the leases")
    .option("--etcd-cafile <file>", "the authority of etcd's certificate")
    .option("--etcd-certfile <file>", "a client certificate that etcd accepts")
    .option("--etcd-keyfile <file>", "the key of that certificate")
    .addOption(new Option("--etcd-user <name:password>", "a user who may read all keys").env("ETCDCTL_USER"))
    .option("--replace", "first delete all keys of the store")
    .option("--deadline <seconds>", "how long each request may take", decimal(0.1, 3_600), 60)
    .addOption(jsonOption())
    .addHelpText("after", EXAMPLES)
    .action(importEtcd);
}

function parseUrl(text: string): string {
  if (/^https?:\/\/[^,]+$/.test(text) && URL.canParse(text)) return new URL(text).origin;
  throw new InvalidArgumentError("Give one URL, such as https://127.0.0.1:2379.");
}

async function importEtcd(url: string, options: ImportOptions): Promise<void> {
  const [tls, deadlineMillis] = [tlsOf(url, options), Math.ceil(options.deadline * 1_000)];
  const connection = {
    cluster: findCluster(options),
    seed: readClientKey(options.key),
    onEpoch: keepClientFile(descriptionPath(options)),
  };
  const report = await withEtcdStore(connection, deadlineMillis, (store) =>
    copy(new EtcdSource(url, deadlineMillis, tls), store, options),
  );
  const { keys, leases, expired, revision } = report;
  if (options.json) printJson(report);
  else
    printLine(
      `keys copied: ${keys}, leases: ${leases}, keys expired meanwhile: ${expired}, revision: ${revision}`,
    );
}

async function copy(source: EtcdSource, store: EtcdStore, options: ImportOptions): Promise<ImportReport> {
  const [name, ...password] = options.etcdUser?.split(":") ?? [];
  try {
    if (name !== undefined) await source.logIn(name, password.join(":"));
    return await new EtcdImport(source, store).run(options.replace === true);
  } finally {
    source.close();
  }
}

function tlsOf(
  url: string,
  { etcdCafile: ca, etcdCertfile: cert, etcdKeyfile: key }: ImportOptions,
): SecureContextOptions {
  if ((cert === undefined) !== (key === undefined))
    throw new UsageError("give --etcd-certfile and --etcd-keyfile together");
  if ((ca ?? cert) !== undefined && !url.startsWith("https:"))
    throw new UsageError("with certificates, the URL must begin with https://");
  return {
    ca: ca && readCertificates("--etcd-cafile", ca).join(""),
    cert: cert && readCertificates("--etcd-certfile", cert).join(""),
    key: key && readPrivateKey("--etcd-keyfile", key).export({ type: "pkcs8", format: "pem" }),
  };
}

import type { SecureContextOptions } from "node:tls";
import type { EtcdStore } from "@destiny/gateway/etcd/etcd-store";
import { abandonImport, EtcdImport, type ImportReport } from "@destiny/gateway/etcd/import/etcd-import";
import { EtcdSource } from "@destiny/gateway/etcd/import/etcd-source";
import { ImportTarget } from "@destiny/gateway/etcd/import/import-target";
import { readCertificates, readPrivateKey, toPem } from "@destiny/gateway/http/pem-files";
import { readClientKey, readExposedClientId } from "@destiny/node/configuration/key-files";
import { withEtcdStore } from "@destiny/node/process/gateway/open-etcd-store";
import { isPrivateUrl } from "@destiny/system/network/private-url";
import { Command, InvalidArgumentError, Option } from "commander";
import {
  adviceWordsOf,
  type ClientOptions,
  certificateOf,
  certificateOption,
  descriptionPath,
  findCluster,
  withClusterOptions,
} from "../../cluster/find-cluster.ts";
import { keepClientFile } from "../../cluster/keep-client-file.ts";
import { remoteEpoch } from "../../cluster/remote-epoch.ts";
import { acceptOption } from "../../options/accept-option.ts";
import { decimal, jsonOption } from "../../options/options.ts";
import { UsageError } from "../../output/failure.ts";
import { interruption } from "../../output/interruption.ts";
import { note, printJson, printLine } from "../../output/print.ts";

const EXAMPLES = `
Examples:
  destiny import-etcd http://127.0.0.1:2379 --connect client.json --key org.key

Stop etcd's clients first. etcd is only read. The keys' leases keep their ids, and begin their time anew. Every key gets the version 1
and a revision above all of etcd's, and older revisions count as compacted. Users, roles and leases without keys are not copied.

The command reads and checks all keys before it changes the store. From then until its end, the store refuses all other calls, also
after an interruption.`;

/** OpenSSL's mark of trust for servers. With it, an intermediate authority ends a chain, as for etcdctl. */
const TRUSTED_FOR_SERVERS = Buffer.from("300c300a06082b06010505070301", "hex");

interface ImportOptions extends ClientOptions {
  readonly key: string;
  readonly etcdCafile?: string;
  readonly etcdCertfile?: string;
  readonly etcdKeyfile?: string;
  readonly etcdUser?: string;
  readonly withoutTls?: true;
  readonly replace?: true;
  readonly accept?: readonly string[];
  readonly abandon?: true;
  readonly json?: true;
}

/** `destiny import-etcd`: copies the data of a running etcd into the key-value store. */
export function importEtcdCommand(): Command {
  const command = new Command("import-etcd")
    .description("copy the keys and leases of a running etcd into an empty key-value store")
    .argument("[url]", "where one member of etcd serves clients", parseUrl);
  return withClusterOptions(command)
    .requiredOption("--key <file>", "the key of the gateways, which will own the leases")
    .addOption(certificateOption())
    .option("--etcd-cafile <file>", "the authority of etcd's certificate")
    .option("--etcd-certfile <file>", "a client certificate that etcd accepts")
    .option("--etcd-keyfile <file>", "the key of that certificate")
    .addOption(
      new Option(
        "--etcd-user <name:password>",
        "a user who may read all keys; ETCDCTL_PASSWORD may have the password",
      ).env("ETCDCTL_USER"),
    )
    .option(
      "--without-tls",
      "allow http:// to another machine, where the password and all data travel in clear",
    )
    .option("--replace", "first delete all keys of the store")
    .addOption(
      acceptOption(["long-leases"], "long-leases: shorten longer leases to the store's limit of 365 days"),
    )
    .option("--abandon", "end an unfinished import without etcd, and leave the store empty")
    .option("--deadline <seconds>", "how long each request may take", decimal(0.1, 3_600), 60)
    .addOption(jsonOption())
    .addHelpText("after", EXAMPLES)
    .action(importEtcd);
}

function parseUrl(text: string): string {
  if (/^https?:\/\/[^,]+$/.test(text) && URL.canParse(text)) return new URL(text).origin;
  throw new InvalidArgumentError("Give one URL, such as https://127.0.0.1:2379.");
}

async function importEtcd(url: string | undefined, options: ImportOptions): Promise<void> {
  if ((url === undefined) !== (options.abandon === true))
    throw new UsageError("give either the URL of etcd or --abandon");
  const deadlineMillis = Math.ceil(options.deadline * 1_000);
  const source =
    url === undefined
      ? undefined
      : new EtcdSource(url, deadlineMillis, { tls: tlsOf(url, options), user: userOf(options) });
  const connection = {
    cluster: findCluster(options),
    seed: readClientKey(options.key),
    words: adviceWordsOf(options),
    certificate: certificateOf(options),
    onEpoch: keepClientFile(descriptionPath(options)),
  };
  await withEtcdStore(connection, deadlineMillis, async (store) => {
    if (source !== undefined) return printReport(await copy(source, store, options), options);
    const deleted = await abandonImport(store);
    if (options.json) printJson({ deleted });
    else printLine(`keys deleted: ${deleted}; the store is empty and serves again`);
  });
}

async function copy(source: EtcdSource, store: EtcdStore, options: ImportOptions): Promise<ImportReport> {
  const target = await ImportTarget.open(store);
  const { parameters } = (await remoteEpoch(descriptionPath(options))).genesis;
  const shareBytes = parameters.shares?.[readExposedClientId(options.key)] ?? parameters.shareBytes;
  const signal = interruption();
  signal.addEventListener("abort", () => source.close());
  try {
    return await new EtcdImport(source, target, {
      replaces: options.replace === true,
      shortensLeases: options.accept?.includes("long-leases"),
      shareBytes,
      signal,
    }).run();
  } finally {
    source.close();
  }
}

function printReport(report: ImportReport, { json }: ImportOptions): void {
  const { keys, leases, expired, revision, deleted, shortenedLeases } = report;
  if (deleted > 0 && !json) note(`earlier keys deleted from the store: ${deleted}`);
  if (shortenedLeases > 0 && !json) note(`leases shortened to 365 days: ${shortenedLeases}`);
  if (json) printJson(report);
  else
    printLine(
      `keys copied: ${keys}, leases: ${leases}, keys expired meanwhile: ${expired}, revision: ${revision}`,
    );
}

function userOf({ etcdUser }: ImportOptions): { name: string; password: string } | undefined {
  const [name, ...rest] = etcdUser?.split(":") ?? [];
  const password = rest.length > 0 ? rest.join(":") : (process.env["ETCDCTL_PASSWORD"] ?? "");
  return name ? { name, password } : undefined;
}

function tlsOf(
  url: string,
  { etcdCafile: ca, etcdCertfile: cert, etcdKeyfile: key, withoutTls }: ImportOptions,
): SecureContextOptions {
  if (!(isPrivateUrl(new URL(url)) || withoutTls))
    throw new UsageError(
      `the password and all data would travel to and from ${url} in clear: use https://, or give --without-tls if the network encrypts`,
    );
  if ((cert === undefined) !== (key === undefined))
    throw new UsageError("give --etcd-certfile and --etcd-keyfile together");
  if ((ca ?? cert) !== undefined && !url.startsWith("https:"))
    throw new UsageError("with certificates, the URL must begin with https://");
  return {
    ca:
      ca &&
      readCertificates("--etcd-cafile", ca).map(({ raw }) =>
        toPem("TRUSTED CERTIFICATE", Buffer.concat([raw, TRUSTED_FOR_SERVERS])),
      ),
    cert: cert && readCertificates("--etcd-certfile", cert).join(""),
    key: key && readPrivateKey("--etcd-keyfile", key).export({ type: "pkcs8", format: "pem" }),
  };
}

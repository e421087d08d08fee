import { REPLICAS_MAX } from "@destiny/core/kernel/ids";
import { BearerToken } from "@destiny/gateway/http/bearer-token";
import { FileKeyring } from "@destiny/node/configuration/file-keyring";
import type { HostPort } from "@destiny/node/genesis/genesis";
import { openLog } from "@destiny/node/observability/logger";
import type { KnownService } from "@destiny/node/process/facts/ask-facts";
import { StandaloneGateway, type StandaloneOptions } from "@destiny/node/process/gateway/standalone-gateway";
import { restartWithRuntimeOptions } from "@destiny/node/process/launch";
import { newestOf } from "@destiny/runtime/program/program";
import { formatAddress } from "@destiny/signer/connection/address";
import { isNetwork } from "@destiny/system/network/source";
import { surviveHangups } from "@destiny/system/process/hangup";
import { Command, InvalidArgumentError, Option } from "commander";
import {
  adviceWordsOf,
  type ClientOptions,
  descriptionPath,
  findCluster,
  withClusterOptions,
} from "../../cluster/find-cluster.ts";
import { keepClientFile } from "../../cluster/keep-client-file.ts";
import { type AccessFlags, checkEncryption, tokenFileOf } from "../../gateway/access-flags.ts";
import { type CallerFlags, callerOptions, readCaller } from "../../gateway/caller-flags.ts";
import { curlWith } from "../../gateway/curl-line.ts";
import { deliverOption, readDeliverFile } from "../../gateway/deliver-flag.ts";
import { type EtcdFlags, etcdOptions, etcdSettingsOf } from "../../gateway/etcd-flags.ts";
import { parseListenAddress } from "../../gateway/listen-address.ts";
import { tlsFilesOf, tlsOptions } from "../../gateway/tls-flags.ts";
import { idempotencyOptions } from "../../options/idempotency-flags.ts";
import { checkReplica, decimal, whole } from "../../options/options.ts";
import { originOption } from "../../options/replica-options.ts";
import { ownCommand } from "../../output/command-name.ts";
import { aborted, interruption } from "../../output/interruption.ts";
import { printLine } from "../../output/print.ts";

const EXAMPLES = `
Examples:
  destiny gateway --connect client.json --key org.key
  destiny gateway --connect client.json --key org.key --listen 0.0.0.0:7080 --cert-file tls.crt --key-file tls.key
  destiny gateway --connect client.json --key org.key --etcd 127.0.0.1:2379
  destiny gateway --connect client.json --key org.key --cert-file tls.crt --key-file tls.key --trusted-ca-file ca.crt
  destiny gateway --connect client.json --key org.key --deliver deliver.json
  destiny gateway --connect client.json --sign-in sign-in.json

Whoever has the token acts with the gateway's key; with --sign-in, each user acts under their own identity.
Gateways may share a key. The gateway waits while the cluster is down,
and updates client.json when the members change. GET / lists the routes, and GET /openapi.json describes them.`;

const DEFAULT_LISTEN: HostPort = { host: "127.0.0.1", port: 7_080 };

interface GatewayOptions extends ClientOptions, CallerFlags, EtcdFlags, AccessFlags {
  readonly program?: string;
  readonly deliver?: string;
  readonly requestsMax: number;
  readonly origin?: readonly string[];
  readonly trustedProxy?: readonly string[];
  readonly hostName?: readonly string[];
}

/** `destiny gateway`: serves the cluster over HTTP, under the user's key. */
export function gatewayCommand(): Command {
  const command = new Command("gateway").description(
    "serve the cluster over HTTP beside an application: sign with your key, and verify every answer",
  );
  withClusterOptions(command);
  for (const option of [
    ...callerOptions(),
    ...accessOptions(),
    ...tlsOptions(),
    ...etcdOptions(),
    ...workOptions(),
  ])
    command.addOption(option);
  return command.addHelpText("after", EXAMPLES).action(gateway);
}

/** The options that say who may use the gateway. */
function accessOptions(): Option[] {
  return [
    new Option("--listen <host:port>", "where to serve HTTP; port 0 takes any free port")
      .argParser(parseListenAddress)
      .default(DEFAULT_LISTEN, formatAddress(DEFAULT_LISTEN)),
    new Option("--etcd <host:port>", "where to serve etcd's v3 gRPC API for the key-value store").argParser(
      parseListenAddress,
    ),
    new Option(
      "--token-file <file>",
      "file with bearer tokens, one on each line, of which requests for data must have one; changes apply within a second (default without --trusted-ca-file: KEY.token, which the first start writes)",
    ),
    new Option("--without-token", "let whoever reaches the gateway act with its key").conflicts("tokenFile"),
    new Option("--without-tls", "serve other machines in clear").conflicts("certFile"),
    originOption(),
    new Option(
      "--host-name <name>",
      "further name under which the gateway is reached, such as that of a proxy; may be repeated",
    ).argParser(addHostName),
    new Option(
      "--trusted-proxy <address>",
      "address or network of a proxy, whose requests count for the caller that X-Forwarded-For names; may be repeated",
    ).argParser(addProxy),
  ];
}

function workOptions(): Option[] {
  return [
    new Option(
      "--program <file>",
      "module of the service, for a cluster with plain replies; other clusters describe their service",
    ),
    deliverOption().env("DESTINY_GATEWAY_DELIVER").conflicts(["signIn", "certificate"]),
    ...idempotencyOptions(),
    new Option("--deadline <seconds>", "how long a request waits for the cluster")
      .argParser(decimal(0.1, 300))
      .default(10),
    new Option(
      "--requests-max <n>",
      "requests under way for one address, and as many streams; gRPC gets four times as many streams",
    )
      .argParser(whole(1, 16_384))
      .default(1_024),
    new Option(
      "--coordinator <replica>",
      "the replica that proposes the gateway's commands while it works (default: the nearest)",
    ).argParser(whole(0, REPLICAS_MAX - 1)),
  ];
}

function addProxy(text: string, others: readonly string[] = []): readonly string[] {
  if (isNetwork(text)) return [...others, text];
  throw new InvalidArgumentError("Give an IP address, or a network such as 10.0.0.0/8.");
}

function addHostName(text: string, others: readonly string[] = []): readonly string[] {
  if (/^[\w.-]{1,253}$/.test(text)) return [...others, text];
  throw new InvalidArgumentError("Give a host name without scheme or port, such as destiny.example.org.");
}

async function gateway(options: GatewayOptions): Promise<void> {
  const tlsFiles = tlsFilesOf(options);
  checkEncryption(options);
  const etcdSettings = etcdSettingsOf(options);
  restartWithRuntimeOptions();
  const log = openLog({ level: "info" });
  surviveHangups((message) => log.logger.info(message));
  const tls =
    tlsFiles && new (await import("@destiny/gateway/http/gateway-tls")).GatewayTls(tlsFiles, log.logger);
  const { tokenFile, ...settings } = await settingsOf(options, (message) => log.logger.warn(message));
  const stopping = interruption();
  const running = await StandaloneGateway.open({
    ...settings,
    ...etcdSettings,
    tls,
    etcd: options.etcd,
    logger: log.logger,
  });
  try {
    const url = `${tls ? "https" : "http"}://${formatAddress({ ...options.listen, port: running.port })}`;
    printLine(`the gateway listens on ${url}`);
    if (options.etcd !== undefined)
      printLine(
        `the gateway serves etcd's clients on ${tls ? "https://" : ""}${formatAddress({ ...options.etcd, port: running.etcdPort })}`,
      );
    for (const [index, { host }] of (etcdSettings.metricsAt ?? []).entries())
      printLine(
        `the gateway serves probes and metrics on http://${formatAddress({ host, port: running.metricsPorts[index] ?? 0 })}`,
      );
    if (tokenFile !== options.tokenFile) printLine(describeToken(url, tokenFile, options));
    await aborted(stopping);
  } finally {
    await running.close();
    await log.flush();
  }
}

function describeToken(url: string, file: string | undefined, { etcd }: GatewayOptions): string {
  const forEtcd = etcd === undefined ? "" : ", which etcd's clients give as any user's password";
  return `callers need the token in ${file}${forEtcd}: ${curlWith(file)} ${url}/`;
}

/** Reads the files that the options name. */
async function settingsOf(
  options: GatewayOptions,
  warn: (message: string) => void,
): Promise<Omit<StandaloneOptions, "logger"> & { readonly tokenFile: string | undefined }> {
  const { listen, program, coordinator, requestsMax } = options;
  const cluster = findCluster(options);
  checkReplica("--coordinator", coordinator, cluster.faults.n);
  const { own, signIn, idempotency } = await readCaller(options, cluster.cluster);
  const tokenFile = tokenFileOf(options);
  const origins = [...(options.origin ?? []), ...(signIn?.origins ?? [])];
  const { sealingKey = signIn?.sealingFile } = options;
  // The log and the answers over HTTP do not pass through `asTyped`.
  const words = { ...adviceWordsOf(options), command: ownCommand() };
  const onEpoch = keepClientFile(descriptionPath(options));
  return {
    trustedProxies: options.trustedProxy,
    client: { cluster, ...own, onEpoch, words, ...(coordinator !== undefined && { coordinator }) },
    listen,
    requestsMax,
    origins,
    hostNames: options.hostName ?? [],
    tokenFile,
    relaysWithoutToken: options.tokenFile === undefined,
    token: tokenFile === undefined ? undefined : BearerToken.read(tokenFile),
    program: program === undefined ? undefined : await loadProgram(program),
    deliver: await readDeliverFile(options.deliver),
    signIn,
    idempotency,
    sealingKeys: sealingKey ? await FileKeyring.open(sealingKey, warn) : undefined,
    deadlineMillis: Math.ceil(options.deadline * 1_000),
  };
}

/** The newest version of a program's service. The gateway runs none of its commands. */
async function loadProgram(file: string): Promise<KnownService> {
  const { interceptReplicaProgram } = await import("@destiny/node/process/replica-program");
  const { loadService } = await import("@destiny/runtime/loading/load-service");
  return newestOf(await Promise.race([interceptReplicaProgram(), loadService(file)]));
}

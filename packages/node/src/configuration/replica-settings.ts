import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import type { ReplicaId } from "@destiny/core/kernel/ids";
import { REPLICAS_MAX } from "@destiny/core/kernel/ids";
import { readSize } from "@destiny/system/files/read-size";
import { isNetwork } from "@destiny/system/network/source";
import { z } from "zod";
import { readJsonFile } from "../files/json-file.ts";
import type { HostPort } from "../genesis/genesis.ts";
import { hostPort, listenAddress } from "../genesis/shape.ts";
import { clearTokenFlaw } from "./gateway-access.ts";
import { FILES } from "./replica-files.ts";
import { THREADS_MAX } from "./thread-count.ts";

/** Version of the format of `replica.json`. */
const SETTINGS_FORMAT = 2;

/** How much is logged: pino's levels. */
export type LogLevel = "fatal" | "error" | "warn" | "info" | "debug" | "trace" | "silent";

/**
 * Resource limits of one replica. Unlike the cluster's parameters, each operator chooses them independently.
 */
export interface ReplicaLimits {
  /** Disk space for decided slots that a checkpoint covers, kept for replicas that are behind. */
  readonly historyBytesMax: number;
  /**
   * Disk space for the audit log, from which `destiny follow` gets the history. The oldest slots are deleted
   * first. 0 keeps none.
   */
  readonly auditBytesMax: number;
  /** Memory for the [cache of the state](../performance.md#the-cache). The default follows the memory of the machine. */
  readonly cacheBytesMax?: number | undefined;
  /**
   * The [threads](../performance.md#threads) of the replica, with its event loop. The default follows the cores
   * of the machine.
   */
  readonly threads?: number | undefined;
  /** Maximum bytes queued for one peer. Further messages are dropped. */
  readonly meshBacklogBytesMax: number;
  /** Connections of clients, in all. */
  readonly clientConnectionsMax: number;
  /** Bytes of replies that may wait for one connection before the replica stops reading its requests. */
  readonly clientBacklogBytesMax: number;
  /** Connections to the HTTP gateway, beside the relays of pages. */
  readonly httpConnectionsMax: number;
  /** Commands that the HTTP gateway has under way at once for one address. */
  readonly httpCommandsMax: number;
  /** How long the HTTP gateway waits for a command. */
  readonly httpDeadlineMillis: number;
}

/** On which addresses of its machine a replica listens. */
export interface ListenAddresses {
  /** The listener for the other replicas. */
  readonly mesh: HostPort;
  /** The listener for the client library. */
  readonly client: HostPort;
  /** The gateway, or `null` for none. */
  readonly http: HostPort | null;
  /** The status listener, which gives read-only access to the replica's status, or `null` for none. */
  readonly status: HostPort | null;
}

/** The contents of `replica.json`. Paths are relative to the file's folder. */
export interface ReplicaSettings {
  /** Version of the file's format. In format 1, an absent `relayOnly` means `false`. */
  readonly format: 1 | typeof SETTINGS_FORMAT;
  /** The replica's number in the genesis. A machine that `destiny keys` has made has none. */
  readonly id?: ReplicaId | undefined;
  /** Path of `genesis.json`. */
  readonly genesis: string;
  /** On which addresses of this machine to listen; port 0 takes any free one. */
  readonly listen: ListenAddresses;
  /**
   * Origins of pages that may use the HTTP gateway from a browser (CORS), such as `https://app.example.org`;
   * `*` for all.
   */
  readonly origins: readonly string[];
  /**
   * Whether the gateway only relays calls that clients have signed. Otherwise it also executes plain HTTP
   * requests with its own key. If absent, it does so only with `tokenFile`, and relays without a token.
   */
  readonly relayOnly?: boolean | undefined;
  /** Further names under which the HTTP listeners are reached, such as that of a proxy. */
  readonly hostNames?: readonly string[] | undefined;
  /** Addresses or networks of proxies. Their requests count for the caller that `X-Forwarded-For` names. */
  readonly trustedProxies?: readonly string[] | undefined;
  /**
   * File with bearer tokens, one on each line, of which requests for data must have one. Changes apply within
   * a second.
   */
  readonly tokenFile?: string | undefined;
  /** Allows `tokenFile` on an address beyond loopback, where tokens and data travel in clear. */
  readonly withoutTls?: boolean | undefined;
  /** Has no effect: every client must prove its key. */
  readonly refuseOldClients?: boolean | undefined;
  /** Folder of the store. */
  readonly data: string;
  /** Folder of the trusted signer. */
  readonly signer: string;
  /** Where this machine reaches its external signer, if not at the address in the signer's card. */
  readonly signerAddress?: HostPort | undefined;
  /** The least severe level that is logged. */
  readonly logLevel: LogLevel;
  /** A call that spends this long at the replica is [logged](../monitoring.md#a-slow-call). The default is 1,000. */
  readonly slowCallMillis?: number | undefined;
  /** Resource limits of this replica. */
  readonly limits: ReplicaLimits;
}

const MEBIBYTE = 1_048_576;

/** Limits of a replica whose settings do not give any. */
export const DEFAULT_REPLICA_LIMITS: ReplicaLimits = {
  historyBytesMax: 512 * MEBIBYTE,
  auditBytesMax: 1_024 * MEBIBYTE,
  meshBacklogBytesMax: 64 * MEBIBYTE,
  clientConnectionsMax: 16_384,
  clientBacklogBytesMax: 16 * MEBIBYTE,
  httpConnectionsMax: 1_024,
  httpCommandsMax: 256,
  httpDeadlineMillis: 10_000,
};

const REMEDY = "correct it, or restore the file as `destiny init` wrote it";
const pathShape = z.string().min(1, "must be a path").max(4_096);

function limitShape(name: keyof ReplicaLimits, min: number, max: number): z.ZodType<number> {
  const isSize = name.includes("Bytes");
  const says = `must be a whole number from ${min} to ${max}${isSize ? ', or a size such as "64Mi"' : ""}`;
  const number = z.int(says).min(min, says).max(max, says);
  const usual = DEFAULT_REPLICA_LIMITS[name];
  const shape = usual === undefined ? number : number.default(usual);
  return isSize ? z.preprocess(bytesOf, shape) : shape;
}

function bytesOf(value: unknown): unknown {
  return typeof value === "string" ? readSize(value).bytes : value;
}

const limitsShape = z.strictObject({
  historyBytesMax: limitShape("historyBytesMax", 0, 2 ** 50),
  auditBytesMax: limitShape("auditBytesMax", 0, 2 ** 50),
  cacheBytesMax: limitShape("cacheBytesMax", MEBIBYTE, 8_192 * MEBIBYTE).optional(),
  threads: limitShape("threads", 1, THREADS_MAX).optional(),
  meshBacklogBytesMax: limitShape("meshBacklogBytesMax", 8 * MEBIBYTE, 2_047 * MEBIBYTE),
  clientConnectionsMax: limitShape("clientConnectionsMax", 1, 65_536),
  clientBacklogBytesMax: limitShape("clientBacklogBytesMax", 5 * MEBIBYTE, 1_024 * MEBIBYTE),
  httpConnectionsMax: limitShape("httpConnectionsMax", 1, 65_536),
  httpCommandsMax: limitShape("httpCommandsMax", 1, 4_096),
  httpDeadlineMillis: limitShape("httpDeadlineMillis", 100, 300_000),
} satisfies Record<keyof ReplicaLimits, z.ZodType>);

const ORIGINS_MAX = 64;

/**
 * Returns the origin of an HTTP or HTTPS URL, as browsers send it. The wildcard `*` is returned unchanged.
 * Returns undefined for any other text.
 */
export function originOf(text: string): string | undefined {
  if (text === "*") return text;
  return /^https?:/i.test(text) && URL.canParse(text) ? new URL(text).origin : undefined;
}

const originShape = z
  .string()
  .refine((text) => originOf(text) !== undefined, "must be a web site, such as https://app.example.org, or *")
  .transform((text) => originOf(text) ?? text);

const HOST_NAMES_MAX = 64;

const hostNameShape = z
  .string()
  .regex(
    /^[\w.-]{1,253}$/,
    "must be a host name without scheme, port or wildcard, such as destiny.example.org",
  );

const PROXIES_MAX = 64;

const networkShape = z.string().refine(isNetwork, "must be an IP address, or a network such as 10.0.0.0/8");

const SLOW_CALL_RANGE = "must be a whole number from 0 to 3600000";

/** The schema of `replica.json`. The reference takes ranges and defaults from it. @public */
export const settingsShape: z.ZodType<ReplicaSettings> = z.strictObject({
  format: z.literal([1, SETTINGS_FORMAT], "must be 1 or 2: a later program made this file"),
  id: z
    .int()
    .min(0)
    .max(REPLICAS_MAX - 1)
    .optional(),
  genesis: pathShape,
  listen: z.strictObject({
    mesh: listenAddress,
    client: listenAddress,
    http: listenAddress.nullable(),
    status: listenAddress.nullable().default(null),
  }),
  origins: z.array(originShape).max(ORIGINS_MAX).default([]),
  relayOnly: z.boolean("must be true or false").optional(),
  hostNames: z.array(hostNameShape).max(HOST_NAMES_MAX).optional(),
  trustedProxies: z.array(networkShape).max(PROXIES_MAX).optional(),
  tokenFile: pathShape.optional(),
  withoutTls: z.boolean("must be true or false").optional(),
  refuseOldClients: z.boolean("must be true or false").optional(),
  data: pathShape,
  signer: pathShape,
  signerAddress: hostPort.optional(),
  logLevel: z.enum(["fatal", "error", "warn", "info", "debug", "trace", "silent"]),
  slowCallMillis: z.int(SLOW_CALL_RANGE).min(0, SLOW_CALL_RANGE).max(3_600_000, SLOW_CALL_RANGE).optional(),
  limits: limitsShape.default(DEFAULT_REPLICA_LIMITS),
});

/** The content of a new `replica.json`. */
export function newSettings(
  chosen: Pick<ReplicaSettings, "id" | "listen" | "logLevel" | "origins" | "relayOnly" | "tokenFile">,
): ReplicaSettings {
  const { id, listen, logLevel, origins, relayOnly, tokenFile } = chosen;
  const { genesis, data, signer } = FILES;
  return {
    format: SETTINGS_FORMAT,
    id,
    genesis,
    listen,
    data,
    signer,
    logLevel,
    origins,
    relayOnly: relayOnly ?? (tokenFile === undefined ? true : undefined),
    tokenFile,
    limits: DEFAULT_REPLICA_LIMITS,
  };
}

/** Reads a `replica.json`. Throws {@link ConfigurationError} for anything that is not right in it. */
export function readSettings(file: string): ReplicaSettings {
  const settings = readJsonFile(file, settingsShape, REMEDY);
  const flaw = clearTokenFlaw(settings);
  if (flaw !== undefined) throw new ConfigurationError(`${file}: ${flaw}`);
  return settings;
}

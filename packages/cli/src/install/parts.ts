// What a gateway, a follower and a mirror each need on a server.

import { readFileSync } from "node:fs";
import { readDeliverySettings } from "@destiny/gateway/delivery/settings";
import { readTokenFile } from "@destiny/gateway/http/token-file";
import { readSignInSettings } from "@destiny/gateway/sign-in/settings";
import { readIssuerFile } from "@destiny/node/configuration/issuer-file";
import { readClientId } from "@destiny/node/configuration/key-files";
import { readSealingFile, sealingFileBeside } from "@destiny/node/configuration/sealing-file";
import { toJsonText } from "@destiny/node/files/secret-file";
import { targetOf } from "@destiny/operator/mirror/target";
import { readJson } from "@destiny/system/files/read-json";
import { readText } from "@destiny/system/files/read-text";
import { UsageError } from "../output/failure.ts";
import { PLACES } from "./system.ts";
import type { Settings } from "./unit-settings.ts";
import { UNITS } from "./units.ts";

/** The options of `destiny install` that describe a part. */
export interface PartOptions {
  readonly part: "gateway" | "follower" | "mirror";
  readonly signIn?: string | undefined;
  readonly key?: string | undefined;
  readonly tokenFile?: string | undefined;
  readonly sealingKey?: string | undefined;
  readonly deliver?: string | undefined;
  readonly to?: string | undefined;
  readonly passwordFile?: string | undefined;
}

/** A program that runs beside a cluster. */
export interface Part {
  /** Names its files in `/etc/destiny`. */
  readonly name: string;
  readonly unit: string;
  readonly folder: string;
  readonly alert: string;
  readonly metricsPort: number;
  readonly settings?: Settings;
  readonly defaults?: Settings;
  /** The files in a gateway's folder, by name. */
  readonly files?: Readonly<Record<string, string | Uint8Array>>;
  /** The content of the organisation's file of sealing keys. */
  readonly sealingKeys?: string;
}

/** The follower, which the installation of a replica also sets up. */
export const FOLLOWER: Part = {
  name: "follower",
  unit: UNITS.follower,
  folder: PLACES.history,
  alert: "DestinyFollowerBehind",
  metricsPort: 7105,
};

/** Reads and checks the files that the options name. Throws {@link UsageError} or `ConfigurationError`. */
export function readPart(options: PartOptions): Part {
  const part = readWithoutSealing(options);
  const { signIn, sealingKey = signIn && sealingFileBeside(readSignInSettings(signIn).issuerFile) } = options;
  if (sealingKey === undefined) return part;
  readSealingFile(sealingKey);
  const setting =
    options.part === "mirror"
      ? { DESTINY_MIRROR_SEALING_KEY: PLACES.sealingKey }
      : { DESTINY_GATEWAY_SEALING_KEY: "sealing.key" };
  return {
    ...part,
    sealingKeys: readText(sealingKey, "name a file with sealing keys"),
    settings: { ...part.settings, ...setting },
  };
}

function readWithoutSealing(options: PartOptions): Part {
  if (options.part === "follower") return FOLLOWER;
  if (options.part === "mirror") return mirrorOf(options);
  const { signIn, key, tokenFile, deliver } = options;
  if (signIn !== undefined && deliver !== undefined)
    throw new UsageError(
      "users get no messages: install a further gateway with --key, --token-file and --deliver",
    );
  if (signIn !== undefined && (key ?? tokenFile) === undefined) return signInGateway(signIn);
  if (signIn !== undefined || key === undefined || tokenFile === undefined)
    throw new UsageError(
      "as whom shall the gateway call? Give either --sign-in FILE, or --key FILE and --token-file FILE",
    );
  readClientId(key);
  readTokenFile(tokenFile);
  const files = { "client.key": readFileSync(key), token: readFileSync(tokenFile) };
  if (deliver === undefined) return { ...gatewayNamed("api", 7107), files };
  readDeliverySettings(deliver);
  return {
    ...gatewayNamed("api", 7107),
    files: { ...files, "deliver.json": readFileSync(deliver) },
    settings: { DESTINY_GATEWAY_DELIVER: "deliver.json" },
  };
}

function mirrorOf({ to, passwordFile }: PartOptions): Part {
  const folder = "/var/lib/destiny-mirror";
  if (to !== undefined && targetOf(to).file?.includes("/"))
    throw new UsageError(
      `the mirror can write files only in ${folder}: give --to a name without a folder, or a URL of PostgreSQL`,
    );
  const password = passwordFile && readText(passwordFile, "save the password in it").replace(/[\r\n]+$/, "");
  if (password === "" || /[\r\n]/.test(`${password}${to}`))
    throw new UsageError("--to and the file of --password-file must each have one line");
  return {
    name: "mirror",
    unit: "destiny-mirror.service",
    folder,
    alert: "DestinyMirrorBehind",
    metricsPort: 7104,
    settings: { DESTINY_MIRROR_TO: to, PGPASSWORD: password },
  };
}

function signInGateway(path: string): Part {
  const { issuerFile, clientSecret, usersFile } = readSignInSettings(path);
  readIssuerFile(issuerFile);
  const names = {
    issuerFile: "issuer.key",
    clientSecretFile: "provider.secret",
    // The unit can write only in its own folder, where the default is.
    usersFile: usersFile === false ? false : undefined,
  };
  return {
    ...gatewayNamed("sign-in", 7106),
    defaults: { LISTEN: "127.0.0.1:7090", KEY: "", ACCESS: "--sign-in sign-in.json" },
    files: {
      [names.issuerFile]: readFileSync(issuerFile),
      [names.clientSecretFile]: `${clientSecret}\n`,
      "sign-in.json": toJsonText({ ...(readJson(path, "restore it") as object), ...names }),
    },
  };
}

function gatewayNamed(name: string, metricsPort: number): Part {
  return {
    name: `gateway-${name}`,
    unit: `destiny-gateway@${name}.service`,
    folder: `${PLACES.gateways}/${name}`,
    alert: "DestinyGatewayFailing",
    metricsPort,
  };
}

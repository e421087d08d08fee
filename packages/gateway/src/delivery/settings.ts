import { CHANNEL_NAME } from "@destiny/core/wire/clients/outgoing-messages";
import { readJson } from "@destiny/system/files/read-json";
import { isPrivateUrl } from "@destiny/system/network/private-url";
import { z } from "zod";
import { checkSettings } from "../http/check-settings.ts";

/** Where the messages of one channel go. */
export interface Receiver {
  readonly url: string;
  /** Each signs every request, so that a secret can be replaced without a pause. */
  readonly secrets: readonly string[];
  readonly timeoutMillis: number;
}

/** The file of `destiny gateway --deliver`: the receiver of each channel. */
export type DeliverySettings = ReadonlyMap<string, Receiver>;

const PREFIX = "whsec_";
/** Standard Webhooks asks for these sizes. */
const SECRET_BYTES = { min: 24, max: 64 } as const;
const SECRET_RULE = `must be ${PREFIX} and ${SECRET_BYTES.min} to ${SECRET_BYTES.max} random bytes in base64, or a list of such texts: echo ${PREFIX}$(openssl rand -base64 32)`;
const TIMEOUT_RULE = "must be a number from 0.1 to 300";

const RECEIVER = z
  .strictObject({
    url: z.string().refine(isWebAddress, "must be an https:// address without a user or password"),
    secret: z.custom<string | string[]>(areSecrets, SECRET_RULE),
    timeoutSeconds: z.number(TIMEOUT_RULE).min(0.1, TIMEOUT_RULE).max(300, TIMEOUT_RULE).default(15),
    withoutTls: z.boolean().default(false),
  })
  .refine(({ url, withoutTls }) => withoutTls || !isWebAddress(url) || isPrivateUrl(new URL(url)), {
    path: ["url"],
    error:
      'would let messages cross the network in clear: use https://, or set "withoutTls" if the network encrypts',
  });
const FILE = z
  .record(z.string(), RECEIVER)
  .refine(
    (file) => Object.keys(file).length > 0 && Object.keys(file).every((name) => CHANNEL_NAME.test(name)),
    'must have a member for each channel, such as { "erp": { "url": …, "secret": … } }',
  );

/** Throws `ConfigurationError`, whose message has no secret. */
export function readDeliverySettings(path: string): DeliverySettings {
  const json = readJson(path, "--deliver takes a file with the url and the secret of each channel");
  const receivers = Object.entries(checkSettings(FILE, json, path)).map(
    ([channel, { url, secret, timeoutSeconds }]) =>
      [channel, { url, secrets: [secret].flat(), timeoutMillis: Math.ceil(timeoutSeconds * 1_000) }] as const,
  );
  return new Map(receivers);
}

function isWebAddress(text: string): boolean {
  const url = URL.parse(text);
  return url !== null && /^https?:$/.test(url.protocol) && url.username + url.password === "";
}

function areSecrets(given: unknown): boolean {
  const secrets = [given].flat();
  return secrets.length > 0 && secrets.every(isSecret);
}

function isSecret(text: unknown): boolean {
  if (typeof text !== "string" || !text.startsWith(PREFIX)) return false;
  const bytes = Buffer.from(text.slice(PREFIX.length), "base64");
  const isExact = PREFIX + bytes.toString("base64") === text;
  return isExact && bytes.length >= SECRET_BYTES.min && bytes.length <= SECRET_BYTES.max;
}

import { dirname, resolve } from "node:path";
import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import { USER_SIZES } from "@destiny/core/wire/clients/user-id";
import { readJson } from "@destiny/system/files/read-json";
import { readText } from "@destiny/system/files/read-text";
import { isPrivateUrl } from "@destiny/system/network/private-url";
import { z } from "zod";
import { checkSettings } from "../http/check-settings.ts";
import { knownUsersPath } from "./known-users.ts";
import { proxyFor } from "./provider-fetch.ts";

/** A claim's name, names with dots between them, or a list of names. */
export type ClaimPath = string | readonly string[];

/** The file of `destiny gateway --sign-in`, with its defaults (docs/reference/user-details.md). */
export interface SignInSettings {
  readonly issuerFile: string;
  readonly usersFile: string | false;
  readonly provider: string;
  /** From `HTTPS_PROXY`. */
  readonly proxy: string | undefined;
  readonly clientId: string;
  readonly clientSecret: string;
  readonly pages: readonly string[];
  /** For each role, the groups that have it. */
  readonly roles: Readonly<Record<string, readonly string[]>>;
  readonly allowWithoutRole: boolean;
  readonly claims: { readonly subject: ClaimPath; readonly groups: ClaimPath; readonly name: ClaimPath };
  /** The claims that take the place of `claims` in a bearer token that has them. */
  readonly bearerClaims: {
    readonly subject?: ClaimPath | undefined;
    readonly groups?: ClaimPath | undefined;
  };
  /** The value of `prompt` after a sign-out. */
  readonly promptAgain: string;
  readonly checkLoginTime: boolean;
  readonly providerLogout: boolean;
  readonly scopes: readonly string[];
  readonly parameters: Readonly<Record<string, string>>;
  readonly userInfo: boolean;
  readonly audience?: string | undefined;
  readonly certificateSeconds: number;
  readonly sessionSeconds: number;
  readonly bearerUsersMax: number;
}

const STANDARD = { scopes: ["openid", "profile", "offline_access"], parameters: {}, promptAgain: "login" };
/** Google refuses the scope `offline_access`, gives a refresh token only with a consent, and has no `prompt=login`. */
const GOOGLE = {
  scopes: ["openid", "profile", "email"],
  parameters: { access_type: "offline", prompt: "consent" },
  promptAgain: "select_account",
};

const TEXT = z.string().min(1, "must not be empty");
const ADDRESS = z
  .string()
  .refine(isSafeAddress, "must be an https:// address without ? or #; http:// is only for this machine");
const CLAIM = z.union([TEXT, z.array(TEXT).min(1)], "must be a claim's name, or a list of nested names");
const between = (min: number, max: number) => {
  const message = `must be a whole number from ${min} to ${max}`;
  return z.int(message).min(min, message).max(max, message);
};
const FILE = z.strictObject({
  issuerFile: TEXT,
  usersFile: z.union([TEXT, z.literal(false)], "must be a path, or false").optional(),
  provider: ADDRESS.refine((text) => !text.includes("/.well-known/"), "must end before /.well-known/"),
  clientId: TEXT,
  clientSecretFile: TEXT,
  pages: z.array(ADDRESS.transform((text) => new URL(text).href)).default([]),
  roles: z.record(z.string(), z.array(TEXT, "must be a list of the groups that have this role")),
  allowWithoutRole: z.boolean().default(false),
  claims: z
    .strictObject({
      subject: CLAIM.default("sub"),
      groups: CLAIM.default("groups"),
      name: CLAIM.default("name"),
    })
    .prefault({}),
  bearerClaims: z.strictObject({ subject: CLAIM.optional(), groups: CLAIM.optional() }).default({}),
  checkLoginTime: z.boolean().default(true),
  providerLogout: z.boolean().default(false),
  scopes: z
    .array(TEXT)
    .refine((scopes) => scopes.includes("openid"), 'must include "openid"')
    .optional(),
  parameters: z.record(z.string(), z.string()).default({}),
  userInfo: z.boolean().default(false),
  audience: TEXT.optional(),
  certificateSeconds: between(5, 86_400).default(900),
  sessionSeconds: between(5, 7_776_000).default(43_200),
  bearerUsersMax: between(1, 4_096).default(256),
});

/** Reads the settings and the client secret. Paths are relative to the file. Throws `ConfigurationError`. */
export function readSignInSettings(path: string): SignInSettings {
  const json = readJson(path, "--sign-in takes the file with the identity provider's settings");
  const data = checkSettings(FILE, json, path);
  const mistakes = contradictionsIn(data);
  if (mistakes.length > 0) throw new ConfigurationError(`${path}: ${mistakes.join("; ")}`);

  const { issuerFile, clientSecretFile, usersFile = knownUsersPath(issuerFile), ...rest } = data;
  const secretPath = resolve(dirname(path), clientSecretFile);
  const remedy = "save the client secret from the identity provider in it";
  const clientSecret = readText(secretPath, remedy).trim();
  if (clientSecret === "") throw new ConfigurationError(`${secretPath} is empty: ${remedy}`);
  const usual = new URL(data.provider).hostname === "accounts.google.com" ? GOOGLE : STANDARD;
  return {
    ...rest,
    clientSecret,
    issuerFile: resolve(dirname(path), issuerFile),
    usersFile: usersFile !== false && resolve(dirname(path), usersFile),
    proxy: proxyFor(data.provider),
    scopes: data.scopes ?? usual.scopes,
    parameters: { ...usual.parameters, ...data.parameters },
    promptAgain: usual.promptAgain,
    checkLoginTime: data.checkLoginTime && usual !== GOOGLE,
  };
}

function contradictionsIn({ pages, audience, roles, allowWithoutRole }: z.infer<typeof FILE>): string[] {
  const mistakes: string[] = [];
  if (pages.length === 0 && audience === undefined)
    mistakes.push('give "pages" for browsers, "audience" for bearer tokens, or both');
  if (Object.values(roles).flat().length === 0 && !allowWithoutRole)
    mistakes.push('"roles" names no group, so nobody could sign in: name one, or set "allowWithoutRole"');
  const names = Object.keys(roles);
  const { rolesMax, roleBytesMax } = USER_SIZES;
  if (names.some((name) => name === "" || Buffer.byteLength(name) > roleBytesMax) || names.length > rolesMax)
    mistakes.push(`"roles" can have ${rolesMax} roles, each with a name of 1 to ${roleBytesMax} bytes`);
  return mistakes;
}

function isSafeAddress(text: string): boolean {
  return URL.canParse(text) && !/[?#]/.test(text) && isPrivateUrl(new URL(text));
}

// What `destiny dev` adds to Vite's server.

import type { IncomingMessage, RequestListener } from "node:http";
import { readClusterFile } from "@destiny/client/cluster-file";
import { Issuer } from "@destiny/client/users/issuer";
import { errorText } from "@destiny/core/kernel/thrown";
import type { ServiceFacts } from "@destiny/gateway/backend/service-facts";
import { type Answer, errorAnswer, json, TEXT_TYPE } from "@destiny/gateway/http/answer";
import { HttpError } from "@destiny/gateway/http/http-error";
import { pathOf } from "@destiny/gateway/http/target";
import { signInRefused } from "@destiny/gateway/sign-in/identity-provider";
import { SignInRoutes } from "@destiny/gateway/sign-in/sign-in-routes";
import { readIssuerFile } from "@destiny/node/configuration/issuer-file";
import { devOpeners } from "./dev-openers.ts";
import { isLocalRequest } from "./local-request.ts";
import { MadeUpUsers } from "./made-up-users.ts";

/** The path below which the routes are mounted. */
export const DEV_PATH = "/@destiny";
/** How long a made-up user stays signed in. */
export const SESSION_MILLIS: number = 30 * 86_400_000;
const CERTIFICATE_MILLIS = 900_000;
const ASKING_MILLIS = 30_000;
const NOT_LOCAL =
  "Development keys and users are given only to a page at localhost, on the machine that runs the cluster.";

/** What the routes need of a running cluster. */
export interface DevOffer {
  /** A page gets these. `keys` has the seed of each organisation's listed key. */
  readonly forPage: { readonly cluster: object; readonly gateways: readonly string[]; readonly keys: object };
  readonly clusterFile: string;
  /** By organisation. */
  readonly issuerFiles: Readonly<Record<string, string>>;
  readonly pages: readonly string[];
}

/** Serves `/dev`, and each organisation's sign-in routes below `/users/NAME`. Requests wait for the offer. */
export function devRoutes(offered: Promise<DevOffer>): RequestListener {
  const answer = async (request: IncomingMessage): Promise<Answer> =>
    isLocalRequest(request.socket.remoteAddress, request.headers)
      ? route(request, await offered)
      : { status: 403, headers: TEXT_TYPE, body: NOT_LOCAL };
  return async (request, response) => {
    const { status, headers, body } = await answer(request).catch((error: unknown) =>
      errorAnswer(error instanceof HttpError ? error : new HttpError(500, "internal", errorText(error))),
    );
    response.writeHead(status, { ...headers, "Cache-Control": "no-store" }).end(body);
  };
}

function route(request: IncomingMessage, offer: DevOffer): Answer | Promise<Answer> {
  const path = pathOf(request);
  const names = Object.keys(offer.forPage.keys);
  const baseOf = (name: string): string => `/users/${encodeURIComponent(name)}`;
  if (/^\/dev\/?$/.test(path))
    return json({
      ...offer.forPage,
      signIn: Object.fromEntries(names.map((name) => [name, DEV_PATH + baseOf(name)])),
    });
  const organisation = names.find((name) => path.startsWith(`${baseOf(name)}/`));
  if (organisation === undefined)
    throw new HttpError(404, "no-such-path", `${DEV_PATH}/dev lists the addresses for signing in.`);
  request.url = request.url?.slice(baseOf(organisation).length);
  return signInRoutesOf(organisation, offer).answer(request);
}

/** The issuer's file is read for each request, because a developer may have replaced its key. */
function signInRoutesOf(
  organisation: string,
  { issuerFiles, clusterFile, pages, forPage }: DevOffer,
): SignInRoutes {
  const file = issuerFiles[organisation];
  if (file === undefined)
    throw signInRefused(`The cluster has no issuer for ${organisation}: start destiny dev again.`);
  const options = {
    provider: new MadeUpUsers(organisation, pages, () => askRoles(forPage.gateways)),
    issuer: () => issuerOf(file, clusterFile),
    secret: readIssuerFile(file).userSecret,
    pages,
    certificateMillis: CERTIFICATE_MILLIS,
    sessionMillis: SESSION_MILLIS,
    openers: devOpeners(clusterFile, Reflect.get(forPage.keys, organisation)),
  };
  return new SignInRoutes(options);
}

/** The issuer of a file, for the cluster of a `client.json`. */
export function issuerOf(file: string, clusterFile: string): Issuer {
  const { cluster } = readClusterFile(clusterFile, "start destiny dev again");
  return new Issuer({ cluster, ...readIssuerFile(file) });
}

/** The roles that the running service declares. An edit can change them. */
export async function askRoles(gateways: readonly string[]): Promise<readonly string[]> {
  const ask = async (url: string): Promise<ServiceFacts> => {
    const response = await fetch(`${url}/call`, { signal: AbortSignal.timeout(ASKING_MILLIS) });
    const facts = (await response.json()) as ServiceFacts;
    return response.ok ? facts : Promise.reject(facts);
  };
  const { roles = [] } = await Promise.any(gateways.map(ask)).catch((cause: unknown) => {
    throw new Error("no replica answers the request for the service's roles", { cause });
  });
  return roles;
}

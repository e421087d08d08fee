import { EpochFollower } from "@destiny/client/epochs/epoch-follower";
import { pagesOfGateway } from "@destiny/client/epochs/gateway-pages";
import { type AnyProof, proofHolds } from "@destiny/client/evidence/proof";
import type { VerifiedReceipt } from "@destiny/client/evidence/receipt";
import type { SigningKey } from "@destiny/client/keys/signing-key";
import { mayLackHostKeys } from "@destiny/client/reads/unanimous/missing-host-keys";
import { checkDisclosure, type VerifiedDisclosure } from "@destiny/client/sealed/disclosure";
import type { KeyOpener } from "@destiny/client/sealed/key-opener";
import { bareToken, hasTokenCharacters } from "@destiny/client/token-text";
import { isPrivateUrl } from "@destiny/system/network/private-url";
import type { CommonOptions } from "../common-options.ts";
import type { Connection } from "../connection.ts";
import { DestinyError } from "../errors.ts";
import { CONNECT_OPTIONS, checkConnectOptions, openConnection } from "../open-connection.ts";
import { fetchCluster, parseCluster } from "../parse-cluster.ts";
import { openReceipt, type ReceiptOptions, rethrowInvalid } from "../receipt.ts";
import { GatewayLinks } from "./gateway-links.ts";

const NO_HOST_KEYS =
  "client.json has no hostKeys, so every read takes a slot: if a version before 0.6.0 has saved the file, replace it with the administrator's copy";

/**
 * Which cluster: what its `client.json` holds, or the address of that file. The page trusts it, and nothing
 * else.
 */
export type ClusterSource = string | URL | object;

/** What `connect` must be told in a browser. */
export interface ConnectOptions extends CommonOptions {
  /**
   * Addresses of HTTP gateways of the cluster, one or several. None is trusted: it can only delay calls or
   * make them fail. With several, the connection outlives the loss of some.
   */
  readonly gateways: string | readonly string[];
  /**
   * The client's key: the 32 bytes of an Ed25519 seed, or a public key with a signing function.
   * The secret never leaves the browser. Pages may share a key.
   * Without it, the client makes one of its own, for clusters that admit anyone.
   */
  readonly key?: Uint8Array | SigningKey;
  /** The bearer token, for gateways that demand one. */
  readonly token?: string;
}

/**
 * Connects to a cluster through its gateways. Rejects with a `DestinyError` if it cannot be reached in time.
 */
export function connect(source: ClusterSource, options: ConnectOptions): Promise<Connection> {
  return connectWith(source, options);
}

/** As {@link connect}, for a signed-in page whose gateway gives the keys of sealed values. */
export async function connectWith(
  source: ClusterSource,
  options: ConnectOptions,
  opener?: KeyOpener,
): Promise<Connection> {
  checkConnectOptions(options, CONNECT_OPTIONS);
  const { gateways, key, token: given, ...common } = options;
  const token = given === undefined || given === null ? undefined : tokenOf(given);
  const cluster = await describeCluster(source);
  const epochs = new EpochFollower(cluster);
  if (!(await provesReplies(epochs, gateways, token))) {
    throw new DestinyError(
      "NO_PROOF",
      "this cluster answers without certificates, so that a page would have to trust its gateway: connect from Node, or create a cluster without --replies plain",
    );
  }
  if (options.fastReads === true && mayLackHostKeys(cluster)) options.onWarning?.(NO_HOST_KEYS);
  const links = new GatewayLinks(addressesOf(gateways), epochs, token);
  return openConnection({ cluster, links, key, opener }, common);
}

/**
 * Whether a proof holds, offline: nobody need be trusted, and no replica is asked. Accepts the proof of
 * `withProof()`, the output of `destiny get --proof`, the result of `replyToJson`, and
 * `{ key, value, entryProof }` with the body of `GET /proof/KEY`.
 */
export async function verifyProof(proof: AnyProof, source: ClusterSource): Promise<boolean> {
  return proofHolds(proof, await describeCluster(source));
}

/**
 * What a disclosure of `db.disclose` proves, offline: the content of one sealed value in a receipt. Rejects with
 * `BAD_RECEIPT` if anything in the disclosure was changed.
 */
export async function verifyDisclosure(
  disclosure: unknown,
  source: ClusterSource,
): Promise<VerifiedDisclosure> {
  return checkDisclosure(disclosure, await describeCluster(source)).catch(rethrowInvalid);
}

/**
 * What a receipt of `withReceipt()` proves, offline: who asked what, when, and what came of it. Rejects with
 * a `DestinyError` of the code `BAD_RECEIPT` if anything in the receipt was changed, or if the receipt is of
 * another cluster.
 */
export async function verifyReceipt(
  receipt: unknown,
  source: ClusterSource,
  options?: ReceiptOptions,
): Promise<VerifiedReceipt> {
  return openReceipt(receipt, await describeCluster(source), options);
}

/**
 * Whether replies have certificates. A cluster with plain replies may have got certificates in a later epoch.
 */
async function provesReplies(
  epochs: EpochFollower,
  gateways: ConnectOptions["gateways"],
  token?: string,
): Promise<boolean> {
  const proves = (): boolean => epochs.cluster.replyScheme.kind !== "plain";
  for (const url of proves() ? [] : addressesOf(gateways))
    if (!proves()) await epochs.look(url, pagesOfGateway(url, token));
  return proves();
}

async function describeCluster(source: ClusterSource): ReturnType<typeof fetchCluster> {
  if (source instanceof URL) return fetchCluster(source);
  return typeof source === "string" ? fetchCluster(toUrl(source)) : parseCluster(source, "the object");
}

/** A token that a header cannot hold would make every gateway seem unreachable. */
function tokenOf(given: unknown): string {
  if (typeof given === "string") {
    // The gateway removes `TOKEN=` and quotation marks itself, so a token that has them is sent as it is.
    const token = [given.trim(), bareToken(given)].find(hasTokenCharacters);
    if (token !== undefined) return token;
  }
  throw new DestinyError("BAD_CONFIGURATION", 'the option "token" must be one token of ASCII without spaces');
}

function addressesOf(gateways: ConnectOptions["gateways"] | undefined): readonly string[] {
  const list = typeof gateways === "string" ? [gateways] : (gateways ?? []);
  if (list.length > 0) return list.map(gatewayAddressOf);
  throw new DestinyError(
    "NO_CLUSTER",
    'through which gateway? Pass the HTTP address of a replica, as in { gateways: "http://localhost:7102" }',
  );
}

/**
 * The absolute address of a gateway. Throws if calls and tokens would go to another machine in clear. A page that
 * has itself come in clear may use its own host, because whoever could read its calls could also change the page.
 */
export function gatewayAddressOf(gateway: string): string {
  const url = toUrl(gateway);
  const { location } = globalThis as { readonly location?: URL };
  const isPagesHost = location?.protocol === url.protocol && location.hostname === url.hostname;
  if (isPrivateUrl(url) || isPagesHost) return url.href;
  throw new DestinyError(
    "BAD_CONFIGURATION",
    `calls to the gateway ${url.origin} would travel in clear: serve it with TLS, and pass its https:// address`,
  );
}

/** An address as the page would read it: relative to itself. */
function toUrl(address: string): URL {
  const { location } = globalThis as { readonly location?: { readonly href: string } };
  if (URL.canParse(address, location?.href)) return new URL(address, location?.href);
  throw new DestinyError(
    "BAD_CONFIGURATION",
    `${address} is no address: pass one such as https://example.org/client.json`,
  );
}

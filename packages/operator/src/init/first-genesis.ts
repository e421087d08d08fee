import type { Parameters } from "@destiny/core/parameters";
import type { ServiceId } from "@destiny/core/service/interface/service";
import type { Json } from "@destiny/core/service/values/canonical-json";
import { withNames } from "@destiny/node/genesis/client-names";
import { anyoneExcept } from "@destiny/node/genesis/client-policy";
import { foundingTermsOf } from "@destiny/node/genesis/founding-data";
import {
  type ClientNames,
  GENESIS_FORMAT,
  type Genesis,
  type GenesisAccessRule,
  type GenesisClientPolicy,
  type IssuingKeys,
} from "@destiny/node/genesis/genesis";
import { firstHistory, type HistoryChoice } from "@destiny/node/genesis/history-readers";
import { checkIssuerNames, withIssuers } from "@destiny/node/genesis/issuers";
import { pinnedDigestOf } from "./pinned-program.ts";

/** The name of a cluster whose plan has none. */
export const DEFAULT_NAME = "destiny";

/**
 * The settings of a new cluster that do not depend on how its keys are made: its service, its data and its
 * clients.
 */
export interface ClusterTerms {
  readonly name?: string | undefined;
  /** The id of the replicated service. If given, replicas refuse to start with any other service. */
  readonly service?: ServiceId | undefined;
  /**
   * The service's program, which is recorded in each replica's folder. The default is the built-in key-value
   * store.
   */
  readonly program?: string | undefined;
  /** Whether `program` runs outside its realm, as `describeFirstProgram` tells. */
  readonly isOutsideRealm?: boolean | undefined;
  /** Whether the versions in `program` share their globals, as `describeFirstProgram` tells. */
  readonly sharesGlobals?: boolean | undefined;
  /** Whether the genesis names the digest of `program`, so that no replica starts with other code. */
  readonly pinProgram?: boolean | undefined;
  /** The value that the service's function `initial` gets. The genesis holds this value. */
  readonly founding?: Json | undefined;
  /**
   * Who may submit: anyone, or the default client, the gateways and these Ed25519 keys in hex; no
   * further key if absent.
   */
  readonly admission?: "anyone" | readonly string[] | undefined;
  /** Who reads the history; only the administrators if absent. */
  readonly history?: HistoryChoice | undefined;
  /** The names under which the service knows keys. */
  readonly clientNames?: ClientNames | undefined;
  /** The organisations that certify keys by themselves, with their issuing keys. */
  readonly issuers?: IssuingKeys | undefined;
  /** The keys for which writers seal values. */
  readonly sealingKeys?: Genesis["sealingKeys"];
  /** The keys, in hex, that a cluster which admits anyone excludes. */
  readonly removedClients?: readonly string[] | undefined;
  /**
   * Access rules of the key-value store, as `readAccessFile` returns them. Without them, every client may
   * read and write every key.
   */
  readonly access?: readonly GenesisAccessRule[] | undefined;
  readonly parameters?: Partial<Parameters> | undefined;
}

/** What the dealer or the founders' cards add to the terms. */
interface Founded
  extends Pick<Genesis, "protocol" | "replicas" | "schemes" | "administrators" | "start" | "protocolFile"> {
  readonly parameters: Parameters;
  /** The keys that a list of admitted clients begins with, such as those of the gateways. */
  readonly ownClients: readonly string[];
}

/**
 * The description of a new cluster, whoever has made its keys. The caller adds the access rules, which name
 * keys. Throws `ConfigurationError`.
 */
export function firstGenesis(terms: ClusterTerms, { ownClients, ...founded }: Founded): Genesis {
  const { name = DEFAULT_NAME, admission: admitted = [], service, program } = terms;
  const keys: GenesisClientPolicy =
    admitted === "anyone"
      ? anyoneExcept(terms.removedClients)
      : { type: "list", clients: [...new Set([...ownClients, ...admitted])] };
  const genesis: Genesis = {
    format: GENESIS_FORMAT,
    name,
    ...founded,
    ...foundingTermsOf(terms.founding, founded.parameters),
    service: service && { name: service.name, version: service.version },
    programDigest: terms.pinProgram && program ? pinnedDigestOf(program) : undefined,
    history: firstHistory(terms.history),
    sealingKeys: terms.sealingKeys,
    admission: withIssuers(withNames(keys, terms.clientNames), terms.issuers),
  };
  checkIssuerNames(genesis.admission);
  // The cluster's identity is the digest of a JSON text, which has no undefined members.
  return Object.fromEntries(Object.entries(genesis).filter(([, value]) => value !== undefined)) as never;
}

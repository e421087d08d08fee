import { chmodSync, existsSync } from "node:fs";
import { resolve } from "node:path";
import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import type { FaultModel } from "@destiny/core/kernel/fault-model";
import type { SchemeKeys } from "@destiny/crypto/certificates/keys";
import { CLUSTER_FILES } from "@destiny/node/configuration/cluster-files";
import { faultsOf } from "@destiny/node/genesis/check-genesis";
import type { Genesis } from "@destiny/node/genesis/genesis";
import { auditorServersFor } from "@destiny/node/genesis/history-readers";
import { parseGenesis } from "@destiny/node/genesis/read-genesis";
import type { EpochStart } from "@destiny/runtime/program/epoch-terms";
import { fitsList, withSeats } from "../changes/seats.ts";
import type { InheritedPlan } from "../export/inherited-plan.ts";
import type { RestoredExport } from "../export/restore.ts";
import { openExport, termsAfter } from "../export/restore.ts";
import type { RestoreDecisions } from "../export/restore-decisions.ts";
import { resolveAccessRules } from "../init/access-file.ts";
import { type ClusterTerms, firstGenesis } from "../init/first-genesis.ts";
import { plannedParameters, writePublicFiles } from "../init/init-cluster.ts";
import { checkEmpty, writeNewFolder } from "../init/new-folder.ts";
import { type ExportChoice, verifyState } from "./first-state.ts";
import { administratorsIn, checkShareKeys, type Founder, readFounders } from "./founding-cards.ts";
import { withOrganisations } from "./organisations.ts";
import { recordsOfFounders } from "./owners.ts";
import { checkFoundersSigners } from "./trusted-signers.ts";

/**
 * The specification of a cluster that is founded from cards. If it lists the admitted clients, the gateways'
 * keys are added to the list, but no default client is made.
 */
export interface AssemblyPlan extends ClusterTerms, Pick<RestoreDecisions, "keepKeys" | "dropKeys"> {
  /** The paths of the founding cards. Replica i has the card at index i. */
  readonly cards: readonly string[];
  /** The folder to create. An existing folder must be empty. */
  readonly directory: string;
  /**
   * How many of the cards' administrators must approve a change. If absent, n − f of them, or all if there
   * are fewer.
   */
  readonly threshold?: number | undefined;
  /**
   * The export whose state the cluster begins with. The terms then follow from the export, as in
   * `restoreCluster`.
   */
  readonly from?: ExportChoice | undefined;
}

/** A cluster whose public files were written. */
export interface AssembledCluster {
  readonly directory: string;
  readonly genesis: Genesis;
  /** The export that the cluster begins with. */
  readonly from: RestoredExport | undefined;
}

type Founders = readonly [Founder, ...Founder[]];

/**
 * Writes `genesis.json` and `client.json` for the plan's cards. Reads no secret and uses no randomness, so
 * equal plans give equal bytes; with an export, they must name `restoredAt` for that.
 * Throws {@link ConfigurationError} or `ExportError`, and then leaves no files.
 */
export async function assembleCluster(
  plan: AssemblyPlan,
  log: (line: string) => void = () => undefined,
): Promise<AssembledCluster> {
  const directory = resolve(plan.directory);
  checkEmpty(directory);
  const founders = readFounders(plan.cards);
  await checkShareKeys(founders);
  const opened = plan.from && (await openExport(plan.from));
  const chosen = { ...plan, ...choicesOnCards(founders) };
  const terms = opened && (await termsAfter(opened.from, chosen, log, plan.from?.file));
  const threshold = plan.threshold ?? (opened && thresholdAfter(opened.from, founders));
  const genesis = genesisOf(
    founders,
    withOrganisations({ ...plan, ...terms, threshold }, founders, plan.issuers),
    opened?.at,
  );
  if (opened !== undefined) await verifyState(opened);
  const isNew = !existsSync(directory);
  await writeNewFolder(directory, CLUSTER_FILES.genesis, (draft) => writePublicFiles(draft, genesis));
  // The folder has no secret, and signers and replicas that run under other users read the genesis.
  if (isNew) chmodSync(directory, 0o755);
  return { directory, genesis, from: opened?.from };
}

/** What the cards say takes the place of the exported cluster's settings, as an option does. */
function choicesOnCards(founders: Founders): InheritedPlan {
  const administrators = { keys: administratorsIn(founders), threshold: 0 };
  return { protocol: founders[0].protocol, replicas: founders.length, administrators };
}

/** The exported cluster's threshold, or a higher later one, if the cards have as many administrators. */
function thresholdAfter({ genesis, later }: RestoredExport, founders: Founders): number | undefined {
  const { length } = administratorsIn(founders);
  const thresholds = [genesis, ...later.epochs.slice(-1)].flatMap(({ administrators }) =>
    administrators?.keys.length === length ? administrators.threshold : [],
  );
  return thresholds.length === 0 ? undefined : Math.max(...thresholds);
}

function genesisOf(founders: Founders, plan: AssemblyPlan, start: EpochStart | undefined): Genesis {
  const [{ protocol }] = founders;
  const parameters = plannedParameters(protocol, founders.length, plan);
  const faults = faultsOf(protocol, founders.length, parameters.slowReplicas);
  const seats = founders.map(({ seat }) => seat);
  const withoutMembers = firstGenesis(
    { ...plan, pinProgram: plan.pinProgram !== false },
    {
      protocol,
      parameters,
      start,
      replicas: [],
      schemes: emptySchemes(founders[0], faults),
      administrators: administratorsFor(founders, faults, plan.threshold),
      ownClients: seats.map(({ gatewayKey }) => gatewayKey),
    },
  );
  const genesis = withSeats(withoutMembers, seats);
  const access = plan.access && resolveAccessRules(plan.access, genesis, refuseDefaultClient);
  const auditorServers = auditorServersFor(
    founders.flatMap(({ organisation, seat }) =>
      organisation ? [[organisation.auditor, seat.member] as const] : [],
    ),
  );
  const organisations = recordsOfFounders(genesis, founders);
  const whole = parseGenesis(
    JSON.parse(JSON.stringify({ ...genesis, access, auditorServers, organisations })),
  );
  checkFoundersSigners(whole);
  checkHasCallers(plan);
  return whole;
}

function checkHasCallers({ admission, issuers = {} }: AssemblyPlan): void {
  if (admission !== undefined || Object.keys(issuers).length > 0) return;
  throw new ConfigurationError(
    "no key could call this cluster: list the ids of its clients with --clients FILE, make the cards with --organisation, or admit every key with --anyone",
  );
}

function emptySchemes({ scheme, seat, protocol }: Founder, faults: FaultModel): Genesis["schemes"] {
  const hasFastPath = seat.fastKey !== null;
  if (scheme === "list" && !fitsList(faults.n, hasFastPath ? faults.fastQuorum : faults.quorum)) {
    throw new ConfigurationError(
      `lists of signatures are too long for ${faults.n} replicas of ${protocol}: make all cards with --certificates multisig`,
    );
  }
  const empty: SchemeKeys =
    scheme === "list"
      ? { kind: scheme, threshold: 0, keys: [] }
      : { kind: scheme, threshold: 0, members: [] };
  return { commits: empty, replies: empty, fast: hasFastPath ? empty : undefined };
}

function administratorsFor(
  founders: Founders,
  faults: FaultModel,
  threshold: number | undefined,
): Genesis["administrators"] {
  const keys = administratorsIn(founders);
  if (threshold !== undefined && threshold > keys.length)
    throw new ConfigurationError(
      `--threshold is ${threshold}, and the cards name ${keys.length} administrators`,
    );
  if (keys.length > 0) return { keys, threshold: threshold ?? Math.min(faults.available, keys.length) };
  if (!founders.some(({ seat }) => seat.signer.external)) return undefined;
  throw new ConfigurationError(
    "external signers need administrators, who approve a new signer, and no card names one: make the cards with --admin KEY_ID",
  );
}

function refuseDefaultClient(): never {
  throw new ConfigurationError(
    `the access rules name "${CLUSTER_FILES.clientKey}", and destiny assemble makes no key: write the id that destiny key new prints`,
  );
}

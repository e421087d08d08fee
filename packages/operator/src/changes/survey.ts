import { dirname, join } from "node:path";
import { setTimeout } from "node:timers/promises";
import type { ClusterDescription } from "@destiny/client/cluster-description";
import { readClusterFile } from "@destiny/client/cluster-file";
import type { MachineReport } from "@destiny/client/epochs/epoch-messages";
import { present } from "@destiny/core/kernel/invariant";
import { decodeJson } from "@destiny/core/service/values/canonical-json";
import { toHex } from "@destiny/core/wire/hex";
import { readReconfiguration } from "@destiny/core/wire/members/reconfiguration";
import { Reader } from "@destiny/core/wire/reader";
import { digestOf } from "@destiny/crypto/hash/sha256";
import { CLUSTER_FILES } from "@destiny/node/configuration/cluster-files";
import { faultsOfGenesis } from "@destiny/node/genesis/check-genesis";
import { describeCluster } from "@destiny/node/genesis/describe-cluster";
import { memberOf } from "@destiny/node/genesis/epoch";
import { clusterOf, type Genesis } from "@destiny/node/genesis/genesis";
import { parseGenesis, parseIdentity, readGenesis } from "@destiny/node/genesis/read-genesis";
import { VerifiedEpochs } from "@destiny/node/genesis/verified-epochs";
import { isThere } from "@destiny/system/files/read-text";
import { type AddressConflict, agreeOnAddresses } from "./agreed-addresses.ts";
import { type Answer, agreeingReports, askMachine, extendChain, type Machine } from "./ask-machine.ts";
import { ChangeError, nameReplicas } from "./change-error.ts";
import type { Basis } from "./draft.ts";
import { type Proposal, proposalOf } from "./proposal.ts";
import type { KeylessPorts } from "./review/open-settings.ts";

/**
 * How often the members are asked before the survey gives up. Their reports differ for a moment while a
 * change executes or an epoch begins.
 */
const ATTEMPTS_MAX = 8;
const RETRY_PAUSE_MILLIS = 500;
const REMEDY = "name the folder of a cluster with --dir, or its client.json with --connect";

/** A running cluster, as its verified handovers and f + 1 of its members describe it. */
export interface Survey extends Basis {
  /**
   * The `client.json` that the survey began with. Keys and replicas' folders are looked for beside that file.
   */
  readonly clientFile: string;
  /** The cluster's identity, in hex. */
  readonly cluster: string;
  readonly current: Genesis;
  /** The number of changes that the present epoch has accepted. */
  readonly serial: number;
  readonly pending: Proposal | null;
  /** Why the conversion of the last change has failed, as one member reports it; null if none has. */
  readonly failure: string | null;
  /** The name of the service, which a genesis need not have. */
  readonly serviceName: string | undefined;
  /** The numbers of the members that do not answer. */
  readonly silent: readonly number[];
  readonly keylessPorts?: KeylessPorts;
  /** The addresses of epoch 0 that differ among the files. */
  readonly addressConflicts?: readonly AddressConflict[];
  /** The programs of the members that answer. */
  readonly programs?: readonly (Pick<
    MachineReport,
    "services" | "loadedDigest" | "effects" | "outsideRealm" | "sharingGlobals" | "needingRaise" | "flaws"
  > & { readonly member: number })[];
}

/**
 * Finds the present epoch of the cluster that a `client.json` of any epoch describes. Throws
 * {@link ChangeError} if too few members answer. `known`
 * stands in for the file's content.
 */
export async function surveyCluster(
  clientFile: string,
  signal?: AbortSignal,
  known: ClusterDescription = readClusterFile(clientFile, REMEDY),
): Promise<Survey> {
  const first = await askAll(machinesOf(known), 0, signal);
  const genesis = readLocalGenesis(clientFile, known) ?? genesisFromAnswers(known, first);
  const chain = new VerifiedEpochs(genesis, known);
  let answers = first;
  let asked = known.epoch ?? 0;
  for (let attempt = 1; ;) {
    await extendChain(chain, answers);
    await reachKnownEpoch(chain, known, { first, signal });
    const epochs = [...chain.all];
    const current = chain.newest;
    if (chain.epoch === asked) {
      const survey = agreedSurvey({ clientFile, epochs }, known, answers);
      if (survey !== null) return survey;
      checkMayRetry(current, answers, attempt);
      attempt += 1;
      await setTimeout(RETRY_PAUSE_MILLIS);
    }
    asked = chain.epoch;
    answers = await askAll(asked === 0 ? machinesOf(known) : current.replicas, asked, signal);
  }
}

/**
 * As {@link surveyCluster}, for a caller that has all epochs, at a cost that does not grow with their number.
 * Null unless f + 1 members report the same about the last of the epochs.
 */
export async function surveyLastEpoch(
  found: Pick<Survey, "clientFile" | "epochs">,
  signal: AbortSignal,
): Promise<Survey | null> {
  const last = present(found.epochs.at(-1), "a cluster has an epoch");
  return agreedSurvey(found, describeCluster(last), await askAll(last.replicas, last.epoch ?? 0, signal));
}

function askAll(
  machines: readonly Machine[],
  after: number,
  signal: AbortSignal | undefined,
): Promise<Answer[]> {
  return Promise.all(machines.map((machine) => askMachine(machine, after, signal)));
}

/** The members that a `client.json` names. */
export function machinesOf({ replicas }: ClusterDescription): Machine[] {
  return replicas.map(({ clientHost: host, clientPort: port, fingerprint }) => ({
    client: { host, port },
    certificate: { fingerprint },
  }));
}

/** The genesis beside a `client.json`, if that genesis is of the same cluster. */
export function readLocalGenesis(clientFile: string, known: ClusterDescription): Genesis | null {
  const path = join(dirname(clientFile), CLUSTER_FILES.genesis);
  const genesis = isThere(path) ? readGenesis(path) : null;
  return genesis !== null && clusterOf(genesis) === known.cluster ? genesis : null;
}

/**
 * The genesis that a member has sent and whose digest `known` names, without addresses. Throws
 * {@link ChangeError}.
 */
export function genesisFromAnswers(known: ClusterDescription, answers: readonly Answer[]): Genesis {
  const identities = answers.flatMap(({ identity }) => identity ?? []);
  if (identities.length === 0) throw noAnswerError();
  const identity = identities.find((bytes) => digestOf(bytes) === known.cluster);
  if (identity === undefined) {
    throw new ChangeError(
      "the replicas have a genesis whose digest is not the one in client.json: put the cluster's genesis.json beside client.json",
    );
  }
  const genesis = parseIdentity(identity);
  // In format 1 the digest covers the addresses, which `parseIdentity` replaces.
  return genesis.format === 1 ? parseGenesis(decodeJson(identity)) : genesis;
}

/**
 * Fetches further pages of handovers until the chain has the epoch that `client.json` describes. Throws
 * {@link ChangeError} if no member has handovers that lead there.
 */
async function reachKnownEpoch(
  chain: VerifiedEpochs,
  known: ClusterDescription,
  { first, signal }: { readonly first: readonly Answer[]; readonly signal: AbortSignal | undefined },
): Promise<void> {
  if (first.every(({ identity }) => identity === undefined)) throw noAnswerError();
  for (let after = chain.epoch; after < (known.epoch ?? 0); after = chain.epoch) {
    await extendChain(
      chain,
      await Promise.all(machinesOf(known).map((each) => askMachine(each, after, signal))),
    );
    if (chain.epoch === after)
      throw new ChangeError(
        `no replica has handovers that lead to epoch ${known.epoch} as client.json describes it`,
      );
  }
}

function noAnswerError(): ChangeError {
  return new ChangeError("no replica answers at the addresses in client.json: is the cluster running?");
}

function memberReportsOf({ epoch = 0 }: Genesis, answers: readonly Answer[]): MachineReport[] {
  return answers.flatMap(({ report }) => (report?.role === "member" && report.epoch === epoch ? report : []));
}

function silentMembersOf({ replicas }: Genesis, answers: readonly Answer[]): number[] {
  return replicas.filter(({ id }) => answers[id]?.report === null).map(memberOf);
}

function checkMayRetry(current: Genesis, answers: readonly Answer[], attempt: number): void {
  const { oneCorrect, n } = faultsOfGenesis(current);
  const silent = silentMembersOf(current, answers);
  if (n - silent.length < oneCorrect)
    throw new ChangeError(`too few replicas answer: start ${nameReplicas(silent)}`);
  if (attempt < ATTEMPTS_MAX) return;
  throw new ChangeError(
    `no ${oneCorrect} replicas report the same members and the same pending change: see destiny status`,
  );
}

function serviceNameOf({ services }: MachineReport): string | undefined {
  return services[0]?.name;
}

/** The survey that the answers give; null unless f + 1 members report the same. */
function agreedSurvey(
  found: Pick<Survey, "clientFile" | "epochs">,
  known: ClusterDescription,
  answers: readonly Answer[],
): Survey | null {
  const described = present(found.epochs.at(-1), "a cluster has an epoch");
  const { oneCorrect } = faultsOfGenesis(described);
  const voters = memberReportsOf(described, answers);
  const [agreed] = agreeingReports(voters, oneCorrect, (each) => [
    each.serial,
    each.pending?.change,
    each.signers,
  ]).sort((one, other) => other.serial - one.serial);
  if (agreed === undefined) return null;

  const cluster = toHex(clusterOf(described));
  const reports = answers.map(({ report }) => (report !== null && voters.includes(report) ? report : null));
  const { replicas, addressConflicts } =
    described.epoch === undefined
      ? agreeOnAddresses(described, reports, machinesOf(known))
      : { replicas: described.replicas, addressConflicts: [] };
  const current = { ...described, replicas, ...(described.format === 1 && { identity: cluster }) };
  const change =
    agreed.pending &&
    readReconfiguration(new Reader(Buffer.from(agreed.pending.change, "base64").subarray(1)));
  return {
    clientFile: found.clientFile,
    cluster,
    current,
    epochs: found.epochs.with(-1, current),
    serial: agreed.serial,
    signers: agreed.signers,
    pending: change && proposalOf(cluster, change),
    failure: agreed.failure,
    silent: silentMembersOf(current, answers),
    keylessPorts: new Map(replicas.map((each) => [memberOf(each), reports[each.id]?.isHttpOpen])),
    serviceName:
      current.service?.name ?? agreeingReports(voters, oneCorrect, serviceNameOf).map(serviceNameOf)[0],
    addressConflicts,
    programs: replicas.flatMap((replica) => {
      const report = reports[replica.id];
      return report ? { ...report, member: memberOf(replica) } : [];
    }),
    standbyKeys: answers.map(({ report }) => report?.standbyKey ?? null),
  };
}

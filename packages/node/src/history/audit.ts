import { existsSync, statSync } from "node:fs";
import { join } from "node:path";
import { verifyRead } from "@destiny/client/certified-reader";
import { ProofVerifier } from "@destiny/client/proof-verifier";
import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import type { Digest } from "@destiny/core/kernel/ids";
import type { Identities } from "@destiny/core/replica/membership";
import { ReadTopic } from "@destiny/core/replica/reads/read-source";
import type { Service, ServiceId } from "@destiny/core/service/service";
import { fromDigest } from "@destiny/core/wire/reader";
import { openBls } from "@destiny/crypto/bls/open";
import { digestOf } from "@destiny/crypto/hash/sha256";
import { SignatureVerifier } from "@destiny/crypto/signatures/verifier";
import { describeCluster } from "../genesis/describe-cluster.ts";
import type { Genesis } from "../genesis/genesis.ts";
import { canReadmit } from "../genesis/open-schemes.ts";
import { parseIdentity } from "../genesis/read-genesis.ts";
import { executionOptionsOf, openVerifier } from "../host/from-genesis.ts";
import { membersOf } from "../host/subsystems.ts";
import { type AuditPagesOptions, type AuditProgress, auditPages, recordIn } from "./audit-pages.ts";
import { type Finding, FindingError } from "./finding.ts";
import { fileName, fileNumbersIn, HEAD_FILE, type Page } from "./page-files.ts";
import { PageReader } from "./page-reader.ts";
import { encodeSpan } from "./questions.ts";
import { Replay } from "./replay.ts";
import { ScratchNodes } from "./scratch-nodes.ts";

export interface AuditOptions extends Pick<AuditPagesOptions, "dir" | "signal" | "onProgress"> {
  /** The identity of the cluster that the auditor trusts. If absent, the auditor must compare the identity in the report. */
  readonly cluster?: Digest | undefined;
  /** Makes the cluster's service in its initial state, as a replica would run it. */
  readonly service: (genesis: Genesis) => Promise<Service>;
  readonly log?: ((line: string) => void) | undefined;
}

/** What an audit has found. The history holds if `finding` is null. */
export interface AuditReport extends AuditProgress {
  /** Null if the folder has no intact genesis. */
  readonly cluster: {
    /** In hexadecimal, as in `client.json`. */
    readonly identity: string;
    /** Whether the auditor has named this cluster. */
    readonly isTrusted: boolean;
    readonly name: string;
    readonly protocol: string;
    readonly service: ServiceId | null;
  } | null;
  readonly finding: Finding | null;
}

/** The genesis that a history begins with. */
interface Beginning {
  readonly genesis: Genesis;
  readonly identity: Digest;
  readonly isPartitioned: boolean;
}

const NOTHING: AuditProgress = {
  holdsThrough: 0,
  stateThrough: 0,
  commands: 0,
  checkpoints: 0,
  certificates: 0,
};

/**
 * Audits a follower's folder offline: the genesis, every certificate, that nothing is missing, and that the service computes every
 * certified root. Changes nothing in the folder.
 * @throws ConfigurationError when the folder is no follower's
 */
export async function auditHistory(options: AuditOptions): Promise<AuditReport> {
  const { dir } = options;
  const isFolder = statSync(dir, { throwIfNoEntry: false })?.isDirectory() === true;
  if (!(isFolder && (existsSync(join(dir, HEAD_FILE)) || fileNumbersIn(dir).length > 0)))
    throw new ConfigurationError(`${dir} has no history: name the folder that a follower has written`);
  let beginning: Beginning;
  try {
    beginning = readBeginning(options);
  } catch (error) {
    if (error instanceof FindingError) return { cluster: null, ...NOTHING, finding: error.finding };
    throw error;
  }
  const { name, protocol, service = null } = beginning.genesis;
  const identity = hexOf(beginning.identity);
  const cluster = { identity, isTrusted: options.cluster !== undefined, name, protocol, service };
  return { cluster, ...(await execute(beginning, options)) };
}

function readBeginning({ dir, cluster }: AuditOptions): Beginning {
  for (const { records } of new PageReader(dir).pages()) {
    const [stored] = records;
    if (stored === undefined) continue;
    const { body: _, ...place } = stored;
    const record = recordIn(stored);
    if (record.type !== "genesis") break;
    const identity = digestOf(record.identity);
    if (cluster !== undefined && identity !== cluster) {
      const message = `The history begins with the genesis of the cluster ${hexOf(identity)}, not of ${hexOf(cluster)}.`;
      throw new FindingError({ kind: "cluster", message, ...place, slot: 0 });
    }
    return { genesis: parseIdentity(record.identity), identity, isPartitioned: record.isPartitioned };
  }
  const message = "The history has no genesis: the follower has not received its first pages.";
  throw new FindingError({ kind: "missing", message, file: fileName(1), slot: 0 });
}

async function execute(
  { genesis, isPartitioned }: Beginning,
  options: AuditOptions,
): Promise<Omit<AuditReport, "cluster">> {
  const service = await options.service(genesis);
  const { log = () => undefined } = options;
  const description = describeCluster(genesis);
  const [backend, signatures, nodes] = [
    openBls(genesis.schemes.replies.kind === "list" ? () => undefined : log),
    new SignatureVerifier(),
    new ScratchNodes(),
  ];
  try {
    const { verifier, pi } = await openVerifier(genesis, backend, signatures);
    const proofs = new ProofVerifier(pi, description);
    const isCertified = (page: Page): Promise<boolean> =>
      verifyRead(description, { ...page, topic: ReadTopic.History, question: encodeSpan(page) }, proofs);
    const execution = {
      ...executionOptionsOf(genesis),
      identities: identitiesOf(genesis),
      service,
      isPartitioned: () => isPartitioned,
    };
    const replay = new Replay(execution, nodes);
    return await auditPages({ ...options, replay, isCertified, verify: (all) => verifier.clientsOnly(all) });
  } finally {
    await Promise.all([backend.close(), signatures.close(), nodes.close()]);
  }
}

/** An audit has no trusted subsystem. Execution does not read `own`, which only tells a replica when to ask for readmission. */
function identitiesOf(genesis: Genesis): Identities | undefined {
  const none = new Uint8Array(0);
  const own = {
    bootEpoch: 0,
    tier: 0,
    identityKey: none,
    shareKey: none,
    shareProof: none,
    attestation: none,
  };
  return canReadmit(genesis) ? { genesis: membersOf(genesis), own } : undefined;
}

function hexOf(digest: Digest): string {
  return Buffer.from(fromDigest(digest)).toString("hex");
}

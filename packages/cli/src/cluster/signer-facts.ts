import { faultsOfGenesis } from "@destiny/node/genesis/check-genesis";
import { administratorsOf, memberOf } from "@destiny/node/genesis/epoch";
import type { Genesis } from "@destiny/node/genesis/genesis";
import { describeSurvival, intruderAdviceOf } from "@destiny/node/genesis/survival";
import { epochNumberOf, isGuest } from "@destiny/node/live/epoch-of-status";
import { powerWarningOf } from "@destiny/node/live/volatile-signers";
import type { StatusReport } from "@destiny/node/observability/status-report";
import { formatTable } from "../output/print.ts";
import { printable } from "../output/user-text.ts";

/** What `destiny status` says of one member's signer. */
interface SignerFacts {
  readonly member: number;
  /** Whether the configuration calls the signer external. */
  readonly external: boolean;
  /** The same fact as a word. */
  readonly kind: "embedded" | "external";
  /** The boot epoch of the admitted signer, which an approval replaces; null if no replica reports it. */
  readonly bootEpoch: number | null;
  /** The tier that the running signer claims; null if its replica does not answer. */
  readonly reportedTier: string | null;
  /** The approval that the replica's new signer still needs for its readmission; null if it needs none. */
  readonly awaitedApproval: string | null;
}

/** Which faults a cluster survives, and the state of its signers. */
export interface TrustFacts {
  readonly survives: string;
  readonly advice: string | null;
  readonly powerWarning: string | null;
  /** How many of how many administrators approve a new external signer; null if no signer is external. */
  readonly signerApprovals: { readonly needed: number; readonly administrators: number } | null;
  /** The signers, in the order of the member numbers. */
  readonly signers: readonly SignerFacts[];
}

/** Combines the genesis with the replicas' reports. A null status means that the replica did not answer. */
export function trustFactsOf(genesis: Genesis, statuses: readonly (StatusReport | null)[]): TrustFacts {
  // Reports of other epochs are left out, because positions are valid within one epoch only.
  const present = statuses
    .filter((report) => report !== null)
    .filter((report) => epochNumberOf(report) === (genesis.epoch ?? 0) && !isGuest(report));
  const signers = genesis.replicas.map((replica): SignerFacts => {
    const own = present.find((report) => report === statuses[replica.id]);
    return {
      member: memberOf(replica),
      external: replica.signer.external === true,
      kind: replica.signer.external ? "external" : "embedded",
      bootEpoch: admittedBootEpoch(replica.id, present),
      reportedTier: own?.trust ?? null,
      awaitedApproval: own?.awaitedApproval ?? null,
    };
  });
  const { keys, threshold } = administratorsOf(genesis);
  const approvals = { needed: threshold, administrators: keys.length };
  return {
    survives: describeSurvival(genesis),
    advice: intruderAdviceOf(genesis),
    powerWarning: powerWarningOf(present, faultsOfGenesis(genesis).f),
    signerApprovals: signers.some(({ external }) => external) ? approvals : null,
    signers: signers.sort((a, b) => a.member - b.member),
  };
}

/**
 * The boot epoch of a replica's admitted signer. A replica whose signer is lost does not run, so its peers'
 * reports are used. The most frequent value wins, and in a tie the value from the replica that has executed
 * more readmissions.
 */
function admittedBootEpoch(id: number, present: readonly StatusReport[]): number | null {
  const said = present
    .toSorted((a, b) => b.configuration - a.configuration)
    .flatMap(({ signers }) => signers?.[id]?.bootEpoch ?? []);
  const votes = new Map<number, number>();
  for (const value of said) votes.set(value, (votes.get(value) ?? 0) + 1);
  const [most] = [...votes].sort(([, a], [, b]) => b - a);
  return most?.[0] ?? null;
}

/** What an operator should know or do about the signers now. Escapes text from replicas. */
export function trustWarningsOf({ powerWarning, signers }: TrustFacts): string[] {
  const waiting = signers.flatMap(({ member, awaitedApproval }) =>
    awaitedApproval === null ? [] : `Replica ${member} awaits approval: ${awaitedApproval}`,
  );
  return [...waiting, powerWarning].filter((line) => line !== null).map(printable);
}

/** Formats the lasting facts, with a table of the signers if any is external. Escapes text from replicas. */
export function trustText(genesis: Genesis, facts: TrustFacts): string {
  const { survives, advice, signerApprovals, signers } = facts;
  const lines = [survives, advice, approvalText(genesis, facts)];
  const text = lines.flatMap((line) => (line === null ? [] : printable(line))).join("\n");
  if (signerApprovals === null) return text;
  const rows = signers.map(({ member, kind, bootEpoch, reportedTier }) => [
    `replica ${member}`,
    kind,
    printable(`${bootEpoch ?? "unknown"}`),
    printable(`${reportedTier ?? "-"}`),
  ]);
  return `${formatTable(["signer of", "configured as", "boot epoch", "tier, by its own word"], rows)}\n\n${text}`;
}

function approvalText(genesis: Genesis, { signerApprovals }: TrustFacts): string | null {
  if (faultsOfGenesis(genesis).kind !== "hybrid") return null;
  if (signerApprovals === null) return "A new signer needs no approval.";
  const { needed, administrators } = signerApprovals;
  const who =
    administrators === 1 ? "the administrator" : `${needed} of the ${administrators} administrators`;
  return `A new external signer needs the approval of ${who}.`;
}

import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import { clientStatementOf } from "@destiny/core/wire/clients/client-checks";
import { fromHex, toHex } from "@destiny/core/wire/hex";
import {
  type ApprovedReconfiguration,
  digestOfReconfiguration,
} from "@destiny/core/wire/members/reconfiguration";
import { digestOf } from "@destiny/crypto/hash/sha256";
import { isValidHexSignature, publicKeyOf, signInHex } from "@destiny/crypto/signatures/hex-keys";
import { decodeDescription, encodeDescription } from "@destiny/node/genesis/description";
import { administratorsOf, digestOfHex } from "@destiny/node/genesis/epoch";
import type { Genesis } from "@destiny/node/genesis/genesis";
import type { Outline } from "@destiny/runtime/program/version-file/outline";
import type { Raise } from "./review/open-settings.ts";

/** A change with the approvals that it has so far. Keys and signatures are in hex. */
export interface Proposal extends Pick<Raise, "keptOpen"> {
  /** The cluster's identity. */
  readonly cluster: string;
  /** The epoch that the change begins. */
  readonly epoch: number;
  /** The change's number among the changes that the present epoch accepts. */
  readonly serial: number;
  /** The description of that epoch; null cancels the pending change. */
  readonly next: Genesis | null;
  /** The host keys of the next members that must be ready. */
  readonly required: readonly string[];
  readonly approvals: readonly { readonly key: string; readonly signature: string }[];
  /** The modules behind the program's digest in `next`, for administrators. The cluster does not get them. */
  readonly modules?: Outline | undefined;
}

/** The proposal as the core orders it. */
export function approvedChangeOf({
  epoch,
  serial,
  next,
  required,
  approvals,
}: Proposal): ApprovedReconfiguration {
  const description = next === null ? new Uint8Array(0) : encodeDescription(next);
  const change = { epoch, serial, description, required: required.map(digestOfHex) };
  return {
    change,
    digest: digestOfReconfiguration(change, digestOf),
    approvals: approvals.map(({ key, signature }) => ({
      key: digestOfHex(key),
      signature: fromHex(signature),
      valid: null,
    })),
  };
}

/**
 * The inverse of {@link approvedChangeOf}. Throws {@link ConfigurationError} if this version cannot read the
 * description.
 */
export function proposalOf(cluster: string, { change, approvals }: ApprovedReconfiguration): Proposal {
  const { epoch, serial, description, required } = change;
  return {
    cluster,
    epoch,
    serial,
    required: required.map(toHex),
    next: description.length === 0 ? null : decodeDescription(description),
    approvals: approvals.map(({ key, signature }) => ({
      key: toHex(key),
      signature: toHex(signature),
    })),
  };
}

/** The digest that the administrators sign, in hex. */
export function digestOfProposal(proposal: Proposal): string {
  return toHex(approvedChangeOf(proposal).digest);
}

/**
 * The proposal with a new approval by each of these seeds, and without the approvals whose key or signature
 * is invalid. Throws {@link ConfigurationError} for a seed that is no administrator's in the present epoch.
 */
export function approve(proposal: Proposal, current: Genesis, seeds: readonly Uint8Array[]): Proposal {
  const { keys } = administratorsOf(current);
  const statement = clientStatementOf(
    { type: "approval", change: approvedChangeOf(proposal).digest },
    { cluster: digestOfHex(proposal.cluster), configuration: 0 },
  );
  const holds = (approval: Proposal["approvals"][number]): boolean =>
    keys.includes(approval.key) && isValidHexSignature(approval, statement);
  const approvals = new Map(proposal.approvals.filter(holds).map((each) => [each.key, each]));
  for (const seed of seeds) {
    const key = publicKeyOf(seed);
    if (!keys.includes(key)) throw new ConfigurationError(`the key ${key} is no administrator's`);
    approvals.set(key, signInHex(seed, statement));
  }
  return { ...proposal, approvals: [...approvals.values()] };
}

/** How many more approvals a result of {@link approve} needs. */
export function missingApprovals({ approvals }: Proposal, current: Genesis): number {
  return Math.max(0, administratorsOf(current).threshold - approvals.length);
}

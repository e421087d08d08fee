import { toHex } from "@destiny/core/wire/hex";
import { faultsOfGenesis } from "../../genesis/check-genesis.ts";
import type { Genesis } from "../../genesis/genesis.ts";
import type { AttachmentHost } from "./attachment-host.ts";

interface PendingChange {
  readonly epoch: Genesis;
  readonly next: Genesis;
  /** The host keys in `next` of the machines that must be ready, and this member's key in `epoch`. */
  readonly required: readonly string[];
  readonly ownKey: string;
}

/**
 * Why a change of members could lose an attachment; null if it cannot. New machines fetch attachments only in the
 * next epoch, so a correct member that has all of them must stay.
 */
export function riskToAttachments(
  host: Pick<AttachmentHost, "status" | "keeper">,
  { epoch, next, required, ownKey }: PendingChange,
): string | null {
  const keysOf = ({ replicas }: Genesis): string[] => replicas.map(({ hostKey }) => hostKey).sort();
  if (!host.status?.count || keysOf(epoch).join() === keysOf(next).join()) return null;
  const staying = keysOf(epoch).filter((key) => key === ownKey || required.includes(key)).length;
  const { oneCorrect } = faultsOfGenesis(epoch);
  if (staying < oneCorrect)
    return `attachments could be lost: ${oneCorrect} of the present members must run, stay and keep their keys, and the change has ${staying}`;
  const { isComplete, unobtainable } = host.keeper;
  if (unobtainable === undefined) return isComplete ? null : "it is fetching attachments";
  return `it cannot fetch the attachment ${toHex(unobtainable)}: start the member that has it, or erase it ("Lost attachments" in docs/recovery.md)`;
}

import type { ReplicaId } from "../../../kernel/ids.ts";
import type { Leadership } from "../../agreement.ts";
import type { ChangeWithDigest } from "./change-store.ts";
import type { Change } from "./changes.ts";

/**
 * Selects the view changes for a NewView in a protocol with several leaders, where the senders of those view
 * changes become the leaders. `resends` is how often the new primary has retransmitted its own view change.
 * The primary waits for all undoubted replicas until the first retransmission, and excludes doubted replicas
 * until the second.
 */
export function chooseLeaders<C extends Change>(
  all: readonly ChangeWithDigest<C>[],
  leadership: Leadership,
  n: number,
  resends: number,
): readonly ChangeWithDigest<C>[] {
  const isTrusted = (replica: ReplicaId): boolean => !leadership.doubts(replica);
  const trusted = all.filter(({ message }) => isTrusted(message.sender));
  const awaited = Array.from({ length: n }, (_, replica) => replica).filter(isTrusted);
  if (resends === 0 && trusted.length < awaited.length) return [];
  return resends < 2 ? trusted : all;
}

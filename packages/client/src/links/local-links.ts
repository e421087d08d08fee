import type { ReplicaAddress } from "../cluster-description.ts";
import type { Link } from "./link-pool.ts";
import type { LinkUser } from "./link-user.ts";

/** A link for requests and replies to a replica in the client's own process. */
export interface LocalLink extends Link {
  /** Whether the client accepts this replica's reply without a proof and without equal replies of others. */
  readonly isTrusted?: boolean;
}

/**
 * Opens a link to the replica that has this address in this epoch. Returns null if that replica runs in
 * another process. The user gets no event before the function has returned.
 */
export type OpenLocalLink = (address: ReplicaAddress, epoch: number, user: LinkUser) => LocalLink | null;

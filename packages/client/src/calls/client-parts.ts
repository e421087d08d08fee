import type { ReplicaId } from "@destiny/core/kernel/ids";
import type { Timing } from "@destiny/system/time/running-time";
import type { ClusterDescription } from "../cluster-description.ts";
import type { GivenVerifiers } from "../epochs/epoch-proofs.ts";
import type { OnEpoch } from "../epochs/on-epoch.ts";
import type { LinkSource } from "../links/link-pool.ts";
import type { OpenLocalLink } from "../links/local-links.ts";
import type { CallQueue } from "../session/queue/call-queue.ts";
import type { ClientKey } from "../users/client-key.ts";
import type { FullOptions } from "./connect-options.ts";
import type { Sources } from "./session-options.ts";

/** The dependencies that `openClient` creates for a client. */
export interface ClientParts {
  readonly cluster: ClusterDescription;
  readonly options: FullOptions;
  readonly key: ClientKey;
  /** The replica at which the client session begins, if one was chosen. */
  readonly first: ReplicaId | undefined;
  readonly proofs: GivenVerifiers | null;
  readonly pool: LinkSource;
  readonly openLocalLink?: OpenLocalLink | undefined;
  readonly onEpoch: OnEpoch | undefined;
  /**
   * Whether other clients may use the same connections. Unneeded links then stay open, because closing a link
   * to a shared connection frees nothing at the replica.
   */
  readonly sharesLinks: boolean;
  /** Releases the resources that were opened for this client alone. */
  readonly release: () => Promise<void>;
  /** For a further session of another client: its first coordinator in the newest epoch. */
  readonly furtherAt?: ReplicaId;
  /** For a further session that takes another client's commands: the queue of that client. */
  readonly queue?: CallQueue | undefined;
  /** A simulation passes its own timers, clock and randomness. */
  readonly timing?: Timing;
  readonly sources?: Sources;
}

/** Follows the events of a client that concern its further sessions. */
export interface ClientListener {
  /**
   * Called when the coordinator says that links are the limit, with the coordinator that the client will
   * have.
   */
  advised(coordinator: ReplicaId): void;
  closing?(): void;
}

/**
 * The parts of a further session. It shares the key, the connections and the verifiers, and goes where it is
 * advised.
 */
export function furtherParts(parts: ClientParts, first: ReplicaId): ClientParts {
  const options: FullOptions = {
    ...parts.options,
    coordinator: "assigned",
    followsAdvice: true,
    leavesSlow: false,
  };
  return { ...parts, options, onEpoch: undefined, furtherAt: first, release: async () => undefined };
}

import { UntrustedSlot } from "@destiny/core/agreement/shared/untrusted/slot";
import { Votes } from "@destiny/core/agreement/shared/votes";
import type { ShareSource } from "@destiny/core/effects/combining";
import type { Digest, ReplicaId, View } from "@destiny/core/kernel/ids";
import type { Certificate, Vote } from "@destiny/core/wire/peers/messages";
import type { SbftShare } from "./messages.ts";

const NOBODY: readonly ReplicaId[] = [];

/** The state of combining one kind of certificate for one sequence number. */
export class Combination implements ShareSource {
  /** The view for which a `combine` job is pending; -1 if none. */
  view: View = -1;
  /** The replicas whose shares were invalid. */
  #culprits: readonly ReplicaId[] = NOBODY;

  isCulprit(signer: ReplicaId): boolean {
    return this.#culprits.includes(signer);
  }

  release(culprits: readonly ReplicaId[]): void {
    this.view = -1;
    if (culprits.length > 0) this.#culprits = [...new Set([...this.#culprits, ...culprits])];
  }
}

/** A collector's state for one sequence number. */
export class Collection {
  readonly shares: Votes<SbftShare> = new Votes();
  readonly commits: Votes<Vote> = new Votes();
  /** For the fast path's proof, the prepare certificate and the slow path's proof. */
  readonly fast: Combination = new Combination();
  readonly prepare: Combination = new Combination();
  readonly commit: Combination = new Combination();
  /** The view in which the collector has taken the slow path; -1 if none. */
  slowPathView: View = -1;
  /** The last prepare certificate that this collector built. */
  prepareCertificate: Certificate | null = null;
}

/** SBFT's state for one sequence number. */
export class Slot extends UntrustedSlot {
  /** The prepare certificate of the newest view: `prepareCert` of sbft.md 3. */
  override prepared: Certificate | null = null;
  /** This replica's last vote, with its shares: `fastVote` of sbft.md 3. */
  vote: SbftShare | null = null;
  /** The view for which this replica's shares are being signed; -1 if none. */
  voting: View = -1;
  /** This replica's commit share of the newest view. */
  commit: Vote | null = null;
  /** The view for which this replica's commit share is being signed; -1 if none. */
  commitSigningView: View = -1;
  /**
   * The collectors that sent the current view's prepare certificate and await this replica's commit share.
   */
  readonly waitingCollectors: Set<ReplicaId> = new Set();
  /** The certificate that proves the slot's decision. */
  proof: Certificate | null = null;
  /** The collector's state; null until this replica receives a share for the slot. */
  collection: Collection | null = null;

  override mayReport(digest: Digest): boolean {
    return this.vote?.digest === digest || this.prepared?.digest === digest;
  }
}

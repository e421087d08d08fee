import type { Port } from "@destiny/core/effects/port";
import type { ReplicaId, SequenceNumber } from "@destiny/core/kernel/ids";
import type { Chain } from "./chain.ts";
import { HotStuffSync } from "./messages.ts";
import type { Pacemaker } from "./pacemaker.ts";

/** Sends certificates to peers that lag. Many peers get the same messages, so each is made once. */
export class SyncSender {
  readonly #port: Port;
  readonly #chain: Chain;
  readonly #pacemaker: Pacemaker;
  #newest = new HotStuffSync({ high: null, viewEnd: null });
  #commit = this.#newest;

  constructor(port: Port, chain: Chain, pacemaker: Pacemaker) {
    this.#port = port;
    this.#chain = chain;
    this.#pacemaker = pacemaker;
  }

  /** Sends the highest quorum certificate, and the newest proof that a view has ended. */
  sendNewest(to: ReplicaId): void {
    const { high } = this.#chain;
    const { end } = this.#pacemaker;
    if (this.#newest.high !== high || this.#newest.viewEnd !== end)
      this.#newest = new HotStuffSync({ high, viewEnd: end });
    this.#port.send(to, this.#newest);
  }

  /** Sends the proof of a commit to a peer that has decided up to `decided`, if that peer needs one. */
  sendCommitProof(to: ReplicaId, decided: SequenceNumber): void {
    const proof = this.#chain.commitProofFor(decided);
    if (proof === null) return;
    if (this.#commit.high !== proof) this.#commit = new HotStuffSync({ high: proof, viewEnd: null });
    this.#port.send(to, this.#commit);
  }
}

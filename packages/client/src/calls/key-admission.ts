import type { ReplicaId } from "@destiny/core/kernel/ids";
import type { Reply } from "@destiny/core/wire/clients/reply";
import { userRefusalIn } from "@destiny/core/wire/clients/user-refusal";
import { NotAdmittedError, OldClusterError, RemovedError, UNLISTED_REASON } from "../client-errors.ts";
import type { ClusterDescription } from "../cluster-description.ts";
import type { Session } from "../session/session.ts";
import type { CertifiedUser, UserListener } from "../users/certified-user.ts";
import { isUnlisted, UserRefusedError, userRefusalNamed } from "../users/user-errors.ts";
import type { Calls } from "./calls.ts";
import { showsOldEpoch } from "./old-cluster.ts";
import type { Reachability } from "./reachability.ts";

interface AdmissionParts {
  readonly user: CertifiedUser | undefined;
  readonly client: { readonly calls: Calls; readonly cluster: ClusterDescription };
  readonly reachability: Reachability;
  /** How the key comes to be admitted. */
  readonly advice: string;
  session(): Session;
  /** Opens all links of the client again. */
  relink(): void;
  /** Closes the client, whose reads fail with this error. */
  end(error: Error): void;
}

/** Fails a client's calls while f + 1 replicas refuse its key, be it listed or certified, or are too old for it. */
export class KeyAdmission implements UserListener {
  readonly #parts: AdmissionParts;

  constructor(parts: AdmissionParts) {
    this.#parts = parts;
    parts.user?.listeners.add(this);
  }

  onUp(replica: ReplicaId): void {
    this.#parts.reachability.forget(replica);
    this.#check();
  }

  onDown(replica: ReplicaId, reason: Error): void {
    const { reachability, user, client } = this.#parts;
    reachability.onDown(replica, isUnlisted(reason.message, user) ? new Error(UNLISTED_REASON) : reason);
    this.#check();
    const refusal = userRefusalNamed(reason.message);
    if (refusal === undefined) return;
    if (reachability.downFor(reason.message).length >= client.cluster.faults.oneCorrect)
      user?.onRefused(refusal);
    else user?.doubt();
  }

  /** Called when a replica serves an epoch whose feature level is too low. One replica may lie, so all are asked. */
  onOldEpoch(replica: ReplicaId): void {
    this.#parts.session().dialAll();
    this.onDown(replica, new OldClusterError());
  }

  /** Takes a reply that refuses the certified key. Its request stays in flight, since a renewal may follow. */
  takes(replica: ReplicaId, reply: Reply): boolean {
    if (showsOldEpoch(this.#parts.client.cluster, reply)) this.onOldEpoch(replica);
    const reason = reply.type === "refusal" ? this.#parts.user && userRefusalIn(reply) : undefined;
    if (reason !== undefined) this.onDown(replica, UserRefusedError.of(reason));
    return reason !== undefined;
  }

  /** Forgets all refusals. Called when the links have been closed. */
  reset(): void {
    this.#parts.reachability.reset();
    this.#check();
  }

  close(): void {
    this.#parts.user?.listeners.delete(this);
  }

  doubted(): void {
    this.#parts.session().dialAll();
  }

  lapsed(error: UserRefusedError): void {
    const { client, reachability, session } = this.#parts;
    this.#check();
    reachability.fail(error);
    client.calls.unanimous?.reset();
    session().rejectAll((isSent) => error.forCall(isSent));
  }

  /** A call is not signed again, because its first request could still run under a later certificate. */
  backdated(error: UserRefusedError): void {
    this.#parts.session().rejectAll((isSent) => error.forCall(isSent));
  }

  replaced(): void {
    this.#parts.relink();
  }

  ended(error: UserRefusedError): void {
    this.lapsed(error);
    this.#parts.end(error);
  }

  #check(): void {
    const { reachability, user, client, session, advice } = this.#parts;
    if (reachability.checkOld(client.cluster)) {
      client.calls.refusal = () => new OldClusterError();
      return session().rejectAll(client.calls.refusal);
    }
    const refusing = reachability.checkRefused(client.cluster, advice);
    const error = user?.error;
    const refusal = refusing === null ? undefined : () => new NotAdmittedError(advice, refusing);
    client.calls.refusal = error === undefined ? refusal : () => error.forCall(false);
    if (refusal !== undefined)
      session().rejectAll((isSent) => (isSent ? new RemovedError(advice) : refusal()));
  }
}

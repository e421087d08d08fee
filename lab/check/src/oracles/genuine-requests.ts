import type { Digest } from "@destiny/core/kernel/ids";
import { identityOf } from "@destiny/core/wire/clients/client-id";
import type { ClientMessage } from "@destiny/core/wire/clients/client-protocol";
import type { Request } from "@destiny/core/wire/clients/request";
import type { AssignRequest } from "@destiny/core/wire/peers/messages";
import type { Parcel } from "@destiny/simulator/network/network";
import type { Signed } from "@destiny/simulator/trust/trust";
import type { Observer } from "../harness/observer.ts";

export interface GenuineRequestsOptions {
  readonly n: number;
  /** Whose address it is. */
  readonly clientAt: (address: number) => Digest | undefined;
  /** Whether the client's own key has signed it. */
  readonly isSigned: (message: Request | AssignRequest) => boolean;
  /** By replica: the key that signs its requests for readmission and the readings of its clock. */
  readonly hostKeys: readonly Digest[];
  /** The same oracle of the previous epoch, whose requests stay valid. */
  readonly previous?: GenuineRequests | undefined;
}

/** The requests that clients have really signed and sent. Replicas may execute only these (S6). */
export class GenuineRequests implements Observer {
  readonly #options: GenuineRequestsOptions;
  readonly #requests = new Set<Digest>();
  readonly #reassignments = new Set<string>();
  /** The requests that hosts have signed, by replica and digest. */
  readonly #byHosts = new Set<string>();

  constructor(options: GenuineRequestsOptions) {
    this.#options = options;
  }

  sent({ from, to, content }: Parcel): void {
    const { n, clientAt, isSigned } = this.#options;
    if (from < n || to >= n) return;
    const message = content as ClientMessage;
    if (message.type === "hello" || message.type === "inquire") return;
    const said = message.type === "submit" ? message.request : message.assign;
    // Others may say it after the client; it is the client who begins.
    if (identityOf(said.client) !== clientAt(from) || !isSigned(said)) return;
    if (message.type === "submit") this.#requests.add(message.request.digest);
    else this.#reassignments.add(nameOf(message.assign));
  }

  signed({ replica, claim }: Signed): void {
    if (claim.type === "request") this.#byHosts.add(`${replica} ${claim.digest}`);
  }

  has(request: Request): boolean {
    const { digest, client } = request;
    const { hostKeys, previous } = this.#options;
    if (this.#requests.has(digest) || this.#byHosts.has(`${hostKeys.indexOf(client)} ${digest}`)) return true;
    return previous?.has(request) === true;
  }

  hasReassignment(reassignment: Reassignment): boolean {
    const { previous } = this.#options;
    return this.#reassignments.has(nameOf(reassignment)) || previous?.hasReassignment(reassignment) === true;
  }
}

type Reassignment = Pick<AssignRequest, "client" | "coordinator" | "nonce">;

function nameOf({ client, coordinator, nonce }: Reassignment): string {
  return `${coordinator} ${nonce} ${client}`;
}

import { encodeReadmission, Readmission } from "../../wire/members/readmission.ts";
import { Forward } from "../../wire/peers/forward.ts";
import type { PartContext } from "../base/part-context.ts";
import { signHostRequest } from "../base/sign-host-request.ts";
import type { ExecutionState } from "../execution/execution-state.ts";
import type { Identities } from "../state/members/membership.ts";

interface ReadmissionContext extends PartContext {
  readonly identities?: Identities | undefined;
}

/** Requests readmission for a replica whose trusted subsystem has a new identity (hybster.md 10.1). */
export class ReadmissionRequester {
  readonly #context: ReadmissionContext;
  readonly #state: ExecutionState;

  constructor(context: ReadmissionContext, state: ExecutionState) {
    this.#context = context;
    this.#state = state;
  }

  /** Broadcasts the readmission request once per status period, until the request has executed. */
  renew(): void {
    const { self, identities } = this.#context;
    const { members, clients } = this.#state;
    const host = identities?.genesis[self]?.hostKey;
    if (identities === undefined || host === undefined || members.ownSince <= members.configuration) return;
    const readmission = new Readmission(self, members.epochOf(self), identities.own, identities.approved);
    const fields = {
      client: host,
      timestamp: clients.last(host) + 1,
      operations: [encodeReadmission(readmission)],
    };
    signHostRequest(this.#context, fields, (request) => {
      this.#context.port.broadcast(new Forward(request));
    });
  }
}

import { DeadlineError } from "@destiny/client/client-errors";
import { callIdOf } from "@destiny/core/service/interface/call-id";
import { OperationKind } from "@destiny/core/service/interface/operation";
import { type ReplyTimes, timingOf } from "@destiny/core/wire/clients/reply-times";
import type { Answer } from "../http/answer.ts";
import { HttpError, httpErrorOf, RETRY_HEADERS } from "../http/http-error.ts";

const LATE_QUERY = "No verified reply in time. A query changes nothing: repeat it.";

/** Remembers the last call that an HTTP request has made, so that its response can name and explain that call. */
export class CallTrace {
  #callId: string | undefined;
  #isQuery = false;
  #times: ReplyTimes | undefined;

  /** `caller` is in hexadecimal. */
  onSent(caller: string, kind: OperationKind, body: Uint8Array): void {
    this.#callId = callIdOf(caller, body);
    this.#isQuery = kind !== OperationKind.Command;
    this.#times = undefined;
  }

  onAnswered(times: ReplyTimes | undefined): void {
    this.#times = times;
  }

  /** Adds the call's id and times to a response. */
  explain(answer: Answer): Answer {
    if (this.#callId === undefined) return answer;
    return { ...answer, headers: Object.assign(this.#headers(this.#callId), answer.headers) };
  }

  /** The same for what a route has thrown. An unexpected error stays as it is. */
  explainError(error: unknown): unknown {
    if (this.#callId === undefined) return error;
    const told =
      this.#isQuery && error instanceof DeadlineError && error.sent
        ? new HttpError(504, "unknown-outcome", LATE_QUERY, RETRY_HEADERS)
        : httpErrorOf(error);
    return told?.withHeaders(this.#headers(this.#callId)) ?? error;
  }

  #headers(callId: string): Record<string, string> {
    if (this.#times === undefined) return { "Destiny-Call-Id": callId };
    const { admissionMillis, orderMillis, turnMillis, runMillis } = timingOf(this.#times, callId);
    const admission = admissionMillis === undefined ? "" : `admission;dur=${admissionMillis}, `;
    const order = orderMillis === undefined ? "" : `order;dur=${orderMillis}, `;
    return {
      "Destiny-Call-Id": callId,
      "Server-Timing": `${admission}${order}turn;dur=${turnMillis}, run;dur=${runMillis}`,
    };
  }
}

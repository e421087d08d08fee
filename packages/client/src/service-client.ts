import type { Answer, Arguments, Name } from "@destiny/core/service/call-types";
import type { DefinedService } from "@destiny/core/service/define-service";
import { encodeOperation, OperationKind } from "@destiny/core/service/operation";
import { type Outcome, OutcomeCode } from "@destiny/core/wire/reply";
import type { Client } from "./client.ts";
import type { SubmitOptions } from "./connect-options.ts";
import type { VerifiedReply } from "./verified-reply.ts";

/** A command or query was executed and failed in the same way at every replica. The state is unchanged. */
export class OperationFailedError extends Error {
  override readonly name = "OperationFailedError";
  readonly code: OutcomeCode;

  /** `text` is the message of the error that the service threw. */
  constructor(code: OutcomeCode, text?: string) {
    super(
      text ??
        FAILURES.get(code) ??
        `the operation failed for reason ${code}, which this client does not know`,
    );
    this.code = code;
  }
}

/** The decoded result of a call, and the verified reply that contains the result. */
export interface Answered<T> {
  readonly value: T;
  readonly reply: VerifiedReply;
}

/** A {@link Client}, or any object with the same `submit` method. */
export type Submitter = Pick<Client, "submit">;

/** The commands and queries of a service as calls. Both reject as {@link Client.submit}, or with {@link OperationFailedError}. */
export interface ServiceClient<Commands, Queries> {
  /** Executes a command, once. */
  command<N extends Name<Commands>>(
    name: N,
    ...args: Arguments<Commands[N]>
  ): Promise<Answered<Answer<Commands[N]>>>;
  /**
   * Runs a query. A query is ordered like a command, so it sees the effects of all commands that were
   * answered before the call.
   */
  query<N extends Name<Queries>>(
    name: N,
    ...args: Arguments<Queries[N]>
  ): Promise<Answered<Answer<Queries[N]>>>;
}

/** Creates a typed client for the commands and queries of a service. The options apply to every call. */
export function serviceClient<Commands, Queries>(
  client: Submitter,
  service: DefinedService<Commands, Queries>,
  options: SubmitOptions = {},
): ServiceClient<Commands, Queries> {
  const decoderOf =
    (name: Name<Commands & Queries>) =>
    (result: Uint8Array): never =>
      service.decode(name, result) as never;
  return {
    command: async (name, ...args) => {
      const operation = encodeOperation(OperationKind.Command, service.command(name, ...args));
      return call(client, operation, decoderOf(name), options);
    },
    query: async (name, ...args) => {
      const operation = encodeOperation(OperationKind.Query, service.query(name, ...args));
      return call(client, operation, decoderOf(name), options);
    },
  };
}

/** Submits one operation, and reads its result. */
export async function call<T>(
  client: Submitter,
  operation: Uint8Array,
  decode: (result: Uint8Array) => T,
  options: SubmitOptions,
): Promise<Answered<T>> {
  const reply = await client.submit(operation, options);
  const [outcome] = reply.outcomes;
  return { value: decode(resultOf(outcome)), reply };
}

/** The result of an operation that succeeded. Throws {@link OperationFailedError}. */
function resultOf(outcome: Outcome | undefined): Uint8Array {
  if (outcome === undefined) throw new OperationFailedError(OutcomeCode.Malformed);
  if (!outcome.ok) throw new OperationFailedError(outcome.code, outcome.text);
  return outcome.result;
}

const FAILURES: ReadonlyMap<number, string> = new Map([
  [OutcomeCode.ServiceFailed, "the service threw"],
  [OutcomeCode.Malformed, "the service does not know such an operation"],
  [OutcomeCode.ResultTooLarge, "the result is above its limit"],
  [OutcomeCode.InvalidArguments, "the arguments do not fit their schema"],
]);

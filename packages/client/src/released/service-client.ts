import type { Answer, Arguments, Name } from "@destiny/core/service/calling/call-types";
import type { DefinedService } from "@destiny/core/service/defining/define-service";
import { encodeOperation, OperationKind } from "@destiny/core/service/interface/operation";
import { withVersion } from "@destiny/core/service/interface/version-tag";
import type { Client } from "../calls/client.ts";
import type { SubmitOptions } from "../calls/connect-options.ts";
import { resultOf } from "../calls/operation-result.ts";
import type { VerifiedReply } from "../proofs/verified-reply.ts";

// biome-ignore lint/performance/noBarrelFile: released programs import this class from here.
export {
  /** @deprecated Calls of `destiny` reject with a `DestinyError` of the code `SERVICE_FAILED`. */
  OperationFailedError,
} from "../calls/operation-result.ts";

/** The decoded result of a call, and the verified reply that contains the result. */
export interface Answered<T> {
  readonly value: T;
  readonly reply: VerifiedReply;
}

/** A {@link Client}, or any object with the same `submit` method. */
export type Submitter = Pick<Client, "submit">;

/**
 * The commands and queries of a service as calls. Both reject as {@link Client.submit}, or with
 * {@link OperationFailedError}.
 */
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

/**
 * Creates a typed client for the commands and queries of a service. The options apply to every call.
 * @deprecated Define the service with `defineService` of `destiny`, and call `service(connection)`.
 */
export function serviceClient<Commands, Queries>(
  client: Submitter,
  service: DefinedService<Commands, Queries>,
  options: SubmitOptions = {},
): ServiceClient<Commands, Queries> {
  const decoderOf =
    (name: Name<Commands & Queries>) =>
    (result: Uint8Array): never =>
      service.decode(name, result) as never;
  const version = service.contract?.version;
  return {
    command: async (name, ...args) => {
      const operation = encodeOperation(
        OperationKind.Command,
        withVersion(service.command(name, ...args), version),
      );
      return call(client, operation, decoderOf(name), options);
    },
    query: async (name, ...args) => {
      const operation = encodeOperation(
        OperationKind.Query,
        withVersion(service.query(name, ...args), version),
      );
      return call(client, operation, decoderOf(name), options);
    },
  };
}

/**
 * Submits one operation, and decodes its result.
 * @deprecated Use `execute` of a connection from `destiny`.
 */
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

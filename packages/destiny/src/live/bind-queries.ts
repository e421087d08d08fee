import { OperationKind } from "@destiny/core/service/interface/operation";
import { badArgument } from "../errors.ts";
import { checked, type Operation, type Reading } from "../transport.ts";

/**
 * A handle of a service whose methods pass their encoded query to `use`, and return what `use` returns.
 * `encode` throws a {@link DestinyError} for a command and for an argument that is no plain data.
 */
export function bindQueries(
  method: string,
  service: unknown,
  use: (encode: () => Uint8Array, reading: Reading<unknown>) => unknown,
): unknown {
  if (typeof service !== "function" || !("contract" in service))
    throw badArgument(`the first argument of ${method} is the service that defineService made`);
  const encode = (prepare: () => Operation): Uint8Array => {
    const { bytes } = checked(prepare);
    if (bytes[0] === OperationKind.Query) return bytes;
    throw badArgument(`${method} is for queries, and this function is a command`);
  };
  return service({
    execute: (prepare: () => Operation, reading: Reading<unknown>) => use(() => encode(prepare), reading),
  });
}

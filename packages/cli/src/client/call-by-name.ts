import { encodeOperation, OperationKind } from "@destiny/core/service/interface/operation";
import { versionOf, withVersion } from "@destiny/core/service/interface/version-tag";
import { decodeJson, type Json } from "@destiny/core/service/values/canonical-json";
import { encodeWrapped } from "@destiny/core/service/values/plain-data";
import type { Call, Connection, DestinyError } from "destiny";
import { hasCode } from "../cluster/use-connection.ts";

/** A result, and the version of the service whose form the result has. */
export interface Answered {
  readonly result: Json;
  readonly version: string | undefined;
}

/** A call by a client that lacks the service's definition. */
interface NamedCall {
  readonly name: string;
  readonly argument: unknown;
  readonly version: string;
}

/**
 * Calls a command or query, whose argument the caller has checked for plain values. `finish` gets each call before it
 * is sent, and can ask for its receipt or proof.
 */
export function callByName<Result>(
  db: Connection,
  { name, argument, version }: NamedCall,
  finish: (call: Call<Answered>) => Promise<Result>,
): Promise<Result> {
  const words = argument === undefined ? [name] : [name, argument];
  const send = (kind: OperationKind): Promise<Result> => {
    const prepare = () => ({
      bytes: encodeOperation(kind, withVersion(encodeWrapped(words, ["argument"]), version)),
    });
    const decode = (bytes: Uint8Array): Answered => ({
      result: decodeJson(bytes),
      version: versionOf(bytes),
    });
    return finish(db.execute(prepare, { encoding: "json", decode }));
  };
  // Only the service knows which names are queries. Trying a command first is safe: an unknown one changes
  // nothing.
  return send(OperationKind.Command).catch((error: unknown) =>
    isUnknown(error) ? send(OperationKind.Query) : Promise.reject(error),
  );
}

/** Whether the service has no function of the call's name and kind. */
export function isUnknown(error: unknown): boolean {
  return hasCode(error, "UNKNOWN_OPERATION") && !(error as DestinyError).mayHaveExecuted;
}

import { cursorOf } from "@destiny/client/events/cursor";
import { encodeOperation, OperationKind } from "@destiny/core/service/interface/operation";
import { decodeCursorResult } from "@destiny/core/wire/clients/cursor-result";
import { DestinyError } from "../errors.ts";
import type { Operation, Reading, Transport } from "../transport.ts";
import { bindQueries } from "./bind-queries.ts";

/** The handle behind `db.withCursor`. */
export function cursorHandle(
  { events }: Transport,
  service: unknown,
  execute: (prepare: () => Operation, reading: Reading<unknown>) => Promise<unknown>,
): unknown {
  if (events === undefined) throw new DestinyError("UNSUPPORTED", "this connection has no access to events");
  return bindQueries("withCursor", service, (encode, reading) => {
    const prepare = (): Operation => ({ bytes: encodeOperation(OperationKind.Cursor, encode().subarray(1)) });
    const decode = (bytes: Uint8Array): unknown => {
      const { newestEvent, result } = decodeCursorResult(bytes);
      return { value: reading.decode(result), cursor: cursorOf(events, newestEvent) };
    };
    return execute(prepare, { encoding: "bytes", decode });
  });
}

import { unlessMalformed } from "../wire/reader.ts";
import { decodeRequest, encodeRequest } from "./requests.ts";

/**
 * The command that takes the place of a lease's scheduled check, when the lease's owner is removed or loses a
 * right to write. Null if the scheduled command stays.
 */
export function earlyCheckOf(
  scheduled: Uint8Array,
  type: "expireNow" | "expireIfForbidden",
): Uint8Array | null {
  const request = unlessMalformed(() => decodeRequest(scheduled));
  const isCheck = request?.type === "expire" || request?.type === "expireIfForbidden";
  return isCheck ? encodeRequest({ type, lease: request.lease }) : null;
}

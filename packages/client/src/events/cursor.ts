import type { Digest } from "@destiny/core/kernel/ids";
import { COUNTER_MAX } from "@destiny/core/kernel/ids";
import { toHex } from "@destiny/core/wire/hex";
import { BadCursorError } from "../client-errors.ts";

/** A cursor begins with this many bytes of the cluster's identity, in hex. */
const CLUSTER_PREFIX_BYTES = 8;
const EVENT_NUMBER_DIGITS = 15;
const CURSOR_PATTERN = /^([0-9a-f]{16})-(\d{15})$/;

/**
 * Returns the cursor of the event with this number; 0 is the position before the first event. The cursors of
 * one cluster sort as text in the order of their events.
 */
export function cursorOf({ cluster }: { readonly cluster: Digest }, number: number): string {
  return `${toHex(cluster.slice(0, CLUSTER_PREFIX_BYTES))}-${String(number).padStart(EVENT_NUMBER_DIGITS, "0")}`;
}

/**
 * The number of the event that a cursor names. Throws {@link BadCursorError} unless the cursor is one of this
 * cluster.
 */
export function numberOfCursor({ cluster }: { readonly cluster: Digest }, cursor: unknown): number {
  const [, owner, digits] =
    (typeof cursor === "string" && CURSOR_PATTERN.exec(cursor.trim().toLowerCase())) || [];
  if (owner === undefined || Number(digits) > COUNTER_MAX) {
    const shown =
      typeof cursor === "string" ? JSON.stringify(cursor.slice(0, 64)) : `a value of type ${typeof cursor}`;
    throw new BadCursorError(`${shown} is not a cursor: pass the member "cursor" of an event`);
  }
  if (owner !== toHex(cluster.slice(0, CLUSTER_PREFIX_BYTES))) {
    throw new BadCursorError(
      "the cursor belongs to another cluster: read without a cursor, from the first event",
    );
  }
  return Number(digits);
}

// Who pays for the bytes of one entry. Each identity pays what it has added itself, so nobody can fill another's share.
import type { Digest } from "../../../kernel/ids.ts";
import type { EntryChange } from "./journal.ts";

/** The most identities that pay for one entry. This decides results, so a change needs a feature level. */
export const PAYERS_MAX = 32;

/** What one identity pays for an entry. */
export interface Payment {
  readonly payer: Digest;
  bytes: number;
}

/**
 * The payments for an entry after a change, the oldest first. `writer` is undefined if no share pays for the change.
 * Bytes that nobody pays for are freed first, so a writer cannot lower its payment by removing those again and again.
 */
export function paymentsAfter(
  before: readonly Payment[],
  { bytesBefore, bytesAfter }: Pick<EntryChange, "bytesBefore" | "bytesAfter">,
  writer: Digest | undefined,
): Payment[] {
  const payments = before.map((each) => ({ ...each }));
  let own = payments.find(({ payer }) => payer === writer);
  if (writer !== undefined && bytesAfter > bytesBefore) {
    own ??= join(payments, writer);
    own.bytes += bytesAfter - bytesBefore;
  }
  let excess = payments.reduce((sum, { bytes }) => sum + bytes, -bytesAfter);
  for (const payment of [...(own ? [own] : []), ...payments.toReversed()]) {
    const refund = Math.max(0, Math.min(excess, payment.bytes));
    payment.bytes -= refund;
    excess -= refund;
  }
  return payments.filter(({ bytes }) => bytes > 0);
}

/**
 * Adds a payer. If the list is full, that payer takes over the smallest payment but the first: a refusal would let
 * others lock it out, and unpaid bytes would let a group escape its shares.
 */
function join(payments: Payment[], payer: Digest): Payment {
  const own = { payer, bytes: 0 };
  if (payments.length === PAYERS_MAX) {
    own.bytes = Math.min(...payments.slice(1).map(({ bytes }) => bytes));
    payments.splice(
      payments.findLastIndex(({ bytes }) => bytes === own.bytes),
      1,
    );
  }
  payments.push(own);
  return own;
}

export function paidBy(payments: readonly Payment[], identity: Digest): number {
  return payments.find(({ payer }) => payer === identity)?.bytes ?? 0;
}

import type { SequenceNumber, Ticket } from "../../../kernel/ids.ts";

/**
 * The ticket (job id) for certifying this replica's ViewChange or NewView. Only one such job runs at a time.
 */
export const VIEW_TICKET: Ticket = 0;
/** The ticket for certifying this replica's acknowledgement of a NewView. */
export const ACK_TICKET: Ticket = 1;

/** The ticket for certifying a slot. Slots begin at 1, so slot tickets never collide with the two above. */
export const certifyTicket = (seq: SequenceNumber): Ticket => seq * 2;

/**
 * The ticket for combining the votes of a slot into a certificate, in protocols that use signature shares.
 */
export const combineTicket = (seq: SequenceNumber): Ticket => seq * 2 + 1;

/** The slot to which a certify or combine ticket belongs. */
export const slotOf = (ticket: Ticket): SequenceNumber => Math.floor(ticket / 2);

import type { Connection } from "destiny";
import { auction } from "./service.ts";

/** The auction's verified events, from the first, from after a cursor, or from the "oldest" that is kept. */
export function eventsOf(db: Connection, after: string | null = null) {
  return db.events(auction, { after });
}

export type AuctionEvent = ReturnType<typeof eventsOf> extends AsyncIterable<infer Event> ? Event : never;

/** An event as a sentence. */
export function describe({ type, data }: AuctionEvent): string {
  switch (type) {
    case "opened":
      return `${data.seller} opens lot ${data.lot}: ${data.item}`;
    case "bid":
      return `${data.bidder} bids for lot ${data.lot} under seal, with ${data.escrow} in escrow`;
    case "closed":
      return `The bidding for lot ${data.lot} closes`;
    case "revealed":
      return `${data.bidder} reveals ${data.amount} for lot ${data.lot}`;
    case "settled": {
      const sale = data.winner === null ? "is not sold" : `goes to ${data.winner} for ${data.price}`;
      const forfeit = data.forfeited > 0 ? `; unrevealed bids forfeit ${data.forfeited} to the seller` : "";
      return `Lot ${data.lot} ${sale}${forfeit}`;
    }
  }
}

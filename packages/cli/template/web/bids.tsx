import { Suspense, use, useDeferredValue, useReducer } from "react";
import { Price, readersOfPrice } from "../service/model.ts";
import tenders from "../service/tenders.ts";
import { Form } from "./form.tsx";
import type { CardProps } from "./tender-card.tsx";
import { useRetry } from "./use-retry.ts";

type Bid = CardProps["tender"]["bids"][number];

/** The bids on a tender, and the form for another. */
export function Bids({ db, user, tender }: CardProps) {
  const { id, buyer, isOpen, winner, bids } = tender;
  const isSeller = user.organisation !== buyer && user.roles.includes("seller");
  const ownBid = bids.find(({ bidder }) => bidder === user.organisation);

  async function bid(fields: FormData) {
    const readers = readersOfPrice(buyer, user.organisation);
    const price = await db.seal(Price, Number(fields.get("price")), { entry: id, readers });
    await tenders(db).bid({ id, price });
  }

  /** The file proves the bid and its price to anybody: `destiny verify FILE --connect client.json`. */
  async function saveReceipt({ price }: Bid) {
    const receipt = await tenders(db).ownBid({ id }).withReceipt();
    const text = JSON.stringify(await db.disclose(price, receipt));
    const link = document.createElement("a");
    link.href = `data:application/json,${encodeURIComponent(text)}`;
    link.download = `bid-${id}.json`;
    link.click();
  }

  return (
    <>
      <ul>
        {bids.map((bid) => (
          <li key={bid.bidder}>
            {bid.bidder} {bid === ownBid && "(your organisation)"}{" "}
            {bid.bidder === winner && <mark>wins</mark>}
            <Suspense fallback={<b>…</b>}>
              <PriceAndAward db={db} user={user} tender={tender} bid={bid} />
            </Suspense>
          </li>
        ))}
      </ul>
      {isSeller && ownBid && (
        <div className="account">
          <p>The receipt proves this bid, and shows its price to whoever gets the file.</p>
          <Form button="Download receipt" send={() => saveReceipt(ownBid)} />
        </div>
      )}
      <Form button="Bid" send={bid} shownBy={db} isOffered={isSeller && isOpen && !ownBid}>
        <label>
          Your price, sealed for the buyers of {buyer} and the sellers of {user.organisation}
          <input name="price" type="number" min={1} required />
        </label>
      </Form>
    </>
  );
}

const NO_PRICE = { forbidden: "sealed", invalid: "invalid", unavailable: "unavailable, trying again…" };

function PriceAndAward({ db, user, tender, bid: { bidder, price } }: CardProps & { bid: Bid }) {
  const { id, buyer, isOpen, winner } = tender;
  // A price opens only if this bidder has sealed it for this tender. During a new try, the last outcome stays.
  const opening = useDeferredValue(db.tryOpen(Price, price, { entry: id, writer: bidder }));
  const { status, value, message } = use(opening);
  const [, renderAgain] = useReducer((count) => count + 1, 0);
  useRetry(status === "unavailable", renderAgain);

  const isBuyer = user.organisation === buyer && user.roles.includes("buyer");
  const mayAward = isBuyer && !isOpen && !winner && status === "opened";
  return (
    <>
      <b title={message}>{status === "opened" ? value.toLocaleString() : NO_PRICE[status]}</b>
      <Form button="Award" send={() => tenders(db).award({ id, bidder })} shownBy={db} isOffered={mayAward} />
    </>
  );
}

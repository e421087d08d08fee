import type { Connection, SignedInUser } from "destiny/browser";
import { useState, useSyncExternalStore } from "react";
import tenders from "../service/tenders.ts";
import { Form } from "./form.tsx";
import { NewTender } from "./new-tender.tsx";
import { Readers } from "./readers.tsx";
import { TenderCard } from "./tender-card.tsx";

const OUTAGE = "The service cannot be reached, so this page may be out of date. It keeps trying.";
const EMPTY = "No tenders yet. A buyer invites bids, and the sellers of other organisations bid.";

/** The roles only decide which forms appear. The replicas check them for each call. */
export function Tenders({ db, user }: { db: Connection; user: SignedInUser }) {
  const [search, setSearch] = useState("");
  // A live list: React renders again whenever anybody's command changes one of its pages.
  const list = db.livePages(tenders).newest({ search, limit: 10 });
  const { value, error, isStale } = useSyncExternalStore(list.subscribe, list.getSnapshot);
  // While a new search loads, the last list stays, and with it what the user has typed into its forms.
  const [shown, setShown] = useState(value);
  if (value && value !== shown) setShown(value);

  return (
    <>
      {isStale && <p role="status">{OUTAGE}</p>}
      {user.roles.includes("buyer") && <NewTender db={db} />}
      <input
        type="search"
        aria-label="Search by title"
        placeholder="Search by title"
        maxLength={80}
        onChange={(event) => setSearch(event.target.value)}
      />
      {error && <p role="alert">{error.message}</p>}
      {!shown && !error && !isStale && <p>Loading…</p>}
      {value?.entries.length === 0 && !value.more && <p>{search ? "No title has this text." : EMPTY}</p>}
      <div className="cards" aria-busy={!value}>
        {shown?.entries.map((tender) => (
          <TenderCard key={tender.id} db={db} user={user} tender={tender} />
        ))}
      </div>
      <Form button="Show more" send={list.loadMore} isOffered={value?.more === true} />
      <Readers />
    </>
  );
}

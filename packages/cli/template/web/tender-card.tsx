import type { Attachment, Connection, SignedInUser } from "destiny/browser";
import { useCallback, useEffect, useState } from "react";
import tenders from "../service/tenders.ts";
import { Bids } from "./bids.tsx";
import { Form } from "./form.tsx";
import { useRetry } from "./use-retry.ts";

type Tender = Awaited<ReturnType<ReturnType<typeof tenders>["newest"]>>["entries"][number];
export type CardProps = { db: Connection; user: SignedInUser; tender: Tender };

export function TenderCard({ db, user, tender }: CardProps) {
  const { id, title, terms, contact, buyer, closesAt, isOpen, winner, bids } = tender;
  const isBuyer = user.organisation === buyer && user.roles.includes("buyer");
  const deadline = `${isOpen ? "closes" : "closed"} ${new Date(closesAt).toLocaleString()}`;
  const erase = () => tenders(db).eraseContact({ id });

  return (
    <section>
      <h2>{title}</h2>
      <p>
        For {buyer} · {winner ? "awarded" : deadline}
        {bids.length === 0 && " · no bids"}
        {bids.length > 0 && isBuyer && isOpen && " · you can award after that"}
      </p>
      <div className="account">
        {contact && <Contact db={db} contact={contact} />}
        <Form button="Erase contact" send={erase} shownBy={db} isOffered={isBuyer && contact !== undefined} />
      </div>
      {terms && <Form button="Download terms" send={() => db.download(terms).save(`terms-${id}.pdf`)} />}
      <Bids db={db} user={user} tender={tender} />
    </section>
  );
}

function Contact({ db, contact: { attachment, size, type } }: { db: Connection; contact: Attachment }) {
  const [text, setText] = useState<string | Error>("…");
  const load = useCallback(() => {
    db.download({ attachment, size, type }).text().then(setText, setText);
  }, [db, attachment, size, type]);
  useEffect(load, [load]);
  const hasFailed = text instanceof Error;
  useRetry(hasFailed, load);
  return <p>Contact: {hasFailed ? <i title={text.message}>unavailable, trying again…</i> : text}</p>;
}

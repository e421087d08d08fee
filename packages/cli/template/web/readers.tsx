/** Tells users what follows from service/model.ts. */
export function Readers() {
  return (
    <section>
      <h2>Who can read what</h2>
      <dl>
        <dt>A price</dt>
        <dd>
          The buyers of the tender's organisation, as soon as the bid is made, and the bidder's sellers. So
          can whoever keeps the sealing key at these two organisations, and anybody to whom they disclose the
          price.
        </dd>
        <dt>Terms and contact person</dt>
        <dd>
          All buyers and sellers, and every organisation's operators and auditors. Erasing removes the contact
          from the servers, but not from earlier backups or from copies that somebody has made.
        </dd>
        <dt>Everything else</dt>
        <dd>Every organisation, for ever: titles, deadlines, who has bid and when, and who has won.</dd>
      </dl>
    </section>
  );
}

import type { Connection } from "destiny/browser";
import { useState } from "react";
import tenders from "../service/tenders.ts";
import { Form } from "./form.tsx";

export function NewTender({ db }: { db: Connection }) {
  const [progress, onProgress] = useState<{ bytes: number; total: number }>();

  async function open(fields: FormData) {
    const file = fields.get("terms") as File;
    const person = String(fields.get("contact")).trim();
    if (file.name && file.type !== "application/pdf") throw new Error(`${file.name} is not a PDF file.`);
    // The bytes go to the replicas first, and the command gets only their references.
    const [terms, contact] = await Promise.all([
      file.name ? db.upload(file, { onProgress }).finally(() => onProgress(undefined)) : undefined,
      person ? db.upload(person) : undefined,
    ]);
    const title = String(fields.get("title"));
    const minutes = Number(fields.get("minutes"));
    await tenders(db).open({ title, minutes, terms, contact });
  }

  return (
    <section>
      <Form button="Invite bids" send={open} shownBy={db}>
        <label className="long">
          What do you want to buy? <input name="title" placeholder="40 pallets" maxLength={80} required />
        </label>
        <label className="short">
          Minutes <input name="minutes" type="number" step="any" defaultValue={2} required />
        </label>
        <label>
          Contact person (optional) <input name="contact" maxLength={200} />
        </label>
        <label>
          Terms as PDF (optional) <input name="terms" type="file" accept="application/pdf" />
        </label>
      </Form>
      {progress && <progress value={progress.bytes} max={progress.total} />}
    </section>
  );
}
